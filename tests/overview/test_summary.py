"""Whole sentences: what each scenario tells, word for word."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.mirror.change_log import Entry
from zkbridge.model.observations import SessionStatus, format_hex
from zkbridge.protocol.base import Problem


def ask(world: SimulatedCluster, who: str, action: str) -> None:
    world.report(who, "asked", action=f"node.{action}", by="ada")
    world.advance(3)


def kill(world: SimulatedCluster, who: str) -> None:
    ask(world, who, "kill")
    world.report(who, "exited", signal=9)


def inherit(world: SimulatedCluster, heir: str, gone: str) -> None:
    """``heir``'s watch fires and it learns that it leads."""
    world.report(heir, "fired", path=world.candidates[gone])
    world.report(heir, "elected", path=world.candidates[heir])


def relink(world: SimulatedCluster, who: str, gone: str, ahead: str) -> None:
    world.report(who, "fired", path=world.candidates[gone])
    world.report(who, "watching", path=world.candidates[ahead])


def opening(w: SimulatedCluster) -> str:
    return w.start_nodes(5).headline


def opening_alone(w: SimulatedCluster) -> str:
    return w.start_nodes(1).headline


def opening_of_many(w: SimulatedCluster) -> str:
    return w.start_nodes(12).headline


def kill_leader_waiting(w: SimulatedCluster) -> str:
    kill(w.start_nodes(5), "node-1")
    return w.advance(1000).headline


def kill_leader(w: SimulatedCluster) -> str:
    kill_leader_waiting(w)
    w.advance(3200)
    w.expire("node-1")
    inherit(w, "node-2", "node-1")
    return w.advance(20_000).headline


def kill_leader_at_work(w: SimulatedCluster) -> str:
    kill_leader_waiting(w)
    w.advance(3200)
    w.expire("node-1")
    inherit(w, "node-2", "node-1")
    w.advance(2_000)
    w.report("node-2", "inherited", path=w.candidates["node-2"], count=12)
    return w.advance(20_000).headline


def kill_middle_at_work(w: SimulatedCluster) -> str:
    entry = w.start_nodes(5).registry_entries["node-3"].rpartition("/")[2]
    kill(w, "node-3")
    w.advance(4200)
    w.expire("node-3")
    relink(w, "node-4", "node-3", "node-2")
    w.report("node-1", "reassigned", path=f"/assign/{entry}", count=7)
    return w.advance(20_000).headline


def kill_leader_tree_only(w: SimulatedCluster) -> str:
    kill_leader_waiting(w)
    w.advance(3200)
    w.expire("node-1")
    return w.advance(20_000).headline


def kill_middle(w: SimulatedCluster) -> str:
    kill(w.start_nodes(5), "node-3")
    w.advance(4200)
    w.expire("node-3")
    relink(w, "node-4", "node-3", "node-2")
    return w.headline


def kill_middle_tree_only(w: SimulatedCluster) -> str:
    kill(w.start_nodes(5), "node-3")
    w.advance(4200)
    w.expire("node-3")
    return w.headline


def kill_last_from_outside(w: SimulatedCluster) -> str:
    w.start_nodes(5).report("node-5", "exited", signal=9)
    w.advance(5100)
    w.expire("node-5")
    return w.headline


def kill_only_node(w: SimulatedCluster) -> str:
    kill(w.start_nodes(1), "node-1")
    w.advance(4200)
    w.expire("node-1")
    return w.headline


def stop_asked(w: SimulatedCluster) -> str:
    ask(w.start_nodes(5), "node-1", "stop")
    return w.headline


def stop_leader(w: SimulatedCluster) -> str:
    stop_asked(w)
    w.report("node-1", "stopping")
    w.advance(6)
    w.expire("node-1")
    inherit(w, "node-2", "node-1")
    w.advance(20)
    w.report("node-1", "exited", code=0)
    return w.headline


def stop_from_outside(w: SimulatedCluster) -> str:
    w.start_nodes(2).report("node-2", "stopping")
    w.expire("node-2")
    w.report("node-2", "exited", code=0)
    return w.headline


def crash(w: SimulatedCluster) -> str:
    w.start_nodes(5).report("node-3", "exited", code=1)
    w.advance(4000)
    w.expire("node-3")
    relink(w, "node-4", "node-3", "node-2")
    return w.headline


def crash_by_signal(w: SimulatedCluster) -> str:
    w.start_nodes(2).report("node-2", "exited", signal=11)
    return w.headline


def crash_before_joining(w: SimulatedCluster) -> str:
    w.start_nodes(2).start_node("node-3")
    w.advance(500)
    w.report("node-3", "exited", code=1)
    return w.headline


def pause(w: SimulatedCluster) -> str:
    ask(w.start_nodes(5), "node-3", "pause")
    return w.advance(1200).headline


def resume_in_time(w: SimulatedCluster) -> str:
    pause(w)
    w.report("node-3", "asked", action="node.resume")
    return w.advance(20_000).headline


def stop_just_after_a_resume(w: SimulatedCluster) -> str:
    pause(w)
    w.report("node-3", "asked", action="node.resume")
    w.advance(50)
    ask(w, "node-3", "stop")
    w.report("node-3", "stopping")
    w.expire("node-3")
    w.advance(2000)
    return w.headline


