"""Decoders that transcode text from other encodings to UTF-8.

An encoding is detected automatically only from a byte order mark or an XML declaration. Otherwise, the user must choose
the encoding. `guess_encoding` only makes a suggestion, because its guesses are often wrong for short texts.
"""

from __future__ import annotations

import codecs
import re

from charset_normalizer import from_bytes

from dashboard.decoding.interface import (
    Bytes,
    DecodeError,
    Result,
    decode_printable,
    decode_utf8,
    trim_partial_character,
)

_XML_ENCODING = re.compile(rb"<\?xml[^>]{1,100}\sencoding\s*=\s*[\"']([A-Za-z][A-Za-z0-9._-]{0,39})[\"']")

_CONTROL_BYTE = re.compile(rb"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]")

_GUESS_SAMPLE_BYTES = 4096


class Encoding:
    """A decoder for one character encoding.

    ``name`` is the name that browsers use for the encoding. ``codec`` and ``aliases`` are Python codec names.
    """

    is_cheap = True

    def __init__(self, name: str, label: str, codec: str, *aliases: str, bom: bytes = b"") -> None:
        self.name = f"text-{name}"
        self.label = label
        self.codec = codec
        self._bom = bom
        self._codec_names = {codecs.lookup(alias).name for alias in (codec, *aliases)}

    def detect(self, data: bytes, path: str) -> float:
        """Return the confidence that ``data`` uses this encoding, based on its byte order mark or XML declaration.

        The XML declaration is ignored if the data is valid UTF-8.
        """
        if self._bom and data.startswith(self._bom) and len(data) % 2 == 0:
            return 0.97
        declaration = _XML_ENCODING.match(data)
        if declaration is None or decode_utf8(data) is not None:
            return 0
        try:
            return 0.97 if codecs.lookup(declaration[1].decode()).name in self._codec_names else 0
        except LookupError:
            return 0

    def decode(self, data: bytes, limit: int) -> Result:
        try:
            text = data.decode(self.codec)
        except UnicodeDecodeError as error:
            raise DecodeError(f"Invalid {self.label} text at byte {error.start + 1:,}.") from None
        encoded = text.encode("utf-8", "replace")
        if decode_printable(encoded) is None:
            raise DecodeError(f"Decoding as {self.label} produces control characters.")
        is_ambiguous = not data.isascii() and decode_printable(data) is not None
        warning = "These bytes are also valid UTF-8." if is_ambiguous else ""
        return Bytes(trim_partial_character(encoded[:limit]), truncated=len(encoded) > limit, warning=warning)

    def encode(self, text: str) -> bytes:
        """Encode ``text``. Raise `UnicodeEncodeError` if it has a character that this encoding cannot represent."""
        return text.encode(self.codec)


_UTF_16_LE = Encoding("utf-16le", "UTF-16 (little-endian)", "utf-16-le", bom=codecs.BOM_UTF16_LE)
_UTF_16_BE = Encoding("utf-16be", "UTF-16 (big-endian)", "utf-16-be", bom=codecs.BOM_UTF16_BE)

ENCODINGS = (
    _UTF_16_LE,
    _UTF_16_BE,
    Encoding("gbk", "GBK", "gbk", "gb2312"),
    Encoding("gb18030", "GB18030", "gb18030"),
    Encoding("big5", "Big5", "cp950", "big5"),
    Encoding("shift_jis", "Shift-JIS", "cp932", "shift_jis"),
    Encoding("euc-jp", "EUC-JP", "euc_jp"),
    Encoding("euc-kr", "EUC-KR", "cp949", "euc_kr"),
    Encoding("windows-1251", "Windows-1251 (Cyrillic)", "cp1251"),
    Encoding("koi8-r", "KOI8-R (Cyrillic)", "koi8_r"),
    Encoding("windows-1250", "Windows-1250 (Central European)", "cp1250"),
    Encoding("windows-1252", "Windows-1252 (Western)", "cp1252"),
    Encoding("latin1", "Latin-1 (Western)", "latin_1"),
)


# The candidate encodings for statistical analysis. UTF-16 is excluded because almost any byte sequence is valid UTF-16.
# `guess_encoding` recognizes UTF-16 by its zero bytes instead.
_GUESSABLE = {
    codecs.lookup(encoding.codec).name: encoding for encoding in ENCODINGS if not encoding.codec.startswith("utf-16")
}


def needs_statistics(data: bytes) -> bool:
    """Return whether `guess_encoding` needs statistical analysis, which takes several milliseconds."""
    return _CONTROL_BYTE.search(data, 0, _GUESS_SAMPLE_BYTES) is None


def guess_encoding(data: bytes) -> Encoding | None:
    """Return a plausible encoding of ``data``, if there is one."""
    sample = data[:_GUESS_SAMPLE_BYTES]
    if needs_statistics(data):
        best = from_bytes(sample, cp_isolation=[encoding.codec for encoding in _GUESSABLE.values()]).best()
        candidate = None if best is None else _GUESSABLE[codecs.lookup(best.encoding).name]
    else:
        # In UTF-16, the high byte of each ASCII character is zero.
        zeros_at_even_offsets = sample[::2].count(0)
        zeros_at_odd_offsets = sample[1::2].count(0)
        if zeros_at_even_offsets == zeros_at_odd_offsets:
            return None
        candidate = _UTF_16_LE if zeros_at_odd_offsets > zeros_at_even_offsets else _UTF_16_BE
    try:
        return candidate if candidate and candidate.decode(data, len(data)) else None
    except DecodeError:
        return None
