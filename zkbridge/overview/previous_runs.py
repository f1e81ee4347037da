"""Keep the summary entries, bursts, timeline and leader terms across restarts of the bridge.

A run lasts from the start of a bridge process until its exit. Entries, spans and terms that were still open when a run
ended are restored with the end of the run as their end time. The downtime between runs is shown as a gap.

Records are stored as they are displayed, rather than as raw events. Describing an event requires its group and its
clients, which a later run may not know.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Generic, TypeVar

import msgspec
from msgspec.structs import replace

from zkbridge.lab.narrative.summary import MAX_ENTRIES
from zkbridge.lab.narrative.timeline import ENSEMBLE_LANE, get_window_start
from zkbridge.model.text import format_duration
from zkbridge.overview.activity import MAX_BURSTS
from zkbridge.overview.leader_history import MAX_TERMS_PER_GROUP, RETENTION_MS
from zkbridge.protocol.base import Ms, Path, Sources
from zkbridge.protocol.groups import Leadership
from zkbridge.protocol.narrative import (
    INITIAL_ENTRY_ID,
    Burst,
    Part,
    Span,
    Summary,
    SummaryEntry,
    Timeline,
    TimelineEvent,
)
from zkbridge.storage.records import Record

# Timeline events, spans and leader terms are each limited to this number, because busy locks can produce far more.
MAX_SAVED_RECORDS = 5_000

T = TypeVar("T")


class Scoped(msgspec.Struct, Generic[T], frozen=True):
    """An item that is shown for one group, or for all groups if ``group`` is ''."""

    group: Path
    item: T


class PreviousRuns:
    """Hold the restored records, and combine them with those of this run for display and for saving.

    For each kind of record, ``restore_*`` loads the saved records, ``extend_*`` adds them to a topic's value, and
    ``list_*`` returns the records to save.

    ACLs may have changed during the downtime. A record that is derived from znodes is therefore withheld until `retain`
    has checked it against the current tree.

    Args:
        started_at: When this run started. This time also prefixes the IDs of this run's records, to keep them unique.
    """

    def __init__(self, started_at: Ms) -> None:
        self._started_at = started_at
        self._entries: dict[str, SummaryEntry] = {}
        self._bursts: dict[str, Burst] = {}
        self._events: dict[str, Scoped[TimelineEvent]] = {}
        self._spans: dict[str, Scoped[Span]] = {}
        self._terms: dict[Path, list[Leadership]] = {}
        self._downtime_start: Ms | None = None
        self._has_checked_acls = False

    def retain(self, is_allowed: Callable[[Sources], bool]) -> None:
        """Keep only the records whose source znodes pass ``is_allowed``."""

        def is_visible(sources: Sources | None, group: Path = "") -> bool:
            return sources is not None and is_allowed(sources | Sources.of([group]))

        self._entries = {key: entry for key, entry in self._entries.items() if is_visible(entry.sources)}
        self._bursts = {key: burst for key, burst in self._bursts.items() if is_visible(burst.sources)}
        self._events = {
            key: event for key, event in self._events.items() if is_visible(event.item.sources, event.group)
        }
        self._spans = {key: span for key, span in self._spans.items() if is_visible(Sources(), span.group)}
        self._terms = {
            group: [term for term in terms if is_visible(term.sources, group)] for group, terms in self._terms.items()
        }
        self._has_checked_acls = True

    def _may_show(self, sources: Sources | None, group: Path = "") -> bool:
        return self._has_checked_acls or (sources == Sources() and not group)

    def _qualify(self, record_id: str) -> str:
        """Prefix an ID with the start time of this run, so that it is unique across runs."""
        return f"{self._started_at:.0f}-{record_id}" if record_id else ""

    # The summary

    def restore_entries(self, entries: Mapping[str, SummaryEntry], ended_at: Ms) -> None:
        for entry in sorted(entries.values(), key=lambda entry: entry.at):
            self._entries[entry.id] = replace(entry, open=False, end=ended_at if entry.end is None else entry.end)
        if ended_at < self._started_at:
            duration = format_duration(self._started_at - ended_at)
            parts = [Part(f"Zooscope was not running for {duration}. Events from that time are unknown.")]
            entry = SummaryEntry(self._qualify("downtime"), ended_at, parts, end=self._started_at, sources=Sources())
            self._entries[entry.id] = entry

    def extend_summary(self, summary: Summary) -> Summary:
        restored = {key: entry for key, entry in self._entries.items() if self._may_show(entry.sources)}
        entries = restored | summary.entries
        order = [*restored, *summary.order][-MAX_ENTRIES:]
        return Summary({entry_id: entries[entry_id] for entry_id in order}, order)

    def list_entries(self, summary: Summary) -> dict[str, Record[SummaryEntry]]:
        """Return the entries to save. The initial entry is omitted, because it describes a state, not an event."""
        entries = list(self._entries.values())
        for entry in summary.entries.values():
            if entry.id != INITIAL_ENTRY_ID:
                marks = [replace(mark, event=self._qualify(mark.event)) for mark in entry.marks]
                entries.append(replace(entry, id=self._qualify(entry.id), marks=marks))
        return _keep_newest({entry.id: Record(entry.end, entry) for entry in entries}, MAX_ENTRIES)

    # Bursts

    def restore_bursts(self, bursts: Mapping[str, Burst], ended_at: Ms) -> None:
        self._bursts = {key: replace(burst, ongoing=False) for key, burst in bursts.items()}

    def extend_bursts(self, current: Mapping[str, Burst]) -> dict[str, Burst]:
        if not self._has_checked_acls:
            return dict(current)
        return {key: record.value for key, record in self.list_bursts(current).items()}

    def list_bursts(self, current: Mapping[str, Burst]) -> dict[str, Record[Burst]]:
        bursts = self._bursts | {self._qualify(key): burst for key, burst in current.items()}
        return _keep_newest({key: Record(burst.end, burst) for key, burst in bursts.items()}, MAX_BURSTS)

    # The timeline

    def restore_events(self, events: Mapping[str, Scoped[TimelineEvent]], ended_at: Ms) -> None:
        self._events = dict(events)

    def restore_spans(self, spans: Mapping[str, Scoped[Span]], ended_at: Ms) -> None:
        for key, span in spans.items():
            end = max(span.item.start, ended_at) if span.item.end is None else span.item.end
            self._spans[key] = Scoped(span.group, replace(span.item, end=end))
        self._downtime_start = ended_at if ended_at < self._started_at else None

    def extend_timeline(self, timeline: Timeline, group: Path, live_since: Ms | None, now: Ms) -> Timeline:
        """Add the restored events and spans that belong to the timeline's lanes.

        The downtime is added as a gap that ends at ``live_since``, the time when this run first read the tree.
        """
        lane_ids = {lane.id for lane in timeline.lanes}
        events = [
            event.item
            for event in self._events.values()
            if event.group in ("", group)
            and event.item.lane in lane_ids
            and self._may_show(event.item.sources, event.group)
        ]
        spans = [
            span.item
            for span in self._list_restored_spans(live_since)
            if span.group in ("", group) and span.item.lane in lane_ids and self._may_show(Sources(), span.group)
        ]
        start = timeline.start
        if start <= self._started_at:  # The timeline still reaches back to the start of this run.
            earliest = min((start, *(event.at for event in events), *(span.start for span in spans)))
            start = max(earliest, get_window_start(now))
        return replace(
            timeline,
            events={event.id: event for event in events if event.at >= start} | timeline.events,
            spans={span.id: span for span in spans if span.end is None or span.end >= start} | timeline.spans,
            start=start,
        )

    def list_events(
        self, current: Iterable[tuple[Path, TimelineEvent]], now: Ms
    ) -> dict[str, Record[Scoped[TimelineEvent]]]:
        events = list(self._events.values())
        for group, event in current:
            events.append(Scoped(group, replace(event, id=self._qualify(event.id), cause=self._qualify(event.cause))))
        records = {event.item.id: Record(event.item.at, event) for event in events}
        return _keep_newest(records, MAX_SAVED_RECORDS, get_window_start(now))

    def list_spans(
        self, current: Iterable[tuple[Path, Span]], live_since: Ms | None, now: Ms
    ) -> dict[str, Record[Scoped[Span]]]:
        spans = self._list_restored_spans(live_since)
        spans += [Scoped(group, replace(span, id=self._qualify(span.id))) for group, span in current]
        records = {span.item.id: Record(span.item.end, span) for span in spans}
        return _keep_newest(records, MAX_SAVED_RECORDS, get_window_start(now))

    def _list_restored_spans(self, live_since: Ms | None) -> list[Scoped[Span]]:
        spans = list(self._spans.values())
        if self._downtime_start is not None:
            downtime = Span(self._qualify("downtime"), ENSEMBLE_LANE, self._downtime_start, "gap", live_since)
            spans.append(Scoped("", downtime))
        return spans

    # Leader terms

    def restore_terms(self, terms: Mapping[str, Scoped[Leadership]], ended_at: Ms) -> None:
        for term in sorted(terms.values(), key=lambda term: (term.item.since, term.item.until or ended_at)):
            until = max(term.item.since, ended_at) if term.item.until is None else term.item.until
            self._terms.setdefault(term.group, []).append(replace(term.item, until=until))

    def forget_group(self, group: Path) -> None:
        """Drop the terms of a removed group, because a later group at the same path is unrelated."""
        self._terms.pop(group, None)

    def extend_terms(
        self, current: Mapping[Path, list[Leadership]], live_since: Ms | None, now: Ms
    ) -> dict[Path, list[Leadership]]:
        """Return the terms of each group, oldest first. ``live_since`` is when this run first read the tree."""
        return self._combine_terms(current, live_since, now) if self._has_checked_acls else dict(current)

    def list_terms(
        self, current: Mapping[Path, list[Leadership]], live_since: Ms | None, now: Ms
    ) -> dict[str, Record[Scoped[Leadership]]]:
        records = {
            f"{group} {term.since} {term.session}": Record(term.until, Scoped(group, term))
            for group, terms in self._combine_terms(current, live_since, now).items()
            for term in terms
        }
        return _keep_newest(records, MAX_SAVED_RECORDS)

    def _combine_terms(
        self, current: Mapping[Path, list[Leadership]], live_since: Ms | None, now: Ms
    ) -> dict[Path, list[Leadership]]:
        combined = dict(current)
        for group, restored in self._terms.items():
            recent = [term for term in restored if term.until is not None and term.until > now - RETENTION_MS]
            if not recent:
                continue
            terms = list(current.get(group, ()))
            # According to the leader's znode, the first term may have begun before this run. Start it at
            # `live_since` instead, because the downtime was not observed.
            if terms and live_since is not None and terms[0].since < live_since:
                terms[0] = replace(terms[0], since=live_since, since_or_earlier=True)
            combined[group] = [*recent, *terms][-MAX_TERMS_PER_GROUP:]
        return combined


def _keep_newest(records: Mapping[str, Record[T]], limit: int, since_ms: Ms = 0) -> dict[str, Record[T]]:
    """Return the newest ``limit`` records, omitting any from before ``since_ms``. Ongoing records count as newest."""

    def get_time(key: str) -> Ms:
        at_ms = records[key].at_ms
        return float("inf") if at_ms is None else at_ms

    newest_keys = sorted(records, key=get_time)[-limit:]
    return {key: records[key] for key in newest_keys if get_time(key) >= since_ms}
