"""The searches of people. Each looks at a few znodes at a time, and stays live afterwards. Pure.

It is between the other topics and the stream. The bridge asks for the next `Look` again and again, and does other work
in between.
"""

from __future__ import annotations

import re
from bisect import bisect_right
from collections.abc import Callable, Collection, Iterator, Sequence
from itertools import accumulate, chain, count, islice, repeat
from typing import Literal

import msgspec
import re2

from zkbridge.mirror.tree import TreeReader
from zkbridge.model.znode import STAT, displayed_kind, join
from zkbridge.protocol import topics
from zkbridge.protocol.base import Message, Ms, Problem
from zkbridge.protocol.search import Hit, Search
from zkbridge.protocol.topics import InvalidTopicError, Topic
from zkbridge.protocol.znodes import Change
from zkbridge.runtime.topics import TopicSource

Where = Literal["path", "data"]
How = Literal["substring", "glob", "regex"]

LONGEST = 1_000
"""Characters of the longest query."""

LARGEST = 5_000
"""Instructions that a regular expression can have when it is compiled."""

MEMORY = 2 << 20
"""Bytes of memory that RE2 can use for one."""

HINTS = {"regular expression": "Use RE2 syntax.", "glob": "Globs support *, **, ?, [a-c] and [!a-c]."}

_TOKEN = re.compile(r"\\Q.*?(?:\\E|$)|\\.|\[\^?\]?(?:\\.|\[:\w*:\]|[^\]\\])*\]|\(\?[a-zA-Z-]*|.", re.DOTALL)
_ENDS = {"\\A": "^", "\\z": "$"}


class Query:
    """A compiled query, for `find`: a substring, a glob or a regular expression. Raises `InvalidTopicError` with the code
    ``bad-query``.

    It is matched against many lines at once, as one text. So no match may go beyond its line, and ``^`` and ``$`` stand
    for the ends of a line. Regular expressions run in RE2, which takes linear time.
    """

    def __init__(self, text: str, where: Where = "path", how: How = "substring") -> None:
        if not text:
            raise bad("The query is empty.")
        if len(text) > LONGEST:
            raise bad(f"The query has {len(text)} characters. The limit is {LONGEST:,}.")
        if "\n" in text:
            raise bad("The query cannot contain a line break. Data is searched one line at a time.")
        self.where: Where = where
        self._needle = text.encode(errors="surrogatepass") if how == "substring" else None
        self._after_slash = how == "glob" and where == "path" and not text.startswith("/")
        if how == "glob":
            self._pattern = _compile(_from_glob(text, where), "glob")
        elif how == "regex":
            _compile(text)  # as it was written, so that what is wrong with it is said of that
            self._pattern = _compile(f"(?m:{_by_line(text)})")

    def find(self, lines: bytes, start: int) -> tuple[int, int] | None:
        """Where the first match at or after ``start`` begins and ends. ``start`` is the beginning of a line."""
        if self._needle is not None:
            at = lines.find(self._needle, start)
            return None if at < 0 else (at, at + len(self._needle))
        found = self._pattern.search(lines, start)
        if found is None:
            return None
        begin, end = found.span()
        return begin + self._after_slash, end


def bad(text: str, hint: str = "") -> InvalidTopicError:
    return InvalidTopicError(Problem("bad-query", text, hint))


def _compile(pattern: str, what: str = "regular expression") -> re2._Regexp:
    options = re2.Options()
    options.log_errors = False
    options.never_capture = options.never_nl = True
    options.max_mem = MEMORY
    try:
        compiled = re2.compile(pattern.encode(errors="surrogatepass"), options)
    except re2.error as error:
        reason = error.args[0] if error.args else b""
        words = reason.decode(errors="replace") if isinstance(reason, bytes) else str(reason)
        raise bad(f"The {what} is not valid: {words}.", HINTS[what]) from None
    finally:
        re2.purge()  # the module would keep the last 128, with all their memory
    if compiled.programsize > LARGEST:
        raise bad(
            f"The {what} is too complex: it compiles to {compiled.programsize:,} instructions, and the limit is "
            f"{LARGEST:,}."
        )
    return compiled