def pause_leader_too_long(w: SimulatedCluster) -> str:
    ask(w.start_nodes(5), "node-1", "pause")
    w.advance(4297)
    w.expire("node-1")
    inherit(w, "node-2", "node-1")
    return w.advance(3000).headline


def zombie(w: SimulatedCluster) -> str:
    pause_leader_too_long(w)
    w.report("node-1", "asked", action="node.resume")
    w.advance(5)
    w.report("node-1", "suspended")
    w.report("node-1", "lost")
    w.advance(20)
    w.connect("node-1", is_new_session=True)
    w.join("node-1")
    return w.advance(30_000).headline


def zombie_without_a_word(w: SimulatedCluster) -> str:
    pause_leader_too_long(w)
    w.report("node-1", "asked", action="node.resume")
    return w.headline


def zombie_much_later(w: SimulatedCluster) -> str:
    ask(w.start_nodes(5), "node-3", "pause")
    w.advance(4297)
    w.expire("node-3")
    w.advance(10_000)
    kill(w, "node-5")
    w.advance(4000)
    w.expire("node-5")
    w.advance(60_000)
    w.report("node-3", "asked", action="node.resume")
    w.advance(5)
    w.report("node-3", "lost")
    w.connect("node-3", is_new_session=True)
    w.join("node-3")
    return w.advance(5000).headline


def resume_too_late(w: SimulatedCluster) -> str:
    ask(w.start_nodes(3), "node-3", "pause")
    w.advance(4000)
    w.report("node-3", "asked", action="node.resume")
    w.advance(2)
    w.expire("node-3")
    return w.headline


def kill_while_paused(w: SimulatedCluster) -> str:
    ask(w.start_nodes(5), "node-1", "pause")
    w.advance(1000)
    kill(w, "node-1")
    w.advance(3000)
    w.expire("node-1")
    return w.headline


def add(w: SimulatedCluster) -> str:
    w.start_nodes(5).start_node("node-6")
    return w.headline


def added(w: SimulatedCluster) -> str:
    add(w)
    w.join("node-6")
    return w.headline


def added_tree_only(w: SimulatedCluster) -> str:
    add(w)
    w.join("node-6", candidate_only=True)
    return w.advance(10_000).headline


def added_to_none(w: SimulatedCluster) -> str:
    kill_only_node(w)
    w.advance(1000)
    w.start_node("node-2")
    w.join("node-2")
    return w.headline


def deleted_by_hand(w: SimulatedCluster) -> str:
    w.start_nodes(5).delete(w.candidates["node-2"])
    relink(w, "node-3", "node-2", "node-1")
    return w.advance(1_250).headline


def network_loss(w: SimulatedCluster) -> str:
    w.start_nodes(5).report("node-3", "suspended")
    w.advance(4000)
    w.expire("node-3")
    w.advance(200)
    w.report("node-3", "lost")
    w.connect("node-3", is_new_session=True)
    w.join("node-3")
    return w.headline


def server_killed(w: SimulatedCluster) -> str:
    w.start_nodes(2).report("server-1", "asked", action="server.kill")
    w.advance(3)
    w.report("server-1", "exited", signal=9)
    w.advance(400)
    w.probe(s1="")
    return w.advance(5000).headline


def leading_server_killed_waiting(w: SimulatedCluster) -> str:
    w.start_nodes(2).report("server-2", "asked", action="server.kill")
    w.advance(3)
    w.report("server-2", "exited", signal=9)
    w.advance(400)
    w.probe(s1="looking", s2="", s3="looking")
    return w.headline


def leading_server_killed(w: SimulatedCluster) -> str:
    leading_server_killed_waiting(w)
    w.advance(800)
    for node in ("node-1", "node-2"):
        w.report(node, "suspended")
        w.report(node, "connected", session=format_hex(w.sessions[node]), server="127.0.0.1:2181")
    w.probe(6, s1="follower", s3="leader")
    return w.advance(20_000).headline


def leading_server_killed_and_all_dropped(w: SimulatedCluster) -> str:
    w.start_nodes(5).probe(s1="leader", s2="follower")
    w.advance(20_000)
    w.report("server-1", "exited", signal=9)
    for number in range(1, 6):
        w.report(f"node-{number}", "suspended")
    w.advance(900)
    for number in range(1, 6):
        session = format_hex(w.sessions[f"node-{number}"])
        w.report(f"node-{number}", "connected", session=session, server="127.0.0.1:2182")
    w.probe(6, s1="", s2="leader")
    return w.headline


def server_killed_under_zooscope(w: SimulatedCluster) -> str:
    w.start_nodes(2).report("server-1", "exited", signal=9)
    w.cluster_state.on_session(SessionStatus("stale", w.now, 1), w.now)
    w.advance(200)
    w.probe(s1="")
    w.cluster_state.on_session(SessionStatus("live", w.now, 2), w.now)
    return w.advance(10_000).headline


def two_servers_killed_under_zooscope(w: SimulatedCluster) -> str:
    w.start_nodes(2)
    for server in ("1", "2"):
        w.report(f"server-{server}", "asked", action="server.kill")
        w.report(f"server-{server}", "exited", signal=9)
    w.cluster_state.on_session(SessionStatus("stale", w.now, 1), w.now)
    w.advance(200)
    w.probe(s1="", s2="", s3="looking")
    w.advance(8_000)
    w.probe(6, s1="follower", s2="follower", s3="leader")
    w.cluster_state.on_session(SessionStatus("live", w.now, 2), w.now)
    return w.advance(10_000).headline


