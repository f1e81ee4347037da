"""Which address belongs to which server, where the configuration does not say, or says it for another network."""

from __future__ import annotations

from zkbridge.model.members import resolve_members, with_admin_port
from zkbridge.model.observations import Member

STATIC = """server.1=127.0.0.1:23281:23381:participant
server.2=127.0.0.1:23282:23382:participant
server.3=127.0.0.1:23283:23383:participant
version=0"""
HERE = [("127.0.0.1", 23181), ("127.0.0.1", 23182), ("127.0.0.1", 23183)]

DOCKER = """server.1=zoo1:2888:3888:participant;0.0.0.0:2181
server.2=zoo2:2888:3888:participant;0.0.0.0:2181
server.3=zoo3:2888:3888:participant;0.0.0.0:2181
version=100000000"""
FORWARDED = [("127.0.0.1", 12181), ("127.0.0.1", 12182), ("127.0.0.1", 12183)]


def at(found: tuple[Member, ...]) -> list[tuple[str, int, str]]:
    return [(member.host, member.port, member.address_certainty) for member in found]


def test_servers_of_one_host_are_nowhere_until_they_were_found_and_at_no_port_that_nobody_named() -> None:
    known = resolve_members(STATIC, HERE)
    assert [member.id for member in known] == ["1", "2", "3"]
    assert at(known) == [("127.0.0.1", 0, "nowhere")] * 3


def test_servers_that_were_asked_are_where_they_answered() -> None:
    found = {HERE[0]: 2, HERE[1]: 1, HERE[2]: 3}
    assert at(resolve_members(STATIC, HERE, discovered=found)) == [
        ("127.0.0.1", 23182, "known"),
        ("127.0.0.1", 23181, "known"),
        ("127.0.0.1", 23183, "known"),
    ]


def test_the_last_address_belongs_to_the_last_server() -> None:
    known = resolve_members(STATIC, HERE, discovered={HERE[0]: 1, HERE[2]: 3})
    assert at(known)[1] == ("127.0.0.1", 23182, "known")


def test_of_two_servers_that_were_not_found_nobody_says_which_is_where() -> None:
    known = resolve_members(STATIC, HERE, discovered={HERE[0]: 1})
    assert at(known) == [("127.0.0.1", 23181, "known"), ("127.0.0.1", 0, "nowhere"), ("127.0.0.1", 0, "nowhere")]


def test_a_host_that_only_one_server_has_tells_its_address() -> None:
    config = "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2"
    assert at(resolve_members(config, [("c", 31), ("a", 11), ("b", 21)])) == [
        ("a", 11, "known"),
        ("b", 21, "known"),
        ("c", 31, "known"),
    ]


def test_the_port_that_the_connect_string_shares_is_a_guess_elsewhere() -> None:
    config = "server.1=a:1:2\nserver.2=b:1:2"
    assert at(resolve_members(config, [("a", 2181)])) == [("a", 2181, "known"), ("b", 2181, "guess")]
    assert at(resolve_members(config, [("a", 2181)], discovered={("b", 2181): 2}))[1] == ("b", 2181, "known")
    assert at(resolve_members(config, [("a", 2181)], discovered={("b", 2181): 7}))[1] == ("b", 0, "nowhere")


def test_advertised_addresses_are_guesses_until_servers_are_found() -> None:
    assert at(resolve_members(DOCKER, FORWARDED)) == [(f"zoo{n}", 2181, "guess") for n in (1, 2, 3)]
    assert at(resolve_members(DOCKER, FORWARDED[:2], discovered={FORWARDED[0]: 1})) == [
        ("127.0.0.1", 12181, "known"),
        ("zoo2", 2181, "guess"),
        ("zoo3", 2181, "guess"),
    ]
    found = {address: number for number, address in enumerate(FORWARDED, 1)}
    assert at(resolve_members(DOCKER, FORWARDED, discovered=found)) == [
        ("127.0.0.1", 12180 + n, "known") for n in (1, 2, 3)
    ]


def test_a_server_at_a_port_of_its_own_is_there_and_not_at_one_that_is_left_over() -> None:
    config = "server.1=h:1:2;2181\nserver.2=h:3:4;2192"
    assert at(resolve_members(config, [("h", 2181), ("h", 2182)])) == [("h", 2181, "known"), ("h", 2192, "guess")]


def test_a_load_balancer_takes_nobodys_place_who_answers_by_its_own_name() -> None:
    found = {("lb", 2181): 2, ("zoo2", 2181): 2}
    assert at(resolve_members(DOCKER, [("lb", 2181)], discovered=found))[1] == ("zoo2", 2181, "known")


def test_ids_above_255_are_told_apart_where_that_can_be() -> None:
    config = "server.257=h:1:2\nserver.258=h:3:4"
    assert at(resolve_members(config, [("h", 11), ("h", 12)], discovered={("h", 12): 1})) == [
        ("h", 12, "known"),
        ("h", 11, "known"),
    ]
    doubtful = "server.1=h:1:2\nserver.257=h:3:4"
    assert {
        one.address_certainty for one in resolve_members(doubtful, [("h", 11), ("h", 12)], discovered={("h", 12): 1})
    } == {"nowhere"}


def test_names_are_those_of_the_connect_string_until_the_configuration_was_read() -> None:
    assert [(one.id, one.has_final_id) for one in resolve_members(None, HERE[:1])] == [("127.0.0.1:23181", False)]
    assert [(one.id, one.has_final_id) for one in resolve_members("", HERE[:1])] == [("127.0.0.1:23181", True)]


def test_the_admin_port_is_asked_at_no_place_that_nobody_knows() -> None:
    (known,) = with_admin_port((Member("1", "zoo1", 0, address_certainty="nowhere"),), 8080)
    assert known.admin_port is None
