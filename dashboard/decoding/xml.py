"""The XML decoder. It rejects document type declarations, so no entity is ever expanded or fetched."""

from __future__ import annotations

from dataclasses import dataclass, field
from xml.parsers import expat

from dashboard.decoding.interface import MAX_DEPTH, UNFORMATTED_NOTE, DecodeError, Result, Text, decode_utf8


class Xml:
    name = "xml"
    label = "XML"
    is_cheap = False

    def detect(self, data: bytes, path: str) -> float:
        start = data[:256].removeprefix(b"\xef\xbb\xbf").lstrip(b" \t\r\n")
        if start.startswith((b"<?xml", b"<!--")):
            return 0.95
        starts_with_tag = start[:1] == b"<" and (start[1:2].isalpha() or start[1:2] == b"_")
        return 0.8 if starts_with_tag else 0

    def decode(self, data: bytes, limit: int) -> Result:
        formatted = _Formatter(limit).format(data)
        if formatted is None:
            text = decode_utf8(data)
            if text is None:
                raise DecodeError("The data is too large.")
            return Text(text, "xml", warning=f"The data is too large to format. {UNFORMATTED_NOTE}")
        return Text(formatted, "xml")


@dataclass
class _Element:
    start: str
    # Whether to leave the content unindented, for example because it includes text or `xml:space="preserve"` applies.
    keeps_whitespace: bool
    end: str = ""
    children: list[str | _Element] = field(default_factory=list)
    has_xml_space_preserve: bool = False


class _OutputLimitError(Exception):
    pass


class _Formatter:
    """Indent one XML document. An instance can be used only once."""

    def __init__(self, limit: int) -> None:
        self._limit = limit
        self._root = _Element("", keeps_whitespace=False)
        self._stack = [self._root]
        self._cdata: list[str] | None = None
        self._length = 0

    def format(self, data: bytes) -> str | None:
        """Return the indented document, or None if it would exceed the limit."""
        # If the data is valid UTF-8, ignore the declared encoding, because an earlier decoder may have transcoded it.
        parser = expat.ParserCreate(None if decode_utf8(data) is None else "utf-8")
        parser.buffer_text = True
        parser.ordered_attributes = True
        parser.XmlDeclHandler = self._on_declaration
        parser.StartDoctypeDeclHandler = self._on_doctype
        parser.StartElementHandler = self._on_start
        parser.EndElementHandler = self._on_end
        parser.CharacterDataHandler = self._on_text
        parser.CommentHandler = lambda text: self._append(f"<!--{text}-->")
        parser.ProcessingInstructionHandler = lambda target, text: self._append(f"<?{target} {text}".rstrip() + "?>")
        parser.StartCdataSectionHandler = lambda: setattr(self, "_cdata", [])
        parser.EndCdataSectionHandler = self._on_end_cdata
        try:
            parser.Parse(data, True)
        except _OutputLimitError:
            return None
        except expat.ExpatError as error:
            reason = expat.ErrorString(error.code)
            raise DecodeError(f"Invalid XML: {reason}, line {error.lineno}, column {error.offset + 1}.") from None
        except (LookupError, ValueError):
            raise DecodeError("Invalid XML: unknown encoding.") from None
        lines: list[str] = []
        for node in self._root.children:
            self._format_node(node, 0, lines)
        formatted = "\n".join(lines)
        return formatted if len(formatted) <= self._limit else None

    def _format_node(self, node: str | _Element, depth: int, lines: list[str]) -> None:
        indent = "  " * depth
        if isinstance(node, _Element) and not node.keeps_whitespace and node.children:
            lines.append(indent + node.start)
            for child in node.children:
                self._format_node(child, depth + 1, lines)
            lines.append(indent + node.end)
        else:
            lines.append(indent + _serialize(node))

    def _on_start(self, name: str, attributes: list[str]) -> None:
        if len(self._stack) > MAX_DEPTH:
            raise DecodeError("The data is nested too deeply to parse.")
        pairs = list(zip(attributes[::2], attributes[1::2], strict=True))
        attribute_text = "".join(f' {key}="{_escape_attribute(value)}"' for key, value in pairs)
        space = dict(pairs).get("xml:space")
        has_xml_space_preserve = self._stack[-1].has_xml_space_preserve if space is None else space == "preserve"
        self._length += len(name) + len(attribute_text) + 2 + len(self._stack)
        if self._length > self._limit:
            raise _OutputLimitError
        element = _Element(
            f"<{name}{attribute_text}",
            keeps_whitespace=has_xml_space_preserve,
            has_xml_space_preserve=has_xml_space_preserve,
        )
        self._stack[-1].children.append(element)
        self._stack.append(element)

    def _on_end(self, name: str) -> None:
        element = self._stack.pop()
        if all(_is_whitespace(node) for node in element.children):
            element.keeps_whitespace = True
        if not element.keeps_whitespace:
            element.children = [node for node in element.children if not _is_whitespace(node)]
        element.start += ">" if element.children else "/>"
        element.end = f"</{name}>" if element.children else ""

    def _on_text(self, text: str) -> None:
        if self._cdata is not None:
            self._cdata.append(text)
            return
        parent = self._stack[-1]
        if parent is self._root:
            return
        if text.strip():
            parent.keeps_whitespace = True
        parent.children.append(_escape_text(text))

    def _on_end_cdata(self) -> None:
        text = "".join(self._cdata or [])
        self._cdata = None
        self._stack[-1].keeps_whitespace = True
        self._append(f"<![CDATA[{text}]]>")

    def _append(self, node: str) -> None:
        self._stack[-1].children.append(node)

    def _on_declaration(self, version: str, encoding: str | None, standalone: int) -> None:
        encoding_attribute = f' encoding="{encoding}"' if encoding else ""
        standalone_attribute = "" if standalone < 0 else f' standalone="{"yes" if standalone else "no"}"'
        self._append(f'<?xml version="{version}"{encoding_attribute}{standalone_attribute}?>')

    def _on_doctype(self, *declaration: object) -> None:
        raise DecodeError(
            "XML with a document type declaration is not parsed, because it could reference external entities."
        )


def _is_whitespace(node: str | _Element) -> bool:
    return isinstance(node, str) and not node.strip()


def _serialize(node: str | _Element) -> str:
    if isinstance(node, str):
        return node
    return node.start + "".join(map(_serialize, node.children)) + node.end


def _escape_text(text: str) -> str:
    escaped = text.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")
    return escaped.replace("\r", "&#13;")


def _escape_attribute(text: str) -> str:
    escaped = _escape_text(text).replace('"', "&quot;")
    return escaped.replace("\t", "&#9;").replace("\n", "&#10;")