def server_started(w: SimulatedCluster) -> str:
    leading_server_killed(w)
    w.report("server-2", "asked", action="server.start")
    w.report("server-2", "spawned", pid=7)
    w.advance(900)
    w.probe(6, s2="follower")
    return w.advance(20_000).headline


def server_ended_by_itself(w: SimulatedCluster) -> str:
    w.start_nodes(2).report("server-3", "exited", code=1)
    return w.headline


def foreign_server_down(w: SimulatedCluster) -> str:
    w.start_nodes(2).probe(s3="")
    return w.advance(5000).headline


def foreign_server_back(w: SimulatedCluster) -> str:
    foreign_server_down(w)
    w.probe(s3="follower")
    return w.advance(5000).headline


def quorum_lost(w: SimulatedCluster) -> str:
    w.start_nodes(2).probe(s1="")
    w.advance(400)
    w.probe(s2="", s3="looking")
    w.cluster_state.on_session(SessionStatus("stale", w.now, 1), w.now)
    return w.headline


def quorum_regained(w: SimulatedCluster) -> str:
    quorum_lost(w)
    w.advance(12_000)
    w.probe(6, s1="follower", s3="leader")
    w.advance(500)
    return w.headline


def ensemble_elects(w: SimulatedCluster) -> str:
    w.start_nodes(2).probe(6, s1="leader", s2="follower")
    return w.headline


def gap(w: SimulatedCluster) -> str:
    w.start_nodes(3).cluster_state.on_session(SessionStatus("stale", w.now, 1), w.now)
    return w.headline


def gap_without_changes(w: SimulatedCluster) -> str:
    gap(w)
    w.advance(3200)
    w.cluster_state.on_session(SessionStatus("live", w.now, 2), w.now)
    return w.advance(20_000).headline


def gap_with_changes(w: SimulatedCluster) -> str:
    gap(w)
    w.advance(3200)
    entries = w.delete(w.candidates["node-2"], w.registry_entries["node-2"], notify=False, inferred=True)
    w.cluster_state.on_session(SessionStatus("live", w.now, 2), w.now)
    w.notify_changes(entries)
    return w.advance(20_000).summary[-2]


def found_gone(w: SimulatedCluster) -> str:
    gap_with_changes(w)
    return w.headline


def died_in_a_gap(w: SimulatedCluster) -> str:
    gap(w)
    kill(w, "node-1")
    w.advance(6000)
    entries = w.expire("node-1", notify=False, inferred=True)
    w.cluster_state.on_session(SessionStatus("live", w.now, 2), w.now)
    w.notify_changes(entries)
    return w.advance(20_000).headline


def created(w: SimulatedCluster) -> str:
    w.start_nodes(1).put("/config", b"x")
    return w.headline


def written(w: SimulatedCluster) -> str:
    created(w)
    w.advance(40_000)
    w.put("/config", b"y")
    return w.headline


def written_often(w: SimulatedCluster) -> str:
    written(w)
    for _ in range(13):
        w.advance(500)
        w.put("/config", b"y")
    return w.headline


def deleted(w: SimulatedCluster) -> str:
    created(w)
    w.advance(40_000)
    w.delete("/config")
    return w.headline


def burst(w: SimulatedCluster) -> str:
    w.start_nodes(1).put("/tasks")
    for number in range(119):
        w.put(f"/tasks/task-{number}")
    w.advance(1300)
    w.delete("/tasks/task-1", "/tasks/task-2", "/tasks/task-3")
    return w.headline


def written_while_nodes_start(w: SimulatedCluster) -> str:
    """The lab sets the root's access rules once there is a quorum."""
    w.probe()
    w.start_node("node-1")
    w.notify_changes([Entry("acl", "/", w.now, w.zxid)])
    w.join("node-1")
    w.start_node("node-2")
    w.put("/config")
    w.join("node-2")
    return w.advance(5_000).headline


def server_started_without_a_quorum(w: SimulatedCluster) -> str:
    quorum_lost(w)
    w.advance(20_000)
    w.report("server-2", "spawned", pid=7)
    return w.advance(20_000).headline


def node_killed_without_a_quorum(w: SimulatedCluster) -> str:
    quorum_lost(w)
    w.advance(20_000)
    kill(w, "node-2")
    return w.advance(20_000).headline


RESULT = (
    "<node-2> leads [leader_elected node-2], after <node-1> was killed [process_killed node-1] and not paused "
    "[process_paused node-1]."
)


def scenario(w: SimulatedCluster) -> str:
    """What its last step found stays, whatever is done to put everything back."""
    w.start_nodes(3).set_scenario_state("running")
    assert w.headline == "Shown."
    kill_leader_in(w)
    w.set_scenario_state("running", RESULT)
    w.advance(5_000)
    w.set_scenario_state("holding", RESULT)
    w.advance(5_000)
    w.set_scenario_state("resetting", RESULT, "Servers, nodes and znodes are back in their initial state.")
    w.start_node("node-4")
    w.set_scenario_state("passed")
    w.advance(500)
    w.join("node-4")
    return w.advance(20_000).headline


