"""What a session stands for in groups, and what its end does to each of them. Pure."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from zkbridge.applications.detector import Finder
from zkbridge.events.descriptions import has_role
from zkbridge.events.member_slots import ranked
from zkbridge.model.observations import hexadecimal, signed
from zkbridge.model.text import begins, clean, count
from zkbridge.model.znode import name_of
from zkbridge.protocol.base import Hex, Path
from zkbridge.protocol.groups import Group, Member
from zkbridge.protocol.sessions import GroupImpact, GroupRole

LISTED = 20
"""Members of one group that are listed of what goes."""


def places(groups: Iterable[Group]) -> dict[int, list[GroupRole]]:
    """Session to its places in groups, those that lead first."""
    found: dict[int, list[GroupRole]] = {}
    for group in groups:
        paths: dict[tuple[Hex, bool], list[Path]] = {}
        for member in group.members:
            if member.session:
                paths.setdefault((member.session, member.path == group.leader), []).append(member.path)
        for (session, leads), its in paths.items():
            place = GroupRole(group.path, group.kind, min(its), leads, len(its))
            found.setdefault(signed(session), []).append(place)
    for each in found.values():
        each.sort(key=lambda place: (not place.leads, place.group))
    return found


def losses(session: int, finder: Finder, holder: Callable[[int], str]) -> list[GroupImpact]:
    """The groups that change when ``session`` ends, those that lose their leader first.

    ``holder`` names the node that owns a session, '' where none is known.
    """
    ident, found = hexadecimal(session), []
    for group in finder.all():
        if any(member.session == ident for member in group.members):
            found.append(_loss(ident, group, holder))
    return sorted(found, key=lambda loss: (not loss.led, loss.group))


def _loss(ident: str, group: Group, holder: Callable[[int], str]) -> GroupImpact:
    going = [member.path for member in group.members if member.session == ident]
    staying = [member for member in group.members if member.session != ident]
    led, ordered = group.leader_session == ident, _by_order(group)
    following = next(iter(staying), None) if led and ordered else None
    if led and following is None:
        following = next((member for member in staying if member.path == group.next), None)
    heir, name = "", ""
    if following is not None and following.session:
        heir, name = following.path, holder(signed(following.session))
    if has_role(group):
        called = [
            _called(session, holder)
            for session in (ident, group.leader_session, following.session if following is not None else "")
        ]
        words = _role(group, led, len(staying), *called)
    else:
        words = _words(group, len(going), len(staying), led, following, name, ordered)
    return GroupImpact(group.path, group.kind, going[:LISTED], len(staying), led, heir, name, words)


def _called(session: Hex, holder: Callable[[int], str]) -> str:
    return (holder(signed(session)) or f"session {session}") if session else ""


def _role(group: Group, led: bool, staying: int, who: str, leader: str, heir: str) -> str:
    """Of a system that has a word for its leader."""
    system = clean(group.name)
    if not led:
        stays = f" {begins(leader)} stays the {group.role}." if leader else ""
        return f"{begins(who)} is 1 of {count(staying + 1, 'member')} of {system}.{stays}"
    says = f"{begins(who)} is the {group.role} of {system}."
    if heir:
        return f"{says} {begins(heir)} {'is next in line' if group.line else 'is on standby'}."
    if group.no_failover:
        return f"{says} {group.no_failover}"
    if staying:
        return f"{says} {group.layout} will elect a successor, which cannot be predicted."
    return f"{says} {group.layout} will elect a successor if a standby is running."


def _by_order(group: Group) -> bool:
    """Whether the next in line leads: not where several hold at once, nor where a znode of its own says who."""
    return group.line and bool(group.leader) and ranked(group.members, group.leader)


def _words(
    group: Group, going: int, staying: int, led: bool, following: Member | None, name: str, ordered: bool
) -> str:
    where, holds = clean(group.path), "holds the lock" if group.kind == "lock" else "leads"
    if following is not None:
        znode = clean(name_of(following.path))
        if not following.session:
            return (
                f"It {holds} in {where}. There will be no successor: {znode} is next in line, but no session owns it."
            )
        return f"It {holds} in {where}: {f'{name} ({znode})' if name else znode} is next in line."
    if led and staying:
        return f"It {holds} in {where}. The successor cannot be determined from the znodes."
    if led and not group.line:
        return f"It {holds} in {where}. The successor cannot be determined from the znodes."
    if led:
        return f"It {holds} in {where}. There will be no successor: it is the only member."
    members = {"election": "candidate", "lock": "contender"}.get(group.kind, "member") if group.line else "member"
    what = f"{going:,} of {count(going + staying, members)}"
    stays = " The leader does not change." if group.leader and ordered else ""
    return f"{what} in {where} will be removed.{stays}"
