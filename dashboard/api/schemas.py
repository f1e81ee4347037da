"""Shared request and response schemas, the JSON body parser, and OpenAPI customizations."""

from __future__ import annotations

import base64
import binascii
import functools
import json
from typing import Annotated, Any, Literal

import msgspec
from django.conf import settings
from django.http import HttpRequest
from ninja import Field, NinjaAPI, Schema
from ninja.parser import Parser
from ninja.responses import NinjaJSONEncoder
from pydantic import ConfigDict

from dashboard.core import acl, errors
from dashboard.core.errors import HTTP_STATUS, RequestError
from zkbridge.protocol.editing import AclEntry, ZnodeContents

# A canonical znode path. The pattern only documents the format. Paths are validated by
# `dashboard.api.znodes.validate_path`, which gives better error messages.
ZnodePath = Annotated[str, Field(json_schema_extra={"pattern": r"^(/|(/[^/]+)+)$"})]

UnixMs = Annotated[float, Field(ge=0, le=1e15)]

# The `id` of a recorded change, or its `zxid`.
ChangeId = Annotated[str, Field(pattern=r"^([0-9a-f]{1,16}-[0-9a-f]{1,8}|0x[0-9a-f]{1,16})?$")]

# The expected version: a signed 32-bit integer that wraps around. -1 matches any version.
Version = Annotated[int, Field(ge=-(1 << 31), le=(1 << 31) - 1)]

# A transaction ID. An empty value matches any zxid.
Zxid = Annotated[str, Field(pattern=r"^(0x[0-9a-f]{1,16})?$")]

Kind = Literal["persistent", "ephemeral", "container", "ttl"]


class Stat(Schema):
    """ZooKeeper's Stat. 64-bit IDs are in hex, and times are in ms since the Unix epoch."""

    czxid: str
    mzxid: str
    pzxid: str
    ctime: int
    mtime: int
    version: int
    cversion: int
    aversion: int
    owner: str
    data_length: int
    children: int


class Entry(Schema):
    """An entry of an ACL. For the scheme 'digest', only the user is shown."""

    scheme: str
    id: str
    # Letters from 'cdrwa': create, delete, read, write, administer.
    perms: str
    description: str


AllowStale = Annotated[bool, Field(description="answer from the last known state if the ensemble is unavailable")]
StaleSince = Annotated[float | None, Field(description="set for the last known state: when it was current (Unix ms)")]


def serialize_staleness(stale_since: float | None) -> dict[str, float]:
    """Return the field that marks a JSON response as stale, or an empty dict if the data is current."""
    return {} if stale_since is None else {"stale_since": stale_since}


def build_staleness_headers(stale_since: float | None) -> dict[str, str]:
    """Return the header that marks a download as stale, or an empty dict if the data is current."""
    return {} if stale_since is None else {"Zooscope-Stale-Since": f"{stale_since:.0f}"}


class Znode(Schema):
    """A znode.

    ``data`` is base64. ``unreadable`` is true if Zooscope has no read access. ``acl`` is omitted if Zooscope cannot
    read the ACL.
    """

    path: str
    exists: bool
    kind: Kind | None = None
    sequential: bool = False
    unreadable: bool = False
    # Whether this cluster's configuration redacts the data.
    redacted: bool = False
    stat: Stat | None = None
    data: str | None = None
    length: int = 0
    acl: list[Entry] | None = None
    zxid: str
    stale_since: StaleSince = None
    # 'not-cached' if the ensemble is unavailable and Zooscope has no cached copy of the data.
    missing_reason: str = ""


class Changed(Schema):
    """The result of a change. ``created_parents`` lists the ancestors that were also created."""

    result: Literal["ok"] = "ok"
    path: str
    stat: Stat | None = None
    zxid: str
    created_parents: list[str] = []


class ActionResult(Schema):
    """The result of an action. Only the fields that apply to the action are present.

    - ``id`` identifies the new lab node or server, and ``ids`` lists all new nodes.
    - ``warning`` is set if fewer nodes were started than requested.
    - ``fault`` is the ID of a network fault.
    - ``links``, ``resumed`` and ``started`` count the links restored and the processes resumed and started when the lab
      is healed.
    - ``version`` and ``message`` describe the configuration after a server was added or removed.
    - ``serving`` is true if a server whose data was wiped is serving clients again.
    """

    result: Literal["ok"] = "ok"
    id: str | None = None
    ids: list[str] | None = None
    warning: str | None = None
    fault: str | None = None
    links: int | None = None
    resumed: int | None = None
    started: int | None = None
    version: str | None = None
    message: str | None = None
    serving: bool | None = None