def scenario_without_a_quorum(w: SimulatedCluster) -> str:
    w.start_nodes(2).set_scenario_state("running")
    quorum_lost(w)
    w.set_scenario_state("running", "With 2 of 3 servers lost, a write is refused.")
    return w.advance(5_000).headline


def killed_after_a_scenario(w: SimulatedCluster) -> str:
    """Its end is still there, and somebody goes on by hand."""
    w.start_nodes(3).set_scenario_state("running")
    w.set_scenario_state("running", "node-1 leads.")
    w.advance(5_000)
    w.set_scenario_state("holding", "node-1 leads.")
    kill(w, "node-3")
    return w.advance(1_000).headline


def kill_leader_in(w: SimulatedCluster) -> None:
    kill(w, "node-1")
    w.advance(4_197)
    w.expire("node-1")
    inherit(w, "node-2", "node-1")


def written_after_a_scenario(w: SimulatedCluster) -> str:
    scenario(w)
    w.put("/config")
    return w.headline


def created_ephemeral(w: SimulatedCluster) -> str:
    w.start_nodes(1).put("/config")
    w.put("/config/e", owner=99)
    return w.headline


def hostile(w: SimulatedCluster) -> str:
    w.start_nodes(1).put("/<img src=x onerror=alert(1)>\u202egnp." + "x" * 90)
    return w.headline