def _by_line(pattern: str) -> str:
    """The same pattern where each line is a text of its own. Raises `InvalidTopicError` for what could not keep to one."""
    parts = _TOKEN.findall(pattern)
    for part in parts:
        if part == "\\C":
            raise bad("\\C (match a single byte) is not supported.")
        if part.startswith("(?") and "m" in part:
            raise bad(
                "The regular expression flag m is not supported.", "Remove it: ^ and $ always match at line boundaries."
            )
    return "".join(_ENDS.get(part, part) for part in parts)


def _from_glob(glob: str, where: Where) -> str:
    """A regular expression for a whole path, the last segments of one, or a whole line of data."""
    one, begin = ("[^/]", "^" if glob.startswith("/") else "/") if where == "path" else (".", "^")
    parts, at = [begin], 0
    while at < len(glob):
        character = glob[at]
        if glob.startswith("**/", at) and where == "path" and glob[at - 1 : at] in ("", "/"):
            parts.append("(?:.*/)?")
            at += 3
        elif glob.startswith("**", at):
            parts.append(".*")
            at += 2
        elif character == "[":
            at, found = _class(glob, at, where)
            parts.append(found)
        elif character == "\\":
            if at + 1 == len(glob):
                raise bad("The glob ends with a '\\', and nothing follows it.", "Write \\\\ for the character itself.")
            parts.append(re2.escape(glob[at + 1]))
            at += 2
        else:
            parts.append({"*": f"{one}*", "?": one}.get(character) or re2.escape(character))
            at += 1
    return f"(?m:{''.join(parts)}$)"


def _class(glob: str, at: int, where: Where) -> tuple[int, str]:
    """Read '[a-c]' or '[!a-c]' at ``at``; where it ends, and what it is as a regular expression."""
    found = re.compile(r"\[([!^]?)(\]?[^\]]*)\]").match(glob, at)
    if found is None or not found[2]:
        raise bad(f"The glob has a '[' at position {at + 1} without a ']'.", "Write \\[ for the character itself.")
    inside = re.sub(r"[\\\[\]^&~]", r"\\\g<0>", found[2])
    if found[1]:
        return found.end(), f"[^{inside}{'/' if where == 'path' else ''}]"
    return found.end(), f"[{inside}]"


LIGHT = 256
"""Bytes of data that count as one znode when a search is divided into steps. For example, a step of 1,000 znodes ends
after 256,000 bytes, even if these are the data of ten znodes."""

BEFORE, AFTER = 40, 120
"""Bytes of data that are shown before a match, and from its beginning on."""


class Found(msgspec.Struct, frozen=True):
    """The first match in a znode: characters ``start`` to ``end`` of ``text``, or of ``path`` if ``text`` is ''."""

    path: str
    start: int
    end: int
    text: str = ""


class Scan:
    """Goes through the tree once, a step at a time, while the tree changes.

    Looks once at each znode that is in the tree the whole time. Znodes that are created or deleted meanwhile may be
    missed.

    A step puts some hundreds of paths, or previews of data, into one text and searches that, because a call for each
    znode would take seconds. The search itself needs nothing of the tree, and can run in another thread.
    """

    def __init__(self, tree: TreeReader, query: Query) -> None:
        self.searched = 0
        self.done = False
        self._tree, self._query = tree, query
        self._parents = iter(tree.parents())
        self._parent = ""
        self._names: list[str] = []
        self._at = 0
        self._root = ["/"] if tree.get("/") is not None else []

    def step(self, most: int) -> Iterator[Found]:
        """The matches in the next ``most`` znodes, or in fewer if their data are long."""
        found = look_at(self._query, self._tree, self._root)
        self.searched += len(self._root)
        self._root = []
        return chain(found, self._paths(most) if self._query.where == "path" else self._data(most))

    def _next(self) -> None:
        parent = next(self._parents, None)
        if parent is None:
            self.done = True
        else:
            self._parent, self._at, self._names = parent, 0, list(self._tree.children(parent))

    def _went(self, count: int) -> None:
        self._at += count
        self.searched += count

    def _paths(self, most: int) -> Iterator[Found]:
        parts = []
        while most > 0 and not self.done:
            names = self._names[self._at : self._at + most]
            most -= len(names) or 1
            if names:
                prefix = "/" if self._parent == "/" else f"{self._parent}/"
                parts.append(prefix + f"\n{prefix}".join(names))
                self._went(len(names))
            else:
                self._next()
        return _in_paths(self._query, "\n".join(parts).encode(errors="surrogatepass"))

    def _data(self, most: int) -> Iterator[Found]:
        data: list[bytes] = []
        chosen: list[tuple[str, list[str]]] = []
        while most > 0 and not self.done:
            names = self._names[self._at : self._at + most]
            if not names:
                self._next()
                most -= 1
                continue
            packed = list(map(self._tree.children(self._parent).get, names, repeat(b"")))
            weight = sum(map(len, packed)) // LIGHT
            if weight > most:
                weights = list(accumulate(map(len, packed)))
                fitting = bisect_right(weights, most * LIGHT) or 1
                names, packed, weight = names[:fitting], packed[:fitting], weights[fitting - 1] // LIGHT
            most -= max(len(names), weight)
            data += [one[: -STAT.size] for one in packed]
            chosen.append((self._parent, names))
            self._went(len(names))
        firsts = list(accumulate((len(names) for _, names in chosen), initial=0))

        def path(index: int) -> str:
            at = bisect_right(firsts, index) - 1
            parent, names = chosen[at]
            return join(parent, names[index - firsts[at]])

        return (Found(path(index), start, end, text) for index, start, end, text in in_data(self._query, data))


