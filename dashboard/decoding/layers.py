"""Decodes the bytes of a znode layer by layer, automatically or as requested. Pure, if its decoders are.

``trying`` gets the name of each decoder before it runs, so that a decoder that never ends can be named.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

import msgspec

from dashboard.decoding import encodings
from dashboard.decoding.builtin import RAW, TEXT
from dashboard.decoding.interface import (
    MAX_LAYERS,
    MAX_OUTPUT,
    SURE,
    Bytes,
    Decoder,
    Result,
    Text,
    Undecodable,
    allowed,
    readable,
    whole_characters,
)

AUTO = "auto"
MAX_HEX = MAX_OUTPUT // 2

WRAPPERS = frozenset({"gzip", "zlib", "snappy"})
"""If a person asks for another decoder, these are removed first. Nobody wants to read compressed bytes as JSON."""


class Choice(msgspec.Struct, frozen=True):
    name: str
    label: str


class Decoded(msgspec.Struct, frozen=True):
    """The decoded data of a znode: either ``text`` or ``hex``."""

    decoder: str
    """The last decoder that was used."""
    layers: list[Choice]
    """All decoders that were used, the outermost first."""
    language: str
    text: str | None
    hex: str | None
    """The bytes that could not be decoded."""
    length: int
    """The full length in bytes, before anything was cut off."""
    truncated: bool
    warning: str
    """What was cut off, and which decoder did not work; '' if there is nothing to say."""
    choices: list[Choice]
    """The decoders that may fit the znode's own bytes, the most likely first."""
    guess: Choice | None = None
    """A possible encoding, if the bytes could not be decoded. It is often wrong."""


class Costly(Exception):
    """Raised if a decoder is needed that is not quick."""