STORIES: list[tuple[Callable[[SimulatedCluster], str], str]] = [
    (
        opening,
        "node-1 leads /election (1); 4 more are in line. 4 members are in /service_registry. The ensemble of 3 "
        "servers is led by server 2 (2).",
    ),
    (
        opening_alone,
        "node-1 leads /election (1); it is the only candidate. The ensemble of 3 servers is led by server 2 (2).",
    ),
    (
        opening_of_many,
        "node-1 leads /election (1); 11 more are in line. 11 members are in /service_registry. The ensemble of 3 "
        "servers is led by server 2 (2).",
    ),
    (
        kill_leader_waiting,
        "node-1 was killed by ada (1). Its session is still alive: after 4 s without a heartbeat, ZooKeeper deletes "
        "c_0000000000.",
    ),
    (
        kill_leader,
        "node-1 was killed by ada (1), its session expired 4.2 s later (2), node-2's watch fired (3), and it leads "
        "/election (4).",
    ),
    (
        kill_leader_at_work,
        "node-1 was killed by ada (1), its session expired 4.2 s later (2), node-2 leads /election (3), and took "
        "over 12 unfinished tasks (4).",
    ),
    (
        kill_leader_tree_only,
        "node-1 was killed by ada (1), its session expired 4.2 s later (2), and ZooKeeper deleted c_0000000000 (3). "
        "node-2 now leads /election.",
    ),
    (
        kill_middle_at_work,
        "node-3 was killed by ada (1), its session expired 4.2 s later (2), node-4's watch fired (3), and 7 "
        "unfinished tasks were reassigned (4). node-1 still leads /election.",
    ),
    (
        kill_middle,
        "node-3 was killed by ada (1), its session expired 4.2 s later (2), node-4's watch fired (3), and it now "
        "watches node-2 (4). node-1 still leads /election.",
    ),
    (
        kill_middle_tree_only,
        "node-3 was killed by ada (1), its session expired 4.2 s later (2), and ZooKeeper deleted c_0000000002 and "
        "n_0000000001 (3). node-1 still leads /election.",
    ),
    (
        kill_last_from_outside,
        "node-5 was killed from outside Zooscope (1), its session expired 5.1 s later (2), and ZooKeeper deleted "
        "c_0000000004 and n_0000000003 (3). node-1 still leads /election.",
    ),
    (
        kill_only_node,
        "node-1 was killed by ada (1), its session expired 4.2 s later (2), and ZooKeeper deleted c_0000000000 (3). "
        "/election has no leader.",
    ),
    (
        stop_leader,
        "node-1 was stopped by ada (1), closed its session (2), node-2's watch fired (3), and it leads /election (4).",
    ),
    (
        stop_from_outside,
        "node-2 was stopped (1), closed its session (2), and ZooKeeper deleted c_0000000001 and n_0000000000 (3). "
        "node-1 still leads /election.",
    ),
    (
        crash,
        "node-3 exited unexpectedly with exit code 1 (1), its session expired 4.0 s later (2), node-4's watch fired "
        "(3), and it now watches node-2 (4). node-1 still leads /election.",
    ),
    (
        crash_by_signal,
        "node-2 was terminated by signal 11 (1). Its session is still alive: after 4 s without a heartbeat, ZooKeeper "
        "deletes c_0000000001 and 1 more znode.",
    ),
    (
        crash_before_joining,
        "node-3 was started (1) and exited unexpectedly with exit code 1 (2).",
    ),
    (
        pause,
        "node-3 was paused by ada (1). Its session is still alive: after 4 s without a heartbeat, ZooKeeper deletes "
        "c_0000000002 and 1 more znode.",
    ),
    (
        resume_in_time,
        "node-3 was paused by ada (1) and was resumed 1.2 s later (2). node-3's session is still alive.",
    ),
    (
        stop_just_after_a_resume,
        "node-3 was stopped by ada (1), closed its session (2), and ZooKeeper deleted c_0000000002 and n_0000000001 "
        "(3). node-1 still leads /election.",
    ),
    (
        pause_leader_too_long,
        "node-1 was paused by ada (1), its session expired 4.3 s later (2), node-2's watch fired (3), and it leads "
        "/election (4).",
    ),
    (
        zombie,
        "node-1 was paused by ada (1), its session expired 4.3 s later (2), node-2 leads /election (3), and node-1 "
        "was resumed 3.0 s later (4).",
    ),
    (
        zombie_without_a_word,
        "node-1 was paused by ada (1), its session expired 4.3 s later (2), node-2 leads /election (3), and node-1 "
        "was resumed 3.0 s later (4).",
    ),
    (
        zombie_much_later,
        "node-3 was resumed 1 min 18 s after it was paused (1), learned that its session had expired 5 ms later (2), "
        "joined /election as c_0000000005 and n_0000000004 (3), and now watches node-4 (4).",
    ),
    (
        resume_too_late,
        "node-3 was paused by ada (1), was resumed 4.0 s later (2), its session expired 2 ms later (3), and "
        "ZooKeeper deleted c_0000000002 and n_0000000001 (4). node-1 still leads /election.",
    ),
    (
        kill_while_paused,
        "node-1 was paused by ada (1), was killed by ada 1.0 s later (2), its session expired 3.0 s later (3), and "
        "ZooKeeper deleted c_0000000000 (4). node-2 now leads /election.",
    ),
    (
        add,
        "node-6 was started (1).",
    ),
    (
        added,
        "node-6 was started (1), joined /election as c_0000000005 and n_0000000004 (2), and now watches node-5 (3).",
    ),
    (
        added_tree_only,
        "node-6 was started (1) and joined /election as c_0000000005 (2).",
    ),
    (
        added_to_none,
        "node-2 was started (1), joined /election as c_0000000001 (2), and leads /election (3).",
    ),
    (
        deleted_by_hand,
        "c_0000000001 of node-2 was deleted (1), node-3's watch fired (2), and it now watches node-1 (3). node-2's "
        "session is still alive. node-1 still leads /election.",
    ),
    (
        network_loss,
        "node-3 lost its connection (1), its session expired 4.0 s later (2), it joined /election as c_0000000005 "
        "and n_0000000004 (3), and now watches node-5 (4). node-1 still leads /election.",
    ),
    (
        server_killed,
        "Server 1 was killed (1). Server 2 still leads the ensemble.",
    ),
    (
        leading_server_killed_waiting,
        "Server 2 was killed (1). Writes are blocked until the ensemble elects a new leader.",
    ),
    (
        leading_server_killed,
        "Server 2 was killed (1), node-1 and node-2 lost their connections (2), server 3 was seen leading the "
        "ensemble, in epoch 6 (3), and node-1 and node-2 reconnected with the same sessions (4).",
    ),
    (
        leading_server_killed_and_all_dropped,
        "Server 1 was killed from outside Zooscope (1), 5 nodes lost their connections (2), reconnected with the same "
        "sessions (3), and server 2 was seen leading the ensemble, in epoch 6 (4).",
    ),
    (
        server_killed_under_zooscope,
        "Server 1 was killed from outside Zooscope (1), Zooscope lost its connection (2), and reconnected "
        "200 ms later (3). No changes were found after reconnecting. Server 2 still leads the ensemble.",
    ),
    (
        two_servers_killed_under_zooscope,
        "Server 1 and server 2 were killed (1), the ensemble lost its quorum (2), server 3 was seen leading the "
        "ensemble 8.0 s later, in epoch 6 (3), and the quorum was restored after 8.0 s (4).",
    ),
    (
        server_started,
        "Server 2 was started again (1) and was seen following 900 ms later (2). Server 3 still leads the ensemble.",
    ),
    (
        server_ended_by_itself,
        "Server 3 exited unexpectedly with exit code 1 (1). Server 2 still leads the ensemble.",
    ),
    (
        foreign_server_down,
        "Server 3 stopped responding: connection refused (1). Server 2 still leads the ensemble.",
    ),
    (
        foreign_server_back,
        "Server 3 stopped responding: connection refused (1) and was seen following 5.0 s later (2). Server 2 still "
        "leads the ensemble.",
    ),
    (
        quorum_lost,
        "Server 1 stopped responding: connection refused (1) and server 2 stopped responding: connection refused (2). "
        "There is no quorum (3): 1 of 3 servers responds, and 2 are needed.",
    ),
    (
        quorum_regained,
        "Server 1 stopped responding: connection refused (1), server 2 stopped responding: connection refused (2), the "
        "ensemble lost its quorum (3), and the quorum was restored after 12.0 s (4).",
    ),
    (
        ensemble_elects,
        "Server 1 was seen leading the ensemble, in epoch 6 (1).",
    ),
    (
        gap,
        "Zooscope lost its connection (1). The data shown may be stale.",
    ),
    (
        gap_without_changes,
        "Zooscope lost its connection (1) and reconnected 3.2 s later (2). No changes were found after reconnecting.",
    ),
    (
        gap_with_changes,
        "Zooscope lost its connection (1) and reconnected 3.2 s later (2). 2 changes were found after reconnecting.",
    ),
    (
        found_gone,
        "Zooscope found c_0000000001 and n_0000000000 of node-2 deleted (1). node-1 still leads /election.",
    ),
    (
        died_in_a_gap,
        "node-1 was killed by ada (1), its session ended while Zooscope was disconnected (2), and ZooKeeper deleted "
        "c_0000000000 (3). node-2 now leads /election.",
    ),
    (
        created,
        "/config was created (1).",
    ),
    (
        written,
        "/config was changed (1).",
    ),
    (
        written_often,
        "14 writes were made at /config (1).",
    ),
    (
        deleted,
        "/config was deleted (1).",
    ),
    (
        burst,
        "120 znodes were created at and under /tasks (1) and 3 znodes were deleted under /tasks (2).",
    ),
    (
        written_while_nodes_start,
        "node-1 leads /election (1); 1 more is in line. 1 member is in /service_registry. The ensemble of 3 servers is "
        "led by server 2 (2).",
    ),
    (
        server_started_without_a_quorum,
        "Server 2 was started again (1). There is no quorum: 1 of 3 servers responds, and 2 are needed.",
    ),
    (
        node_killed_without_a_quorum,
        "Server 1 stopped responding: connection refused (1) and server 2 stopped responding: connection refused (2). "
        "There is no quorum (3): 1 of 3 servers responds, and 2 are needed.",
    ),
    (scenario, "node-2 leads (1), after node-1 was killed (2) and not paused."),
    (scenario_without_a_quorum, "With 2 of 3 servers lost, a write is refused."),
    (
        killed_after_a_scenario,
        "node-3 was killed by ada (1). Its session is still alive: after 4 s without a heartbeat, ZooKeeper deletes "
        "c_0000000002 and 1 more znode.",
    ),
    (
        written_after_a_scenario,
        "/config was created (1).",
    ),
    (
        created_ephemeral,
        "/config was created (1) and /config/e was created as ephemeral (2).",
    ),
    (hostile, "/<img src=x onerror=alert(1)>\\u202egnp.…" + "x" * 40 + " was created (1)."),
]


