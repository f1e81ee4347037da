"""JSON over several lines. Every string and number stays exactly as it was written."""

from __future__ import annotations

import json
import re
from codecs import BOM_UTF8
from urllib.parse import unquote

import yaml

from dashboard.decoding.interface import DEEPEST, UNCHANGED, Bytes, Result, Text, Undecodable, readable, text

_TOKEN = re.compile(r'"(?:[^"\\]|\\.)*"|[\[\]{},:]|[^\s\[\]{},:"]+')


class Json:
    name = "json"
    label = "JSON"
    quick = True

    def detect(self, data: bytes, path: str) -> float:
        return 0.95 if data[:64].removeprefix(BOM_UTF8).lstrip(b" \t\r\n")[:1] in (b"{", b"[") else 0

    def decode(self, data: bytes, limit: int) -> Result:
        found = text(data)
        if found is None:
            raise Undecodable("Not valid UTF-8 text.")
        check(found)
        laid = lay_out(found, limit)
        if laid is None:
            return Text(found, "json", warning=f"The data is nested too deeply to format. {UNCHANGED}")
        return Text(laid, "json")


def check(found: str) -> None:
    """Raise `Undecodable` unless it is a single JSON value. Numbers are not converted, because they can have any
    length."""
    try:
        json.loads(found, parse_int=str, parse_float=str, parse_constant=_no_constant)
    except RecursionError:
        raise Undecodable("The JSON is nested too deeply to parse.") from None
    except json.JSONDecodeError as error:
        raise Undecodable(f"Invalid JSON: {error.msg}, line {error.lineno}, column {error.colno}.") from None


def lay_out(found: str, limit: int) -> str | None:
    """The same tokens over several lines; None if that is nested too deeply, and ``found`` itself if it is longer than
    ``limit``."""
    parts: list[str] = []
    depth, length, before = 0, 0, ""
    for match in _TOKEN.finditer(found):
        word = match.group()
        closes = word in ("}", "]")
        if closes:
            depth -= 1
        # An empty object or array stays on its line.
        if before == "," or (before not in ("{", "[") if closes else before in ("{", "[")):
            parts.append("\n" + "  " * depth)
            length += 1 + 2 * depth
        if word in ("{", "["):
            depth += 1
        parts.append(": " if word == ":" else word)
        length += len(word) + 1
        if depth > DEEPEST:
            return None
        if length > limit:
            return found
        before = word
    return "".join(parts)


def _no_constant(name: str) -> None:
    raise Undecodable(f"Invalid JSON: {name} is not allowed.")


_MARK = re.compile(r"^(?:---|%YAML|%TAG)(?:\s|$)", re.MULTILINE)
_LINE = re.compile(r"""^[ ]*(?:- |-$|(?:[\w.$/-]+|"[^"\n]*"|'[^'\n]*'):(?:[ ]|$))""", re.MULTILINE)


class Yaml:
    """YAML, as it is: it is only read as far as its syntax, so neither aliases nor tags make anything of it."""

    name = "yaml"
    label = "YAML"
    quick = False

    def detect(self, data: bytes, path: str) -> float:
        found = readable(data)
        if found is None:
            return 0
        if _MARK.match(found):
            return 0.9
        lines = sum(1 for _ in _LINE.finditer(found))
        written = sum(1 for line in found.splitlines() if line.strip() and not line.lstrip().startswith("#"))
        return 0 if not lines else 0.6 if lines * 2 >= written else 0.3

    def decode(self, data: bytes, limit: int) -> Result:
        found = readable(data)
        if found is None:
            raise Undecodable("Not valid UTF-8 text.")
        depth, collections = 0, 0
        try:
            for event in yaml.parse(found, Loader=yaml.CSafeLoader):
                if isinstance(event, yaml.CollectionStartEvent):
                    depth, collections = depth + 1, collections + 1
                elif isinstance(event, yaml.CollectionEndEvent):
                    depth -= 1
                if depth > DEEPEST:
                    raise Undecodable("The data is nested too deeply to parse.")
        except yaml.MarkedYAMLError as error:
            mark = error.problem_mark
            where = f", line {mark.line + 1}, column {mark.column + 1}" if mark else ""
            raise Undecodable(f"Invalid YAML: {error.problem or 'it cannot be read'}{where}.") from None
        except (yaml.YAMLError, RecursionError, ValueError):
            raise Undecodable("Invalid YAML.") from None
        if not collections:
            raise Undecodable("The text has no YAML mapping or sequence.")
        return Text(found, "yaml")