class Layers:
    """Decodes one znode once."""

    def __init__(
        self,
        decoders: Sequence[Decoder],
        data: bytes,
        path: str,
        *,
        quick: bool = False,
        trying: Callable[[str], None] = lambda name: None,
    ) -> None:
        self._decoders = decoders
        self._data = data
        self._path = path
        self._limit = allowed(len(data))
        self._quick = quick
        self._trying = trying
        self._layers: list[Decoder] = []
        self._warnings: list[str] = []
        self._cut = False

    def read(self, wanted: str = AUTO) -> Decoded:
        """Decode with this decoder, or with the best one. Never raises, except for `Costly`."""
        likely = self._likely(self._data)
        result = self._automatic(self._data, likely) if wanted == AUTO else self._asked(wanted)
        choices = [Choice(decoder.name, decoder.label) for _, decoder in likely]
        guess = self._guess() if wanted == AUTO and self._layers == [RAW] else None
        return msgspec.structs.replace(self._described(result, choices), guess=guess)

    def _guess(self) -> Choice | None:
        if self._quick and encodings.needs_statistics(self._data):
            raise Costly("guess")
        self._trying(RAW.name)
        found = encodings.guess(self._data)
        return found and Choice(found.name, found.label)

    def _automatic(self, data: bytes, likely: list[tuple[float, Decoder]]) -> Result:
        while True:
            if len(self._layers) == MAX_LAYERS:
                self._warnings.append(f"Decoding stopped at the limit of {MAX_LAYERS} layers.")
                return self._end(data)
            result = self._first(data, likely)
            if not isinstance(result, Bytes):
                return result or self._end(data)
            data = result.data
            likely = self._likely(data)

    def _first(self, data: bytes, likely: list[tuple[float, Decoder]]) -> Result | None:
        """What the likeliest decoder makes of it that can."""
        for confidence, decoder in likely:
            if confidence < SURE or decoder in (TEXT, RAW):
                return None
            if result := self._tried(decoder, data, tell=False):
                return result
        return None

    def _asked(self, wanted: str) -> Result:
        decoder = next((one for one in self._decoders if one.name == wanted), None)
        if decoder is None:
            self._warnings.append("Unknown decoder.")
            return self._end(self._data)
        within = [self._data]
        while decoder is not RAW and wanted not in WRAPPERS and len(within) < MAX_LAYERS:
            likely = self._likely(within[-1])
            wrapper = likely[0][1] if likely[0][0] == 1 else None
            if wrapper is None or wrapper.name not in WRAPPERS or not (result := self._tried(wrapper, within[-1])):
                break
            assert isinstance(result, Bytes)
            within.append(result.data)
        while within:
            result = self._tried(decoder, within[-1], tell=len(within) == 1)
            if isinstance(result, Bytes) and decoder is not RAW:
                return self._automatic(result.data, self._likely(result.data))
            if result:
                return result
            within.pop()
            self._layers = self._layers[: max(0, len(within) - 1)]
        return self._end(self._data)

    def _tried(self, decoder: Decoder, data: bytes, tell: bool = True) -> Result | None:
        """What ``decoder`` makes of it, None where it cannot. ``tell``: it was asked for, so say why."""
        if self._quick and not decoder.quick:
            raise Costly(decoder.name)
        self._trying(decoder.name)
        try:
            result = decoder.decode(data, self._limit)
        except Undecodable as error:
            if tell:
                self._warnings.append(f"Cannot decode as {decoder.label}. {error}")
            return None
        except Exception as error:
            self._warnings.append(_broke(decoder, error))
            return None
        self._layers.append(decoder)
        result = self._bounded(result)
        if result.warning:
            self._warnings.append(result.warning)
        if result.cut:
            self._cut = True
            self._warnings.append(f"Only the first {_size(result)} bytes of the {decoder.label} are shown.")
        return result

    def _bounded(self, result: Result) -> Result:
        """No more than the limit, whatever a decoder thinks of it."""
        if isinstance(result, Bytes):
            if len(result.data) > MAX_OUTPUT:
                return Bytes(whole_characters(result.data[:MAX_OUTPUT]), True, result.warning)
            return result
        encoded = result.text.encode("utf-8", "backslashreplace")
        if len(encoded) > MAX_OUTPUT:
            kept = whole_characters(encoded[:MAX_OUTPUT]).decode("utf-8", "replace")
            return Text(kept, result.language, True, result.warning)
        return Text(encoded.decode(), result.language, result.cut, result.warning)

    def _likely(self, data: bytes) -> list[tuple[float, Decoder]]:
        """The decoders that these bytes may be for, the likeliest first, those of equal chance in their order."""
        found: list[tuple[float, Decoder]] = []
        for decoder in self._decoders:
            self._trying(decoder.name)
            try:
                confidence = float(decoder.detect(data, self._path))
            except Exception as error:
                self._warnings.append(_broke(decoder, error))
                continue
            if confidence > 0:
                found.append((min(confidence, 1.0), decoder))
        return sorted(found, key=lambda one: -one[0])

    def _end(self, data: bytes) -> Result:
        """Nothing more is made of it: it is text, or it stays bytes."""
        result = self._tried(RAW if readable(data) is None else TEXT, data)
        assert result is not None
        return result

    def _described(self, result: Result, choices: list[Choice]) -> Decoded:
        shown = result.data if isinstance(result, Bytes) else None
        length = _size_of(result)
        if shown is not None and len(shown) > MAX_HEX:
            self._cut = True
            self._warnings.append(f"Only the first {MAX_HEX:,} of {len(shown):,} bytes are shown.")
            shown = shown[:MAX_HEX]
        return Decoded(
            decoder=self._layers[-1].name,
            layers=[Choice(decoder.name, decoder.label) for decoder in self._layers],
            language=result.language if isinstance(result, Text) else "",
            text=result.text if isinstance(result, Text) else None,
            hex=None if shown is None else shown.hex(),
            length=length,
            truncated=self._cut,
            warning=" ".join(dict.fromkeys(self._warnings)),
            choices=choices,
        )


def _size_of(result: Result) -> int:
    return len(result.data) if isinstance(result, Bytes) else len(result.text.encode())


def _size(result: Result) -> str:
    return f"{_size_of(result):,}"


def _broke(decoder: Decoder, error: Exception) -> str:
    """An error's message could repeat data: only what sort it is of is told."""
    return f"The decoder {decoder.name} failed with {type(error).__name__}."