@pytest.mark.parametrize(("scenario", "sentence"), STORIES, ids=[scenario.__name__ for scenario, _ in STORIES])
def test_each_scenario_is_told_in_these_words(scenario: Callable[[SimulatedCluster], str], sentence: str) -> None:
    assert scenario(SimulatedCluster()) == sentence


def test_marks_are_numbered_in_reading_order_and_stand_on_moments() -> None:
    world = SimulatedCluster()
    kill_leader(world)
    chapter = world.summary_entries[-1]
    assert [(mark.n, mark.on, mark.ref) for mark in chapter.marks] == [
        (1, "node", "node-1"),
        (2, "session", "node-1"),
        (3, "node", "node-2"),
        (4, "node", "node-2"),
    ]
    assert [part.text for part in chapter.parts if part.kind == "numeral"] == ["1", "2", "3", "4"]
    moments = world.timeline.events
    assert [moments[mark.event].kind for mark in chapter.marks] == ["killed", "expired", "watch", "leads"]
    assert chapter.marks[3].path == "/election/c_0000000001"
    assert not chapter.open
    assert chapter.end == chapter.marks[-1].at


def test_what_a_scenario_found_is_told_when_it_happened() -> None:
    """And not when the scenario had waited for the rest, or began to."""
    w = SimulatedCluster()
    w.start_nodes(3).set_scenario_state("running")
    kill_leader_in(w)
    w.advance(3_000).set_scenario_state(
        "running", "node-1 was killed [process_killed node-1], and node-2 leads [leader_elected node-2]."
    )
    told = w.summary_entries[-1]
    killed, led = (mark.at for mark in told.marks)
    assert (told.at, told.end) == (killed, led) and led > killed + 4_000


def test_a_chapter_keeps_its_id_and_numerals_while_it_grows() -> None:
    world = SimulatedCluster()
    kill_leader_waiting(world)
    before = world.summary_entries[-1]
    assert before.open
    world.advance(3200)
    world.expire("node-1")
    inherit(world, "node-2", "node-1")
    after = world.summary_entries[-1]
    assert after.id == before.id
    assert after.marks[0] == before.marks[0]


def test_two_happenings_at_once_are_kept_apart() -> None:
    world = SimulatedCluster().start_nodes(5)
    kill(world, "node-1")
    kill(world, "node-4")
    world.advance(4197)
    world.expire("node-1")
    inherit(world, "node-2", "node-1")
    world.expire("node-4")
    relink(world, "node-5", "node-4", "node-3")
    assert world.summary[-2:] == [
        "node-1 was killed by ada (1), its session expired 4.2 s later (2), node-2's watch fired (3), and it leads "
        "/election (4).",
        "node-4 was killed by ada (1), its session expired 4.2 s later (2), node-5's watch fired (3), and it now "
        "watches node-3 (4). node-2 now leads /election.",
    ]


def test_story_and_timeline_agree_on_a_candidate_that_was_deleted_by_hand() -> None:
    """Its session is still alive: nobody may say that it expired."""
    world = SimulatedCluster()
    deleted_by_hand(world)
    assert "node-2's session is still alive" in world.advance(10_000).headline
    labels = [moment.label for moment in world.timeline.events.values()]
    assert "c_0000000001 of node-2 was deleted" in labels
    assert not any("expired" in label or "session ended" in label for label in labels)


