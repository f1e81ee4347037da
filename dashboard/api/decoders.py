"""/api/decoded, /api/decode, /api/encode and /api/decoders: convert znode data to and from readable text."""

import base64
from typing import Annotated, Any, Literal

import msgspec
from ninja import Query, Router, Schema
from pydantic import ConfigDict, Field

from dashboard.accounts.api_request import ApiRequest
from dashboard.api.schemas import AllowStale, Data, StaleSince, ZnodePath
from dashboard.api.znodes import read_znode_with_data, validate_path
from dashboard.core import errors
from dashboard.core.errors import RequestError
from dashboard.core.limits import CapacityError
from dashboard.decoding.encodings import ENCODINGS
from dashboard.decoding.layers import AUTO
from dashboard.decoding.service import DecodingService
from dashboard.decoding.worker_pool import WorkerError
from zkbridge.protocol.base import ErrorInfo

router = Router(tags=["decoders"])

_DECODER_NAME_PATTERN = r"^[a-z][a-z0-9_-]{0,39}$"


class Choice(Schema):
    name: str
    # The display name, such as "gzip" or "JSON".
    label: str


class Decoded(Schema):
    """Decoded znode data. The result is in either ``text`` or ``hex``, and is truncated to 1 MB."""

    # The last decoder that was used; 'text' or 'raw' if the bytes were not decoded.
    decoder: str
    # The decoders that were applied, outermost first. Up to four decoders remove a wrapper, such as gzip compression,
    # and the last decoder produces the result.
    layers: list[Choice]
    language: Literal["json", "xml", "yaml", "properties", "text", ""]
    text: str | None
    hex: str | None
    # The length in bytes before truncation.
    length: int
    truncated: bool
    # A message for the user if the result was truncated or a decoder failed.
    warning: str
    # Other decoders that may be able to decode the data, most likely first.
    choices: list[Choice]
    # A guess at the character encoding, if the bytes could not be decoded. The guess is often wrong.
    guess: Choice | None


class DecodedZnode(Decoded):
    path: str
    # The size of the znode's data in bytes.
    size: int
    version: int
    mzxid: str
    stale_since: StaleSince = None


class DecoderInfo(Schema):
    name: str
    label: str
    plugin: bool
    # Why the decoder is unavailable; empty if it works.
    problem: str


class DecoderList(Schema):
    decoders: list[DecoderInfo]


class DecodeRequest(Schema):
    model_config = ConfigDict(extra="forbid", populate_by_name=True)

    data: Data
    # The path of the znode that the data belongs to. Some plugins need the path to decode the data.
    path: str = "/"
    as_: Annotated[str, Field(alias="as", pattern=_DECODER_NAME_PATTERN)] = AUTO


class EncodeRequest(Schema):
    model_config = ConfigDict(extra="forbid", populate_by_name=True)

    text: str
    # The character encoding, given as the name of its decoder, such as 'text-gbk'.
    as_: Annotated[
        str,
        Field(
            alias="as",
            pattern=_DECODER_NAME_PATTERN,
            json_schema_extra={"enum": [encoding.name for encoding in ENCODINGS]},
        ),
    ]


class Encoded(Schema):
    # The encoded bytes, in Base64.
    data: str


@router.get("/decoded", response=DecodedZnode, summary="Decode a znode's data")
async def decode_znode(
    request: ApiRequest,
    path: ZnodePath,
    decoder_name: Annotated[str, Query(alias="as", pattern=_DECODER_NAME_PATTERN)] = AUTO,
    allow_stale: AllowStale = True,
) -> dict[str, Any]:
    """Reads the znode's full data and decodes it. ``as`` is a decoder name, or 'auto' to detect the format."""
    znode = await read_znode_with_data(request, path, allow_stale=allow_stale)
    assert znode.stat is not None
    result = await _run_decoder(request, znode.data, path, decoder_name)
    return {
        **result,
        "path": path,
        "size": len(znode.data),
        "version": znode.stat.version,
        "mzxid": znode.stat.mzxid,
        "stale_since": znode.stale_since,
    }


@router.post("/decode", response=Decoded, summary="Decode bytes")
async def decode(request: ApiRequest, body: DecodeRequest) -> dict[str, Any]:
    return await _run_decoder(request, body.data.to_bytes(request.body), validate_path(body.path), body.as_)


@router.post("/encode", response=Encoded, summary="Encode text in a character encoding")
async def encode(request: ApiRequest, body: EncodeRequest) -> dict[str, str]:
    encoding = next((candidate for candidate in ENCODINGS if candidate.name == body.as_), None)
    if encoding is None:
        raise RequestError(errors.make_problem("bad-request", "Unknown encoding.", "See /api/decoders."))
    try:
        return {"data": base64.b64encode(encoding.encode(body.text)).decode()}
    except UnicodeEncodeError as error:
        line = body.text.count("\n", 0, error.start) + 1
        column = error.start - body.text.rfind("\n", 0, error.start)
        message = f"The character at line {line}, column {column} cannot be encoded in {encoding.label}."
        raise RequestError(
            errors.make_problem("bad-request", message, "Use another character, or save the text as UTF-8.")
        ) from None


@router.get("/decoders", response=DecoderList, summary="List decoders")
async def list_decoders(request: ApiRequest) -> dict[str, Any]:
    try:
        decoders = await _get_decoders(request).list_decoders(request.auth.get_username())
    except CapacityError:
        raise RequestError(_BUSY) from None
    except WorkerError:
        raise RequestError(
            errors.make_problem(
                "failed", "Could not load the decoder plugins because no worker process could be started."
            )
        ) from None
    return {"decoders": [msgspec.structs.asdict(decoder) for decoder in decoders]}


async def _run_decoder(request: ApiRequest, data: bytes, path: str, decoder_name: str) -> dict[str, Any]:
    try:
        decoded = await _get_decoders(request).decode(data, path, decoder_name, request.auth.get_username())
        fields: dict[str, Any] = msgspec.to_builtins(decoded)
        return fields
    except CapacityError:
        raise RequestError(_BUSY) from None


def _get_decoders(request: ApiRequest) -> DecodingService:
    decoders = getattr(request, "scope", {}).get("decoders")
    assert isinstance(decoders, DecodingService)
    return decoders


_BUSY = ErrorInfo("too-many", "All decoder workers are busy.", "Try again in a few seconds.")
