"""ZooKeeper's error codes, taken from kazoo's exceptions.

The bridge represents errors as integer codes instead of raising kazoo's exceptions, because a single MultiRead reply
can contain a thousand errors.
"""

from __future__ import annotations

from kazoo import exceptions

ROLLED_BACK: int = exceptions.RolledBackError.code
RUNTIME_INCONSISTENCY: int = exceptions.RuntimeInconsistency.code
CONNECTION_LOSS: int = exceptions.ConnectionLoss.code
UNIMPLEMENTED: int = exceptions.UnimplementedError.code
OPERATION_TIMEOUT: int = exceptions.OperationTimeoutError.code
BAD_ARGUMENTS: int = exceptions.BadArgumentsError.code
NEW_CONFIG_NO_QUORUM: int = exceptions.NewConfigNoQuorumError.code
RECONFIG_IN_PROGRESS: int = exceptions.ReconfigInProcessError.code
NO_NODE: int = exceptions.NoNodeError.code
NO_AUTH: int = exceptions.NoAuthError.code
BAD_VERSION: int = exceptions.BadVersionError.code
NO_CHILDREN_FOR_EPHEMERALS: int = exceptions.NoChildrenForEphemeralsError.code
NODE_EXISTS: int = exceptions.NodeExistsError.code
NOT_EMPTY: int = exceptions.NotEmptyError.code
SESSION_EXPIRED: int = exceptions.SessionExpiredError.code
INVALID_ACL: int = exceptions.InvalidACLError.code
AUTH_FAILED: int = exceptions.AuthFailedError.code
SESSION_MOVED: int = exceptions.SessionMovedError.code
NOT_READ_ONLY: int = exceptions.NotReadOnlyCallError.code
EPHEMERAL_ON_LOCAL_SESSION: int = exceptions.EphemeralOnLocalSessionError.code
REQUEST_TIMEOUT: int = exceptions.RequestTimeoutError.code
RECONFIG_DISABLED: int = exceptions.ReconfigDisabledError.code
SASL_REQUIRED: int = exceptions.SessionClosedRequireSaslError.code
QUOTA_EXCEEDED: int = exceptions.QuotaExceededError.code
THROTTLED_OP: int = exceptions.ThrottledOpError.code

# Not a ZooKeeper error: `zkbridge.zookeeper.filter` returns it for an attempt to create a hidden znode.
HIDDEN_PATH = -10_000

# Error messages use the names from ZooKeeper's ``KeeperException`` rather than kazoo's class names, because operators
# search for ZooKeeper's names.
ERROR_NAMES: dict[int, str] = {
    exceptions.SystemZookeeperError.code: "SystemError",
    RUNTIME_INCONSISTENCY: "RuntimeInconsistency",
    exceptions.DataInconsistency.code: "DataInconsistency",
    CONNECTION_LOSS: "ConnectionLoss",
    exceptions.MarshallingError.code: "MarshallingError",
    UNIMPLEMENTED: "Unimplemented",
    OPERATION_TIMEOUT: "OperationTimeout",
    BAD_ARGUMENTS: "BadArguments",
    NEW_CONFIG_NO_QUORUM: "NewConfigNoQuorum",
    RECONFIG_IN_PROGRESS: "ReconfigInProgress",
    exceptions.APIError.code: "APIError",
    NO_NODE: "NoNode",
    NO_AUTH: "NoAuth",
    BAD_VERSION: "BadVersion",
    NO_CHILDREN_FOR_EPHEMERALS: "NoChildrenForEphemerals",
    NODE_EXISTS: "NodeExists",
    NOT_EMPTY: "NotEmpty",
    SESSION_EXPIRED: "SessionExpired",
    exceptions.InvalidCallbackError.code: "InvalidCallback",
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
