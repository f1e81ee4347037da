"""The types of the API's answers about znodes."""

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

ZnodePath = Annotated[str, Field(json_schema_extra={"pattern": r"^(/|(/[^/]+)+)$"})]
"""A path in its normal form. `dashboard.api.znodes.sound` explains what is wrong with others."""

ChangeId = Annotated[str, Field(pattern=r"^([0-9a-f]{1,16}-[0-9a-f]{1,8}|0x[0-9a-f]{1,16})?$")]
"""The ``id`` of a recorded change, or its ``zxid``."""

Version = Annotated[int, Field(ge=-(1 << 31), le=(1 << 31) - 1)]
"""The version that the person saw: a signed 32-bit integer that overflows. -1 means any."""

Zxid = Annotated[str, Field(pattern=r"^(0x[0-9a-f]{1,16})?$")]
"""The id of a transaction; left out, it means any."""

Kind = Literal["persistent", "ephemeral", "container", "ttl"]


class Stat(Schema):
    """ZooKeeper's Stat; 64-bit values in hex, times in ms since 1970."""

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
    perms: str
    """Letters from 'cdrwa': create, delete, read, write, administer."""
    description: str


class Znode(Schema):
    """A znode. ``data`` is base64. ``locked``: Zooscope has no read access. ``acl`` is omitted if unreadable."""

    path: str
    exists: bool
    kind: Kind | None = None
    sequential: bool = False
    locked: bool = False
    redacted: bool = False
    """Its data are hidden on this cluster."""
    stat: Stat | None = None
    data: str | None = None
    length: int = 0
    acl: list[Entry] | None = None
    zxid: str


class Changed(Schema):
    """The result of a change. ``created_parents``: parents that were created too."""

    result: Literal["ok"] = "ok"
    path: str
    stat: Stat | None = None
    zxid: str
    created_parents: list[str] = []


class ActionResult(Schema):
    """The result of an action. Only the fields that apply to the action are present.

    ``id`` is the new node or server, and ``ids`` lists all new nodes. ``warning`` is set if fewer nodes were started
    than requested. ``fault`` is the ID of a network fault. ``links``, ``resumed`` and ``started`` count what was
    healed. ``version`` and ``message`` describe the configuration after a server was added or removed. ``serving`` is
    whether a wiped server is serving clients again.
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


class Problem(Schema):
    code: str
    message: str
    hint: str


class ErrorResponse(Schema):
    """An error. If the outcome is unknown, ``audit_id`` identifies the action at /api/actions. After a version
    conflict, ``now`` is the current state of the znode."""

    problem: Problem
    audit_id: int | None = None
    now: dict[str, Any] | None = None


def entries(acl_: list[AclEntry]) -> list[dict[str, str]]:
    shown = []
    for ace in acl_:
        masked = acl.masked(ace)
        shown.append({"scheme": ace.scheme, "id": masked.id, "perms": ace.perms, "description": acl.words(masked)})
    return shown


def znode(found: ZnodeContents) -> dict[str, Any]:
    """A `Znode`; unknown values are left out."""
    shown: dict[str, Any] = {"path": found.path, "exists": found.exists, "zxid": found.zxid}
    if found.stat is not None:
        shown |= {
            "kind": found.kind,
            "sequential": found.sequential,
            "locked": found.locked,
            "stat": stat(found),
            "length": found.stat.data_length,
        }
        if found.redacted:
            shown["redacted"] = True
        elif not found.locked:
            shown["data"] = base64.b64encode(found.data).decode()
        if found.acl is not None:
            shown["acl"] = entries(found.acl)
    return shown


def stat(found: ZnodeContents) -> dict[str, Any]:
    assert found.stat is not None
    return {name: getattr(found.stat, name) for name in found.stat.__struct_fields__}


NDJSON = "application/x-ndjson"
_BINARY = {"type": "string", "format": "binary"}

PASSED_ON: set[type[msgspec.Struct]] = set()
"""Messages of the bridge's that routes answer with."""

REFUSALS = sorted({str(status) for status in HTTP_STATUS.values() if status != 500})
"""A 500 is a bug, so no route is described as having one."""


class Described(NinjaAPI):
    """What /api/openapi.json says of every route alike: how somebody is known, and how it says no."""

    @property
    def urls(self) -> tuple[list[Any], str, str]:
        """Without ninja's view of '/api/', which is synchronous and says only that there is no page."""
        patterns, application, namespace = super().urls
        return [pattern for pattern in patterns if pattern.name != "api-root"], application, namespace

    @functools.cache  # noqa: B019 - there is one of it
    def text(self, root: str) -> str:
        """/api/openapi.json for the cluster whose addresses begin with ``root``. It takes 0.2 s to make."""
        return json.dumps(self.get_openapi_schema(path_prefix=f"{root}/api/"), cls=NinjaJSONEncoder)

    def get_openapi_schema(self, **options: Any) -> Any:
        schema = super().get_openapi_schema(**options)
        parts = schema["components"]
        _, passed_on = msgspec.json.schema_components(PASSED_ON, ref_template="#/components/schemas/{name}")
        parts["schemas"] = passed_on | parts["schemas"] | _definitions(ErrorResponse)
        parts["securitySchemes"] = {
            "token": {"type": "http", "scheme": "bearer", "description": "An API token, created at /tokens."},
            "session": {"type": "apiKey", "in": "cookie", "name": settings.SESSION_COOKIE_NAME},
        }
        for verbs in schema["paths"].values():
            for operation in verbs.values():
                operation["security"] = [{"token": []}, {"session": []}]
                operation["responses"] |= dict.fromkeys(REFUSALS, _REFUSED)
        return schema

    def get_openapi_operation_id(self, operation: Any) -> str:
        """'znodes_create': where it is defined, without where that is."""
        view = operation.view_func
        return f"{view.__module__.rpartition('.')[2]}_{view.__name__.rstrip('_')}"