_PAIR = re.compile(r"[ \t]*[\w.$/-]+[ \t]*[=:]")
_EQUALS = re.compile(r"[ \t]*[A-Za-z_][\w.$/-]*[ \t]*=")


class Properties:
    """Java's properties: lines of ``key=value``, as they are."""

    name = "properties"
    label = "properties"
    quick = True

    def detect(self, data: bytes, path: str) -> float:
        lines = list(_lines(readable(data) or ""))
        if not lines:
            return 0
        if not all(_EQUALS.match(line) for line in lines):
            return 0.2 if _EQUALS.match(lines[0]) else 0
        return 0.65 if len(lines) > 1 else 0.55

    def decode(self, data: bytes, limit: int) -> Result:
        found = readable(data)
        if found is None:
            raise Undecodable("Not valid UTF-8 text.")
        if not any(_PAIR.match(line) for line in _lines(found)):
            raise Undecodable("No key=value line found.")
        return Text(found, "properties")


def _lines(found: str) -> list[str]:
    """Where a pair may begin: no comments, no blanks, nothing that goes on from the line before."""
    lines: list[str] = []
    goes_on = False
    for line in found.splitlines():
        if not goes_on and (not line.strip() or line.lstrip()[0] in "#!"):
            continue
        if not goes_on:
            lines.append(line)
        goes_on = (len(line) - len(line.rstrip("\\"))) % 2 == 1
    return lines


_ESCAPE = re.compile(r"%[0-9A-Fa-f]{2}")
_URL = re.compile(r"[A-Za-z][A-Za-z0-9+.-]*://[^\s?]+\?[^\s]+")
_SOME = 2
"""Parameters of a query from which on each stands on a line of its own."""


class UrlEncoded:
    """URLs, and text that is percent-encoded, as Dubbo writes both; a long query stands over lines."""

    name = "url"
    label = "URL"
    quick = True

    def detect(self, data: bytes, path: str) -> float:
        found = (readable(data) or "").strip()
        if not found or re.search(r"\s", found):
            return 0
        escapes = len(_ESCAPE.findall(found))
        if escapes != found.count("%"):
            return 0
        if re.match(r"[A-Za-z][A-Za-z0-9+.-]*%3[aA]%2[fF]%2[fF]", found):
            return 0.9
        if _URL.fullmatch(found) and found.count("&") >= _SOME - 1:
            return 0.7
        return 0.6 if escapes > 1 else 0.2 if escapes else 0

    def decode(self, data: bytes, limit: int) -> Result:
        found = readable(data)
        if found is None:
            raise Undecodable("Not valid UTF-8 text.")
        found = found.strip()
        if not _ESCAPE.search(found) and not _URL.fullmatch(found):
            raise Undecodable("Not a URL or percent-encoded text.")
        # A URL that was encoded as a whole, to be the name of a znode, has its own encoding within.
        if "://" not in found and not re.search(r"\s", found):
            found = _decoded(found)
        if _URL.fullmatch(found):
            place, _, query = found.partition("?")
            pairs = query.split("&")
            if len(pairs) >= _SOME:
                return Text("\n".join([_decoded(place), *map(_decoded, pairs)]), "properties")
        return Text(_decoded(found))


def _decoded(words: str) -> str:
    try:
        return unquote(words, errors="strict")
    except UnicodeDecodeError:
        raise Undecodable("The percent-encoded part is not UTF-8 text.") from None


class PlainText:
    name = "text"
    label = "text"
    quick = True

    def detect(self, data: bytes, path: str) -> float:
        return 0.5 if readable(data) is not None else 0.1 if text(data) is not None else 0

    def decode(self, data: bytes, limit: int) -> Result:
        found = text(data)
        if found is None:
            raise Undecodable("Not valid UTF-8 text.")
        return Text(found)


class Raw:
    """Bytes that could not be decoded; the last layer."""

    name = "raw"
    label = "bytes"
    quick = True

    def detect(self, data: bytes, path: str) -> float:
        return 0.01

    def decode(self, data: bytes, limit: int) -> Result:
        return Bytes(data)