def look_at(query: Query, tree: TreeReader, paths: Sequence[str]) -> Iterator[Found]:
    """The matches in a few znodes, which must all be in the tree."""
    if query.where == "path":
        return _in_paths(query, "\n".join(paths).encode(errors="surrogatepass"))
    znodes = map(tree.get, paths)
    data = [znode.data if znode is not None else b"" for znode in znodes]
    return (Found(paths[index], start, end, text) for index, start, end, text in in_data(query, data))


def _in_paths(query: Query, lines: bytes) -> Iterator[Found]:
    for line, _, start, end in _matches(query, lines):
        path = line.decode(errors="surrogatepass")
        first = len(line[:start].decode(errors="surrogatepass"))
        yield Found(path, first, first + len(line[start:end].decode(errors="surrogatepass")))


def in_data(query: Query, data: Sequence[bytes]) -> Iterator[tuple[int, int, int, str]]:
    """The index in ``data`` of each that has a match, and the match in the text round it: characters ``start`` to
    ``end`` of a text."""
    ends: list[int] = []
    last = -1
    for line, at, start, end in _matches(query, b"\n".join(data)):
        ends = ends or list(accumulate(len(one) + 1 for one in data))
        index = bisect_right(ends, at)
        if index != last and data[index]:
            yield index, *_excerpt(line, start, end)
        last = index


def _matches(query: Query, lines: bytes) -> Iterator[tuple[bytes, int, int, int]]:
    """Each line with a match, where it begins, and where in it the first match is."""
    at = 0
    while at <= len(lines) and lines:
        found = query.find(lines, at)
        if found is None:
            return
        begin = lines.rfind(b"\n", 0, found[0]) + 1
        end = lines.find(b"\n", found[1])
        end = len(lines) if end < 0 else end
        yield lines[begin:end], begin, found[0] - begin, found[1] - begin
        at = end + 1


def _excerpt(line: bytes, start: int, end: int) -> tuple[int, int, str]:
    """The match with some of its line on both sides; bytes that are no characters as U+FFFD."""
    before = line[max(0, start - BEFORE) : start].decode(errors="replace")
    match = line[start : min(end, start + AFTER)].decode(errors="replace")
    after = line[min(end, start + AFTER) : start + AFTER].decode(errors="replace")
    if start > BEFORE:
        before = before.lstrip("\ufffd")  # half of a character
    return len(before), len(before) + len(match), before + match + after


SLICE = 0.002
"""Approximate seconds for a `Look`. A single znode can take a hundred times as long."""

TURN = 0.1
"""Seconds after which a search lets others go first that have taken less."""

BEHIND = 10_000
"""Changes that a search can be behind. If there are more, it starts again."""

COUNTED = 1_000
"""The highest count of znodes that could not be searched."""

_MOST = 2_048
"""Znodes of one look."""


