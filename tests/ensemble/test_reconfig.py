"""The arithmetic of a change of members, and what is refused before anybody is asked."""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from zkbridge.ensemble.reconfig import InvalidChangeError, JoiningServer, MembershipChange, plan_change, preview_change
from zkbridge.model.dynamic_config import (
    DynamicConfig,
    fault_tolerance,
    format_quorum_change,
    format_server_spec,
    parse_config,
    with_role,
)
from zkbridge.protocol.ensemble import Ensemble, Quorum, Reconfigure, Server, ServerSpec

IN_SYNC = JoiningServer("follower", 7 << 32 | 5)


def spec(number: int, role: Any = "participant", **fields: Any) -> ServerSpec:
    ports = {"quorum": 3000 + number, "election": 4000 + number, "client": 2000 + number} | fields
    return ServerSpec(str(number), "10.0.0.1", role=role, **ports)


def configuration(*roles: str, more: str = "") -> DynamicConfig:
    """Servers 1, 2 … of these roles."""
    lines = [f"server.{n}={format_server_spec(spec(n, role))}" for n, role in enumerate(roles, 1)]
    return parse_config("\n".join([*lines, more, "version=100000000"]))


def ensemble(**roles: Any) -> Ensemble:
    """s1='leading' …"""
    servers = {
        name[1:]: Server(name[1:], "", role, 0, voter=role != "observing", zxid="0x700000005")
        for name, role in roles.items()
    }
    leader = next((ident for ident, server in servers.items() if server.role == "leading"), "")
    return Ensemble(servers, Quorum(0, 0, 0, 0, False, ""), leader)


THREE = configuration(*["participant"] * 3)
UP = ensemble(s1="following", s2="leading", s3="following")


def refused(now: DynamicConfig, **wanted: Any) -> tuple[str, str]:
    with pytest.raises(InvalidChangeError) as impossible:
        plan_change(now, Reconfigure(**wanted))
    assert impossible.value.problem.hint
    return impossible.value.problem.code, impossible.value.problem.message


def test_a_configuration_is_read_as_zookeeper_writes_it() -> None:
    found = parse_config(
        "server.1=zk-1.example:2888:3888:participant;0.0.0.0:2181\n"
        "server.2=[::1]:2888:3888:observer;[::1]:2182\nserver.10=a:1:2:participant|b:3:4:participant;2183\n"
        "server.11=old:2888:3888\nserver.x=no\nversion=10000002a"
    )
    assert (
        found.version_hex == "0x10000002a" and list(found.specs) == ["1", "2", "10", "11"] and not found.is_hierarchical
    )
    assert found.specs["1"] == ServerSpec("1", "zk-1.example", 2888, 3888, 2181, client_host="0.0.0.0")
    assert found.specs["2"] == ServerSpec("2", "::1", 2888, 3888, 2182, "observer", "::1")
    assert found.specs["10"].host == "a" and found.specs["11"].client == 0
    assert found.voters == ["1", "10", "11"]
    assert format_server_spec(found.specs["2"]) == "[::1]:2888:3888:observer;[::1]:2182"
    assert with_role(found.texts["10"], "observer") == "a:1:2:observer|b:3:4:observer;2183"
    assert with_role(found.texts["11"], "participant") == "old:2888:3888:participant"


@pytest.mark.parametrize(
    ("before", "after", "words"),
    [
        (3, 4, "4 voters, quorum of 3, fault tolerance stays at 1"),
        (4, 5, "5 voters, quorum of 3, fault tolerance rises from 1 to 2"),
        (5, 4, "4 voters, quorum of 3, fault tolerance drops from 2 to 1"),
        (3, 2, "2 voters, quorum of 2, fault tolerance drops from 1 to 0"),
        (1, 2, "2 voters, quorum of 2, fault tolerance stays at 0"),
        (2, 1, "1 voter, quorum of 1, fault tolerance stays at 0"),
        (3, 3, "3 voters, quorum of 2, fault tolerance 1"),
    ],
)
def test_what_numbers_mean(before: int, after: int, words: str) -> None:
    assert format_quorum_change(before, after) == words


