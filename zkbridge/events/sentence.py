"""Joins words, names and numerals to the text of a chapter, and counts the numerals. Pure.

What a chapter says is decided in `zkbridge.overview.summary`, and the phrase for each event in
`zkbridge.events.descriptions`.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Literal

from zkbridge.model.text import begins, clean, short_name
from zkbridge.model.znode import name_of
from zkbridge.protocol.base import Ms, Sources
from zkbridge.protocol.events import Mark, MarkerTarget, Part


class Sentence:
    """Append runs in reading order; `mark` sets the next numeral where the happening just told took place. A sentence
    begins with a capital letter, except where it begins with a name of one word. ``whole``: the first run begins one.
    """

    def __init__(self, *, whole: bool = True) -> None:
        self.marks: list[Mark] = []
        self.sources = Sources()
        """The znodes that the text is derived from, in addition to those that its spans refer to."""
        self._whole = whole
        self._parts: list[tuple[str, str, str]] = []

    @property
    def parts(self) -> list[Part]:
        return [Part(text, kind, ref) for text, kind, ref in self._parts]  # type: ignore[arg-type]

    def text(self, words: str) -> Sentence:
        if self._begins():
            words = words[:1].upper() + words[1:]
        if words and self._parts and self._parts[-1][1] == "text":
            self._parts[-1] = (self._parts[-1][0] + words, "text", "")
        elif words:
            self._parts.append((words, "text", ""))
        return self

    def _begins(self) -> bool:
        if not self._parts:
            return self._whole
        words, kind, _ = self._parts[-1]
        return kind == "text" and (words.endswith(". ") or (len(self._parts) == 1 and not words.strip()))

    def go_on(self) -> Sentence:
        """A blank before the next sentence, if there was one before it."""
        return self.text(" ") if self._parts else self

    def node(self, ident: str, name: str) -> Sentence:
        return self._called(name, "node", ident)

    def server(self, ident: str) -> Sentence:
        return self._called(f"server {ident}", "server", ident)

    def znode(self, path: str, *, whole: bool = False) -> Sentence:
        return self._named(clean(path) if whole else short_name(name_of(path) or path), "znode", path)

    def system(self, path: str, name: str) -> Sentence:
        return self._named(clean(name), "system", path)

    def also(self, other: Sentence) -> Sentence:
        """What ``other`` says, which has no marks."""
        for words, kind, ref in other._parts:
            self.text(words) if kind == "text" else self._parts.append((words, kind, ref))
        return self

    def mark(
        self,
        on: MarkerTarget,
        ref: str,
        at: Ms,
        moment: str = "",
        path: str = "",
        label: str = "",
        also: Sequence[str] = (),
    ) -> Sentence:
        number = len(self.marks) + 1
        self.marks.append(Mark(number, at, on, ref, moment, path, clean(label), list(also)))
        return self.text(" ")._named(str(number), "numeral", "")

    def _called(self, name: str, kind: Literal["node", "server"], ident: str) -> Sentence:
        return self._named(clean(begins(name) if self._begins() else name), kind, ident)

    def _named(self, text: str, kind: Literal["node", "server", "system", "znode", "numeral"], ref: str) -> Sentence:
        self._parts.append((text, kind, ref))
        return self


def plain(parts: Iterable[Part]) -> str:
    """The sentence as one line, numerals in parentheses: for logs, tests and screen readers."""
    return "".join(f"({part.text})" if part.kind == "numeral" else part.text for part in parts)
