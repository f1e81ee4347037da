"""Shows what the data of a znode mean: /api/decoded, /api/decode and /api/encode, and the list /api/decoders."""

import base64
from typing import Annotated, Any, Literal

import msgspec
from django.http import HttpRequest
from ninja import Query, Router, Schema
from pydantic import ConfigDict, Field

from dashboard.api.auth import asking
from dashboard.api.schemas import Data, ZnodePath
from dashboard.api.znodes import readable, sound
from dashboard.core import errors
from dashboard.core.errors import RequestError
from dashboard.core.sharing import CapacityError
from dashboard.decoding.decoders import Decoders
from dashboard.decoding.encodings import ENCODINGS
from dashboard.decoding.layers import AUTO
from dashboard.decoding.worker_pool import Ended
from zkbridge.protocol.base import Problem

router = Router(tags=["decoders"])

_NAME = r"^[a-z][a-z0-9_-]{0,39}$"


class Choice(Schema):
    name: str
    label: str
    """The name for people: 'gzip', 'JSON'."""


class Decoded(Schema):
    """Decoded znode data: either ``text`` or ``hex``, up to 1 MB."""

    decoder: str
    """The last decoder that was used; 'text' or 'raw' if the bytes were not decoded."""
    layers: list[Choice]
    """All decoders that were used, the outermost first: at most 4 and the last one."""
    language: Literal["json", "xml", "yaml", "properties", "text", ""]
    text: str | None
    hex: str | None
    length: int
    """The full length in bytes, before anything was cut off."""
    truncated: bool
    warning: str
    """What was cut off, and which decoder did not work."""
    choices: list[Choice]
    """Other decoders that may fit, the most likely first."""
    guess: Choice | None
    """A possible encoding, if the bytes were not decoded. It is often wrong."""


class DecodedZnode(Decoded):
    path: str
    size: int
    """Bytes of the znode's data."""
    version: int
    mzxid: str


class DecoderInfo(Schema):
    name: str
    label: str
    plugin: bool
    """Whether it is a plug-in."""
    problem: str
    """Why it does not work; '' if it works."""


class DecoderList(Schema):
    decoders: list[DecoderInfo]


class DecodeRequest(Schema):
    model_config = ConfigDict(extra="forbid", populate_by_name=True)

    data: Data
    path: str = "/"
    """The path for the bytes, because some plug-ins depend on it."""
    as_: Annotated[str, Field(alias="as", pattern=_NAME)] = AUTO


class EncodeRequest(Schema):
    model_config = ConfigDict(extra="forbid", populate_by_name=True)

    text: str
    as_: Annotated[str, Field(alias="as", pattern=_NAME, json_schema_extra={"enum": [one.name for one in ENCODINGS]})]
    """The decoder for the encoding, such as 'text-gbk'."""


class Encoded(Schema):
    data: str
    """In base64."""


@router.get("/decoded", response=DecodedZnode, summary="Decode a znode's data")
async def decoded(
    request: HttpRequest,
    path: ZnodePath,
    wanted: str = Query(AUTO, alias="as", pattern=_NAME),  # noqa: B008
) -> dict[str, Any]:
    """Reads the complete value and decodes it. ``as`` is 'auto' or a decoder name."""
    znode = await readable(request, path)
    assert znode.stat is not None
    if znode.locked:
        words = "The ACL of this znode does not grant Zooscope the 'read' permission."
        raise RequestError(errors.make_problem("acl-denied", words, "Ask the znode's owner to grant it."))
    found = await _decoded(request, znode.data, path, wanted)
    return {
        **found,
        "path": path,
        "size": len(znode.data),
        "version": znode.stat.version,
        "mzxid": znode.stat.mzxid,
    }


@router.post("/decode", response=Decoded, summary="Decode bytes")
async def decode(request: HttpRequest, body: DecodeRequest) -> dict[str, Any]:
    return await _decoded(request, body.data.read(request.body), sound(body.path), body.as_)


@router.post("/encode", response=Encoded, summary="Encode text in a character encoding")
async def encode(request: HttpRequest, body: EncodeRequest) -> dict[str, str]:
    encoding = next((one for one in ENCODINGS if one.name == body.as_), None)
    if encoding is None:
        raise RequestError(errors.make_problem("bad-request", "Unknown encoding.", "See /api/decoders."))
    try:
        return {"data": base64.b64encode(encoding.encode(body.text)).decode()}
    except UnicodeEncodeError as error:
        line, column = body.text.count("\n", 0, error.start) + 1, error.start - body.text.rfind("\n", 0, error.start)
        words = f"The character at line {line}, column {column} cannot be encoded in {encoding.label}."
        raise RequestError(
            errors.make_problem("bad-request", words, "Use another character, or save the text as UTF-8.")
        ) from None


@router.get("/decoders", response=DecoderList, summary="List decoders")
async def decoders(request: HttpRequest) -> dict[str, Any]:
    try:
        return {"decoders": [msgspec.structs.asdict(one) for one in await _decoders(request).listed(asking(request))]}
    except CapacityError:
        raise RequestError(_BUSY) from None
    except Ended:
        raise RequestError(
            errors.make_problem(
                "failed", "Could not load the decoder plugins because no worker process could be started."
            )
        ) from None


async def _decoded(request: HttpRequest, data: bytes, path: str, wanted: str) -> dict[str, Any]:
    try:
        return msgspec.to_builtins(await _decoders(request).decode(data, path, wanted, asking(request)))
    except CapacityError:
        raise RequestError(_BUSY) from None


def _decoders(request: HttpRequest) -> Decoders:
    decoders = getattr(request, "scope", {}).get("decoders")
    assert isinstance(decoders, Decoders)
    return decoders


_BUSY = Problem("too-many", "All decoder workers are busy.", "Try again in a few seconds.")
