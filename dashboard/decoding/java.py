"""List the classes, fields and strings in a Java serialization stream, without deserializing it.

The format is version 5 of Java's Object Serialization Stream Protocol.
"""

from __future__ import annotations

import struct
from collections.abc import Iterator
from typing import NamedTuple

from dashboard.decoding.interface import DecodeError, Result, Text, decode_printable

MAGIC = b"\xac\xed\x00\x05"
_FIRST_HANDLE = 0x7E0000
_SC_WRITE_METHOD = 0x01
_SC_EXTERNALIZABLE = 0x04
_SC_BLOCK_DATA = 0x08
# The maximum nesting depth of values, and also the maximum length of a superclass chain.
_MAX_DEPTH = 60

_MAX_STRINGS = 200

_PRIMITIVE_SIZES = {"B": 1, "C": 2, "D": 8, "F": 4, "I": 4, "J": 8, "S": 2, "Z": 1}
_PRIMITIVE_NAMES = {
    "B": "byte",
    "C": "char",
    "D": "double",
    "F": "float",
    "I": "int",
    "J": "long",
    "S": "short",
    "Z": "boolean",
}
_PRIMITIVE_SIZES_BY_NAME = {name: _PRIMITIVE_SIZES[code] for code, name in _PRIMITIVE_NAMES.items()}


class JavaObject:
    name = "java"
    label = "Java serialization"
    is_cheap = False

    def detect(self, data: bytes, path: str) -> float:
        return 1.0 if data.startswith(MAGIC) else 0

    def decode(self, data: bytes, limit: int) -> Result:
        if not data.startswith(MAGIC):
            raise DecodeError("Not a Java serialization stream: the magic number is missing.")
        stream = _Stream(data)
        stream.read_all()
        text = "\n".join(stream.describe())
        truncated = len(text) > limit
        return Text(text[:limit], truncated=truncated)


class _Summary(NamedTuple):
    """A short description that is shown instead of the contents of an array or a data block."""

    text: str


class _ClassDesc:
    def __init__(self, name: str, serial: int) -> None:
        self.name = name
        self.serial = serial
        self.flags = 0
        # The type code, type name and field name of each field.
        self.fields: list[tuple[str, str, str]] = []
        self.superclass: _ClassDesc | None = None


class _ParseError(Exception):
    pass


