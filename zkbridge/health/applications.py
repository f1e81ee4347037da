"""Report what the application recognizers have found, as one problem per application."""

from __future__ import annotations

from collections.abc import Iterator

from msgspec.structs import replace

from zkbridge.applications.feature import ApplicationsFeature
from zkbridge.applications.zooscope import ZOOSCOPE
from zkbridge.health.check import Check, CheckResult, format_path
from zkbridge.health.tree_monitor import explain_unusable_tree
from zkbridge.model.text import format_count
from zkbridge.protocol.abbreviation import find_short_ancestor
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.groups import Group
from zkbridge.protocol.problems import Problem, Severity
from zkbridge.runtime.context import Context

APPLICATION = Check(
    "application",
    "Application",
    "application",
    impact="The application has less redundancy or capacity than usual. Another failure may make it unavailable.",
    remedy="Open the application to see which members are affected. Check their logs, and restart those that have "
    "stopped. If you removed a member on purpose, silence this problem.",
    # Long enough for an election or a quick restart.
    pending_ms=15_000,
    recovery_ms=10_000,
    detects_flapping=True,
)
_CRITICAL_IMPACT = "The application, or some of its data, is probably unavailable to its clients."
_CRITICAL_REMEDY = (
    "Check that the application's processes are running and can reach ZooKeeper, and read their logs. If the "
    "application has been retired, delete its znodes."
)


class ApplicationMonitor:
    def __init__(self, context: Context, applications: ApplicationsFeature) -> None:
        self._context = context
        self._applications = applications
        # By path, the latest problem of each application, with the group that it was built from.
        self._built: dict[Path, tuple[Group, Problem]] = {}

    def evaluate(self, now_ms: Ms) -> Iterator[CheckResult]:
        tree = self._context.tree
        if reason := explain_unusable_tree(self._context):
            self._built.clear()
            yield CheckResult(APPLICATION, skip_reason=reason)
            return
        groups = {
            path: self._applications.add_missing_members(group, now_ms)
            for path, group in self._applications.detector.value().groups.items()
            if group.kind and group.layout != ZOOSCOPE.title
        }
        incomplete = [path for path, group in groups.items() if group.incomplete]
        reason = ""
        if incomplete:
            reason = (
                f"The data of {format_count(len(incomplete), 'application')} is unreadable, malformed or too large."
            )

        recognized = set(map(find_short_ancestor, groups))

        def is_unrecognized(path: Path) -> bool:
            # After a restart, an application without members may leave nothing to recognize it by.
            return path in tree and path not in recognized

        self._built = {path: self._build_if_changed(group) for path, group in groups.items() if group.problems}
        yield CheckResult(
            APPLICATION,
            [problem for _, problem in self._built.values()],
            reason,
            is_partial=True,
            unchecked_subjects=incomplete,
            is_unknown_subject=is_unrecognized,
        )

    def _build_if_changed(self, group: Group) -> tuple[Group, Problem]:
        built = self._built.get(group.path)
        return built if built is not None and built[0] == group else (group, self._build_problem(group))

    def _build_problem(self, group: Group) -> Problem:
        severity: Severity = "critical" if group.state == "critical" else "warning"
        problem = APPLICATION.build_problem(
            severity,
            group.path,
            f"{group.layout} at {format_path(group.path)}: {' '.join(group.problems)}",
            evidence=f"The application's znodes list {format_count(len(group.members), 'live member')}.",
            subject_name=group.name,
        )
        return replace(problem, impact=_CRITICAL_IMPACT, remedy=_CRITICAL_REMEDY) if severity == "critical" else problem
