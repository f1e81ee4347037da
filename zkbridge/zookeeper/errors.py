"""ZooKeeper's error codes, named as in ``KeeperException.Code``."""

from __future__ import annotations

from zkbridge.zookeeper.requests import AUTH_FAILED, NO_AUTH, NO_NODE, SASL_REQUIRED, UNIMPLEMENTED

CONNECTION_LOSS = -4
OPERATION_TIMEOUT = -7
BAD_ARGUMENTS = -8
NEW_CONFIG_NO_QUORUM = -13
RECONFIG_IN_PROGRESS = -14
BAD_VERSION = -103
NO_CHILDREN_FOR_EPHEMERALS = -108
NODE_EXISTS = -110
NOT_EMPTY = -111
SESSION_EXPIRED = -112
INVALID_ACL = -114
SESSION_MOVED = -118
NOT_READ_ONLY = -119
EPHEMERAL_ON_LOCAL_SESSION = -120
REQUEST_TIMEOUT = -122
RECONFIG_DISABLED = -123
QUOTA_EXCEEDED = -125
THROTTLED_OP = -127

ERROR_NAMES: dict[int, str] = {
    -1: "SystemError",
    -2: "RuntimeInconsistency",
    -3: "DataInconsistency",
    CONNECTION_LOSS: "ConnectionLoss",
    -5: "MarshallingError",
    UNIMPLEMENTED: "Unimplemented",
    OPERATION_TIMEOUT: "OperationTimeout",
    BAD_ARGUMENTS: "BadArguments",
    NEW_CONFIG_NO_QUORUM: "NewConfigNoQuorum",
    RECONFIG_IN_PROGRESS: "ReconfigInProgress",
    -100: "APIError",
    NO_NODE: "NoNode",
    NO_AUTH: "NoAuth",
    BAD_VERSION: "BadVersion",
    NO_CHILDREN_FOR_EPHEMERALS: "NoChildrenForEphemerals",
    NODE_EXISTS: "NodeExists",
    NOT_EMPTY: "NotEmpty",
    SESSION_EXPIRED: "SessionExpired",
    -113: "InvalidCallback",
    INVALID_ACL: "InvalidACL",
    AUTH_FAILED: "AuthFailed",
    SESSION_MOVED: "SessionMoved",
    NOT_READ_ONLY: "NotReadOnly",
    EPHEMERAL_ON_LOCAL_SESSION: "EphemeralOnLocalSession",
    REQUEST_TIMEOUT: "RequestTimeout",
    RECONFIG_DISABLED: "ReconfigDisabled",
    SASL_REQUIRED: "SessionClosedRequireSaslAuth",
    QUOTA_EXCEEDED: "QuotaExceeded",
    THROTTLED_OP: "ThrottledOp",
}


def format_error_code(error: int) -> str:
    return f"{ERROR_NAMES[error]} ({error})" if error in ERROR_NAMES else str(error)