def answers(message: type[msgspec.Struct], *, acted: bool = False) -> dict[str, Any]:
    """For a route that passes on a message of the bridge's, which is described as the protocol has it.

    ``acted``: it is what an action came to, and has ``"result": "ok"`` besides.
    """
    PASSED_ON.add(message)
    schema: dict[str, Any] = {"$ref": f"#/components/schemas/{message.__name__}"}
    if acted:
        schema = {
            "allOf": [schema, {"type": "object", "properties": {"result": {"const": "ok"}}, "required": ["result"]}]
        }
    return file_of("application/json", schema)


def file_of(kind: str, schema: dict[str, Any] | None = None) -> dict[str, Any]:
    """For a route whose answer is a file of this content type."""
    return {"responses": {200: {"content": {kind: {"schema": schema or _BINARY}}}}}


def takes_file(kind: str) -> dict[str, Any]:
    """For a route whose body is a file of this content type."""
    return {"requestBody": {"content": {kind: {"schema": _BINARY}}, "required": True}}


def _definitions(model: type[Schema]) -> dict[str, Any]:
    found = model.model_json_schema(ref_template="#/components/schemas/{model}")
    return {**found.pop("$defs", {}), model.__name__: found}


_REFUSED = {
    "description": "The request failed and nothing was changed, unless the error code is 'unknown'.",
    "content": {"application/json": {"schema": {"$ref": "#/components/schemas/ErrorResponse"}}},
}


class _Body(msgspec.Struct):
    """A request, as far as the data in it are concerned."""

    data: dict[str, msgspec.Raw] = {}


_fields = msgspec.json.Decoder(dict[str, msgspec.Raw])
_encoder = msgspec.json.Encoder()


def value_in(text: str) -> bytes:
    """The exact text of ``data.value`` in a request; b'' if there is none. Raise `RequestError`.

    If the value were parsed and written again, numbers could change, and duplicate keys would be lost.
    """
    try:
        return bytes(msgspec.json.decode(text, type=_Body).data.get("value", b""))
    except msgspec.ValidationError:
        return b""
    except (ValueError, RecursionError):
        raise RequestError(_UNREADABLE) from None


def decoded(body: bytes) -> str:
    """Raise `RequestError`."""
    try:
        return body.decode(json.detect_encoding(body))
    except UnicodeDecodeError:
        raise RequestError(_UNREADABLE) from None


_UNREADABLE = errors.make_problem(
    "bad-request", "The body is not valid JSON, contains invalid Unicode, or is nested too deeply.", "Nothing was done."
)


class BoundedParser(Parser):
    """Accepts large data, but little else, because each unknown key costs an error message. A large body comes without
    the value of ``data``: `Data.read` takes it from the request."""

    def parse_body(self, request: HttpRequest) -> Any:
        if len(request.body) <= settings.MAX_BODY:
            return super().parse_body(request)
        text = decoded(request.body)
        if len(text) - len(value_in(text).decode()) > settings.MAX_BODY:
            words = "The body is too large, even excluding data.value."
            hint = f"Send at most {settings.MAX_BODY // 1024:,} KiB in addition to data.value."
            raise RequestError(errors.make_problem("too-large", words, hint))
        fields = _fields.decode(text)
        return json.loads(_encoder.encode({**fields, "data": {**_fields.decode(fields["data"]), "value": None}}))


class Data(Schema):
    """The data of a znode in a request: as text, JSON, hex or base64."""

    model_config = ConfigDict(extra="forbid")

    encoding: Literal["text", "json", "hex", "base64"]
    """'text' becomes UTF-8. 'hex' can have spaces between bytes."""
    value: Any
    """Text, or with 'json' any value, which is stored exactly as written in the request."""

    def read(self, body: bytes) -> bytes:
        """The bytes, from a request with this ``body``. Raise `RequestError`."""
        sent = value_in(decoded(body))
        if self.encoding == "json" or not sent:
            return sent
        try:
            value = msgspec.json.decode(sent, type=str)
        except msgspec.ValidationError:
            raise self._bad("the value must be a string") from None
        try:
            if self.encoding == "text":
                return value.encode()
            if self.encoding == "hex":
                return bytes.fromhex(value)
            return base64.b64decode(value, validate=True)
        except (ValueError, binascii.Error):
            raise self._bad("the value cannot be decoded") from None

    def _bad(self, why: str) -> RequestError:
        return RequestError(
            errors.make_problem("bad-request", f"The data is not valid {self.encoding}: {why}.", "Nothing was done.")
        )


NONE = Data(encoding="text", value="")