class ErrorInfo(Schema):
    code: str
    message: str
    hint: str


class ErrorResponse(Schema):
    """An error. After a version conflict, ``current`` is the current state of the znode."""

    problem: ErrorInfo
    current: dict[str, Any] | None = None


def serialize_acl(acl_entries: list[AclEntry]) -> list[dict[str, str]]:
    entries = []
    for ace in acl_entries:
        masked = acl.mask_digest(ace)
        entries.append(
            {"scheme": ace.scheme, "id": masked.id, "perms": ace.perms, "description": acl.describe_entry(masked)}
        )
    return entries


def serialize_znode(contents: ZnodeContents) -> dict[str, Any]:
    """Serialize a znode as a `Znode`, omitting unknown values."""
    fields: dict[str, Any] = {"path": contents.path, "exists": contents.exists, "zxid": contents.zxid}
    if contents.stat is not None:
        fields |= {
            "kind": contents.kind,
            "sequential": contents.sequential,
            "unreadable": contents.unreadable,
            "stat": serialize_stat(contents),
            "length": contents.stat.data_length,
        }
        if contents.redacted:
            fields["redacted"] = True
        elif contents.missing_reason:
            fields["missing_reason"] = contents.missing_reason
        elif not contents.unreadable:
            fields["data"] = base64.b64encode(contents.data).decode()
        if contents.acl is not None:
            fields["acl"] = serialize_acl(contents.acl)
    return fields | serialize_staleness(contents.stale_since)


def serialize_stat(contents: ZnodeContents) -> dict[str, Any]:
    assert contents.stat is not None
    return {name: getattr(contents.stat, name) for name in contents.stat.__struct_fields__}


NDJSON = "application/x-ndjson"
ZIP = "application/zip"
_BINARY = {"type": "string", "format": "binary"}

# The protocol messages that endpoints return unchanged, registered by `protocol_response`.
_PROTOCOL_MESSAGES: set[type[msgspec.Struct]] = set()

# A 500 is a bug, so no endpoint documents it.
_ERROR_STATUSES = sorted({str(status) for status in HTTP_STATUS.values() if status != 500})


class ZooscopeApi(NinjaAPI):
    """A Ninja API whose OpenAPI document adds the authentication schemes and error responses to every operation."""

    @property
    def urls(self) -> tuple[list[Any], str, str]:
        """The URL patterns without Ninja's synchronous root view, which only returns 404."""
        patterns, application, namespace = super().urls
        return [pattern for pattern in patterns if getattr(pattern, "name", None) != "api-root"], application, namespace

    @functools.cache  # noqa: B019 - the API is a singleton
    def get_openapi_json(self, root: str) -> str:
        """Return the OpenAPI document for the cluster served under ``root``. Building it takes 0.2 s."""
        return json.dumps(self.get_openapi_schema(path_prefix=f"{root}/api/"), cls=NinjaJSONEncoder)

    def get_openapi_schema(self, **options: Any) -> Any:
        schema = super().get_openapi_schema(**options)
        components = schema["components"]
        _, protocol_schemas = msgspec.json.schema_components(
            _PROTOCOL_MESSAGES, ref_template="#/components/schemas/{name}"
        )
        components["schemas"] = protocol_schemas | components["schemas"] | _get_definitions(ErrorResponse)
        components["securitySchemes"] = {
            "token": {"type": "http", "scheme": "bearer", "description": "An API token, created at /tokens."},
            "session": {"type": "apiKey", "in": "cookie", "name": settings.SESSION_COOKIE_NAME},
        }
        for operations in schema["paths"].values():
            for operation in operations.values():
                operation["security"] = [{"token": []}, {"session": []}]
                operation["responses"] |= dict.fromkeys(_ERROR_STATUSES, _ERROR_RESPONSE)
        return schema

    def get_openapi_operation_id(self, operation: Any) -> str:
        """Return "<module>_<view>" without the package, for example "znodes_create"."""
        view = operation.view_func
        return f"{view.__module__.rpartition('.')[2]}_{view.__name__.rstrip('_')}"


def protocol_response(message: type[msgspec.Struct], *, is_action: bool = False) -> dict[str, Any]:
    """Build the ``openapi_extra`` for an endpoint that returns a protocol message.

    Args:
        is_action: Whether the response also has ``"result": "ok"``.
    """
    _PROTOCOL_MESSAGES.add(message)
    schema: dict[str, Any] = {"$ref": f"#/components/schemas/{message.__name__}"}
    if is_action:
        schema = {
            "allOf": [schema, {"type": "object", "properties": {"result": {"const": "ok"}}, "required": ["result"]}]
        }
    return file_response("application/json", schema)