def test_deletions_of_one_transaction_are_the_end_of_a_session_though_they_come_one_by_one() -> None:
    world = SimulatedCluster().start_nodes(3)
    candidate, entry = world.candidates["node-2"], world.registry_entries["node-2"]
    [first] = world.delete(candidate)
    world.zxid -= 1
    world.delete(entry)
    assert first.zxid == world.zxid
    assert world.advance(1_250).headline == (
        "node-2's session ended (1) and ZooKeeper deleted c_0000000001 and n_0000000000 (2). node-1 still leads "
        "/election."
    )


def test_every_group_of_the_tree_is_told_of_by_its_name() -> None:
    world = SimulatedCluster(lab=False)
    world.probe()
    for group in ("/app/leader", "/jobs/leader"):
        for number in range(2):
            data = f"{group[1:4]}-{number}:80".encode()
            world.put(f"{group}/c_{number:010d}", data, owner=len(group) * 10 + number, notify=False)
    world.cluster_state.on_session(SessionStatus("live", world.now, 2), world.now)
    world.advance(5_000)
    assert "app-0:80 leads /app/leader (1)" in world.headline and "job-0:80 leads /jobs/leader (2)" in world.headline
    world.delete("/app/leader/c_0000000000")
    world.delete("/jobs/leader/c_0000000000")
    assert world.advance(1_000).summary[-2:] == [
        "app-0:80 left /app/leader (1) and app-1:80 leads /app/leader (2).",
        "job-0:80 left /jobs/leader (1) and job-1:80 leads /jobs/leader (2).",
    ]


def test_before_the_connection_the_opening_says_what_is_wrong() -> None:
    world = SimulatedCluster(lab=False, live=False)
    problem = Problem("refused", "127.0.0.1:2181 refused the connection.")
    world.cluster_state.on_session(SessionStatus("connecting", world.now, problem=problem), world.now)
    assert world.headline == "Zooscope is connecting to demo. 127.0.0.1:2181 refused the connection."
    assert world.summary_entries[0].open


def test_what_zooscope_writes_for_itself_is_not_told() -> None:
    world = SimulatedCluster(lab=False)
    world.probe()
    for number in range(2):
        world.put(f"/zooscope/zooscope-{number:010d}", b"host-%d" % number, owner=number + 7)
    world.put("/zooscope/alerts", b"{}")
    world.advance(20_000)
    before = world.summary
    world.put("/zooscope/alerts", b'{"firing":[]}')
    assert world.advance(5_000).summary == before
    world.put("/settings", b"new")
    assert world.advance(5_000).headline == "/settings was created (1)."


def test_the_story_keeps_fifty_chapters() -> None:
    world = SimulatedCluster().start_nodes(1)
    for number in range(60):
        world.put(f"/z{number}")
        world.advance(4000)
    assert len(world.summary) == 50
    assert world.headline == "/z59 was created (1)."
    value = world.value("summary")
    assert list(value.entries) == value.order


def test_a_restarted_bridge_does_not_tell_old_records_anew() -> None:
    world = SimulatedCluster()
    world.probe()
    world.report("node-1", "spawned", at=world.now - 90_000, pid=4)
    world.report("node-1", "exited", at=world.now - 60_000, pid=4, signal=9)
    world.advance(5000)
    assert len(world.summary) == 1
    assert world.diagram.nodes["node-1"].state == "dead"


def test_a_busy_lock_is_counted_not_told_one_by_one() -> None:
    world = SimulatedCluster(lab=False)
    world.probe()
    world.put("/lock/x-1-0000000000", owner=1)
    world.advance(5000)
    for number in range(1, 60):
        world.put(f"/lock/x-1-{number:010d}", owner=number + 1)
        world.delete(f"/lock/x-1-{number - 1:010d}")
        world.advance(20)
    world.advance(5000)
    assert world.headline == (
        "59 members joined /lock (1), 59 members left /lock (2), and /lock changed holders 59 times (3). Session "
        "0x3c now holds /lock."
    )


def test_a_foreign_cluster_tells_only_what_the_tree_tells() -> None:
    world = SimulatedCluster(lab=False)
    world.probe()
    for number in range(3):
        world.put(f"/app/leader/c_{number:010d}", f"host-{number}:80".encode(), owner=number + 7, notify=False)
        world.put(f"/app/live/m{number}", owner=number + 7, notify=False)
    world.cluster_state.on_session(SessionStatus("live", world.now, 2), world.now)
    world.advance(5000)
    assert world.summary == [
        "host-0:80 leads /app/leader (1); 2 more are in line. 3 sessions own ephemeral znodes in /app/live. The "
        "ensemble of 3 servers is led by server 2 (2)."
    ]
    world.delete("/app/leader/c_0000000000", "/app/live/m0")
    world.advance(5000)
    world.delete("/app/leader/c_0000000001")
    world.advance(5000)
    world.put("/app/leader/c_0000000003", b"host-3:80", owner=77)
    assert world.summary[1:] == [
        "host-0:80's session ended (1) and host-1:80 leads /app/leader (2).",
        "host-1:80 left /app/leader (1) and host-2:80 leads /app/leader (2).",
        "host-3:80 joined /app/leader (1).",
    ]
    assert [(node.name, node.state, node.slot) for node in world.diagram.nodes.values()] == [
        ("host-0:80", "dead", 0),
        ("host-1:80", "dead", 1),
        ("host-2:80", "alive", 2),
        ("host-3:80", "alive", 3),
    ]


