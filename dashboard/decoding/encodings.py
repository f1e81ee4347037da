"""Text in encodings other than UTF-8. The result is a layer of UTF-8.

Bytes do not say which encoding they have, unless they begin with a byte order mark or an XML declaration. So a person
must choose. The result of `guess` is only a suggestion, and for short texts it is often wrong.
"""

from __future__ import annotations

import codecs
import re

from charset_normalizer import from_bytes

from dashboard.decoding.interface import Bytes, Result, Undecodable, readable, text, whole_characters

_DECLARED = re.compile(rb"<\?xml[^>]{1,100}\sencoding\s*=\s*[\"']([A-Za-z][A-Za-z0-9._-]{0,39})[\"']")

_CONTROL = re.compile(rb"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]")

_SAMPLE = 4096
"""Bytes that are guessed by."""


class Encoding:
    """``name`` is 'text-' and the name in browsers. ``codec`` is the name in Python, and ``others`` are other names."""

    quick = True

    def __init__(self, name: str, label: str, codec: str, *others: str, mark: bytes = b"") -> None:
        self.name, self.label, self.codec, self._mark = f"text-{name}", label, codec, mark
        self._declared = {codecs.lookup(one).name for one in (codec, *others)}

    def detect(self, data: bytes, path: str) -> float:
        """Only if the data name the encoding themselves. Valid UTF-8 is always UTF-8."""
        if self._mark and data.startswith(self._mark) and len(data) % 2 == 0:
            return 0.97
        declared = _DECLARED.match(data)
        if declared is None or text(data) is not None:
            return 0
        try:
            return 0.97 if codecs.lookup(declared[1].decode()).name in self._declared else 0
        except LookupError:
            return 0

    def decode(self, data: bytes, limit: int) -> Result:
        try:
            found = data.decode(self.codec)
        except UnicodeDecodeError as error:
            raise Undecodable(f"Invalid {self.label} text at byte {error.start + 1:,}.") from None
        encoded = found.encode("utf-8", "replace")
        if readable(encoded) is None:
            raise Undecodable(f"Decoding as {self.label} produces control characters.")
        also = "These bytes are also valid UTF-8." if not data.isascii() and readable(data) is not None else ""
        return Bytes(whole_characters(encoded[:limit]), len(encoded) > limit, also)

    def encode(self, words: str) -> bytes:
        """Raise `UnicodeEncodeError` if the encoding does not have a character."""
        return words.encode(self.codec)


ENCODINGS = (
    Encoding("utf-16le", "UTF-16 (little-endian)", "utf-16-le", mark=codecs.BOM_UTF16_LE),
    Encoding("utf-16be", "UTF-16 (big-endian)", "utf-16-be", mark=codecs.BOM_UTF16_BE),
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


_GUESSED = {codecs.lookup(one.codec).name: one for one in ENCODINGS if not one.codec.startswith("utf-16")}
"""Almost any bytes could be UTF-16. It is known by its zeros."""


def needs_statistics(data: bytes) -> bool:
    """Whether `guess` takes some milliseconds. Text has no control characters, except in UTF-16."""
    return _CONTROL.search(data, 0, _SAMPLE) is None


def guess(data: bytes) -> Encoding | None:
    """A possible encoding of ``data``."""
    sample = data[:_SAMPLE]
    if needs_statistics(data):
        best = from_bytes(sample, cp_isolation=[one.codec for one in _GUESSED.values()]).best()
        found = None if best is None else _GUESSED[codecs.lookup(best.encoding).name]
    else:
        even, odd = sample[::2].count(0), sample[1::2].count(0)
        found = None if even == odd else ENCODINGS[0] if odd > even else ENCODINGS[1]
    try:
        return found if found and found.decode(data, len(data)) else None
    except Undecodable:
        return None
