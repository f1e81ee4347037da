"""Text in other encodings than UTF-8: read as chosen, written back byte for byte, and never taken for granted."""

from __future__ import annotations

import gzip

import pytest

from dashboard.decoding.builtin import BUILTIN_DECODERS
from dashboard.decoding.encodings import ENCODINGS, Encoding
from dashboard.decoding.layers import Decoded, LayeredDecoder

WORDS = {
    "text-utf-16le": "hello, Größe",
    "text-utf-16be": "hello, Größe",
    "text-gbk": "服务器: 北京",
    "text-gb18030": "服务器: 北京 😀",
    "text-big5": "伺服器設定檔",
    "text-shift_jis": "データベースの設定",
    "text-euc-jp": "データベースの設定",
    "text-euc-kr": "서버 설정 파일",
    "text-windows-1251": "Настройки сервера",
    "text-koi8-r": "Настройки сервера",
    "text-windows-1250": "Příliš žluťoučký kůň",
    "text-windows-1252": "Größe: 5 €",
    "text-latin1": "Größe über alles",
}


def read(data: bytes, wanted: str = "auto") -> Decoded:
    return LayeredDecoder(BUILTIN_DECODERS, data, "/a").decode(wanted)


@pytest.mark.parametrize("encoding", ENCODINGS, ids=lambda one: one.name)
def test_text_is_read_as_chosen_whatever_is_around_and_in_it(encoding: Encoding) -> None:
    words = WORDS[encoding.name]
    data = encoding.encode(words)
    assert read(data, encoding.name).text == words
    found = read(gzip.compress(encoding.encode(f'{{"a":"{words}"}}')), encoding.name)
    assert [layer.name for layer in found.layers] == ["gzip", encoding.name, "json"]
    assert found.text == f'{{\n  "a": "{words}"\n}}'


@pytest.mark.parametrize("encoding", ENCODINGS, ids=lambda one: one.name)
def test_a_guess_is_told_and_not_followed(encoding: Encoding) -> None:
    found = read(encoding.encode(WORDS[encoding.name]))
    assert found.decoder == "raw" and found.text is None
    assert found.guess is None or found.guess.name in WORDS


def test_what_is_plain_is_guessed_rightly() -> None:
    for name in ("text-utf-16le", "text-utf-16be", "text-big5", "text-shift_jis", "text-euc-kr"):
        encoding = next(one for one in ENCODINGS if one.name == name)
        guess = read(encoding.encode(WORDS[name])).guess
        assert guess is not None and guess.name == name


def test_bytes_that_are_no_text_are_none_in_any_encoding() -> None:
    for data in (b"\x00\xff\x13", bytes(range(256)), b"\x08\x96\x01\x12\x07testing"):
        assert read(data).guess is None
        for encoding in ENCODINGS[2:]:
            found = read(data, encoding.name)
            assert found.hex == data.hex() and encoding.label in found.warning


def test_text_in_utf_8_that_is_read_otherwise_says_so() -> None:
    found = read("é".encode(), "text-latin1")
    assert found.text == "Ã©" and "also valid UTF-8" in found.warning
    assert read(b"ascii", "text-latin1").warning == ""