class _Log:
    """The paths of znodes as they changed, once for all searches: so a change costs the same however many are open."""

    def __init__(self) -> None:
        self.end = 0
        """How many there were so far."""
        self._paths: list[str] = []

    def add(self, paths: Sequence[str]) -> None:
        self._paths += paths
        self.end += len(paths)
        if len(self._paths) > 2 * BEHIND:
            del self._paths[:-BEHIND]

    def since(self, at: int, most: int) -> list[str]:
        """The next ones after the first ``at``, of which no more than `BEHIND` are missing."""
        start = len(self._paths) - (self.end - at)
        return self._paths[start : start + most]


class _Results:
    """One search: its scan, what it found, and how far it has followed ``log``. ``stamps`` are all searches' own."""

    def __init__(self, topic: Topic, tree: TreeReader, preview: int, stamps: Iterator[int], log: _Log) -> None:
        where = topics.get_choice_parameter(topic, "in", ("path", "data"))
        how = topics.get_choice_parameter(topic, "mode", ("substring", "glob", "regex"))
        self._limit = topics.get_int_parameter(topic, "limit", 200, 1, 1_000)
        self._preview = preview if where == "data" else 0
        self._tree, self._stamps, self._log = tree, stamps, log
        self.query = Query(topic.parameters["q"], where, how)  # type: ignore[arg-type]
        self.begin()

    def begin(self) -> None:
        """Search the tree as it is now, from the start."""
        self.reading = self._tree.readings
        self.spent = 0.0
        """Seconds that it has taken since it last was done."""
        self._scan = Scan(self._tree, self.query)
        self._followed = self._log.end
        self._changed: dict[str, None] = {}
        self._most = 1
        self._numbers: dict[str, str] = {}
        self._hits: dict[str, Hit] = {}
        self._found = self._searched = 0
        self._more = False
        self.unread: dict[str, None] = {}
        """Znodes whose data match as the tree has them. They are hits if they still match once they were read anew."""
        self._tell()

    @property
    def outdated(self) -> bool:
        """To begin anew is less work than to go on, or the only way."""
        return self.reading != self._tree.readings or self._log.end - self._followed > BEHIND

    @property
    def looked(self) -> bool:
        """Every znode was looked at as the tree has it now, or there are more hits than are shown."""
        return self._followed == self._log.end and not self._changed and (self._scan.done or self._more)

    @property
    def shown(self) -> list[str]:
        """Znodes of whose data something is shown."""
        return list(self._numbers) if self.query.where == "data" else []

    def read(self, paths: Collection[str]) -> None:
        """The tree has these znodes as they are now."""
        read = [path for path in self.unread if path in paths]
        for path in read:
            del self.unread[path]
        self._changed.update(dict.fromkeys(read[::-1]))  # the last is looked at first

    def look(self) -> Look:
        """At so many znodes as take about a slice; first at those that have changed."""
        most = max(1, self._most * LIGHT // max(LIGHT, self._preview))
        if not self._changed:
            paths = self._log.since(self._followed, most)
            self._followed += len(paths)
            self._changed.update(dict.fromkeys(paths))
        if not self._changed:
            return Look(self, self._scan, self._scan.step(self._most), ())
        paths = [self._changed.popitem()[0] for _ in range(min(most, len(self._changed)))]
        there = [path for path in paths if self._tree.get(path) is not None]
        return Look(self, self._scan, look_at(self.query, self._tree, there), paths)

    def take(self, ended: Look) -> None:
        """Take in what was found."""
        if ended.scan is not self._scan:
            return  # it began anew meanwhile
        hits = {found.path: found for found in ended.found}
        differs = not ended.paths
        for path in ended.paths:
            number = self._numbers.get(path)
            if number is not None and path not in hits:
                del self._hits[self._numbers.pop(path)]
                differs = True
            elif number is not None:
                before, self._hits[number] = self._hits[number], self._hit(hits.pop(path))
                differs |= before != self._hits[number]
        for found in hits.values():
            if ended.paths or self.query.where == "path":
                self._add(found)
            elif len(self._hits) + len(self.unread) < self._limit:
                self.unread[found.path] = None
            else:
                self._more = True
            differs = True
        self._searched = self._scan.searched
        self._most = min(self._most * 2, _MOST) if ended.took < SLICE / 2 else max(self._most // 2, 1)
        self.spent = 0.0 if self.looked else self.spent + ended.took
        if differs or self._done != self._told:
            self._tell()

    def value(self) -> Search:
        of = self._searched if self._told and not self._more else max(len(self._tree), self._searched)
        left_out = self._left_out() if self._told else 0
        return Search(dict(self._hits), self._searched, of, self._told, self._more, self._preview, left_out)

    def _left_out(self) -> int:
        """Znodes that may not be read, up to `COUNTED`; in a search for paths those that have children not known."""
        locked = list(islice(self._tree.unreadable, COUNTED))
        if self.query.where == "data":
            return len(locked)
        znodes = ((self._tree.get(path), len(self._tree.children(path))) for path in locked)
        return sum(znode is not None and znode.num_children > known for znode, known in znodes)

    @property
    def _done(self) -> bool:
        return self.looked and not self.unread

    def _tell(self) -> None:
        self.stamp, self._told = next(self._stamps), self._done

    def _add(self, found: Found) -> None:
        if found.path in self._numbers:
            return
        if len(self._hits) >= self._limit:
            self._more = True
        else:
            number = self._numbers[found.path] = str(self._found)
            self._hits[number] = self._hit(found)
            self._found += 1

    def _hit(self, found: Found) -> Hit:
        znode = self._tree.get(found.path)
        kind = displayed_kind(znode, self._tree.kinds) if znode is not None else "unknown"
        return Hit(found.path, kind, found.start, found.end, found.text)


class Look:
    """Some znodes for a search. `run` may take long, and can run in another thread. Then call `end`."""

    def __init__(self, results: _Results, scan: Scan, matches: Iterator[Found], paths: Sequence[str]) -> None:
        self.scan, self.paths = scan, paths
        self.found: list[Found] = []
        self.took = 0.0
        self._results, self._matches = results, matches

    def run(self, clock: Callable[[], float]) -> None:
        """``clock`` counts seconds. Use the clock of the thread, which does not include other work."""
        began = clock()
        self.found = list(self._matches)
        self.took = clock() - began

    def end(self) -> None:
        self._results.take(self)


class Searches:
    """Gives the topics of searches. Call `release` when nobody has one any more. ``preview`` is how many bytes of data
    the tree keeps. ``begun`` is called when `next` has something. Also call `next` after the tree was read again."""

    def __init__(self, source: TopicSource, tree: TreeReader, preview: int, begun: Callable[[], None]) -> None:
        self._source, self._tree, self._preview, self._begun = source, tree, preview, begun
        self._open: dict[str, _Results] = {}
        self._stamps, self._log = count(1), _Log()

    def stamp(self, topic: Topic) -> int:
        if topic.name != "search":
            return self._source.stamp(topic)
        results = self._open.get(topic.key)
        return results.stamp if results is not None else 0

    def value(self, topic: Topic, now: Ms) -> Message:
        if topic.name != "search":
            return self._source.value(topic, now)
        results = self._open.get(topic.key)
        if results is None:
            results = self._open[topic.key] = _Results(topic, self._tree, self._preview, self._stamps, self._log)
            self._begun()
        return results.value()

    def release(self, topic: Topic) -> None:
        """Nobody has this search any more, so end it."""
        self._open.pop(topic.key, None)

    def shown(self, topic: Topic) -> list[str]:
        """Znodes of whose data a search shows something."""
        results = self._open.get(topic.key)
        return results.shown if results is not None else []

    @property
    def unread(self) -> set[str]:
        """Znodes that must be read before they are shown. Then give them to `read`."""
        return {path for results in self._open.values() for path in results.unread}

    def read(self, paths: Collection[str]) -> None:
        """These znodes in the tree are up to date."""
        for results in self._open.values():
            results.read(paths)
        self._begun()

    def on_changes(self, changes: Sequence[Change]) -> None:
        """The tree changed, as ``changes`` say."""
        paths = [change.path for change in changes if change.kind not in ("children", "gap")]
        if paths and self._open:
            self._log.add(paths)
            self._begun()

    def next(self) -> Look | None:
        """What to search next. Searches that have taken long come later, so that nobody waits for them."""
        for results in self._open.values():
            if results.outdated:
                results.begin()
        waiting = [results for results in self._open.values() if not results.looked]
        if not waiting or not self._tree.readings:
            return None
        return min(waiting, key=lambda results: results.spent // TURN).look()