@given(st.integers(1, 60))
def test_an_even_number_tolerates_what_the_odd_one_below_does(voters: int) -> None:
    assert voters - fault_tolerance(voters) >= voters // 2 + 1 > voters - fault_tolerance(voters) - 1
    assert fault_tolerance(voters) == fault_tolerance(voters - 1) or voters % 2


def test_what_the_request_has() -> None:
    found = plan_change(THREE, Reconfigure(THREE.version_hex, add=[spec(4)], remove=["2"], roles={"3": "observer"}))
    assert found.joining == (
        "server.3=10.0.0.1:3003:4003:observer;2003",
        "server.4=10.0.0.1:3004:4004:participant;2004",
    )
    assert found.leaving == ("2",) and list(found.after) == ["1", "3", "4"] and found.voters == ["1", "4"]


@pytest.mark.parametrize(
    ("wanted", "code", "words"),
    [
        ({"version": "0x1", "remove": ["1"]}, "wrong-version", "to 0x100000000"),
        ({"remove": ["9"]}, "no-such-server", "no server '9'"),
        ({"remove": ["1", "1"]}, "bad-request", "listed twice"),
        ({"remove": ["1"], "roles": {"1": "observer"}}, "bad-request", "listed twice"),
        ({"roles": {"1": "participant"}}, "invalid-state", "is already a participant"),
        ({"remove": ["1", "2", "3"]}, "would-lose-quorum", "the last server"),
        ({"roles": dict.fromkeys("123", "observer")}, "would-lose-quorum", "the last participant"),
        ({"add": [spec(3)]}, "exists", "Server 3 already exists"),
        ({"add": [spec(4, quorum=4001)]}, "exists", "Server 1 already uses the address 10.0.0.1:4001"),
        ({"add": [spec(4), spec(5, client=2004)]}, "exists", "Server 4 already uses the address"),
        ({"add": [spec(4, client=0)]}, "bad-request", "client port cannot be 0"),
        ({"add": [spec(4, client=70_000)]}, "bad-request", "client port cannot be 70000"),
        ({"add": [spec(4, client=3004)]}, "bad-request", "one port for two purposes"),
        ({"add": [ServerSpec("256", "h", 1, 2, 3)]}, "bad-request", "not a valid server ID"),
        ({"add": [ServerSpec("04", "h", 1, 2, 3)]}, "bad-request", "not a valid server ID"),
        ({"add": [ServerSpec("4", "h;x", 1, 2, 3)]}, "bad-request", "not a valid host"),
        ({"add": [ServerSpec("4", "h=1,server.5", 1, 2, 3)]}, "bad-request", "not a valid host"),
        ({"add": [ServerSpec("4", "", 1, 2, 3)]}, "bad-request", "not a valid host"),
        ({"add": [ServerSpec("4", "h", 1, 2, 3, client_host="a:b")]}, "bad-request", "not a valid host"),
        ({"add": [spec(n) for n in range(4, 60)]}, "too-many", "at once"),
    ],
)
def test_what_cannot_be_is_refused_in_words(wanted: dict[str, Any], code: str, words: str) -> None:
    found, text = refused(THREE, **wanted)
    assert found == code and words in text, text


def test_ensembles_that_do_not_take_it() -> None:
    grouped = configuration(*["participant"] * 3, more="group.1=1:2:3\nweight.1=1")
    assert refused(grouped, remove=["1"])[0] == "unsupported"
    assert "standalone mode" in refused(parse_config(""), remove=["1"])[1]
    assert "client port" in refused(parse_config("server.1=a:1:2\nserver.2=b:1:2"), roles={"1": "observer"})[1]


def test_nothing_wanted_tells_how_things_are() -> None:
    found = preview_change(plan_change(THREE, Reconfigure()), ensemble(s1="down", s2="down", s3="looking"), {})
    assert found.refused is None and found.before == found.after
    assert found.quorum_before.message == "needs 2 of 3, has none"
    assert found.answers["1"].message == "is down" and found.notes == []