class _Stream:
    def __init__(self, data: bytes) -> None:
        self._data = data
        self._offset = len(MAGIC)
        self._depth = 0
        self._handles: list[object] = []
        self._classes: list[_ClassDesc] = []
        self._strings: list[str] = []
        self._top_level_values: list[str] = []
        self._stop_message = ""

    def read_all(self) -> None:
        """Parse as much as possible. `describe` reports where parsing stopped."""
        try:
            while self._offset < len(self._data):
                self._top_level_values.append(_describe_value(self._read_content()))
        except (_ParseError, struct.error, IndexError) as error:
            reason = str(error) if isinstance(error, _ParseError) else "unexpected end of data"
            self._stop_message = f"Parsing stopped at byte {self._offset:,} of {len(self._data):,}: {reason}."

    def describe(self) -> Iterator[str]:
        yield "Java serialization stream (inspected without deserializing)."
        for value in self._top_level_values[:20]:
            yield f"Contains {value}."
        for descriptor in self._classes:
            yield ""
            extends = f" extends {descriptor.superclass.name}" if descriptor.superclass else ""
            yield f"class {descriptor.name}{extends}"
            yield f"    serialVersionUID {descriptor.serial}"
            for _, type_name, field_name in descriptor.fields:
                yield f"    {type_name} {field_name}"
        if self._strings:
            yield ""
            yield "Strings:"
            yield from (f"    {_truncate(string)}" for string in self._strings[:_MAX_STRINGS])
            if len(self._strings) > _MAX_STRINGS:
                yield f"    and {len(self._strings) - _MAX_STRINGS:,} more"
        if self._stop_message:
            yield ""
            yield self._stop_message

    # Grammar

    def _read_content(self) -> object:
        self._depth += 1
        if self._depth > _MAX_DEPTH:
            raise _ParseError("the data is nested too deeply")
        try:
            return self._read_typed_content(self._read_byte())
        finally:
            self._depth -= 1

    def _read_typed_content(self, kind: int) -> object:
        match kind:
            case 0x70:  # TC_NULL
                return None
            case 0x71:  # TC_REFERENCE
                index = self._read_number(">I") - _FIRST_HANDLE
                return self._handles[index] if 0 <= index < len(self._handles) else None
            case 0x72 | 0x7D:  # TC_CLASSDESC, TC_PROXYCLASSDESC
                return self._read_class_descriptor(kind)
            case 0x73:  # TC_OBJECT
                descriptor = self._read_class()
                self._handles.append(descriptor)
                self._read_field_values(descriptor)
                return descriptor
            case 0x74 | 0x7C:  # TC_STRING, TC_LONGSTRING
                return self._read_string(">H" if kind == 0x74 else ">Q")
            case 0x75:  # TC_ARRAY
                return self._read_array()
            case 0x76:  # TC_CLASS
                descriptor = self._read_class()
                self._handles.append(descriptor)
                return descriptor
            case 0x77 | 0x7A:  # TC_BLOCKDATA, TC_BLOCKDATALONG
                length = self._read_byte() if kind == 0x77 else self._read_number(">I")
                block = self._read_bytes(length)
                # A block may start with a length-prefixed string. Flink stores its leader's address this way.
                text_length = int.from_bytes(block[:2])
                if 0 < text_length <= length - 2:
                    text = decode_printable(block[2 : 2 + text_length])
                    if text is not None:
                        self._strings.append(text)
                return _Summary(f"{length:,} bytes of block data")
            case 0x79:  # TC_RESET
                self._handles.clear()
                return None
            case 0x7E:  # TC_ENUM
                descriptor = self._read_class()
                self._handles.append(descriptor)
                self._read_content()
                return descriptor
        raise _ParseError(f"unexpected type code 0x{kind:02x}")

    def _read_class(self) -> _ClassDesc | None:
        content = self._read_content()
        if content is None or isinstance(content, _ClassDesc):
            return content
        raise _ParseError("a class was expected")

    def _read_class_descriptor(self, kind: int) -> _ClassDesc:
        if kind == 0x7D:  # TC_PROXYCLASSDESC
            descriptor = _ClassDesc("a proxy", 0)
            self._handles.append(descriptor)
            interface_count = self._read_count(">i", min_item_bytes=2)
            names = [self._read_utf(self._read_number(">H")) for _ in range(interface_count)]
            descriptor.name = f"a proxy of {', '.join(names)}"
        else:
            class_name = _format_type(self._read_utf(self._read_number(">H")))
            descriptor = _ClassDesc(class_name, serial=self._read_number(">q"))
            self._handles.append(descriptor)
            descriptor.flags = self._read_byte()
            for _ in range(self._read_count(">H", min_item_bytes=3)):
                code = chr(self._read_byte())
                name = self._read_utf(self._read_number(">H"))
                if code in "[L":  # An array or an object.
                    signature = self._read_content()
                    descriptor.fields.append((code, _format_type(str(signature)), name))
                elif code in _PRIMITIVE_NAMES:
                    descriptor.fields.append((code, _PRIMITIVE_NAMES[code], name))
                else:
                    raise _ParseError("a field has an unknown type")
        self._classes.append(descriptor)
        self._skip_annotations()
        descriptor.superclass = self._read_class()
        return descriptor

    def _read_field_values(self, descriptor: _ClassDesc | None) -> None:
        chain: list[_ClassDesc] = []
        while descriptor is not None:
            chain.insert(0, descriptor)
            descriptor = descriptor.superclass
            if len(chain) > _MAX_DEPTH:
                raise _ParseError("the data is nested too deeply")
        for ancestor in chain:
            if ancestor.flags & _SC_EXTERNALIZABLE:
                if not ancestor.flags & _SC_BLOCK_DATA:
                    raise _ParseError(f"{ancestor.name} uses a custom Externalizable format")
                self._skip_annotations()
                continue
            for code, _, _ in ancestor.fields:
                self._read_field_value(code)
            if ancestor.flags & _SC_WRITE_METHOD:
                self._skip_annotations()

    def _read_field_value(self, code: str) -> object:
        return self._read_bytes(_PRIMITIVE_SIZES[code]) if code in _PRIMITIVE_SIZES else self._read_content()

    def _skip_annotations(self) -> None:
        while self._data[self._offset] != 0x78:  # TC_ENDBLOCKDATA
            self._read_content()
        self._offset += 1

    def _read_array(self) -> object:
        descriptor = self._read_class()
        if descriptor is None:
            raise _ParseError("an array has no class")
        self._handles.append(descriptor)
        element_type = descriptor.name.removesuffix("[]")
        primitive_size = _PRIMITIVE_SIZES_BY_NAME.get(element_type)
        length = self._read_count(">i", min_item_bytes=primitive_size or 1)
        if primitive_size is not None:
            self._read_bytes(length * primitive_size)
        else:
            for _ in range(length):
                self._read_content()
        return _Summary(f"{element_type}[{length:,}]")

    def _read_string(self, struct_format: str) -> str:
        # Reserve the handle first, because Java assigns it before writing the string.
        index = len(self._handles)
        self._handles.append(None)
        string = self._read_utf(self._read_number(struct_format))
        self._handles[index] = string
        self._strings.append(string)
        return string

    # Primitives

    def _read_byte(self) -> int:
        byte = self._data[self._offset]
        self._offset += 1
        return byte

    def _read_bytes(self, length: int) -> bytes:
        if length > len(self._data) - self._offset:
            raise _ParseError("unexpected end of data")
        chunk = self._data[self._offset : self._offset + length]
        self._offset += length
        return chunk

    def _read_number(self, struct_format: str) -> int:
        (value,) = struct.unpack_from(struct_format, self._data, self._offset)
        self._offset += struct.calcsize(struct_format)
        return int(value)

    def _read_count(self, struct_format: str, min_item_bytes: int) -> int:
        """Read an item count, and check that the remaining data can hold that many items."""
        count = self._read_number(struct_format)
        if not 0 <= count * min_item_bytes <= len(self._data) - self._offset:
            raise _ParseError("unexpected end of data")
        return count

    def _read_utf(self, length: int) -> str:
        return self._read_bytes(length).decode("utf-8", "replace")


def _format_type(name: str) -> str:
    """Convert a JVM type such as '[Ljava.lang.String;' to 'java.lang.String[]'."""
    dimensions = len(name) - len(name.lstrip("["))
    element = name[dimensions:]
    if element.startswith("L") and element.endswith(";"):
        element = element[1:-1].replace("/", ".")
    elif dimensions and element in _PRIMITIVE_NAMES:
        element = _PRIMITIVE_NAMES[element]
    return element + "[]" * dimensions


def _describe_value(value: object) -> str:
    if isinstance(value, _ClassDesc):
        return f"an object of {value.name}"
    if isinstance(value, _Summary):
        return value.text
    return "nothing" if value is None else "a string"


def _truncate(string: str) -> str:
    return string if len(string) <= 200 else f"{string[:200]} … ({len(string):,} characters)"