def file_response(content_type: str, schema: dict[str, Any] | None = None) -> dict[str, Any]:
    """Build the ``openapi_extra`` for an endpoint that returns a file."""
    return {"responses": {200: {"content": {content_type: {"schema": schema or _BINARY}}}}}


def file_request(content_type: str) -> dict[str, Any]:
    """Build the ``openapi_extra`` for an endpoint whose request body is a file."""
    return {"requestBody": {"content": {content_type: {"schema": _BINARY}}, "required": True}}


def _get_definitions(model: type[Schema]) -> dict[str, Any]:
    schema = model.model_json_schema(ref_template="#/components/schemas/{model}")
    return {**schema.pop("$defs", {}), model.__name__: schema}


_ERROR_RESPONSE = {
    "description": "The request failed and nothing was changed, unless the error code is 'unknown'.",
    "content": {"application/json": {"schema": {"$ref": "#/components/schemas/ErrorResponse"}}},
}


class _DataEnvelope(msgspec.Struct):
    """The ``data`` field of a request body, with its values left unparsed."""

    data: dict[str, msgspec.Raw] = {}


_raw_fields_decoder = msgspec.json.Decoder(dict[str, msgspec.Raw])
_encoder = msgspec.json.Encoder()


def extract_raw_value(text: str) -> bytes:
    """Return the exact text of ``data.value`` in a request body, or b"" if it is absent.

    Parsing and re-serializing the value could change numbers and would drop duplicate keys.

    Raises:
        RequestError: The body is not valid JSON.
    """
    try:
        return bytes(msgspec.json.decode(text, type=_DataEnvelope).data.get("value", b""))
    except msgspec.ValidationError:
        return b""
    except (ValueError, RecursionError):
        raise RequestError(_INVALID_JSON) from None


def decode_body(body: bytes) -> str:
    """Decode a JSON body to text, or raise `RequestError`."""
    try:
        return body.decode(json.detect_encoding(body))
    except UnicodeDecodeError:
        raise RequestError(_INVALID_JSON) from None


_INVALID_JSON = errors.make_problem(
    "bad-request", "The body is not valid JSON, contains invalid Unicode, or is nested too deeply.", "Nothing was done."
)


class BoundedParser(Parser):
    """A JSON parser that allows a large ``data.value``, but limits the size of the rest of the body.

    The limit is needed because each unknown key produces a validation error, which is expensive. A large body is parsed
    without ``data.value``. `Data.to_bytes` later extracts that value from the raw request.
    """

    def parse_body(self, request: HttpRequest) -> Any:
        if len(request.body) <= settings.MAX_BODY:
            return super().parse_body(request)
        text = decode_body(request.body)
        if len(text) - len(extract_raw_value(text).decode()) > settings.MAX_BODY:
            message = "The body is too large, even excluding data.value."
            hint = f"Send at most {settings.MAX_BODY // 1024:,} KiB in addition to data.value."
            raise RequestError(errors.make_problem("too-large", message, hint))
        fields = _raw_fields_decoder.decode(text)
        data_without_value = {**_raw_fields_decoder.decode(fields["data"]), "value": None}
        return json.loads(_encoder.encode({**fields, "data": data_without_value}))


class Data(Schema):
    """Znode data in a request, as text, JSON, hex or base64."""

    model_config = ConfigDict(extra="forbid")

    # 'text' is stored as UTF-8. 'hex' can have spaces between bytes.
    encoding: Literal["text", "json", "hex", "base64"]
    # For the 'json' encoding, this can be any JSON value, and it is stored exactly as it appears in the request. For
    # the other encodings, it must be a string.
    value: Any

    def to_bytes(self, body: bytes) -> bytes:
        """Decode the value from the raw request ``body``, or raise `RequestError`."""
        raw_value = extract_raw_value(decode_body(body))
        if self.encoding == "json" or not raw_value:
            return raw_value
        try:
            value = msgspec.json.decode(raw_value, type=str)
        except msgspec.ValidationError:
            raise self._invalid("the value must be a string") from None
        try:
            if self.encoding == "text":
                return value.encode()
            if self.encoding == "hex":
                return bytes.fromhex(value)
            return base64.b64decode(value, validate=True)
        except (ValueError, binascii.Error):
            raise self._invalid("the value cannot be decoded") from None

    def _invalid(self, reason: str) -> RequestError:
        return RequestError(
            errors.make_problem("bad-request", f"The data is not valid {self.encoding}: {reason}.", "Nothing was done.")
        )


EMPTY_DATA = Data(encoding="text", value="")