def test_of_what_happens_at_the_same_time_the_worst_is_the_headline() -> None:
    world = SimulatedCluster(lab=False)
    world.probe()
    for name in ("orders", "stock"):
        world.put(f"/service/{name}/initialize", b"7")
        for number in range(2):
            owner = len(name) * 10 + number
            world.put(f"/service/{name}/members/pg{number}", b"{}", owner=owner)
        world.put(f"/service/{name}/leader", b"pg0", owner=len(name) * 10)
    world.advance(20_000)
    world.delete("/service/orders/leader", "/service/orders/members/pg0")
    world.delete("/service/stock/leader", "/service/stock/members/pg0")
    world.put("/service/stock/leader", b"pg1", owner=51)
    world.advance(5_000)
    assert "pg1 became the primary of stock" in world.summary[-2]
    assert world.headline == "pg0's session ended (1). orders has no primary."

    # Nobody leads it still: what happens elsewhere is told before that.
    world.put("/service/stock/members/pg2", b"{}", owner=52)
    world.advance(5_000)
    assert "orders" in world.headline
    world.put("/service/orders/leader", b"pg1", owner=61)
    world.advance(20_000)
    world.put("/service/stock/members/pg3", b"{}", owner=53)
    world.advance(5_000)
    assert "pg3 joined" in world.headline


def test_the_opening_begins_with_what_has_no_leader_and_counts_systems() -> None:
    world = SimulatedCluster(lab=False)
    world.probe()
    for owner, name in enumerate(("billing", "mail", "orders", "stock", "users"), 1):
        world.put(f"/service/{name}/initialize", b"7", notify=False)
        world.put(f"/service/{name}/members/pg1", b"{}", owner=owner, notify=False)
        if name != "stock":
            world.put(f"/service/{name}/leader", b"pg1", owner=owner, notify=False)
    for owner in (1, 2):
        world.put(f"/legacy/{owner}", owner=owner, notify=False)
    world.cluster_state.on_session(SessionStatus("live", world.now, 2), world.now)
    world.advance(5000)
    assert world.headline == (
        "stock has no primary. pg1 is the primary of billing (1). pg1 is the primary of mail (2). There are "
        "2 more applications. The ensemble of 3 servers is led by server 2 (3)."
    )


def test_many_who_join_a_system_are_counted() -> None:
    world = SimulatedCluster(lab=False)
    world.probe()
    world.advance(20_000)
    for number in range(4):
        world.put(f"/jobs/leader/_c_c9c0fe03-1e4d-4f2b-9d3c-0a3b5f1d2e4f-latch-{number:010d}", owner=100 + number)
    world.advance(5_000)
    assert world.headline == "4 members joined /jobs/leader (1) and session 0x64 leads /jobs/leader (2)."


def test_servers_that_are_too_slow_again_and_again_are_counted() -> None:
    world = SimulatedCluster().start_nodes(1).advance(10_000)
    for _ in range(6):
        for mode in ("", "follower"):
            world.probe(s1=mode)
            world.advance(1_000)
    assert "Servers stopped responding 6 times (1) and followers rejoined 6 times (2)." in world.headline
    assert len(world.headline) < 200


def test_a_znode_that_was_deleted_with_all_below_it_is_not_said_to_be_below_itself() -> None:
    world = SimulatedCluster().start_nodes(1).advance(10_000)
    paths = ["/app", "/app/a", "/app/b", "/app/b/c"]
    for path in paths:
        world.put(path)
    world.advance(5_000).delete(*reversed(paths))
    assert world.headline.startswith("4 znodes were deleted at and under /app (1).")


@pytest.mark.parametrize("lab", [True, False])
def test_the_phones_of_a_class_have_their_own_page(lab: bool) -> None:
    """In a lab. Elsewhere, ``/class`` is an election like any other."""
    world = SimulatedCluster(lab=lab).advance(5_000)
    before = world.summary
    for number in range(3):
        world.put(f"/class/c_{number:010d}", f"phone-{number}".encode(), owner=number + 7)
    world.advance(3_000)
    world.delete("/class/c_0000000000")
    world.advance(3_000)
    assert (world.summary == before) is lab
    assert "/class" in world.value("groups").groups


def test_the_numeral_of_a_scenario_stands_at_each_node_to_which_it_happened() -> None:
    world = SimulatedCluster().start_nodes(4)
    world.set_scenario_state("running")
    kill(world, "node-1")
    first = world.candidates["node-1"]
    for who in ("node-2", "node-3", "node-4"):
        world.report(who, "fired", path=first)
        world.report(who, "suspended")
    world.set_scenario_state(
        "running",
        f"The end of <node-1> [process_killed node-1] woke up all [watch_fired {first}], and all lost "
        "[client_suspended *].",
    )
    marks = world.advance(2_000).summary_entries[-1].marks
    assert [sorted([mark.ref, *mark.also]) for mark in marks] == [["node-1"], *[["node-2", "node-3", "node-4"]] * 2]