def test_who_counts_for_the_new_quorum() -> None:
    found = preview_change(plan_change(THREE, Reconfigure(add=[spec(4)])), UP, {"4": IN_SYNC})
    assert found.refused is None and found.quorum_after.message == "needs 3 of 4, can lose 1"
    assert found.quorum_before.message == "needs 2 of 3, can lose 1"
    assert found.answers["4"].message == "is a follower, in sync" and found.answers["2"].message == "is the leader"
    assert "no more failures than 3" in found.notes[0]


@pytest.mark.parametrize(
    ("heard", "words"),
    [
        (JoiningServer(reason="connection refused at its client port 2004"), "does not respond: connection refused"),
        (JoiningServer("looking"), "responds but has no leader"),
        (JoiningServer("leader", 7 << 32), "is the leader of a separate ensemble"),
        (JoiningServer("follower", 6 << 32), "is a follower, but has no transaction of the current epoch"),
    ],
)
def test_one_that_does_not_follow_is_refused_unless_one_insists(heard: JoiningServer, words: str) -> None:
    changed = plan_change(THREE, Reconfigure(add=[spec(4)]))
    found = preview_change(changed, UP, {"4": heard})
    assert found.refused is not None and found.refused.code == "invalid-state" and words in found.answers["4"].message
    assert preview_change(changed, UP, {"4": heard}, force=True).refused is None
    two = ensemble(s1="down", s2="leading", s3="following")
    assert preview_change(changed, two, {"4": heard}, force=True).refused.code == "would-lose-quorum"  # type: ignore[union-attr]


def test_an_observer_counts_only_once_it_votes() -> None:
    now = configuration("participant", "observer")
    found = preview_change(
        plan_change(now, Reconfigure(roles={"2": "participant"})), ensemble(s1="leading", s2="observing"), {}
    )
    assert found.refused is not None and "does not count until" in found.refused.message


def test_the_leader_that_leaves_and_processes_that_stay_are_told() -> None:
    notes = preview_change(plan_change(THREE, Reconfigure(remove=["2"])), UP, {}).notes
    assert "triggers a leader election" in notes[0] and "does not stop its process" in notes[1]
    assert (
        "Making it an observer"
        in preview_change(plan_change(THREE, Reconfigure(roles={"2": "observer"})), UP, {}).notes[0]
    )


roles = st.lists(st.sampled_from(["participant", "observer"]), min_size=1, max_size=7)
states = st.sampled_from(["following", "looking", "down", "unknown"])


@given(roles, st.data())
def test_no_quorum_is_ever_lost(kinds: list[str], data: st.DataObject) -> None:
    """Whatever is wanted of whatever ensemble: what is not refused leaves a majority that is up, insisted or not."""
    now = configuration(*kinds)
    known = list(now.specs)
    wanted = Reconfigure(
        remove=data.draw(st.lists(st.sampled_from(known), unique=True)),
        add=[spec(9, data.draw(st.sampled_from(["participant", "observer"])))] if data.draw(st.booleans()) else [],
        roles=data.draw(st.dictionaries(st.sampled_from(known), st.sampled_from(["participant", "observer"]))),
        force=data.draw(st.booleans()),
    )
    up = {f"s{ident}": data.draw(states) for ident in known}
    if now.voters:
        up[f"s{now.voters[0]}"] = "leading"
    try:
        changed: MembershipChange = plan_change(now, wanted)
    except InvalidChangeError:
        return
    heard = {
        one.id: data.draw(st.sampled_from([IN_SYNC, JoiningServer(), JoiningServer("looking")])) for one in wanted.add
    }
    found = preview_change(changed, ensemble(**up), heard, wanted.force)
    serve = {ident for ident in changed.voters if up.get(f"s{ident}") in ("leading", "following")}
    serve |= {ident for ident in changed.voters if heard.get(ident) == IN_SYNC}
    if found.refused is None and (changed.joining or changed.leaving):
        assert 2 * len(serve) > len(changed.voters) >= 1
    assert found.quorum_after.required * 2 > len(changed.voters)
    assert {one.id for one in found.after} == set(found.answers)


@given(st.text(max_size=300))
def test_no_text_breaks_the_reading(text: str) -> None:
    found = parse_config(f"server.1={text}\n{text}")
    assert set(found.specs) <= set(found.texts)
