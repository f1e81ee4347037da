"""`zkbridge.history.frame_recorder`: which values are recorded, how often, and what is said of a time without them."""

from __future__ import annotations

import asyncio
import gzip
from pathlib import Path
from typing import Any

import msgspec
import pytest

from tests.support.ensemble import TIMEOUT_SCALE
from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.history import frame_recorder as module
from zkbridge.history.change_recorder import HistoryConfig
from zkbridge.history.frame_recorder import RECORDED_TOPICS, FrameRecorder
from zkbridge.mirror.unlisted import Revocation
from zkbridge.model.hidden import NO_FILTER
from zkbridge.model.observations import SessionStatus
from zkbridge.model.znode import Znode
from zkbridge.protocol.base import CommandError, Problem
from zkbridge.protocol.recording import ReadOverview
from zkbridge.runtime.subscriptions import Values


class Recorded:
    """A recording of a world, whose time passes only when the test says so."""

    def __init__(self, folder: Path, world: SimulatedCluster) -> None:
        self.world, self.told = world, list[Problem | None]()
        values = Values(world.cluster_state)
        lab = world.lab is not None
        self.recording = FrameRecorder(
            HistoryConfig(str(folder), 1 << 30),
            values,
            NO_FILTER,
            lambda: world.now,
            self.told.append,
            world.cluster_state.marks.collect,
            lab=lab,
            list_sources=world.cluster_state.list_sources,
        )

    async def pass_by(self, ms: float) -> None:
        """Time passes, and what is new is recorded."""
        self.world.advance(ms)
        await self.recording._poll()
        await self.recording._flush()

    async def until(self, told: bool) -> None:
        """Time passes until the recording has told a problem, or that it is over."""
        async with asyncio.timeout(20 * TIMEOUT_SCALE):
            while not self.told or (self.told[-1] is None) is told:
                self.world.advance(100)
                await asyncio.sleep(0.01)

    async def frames(self, at: float) -> list[dict[str, Any]]:
        found: list[dict[str, Any]] = (await self.stretch(at))["frames"]
        return found

    async def stretch(self, at: float) -> dict[str, Any]:
        found: dict[str, Any] = msgspec.json.decode(gzip.decompress((await self.recording.read(at)).body))
        return found


async def test_a_stretch_begins_with_all_topics_and_goes_on_with_what_changes(tmp_path: Path) -> None:
    recorded = Recorded(tmp_path, SimulatedCluster().start_nodes(3))
    await recorded.pass_by(0)
    begin = recorded.world.now
    assert [frame["topic"] for frame in await recorded.frames(begin)] == list(RECORDED_TOPICS)
    recorded.world.report("node-1", "exited", signal=9)
    await recorded.pass_by(50)
    *_, last = [frame for frame in await recorded.frames(begin) if frame["topic"] == "diagram"]
    assert last["patch"]["nodes"]["node-1"]["state"] == "silent" and last["at"] == int(recorded.world.now)


async def test_after_a_time_in_which_it_stood_still_there_is_a_gap(tmp_path: Path) -> None:
    recorded = Recorded(tmp_path, SimulatedCluster().start_nodes(1))
    await recorded.pass_by(0)
    begin = recorded.world.now
    await recorded.pass_by(1_000)
    recorded.world.now += 60_000
    await recorded.pass_by(0)
    before, after = await recorded.stretch(begin), await recorded.stretch(begin + 30_000)
    assert (before["end"], after["begin"]) == (int(begin) + 1_000, int(begin) + 61_000)
    assert after["gap"] and {frame["topic"] for frame in after["frames"]} == set(RECORDED_TOPICS)
    assert (await recorded.recording.overview(ReadOverview())).gaps == [(before["end"], after["begin"])]


async def test_if_the_clock_is_set_back_there_is_a_gap_and_time_goes_on_from_there(tmp_path: Path) -> None:
    recorded = Recorded(tmp_path, SimulatedCluster().start_nodes(1))
    await recorded.pass_by(0)
    await recorded.pass_by(4_000)
    recorded.world.now -= 3_000
    begin = int(recorded.world.now)
    await recorded.pass_by(0)
    await recorded.pass_by(100)
    assert (await recorded.stretch(begin))["begin"] == begin and (await recorded.stretch(begin))["gap"]
    assert (await recorded.stretch(begin - 500))["begin"] == begin - 1_000


async def test_a_long_stretch_is_followed_by_another_without_a_gap(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "MAX_SEGMENT_BYTES", 1_000)
    recorded = Recorded(tmp_path, SimulatedCluster().start_nodes(3))
    begin, at = recorded.world.now, recorded.world.now
    for _ in range(40):
        await recorded.pass_by(1_000)
        recorded.world.put("/app", b"x")
    seen = []
    while (stretch := await recorded.stretch(at))["complete"]:
        assert stretch["end"] > at and not (seen and stretch.get("gap"))
        seen.append(at := stretch["end"])
    assert len(seen) > 2 and begin < seen[0] < seen[-1] <= recorded.world.now
    assert not (await recorded.recording.overview(ReadOverview())).gaps


async def test_where_nothing_is_recorded_the_overview_says_so(tmp_path: Path) -> None:
    world = SimulatedCluster()
    off = FrameRecorder(
        HistoryConfig(), Values(world.cluster_state), NO_FILTER, lambda: world.now, lambda problem: None, lab=True
    )
    assert not (await off.overview(ReadOverview())).enabled
    with pytest.raises(CommandError, match="Recording is disabled"):
        await off.read(world.now)


async def test_it_begins_when_the_tree_is_known(tmp_path: Path) -> None:
    """Pages of the first second said that no nodes were running."""
    recorded = Recorded(tmp_path, SimulatedCluster(live=False))
    running = asyncio.create_task(recorded.recording.run())
    await asyncio.sleep(0.2)
    assert not recorded.recording._segment_start_ms
    live = recorded.world.now + 1_000
    recorded.world.advance(1_000).cluster_state.on_session(SessionStatus("live", live, 1), live)
    async with asyncio.timeout(20 * TIMEOUT_SCALE):
        while not recorded.recording._segment_start_ms:
            recorded.world.advance(10)
            await asyncio.sleep(0.01)
    running.cancel()
    assert recorded.recording._segment_start_ms >= live


async def test_outside_a_lab_measurements_are_recorded_now_and_then(tmp_path: Path) -> None:
    recorded = Recorded(tmp_path, SimulatedCluster(lab=False))
    recorded.world.probe()
    begin = recorded.world.now
    for _ in range(30):
        await recorded.pass_by(1_000)
        recorded.world.put("/app", b"x")
    frames = [frame for frame in await recorded.frames(begin + 1_000) if frame["topic"] == "status"]
    assert 3 <= len(frames) <= 4


async def test_without_room_it_says_so_and_goes_on_later(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "RETRY_DELAY_SECONDS", 0.01)
    recorded = Recorded(tmp_path / "file" / "below", SimulatedCluster().start_nodes(1))
    (tmp_path / "file").write_text("no folder")
    running = asyncio.create_task(recorded.recording.run())
    await recorded.until(told=True)
    assert recorded.told[0] is not None and "Time travel data is not being recorded: " in recorded.told[0].message
    with pytest.raises(CommandError, match="cannot be read"):
        await recorded.recording.read(recorded.world.now)
    (tmp_path / "file").unlink()
    await recorded.until(told=False)
    assert len(await recorded.frames(recorded.world.now)) >= len(RECORDED_TOPICS)
    running.cancel()
    await asyncio.wait([running])


async def test_playback_and_live_topics_drop_names_from_a_protected_subtree(tmp_path: Path) -> None:
    world = SimulatedCluster(lab=False)
    recorded = Recorded(tmp_path, world)
    world.put("/locks")
    member = world.create_sequential("/locks", "lock-", b"secret-label", 0x77)
    world.put("/other")
    world.create_sequential("/other", "c_", b"public-label", 0x78)
    await recorded.pass_by(5_000)
    before = world.now
    recorded.recording.on_protected(["/unrelated"])
    assert "secret-label" in repr(await recorded.frames(before))

    world.tree.apply({"/locks": Znode(is_unreadable=True), member: None})
    world.advance(1_000)
    world.cluster_state.on_protected(Revocation(["/locks"], [member]), world.now)
    recorded.recording.on_protected(["/locks"])
    await recorded.pass_by(1_000)
    frames = await recorded.frames(before)
    assert {frame["topic"] for frame in frames} >= set(RECORDED_TOPICS)
    assert "public-label" in repr(frames), "other applications can still be played back"
    assert "secret-label" not in repr(frames)
    assert "lock-0" not in repr(frames)
    await recorded.pass_by(1_000)
    frames = await recorded.frames(world.now - 1)
    assert {frame["topic"] for frame in frames} >= set(RECORDED_TOPICS)
    assert "secret-label" not in repr(frames)
    assert "lock-0" not in repr(frames)


async def test_restart_keeps_the_recording_of_a_member_that_was_never_readable(tmp_path: Path) -> None:
    world = SimulatedCluster(lab=False)
    recorded = Recorded(tmp_path, world)
    world.put("/locks")
    member = world.create_sequential("/locks", "lock-", b"", 0x77)
    world.tree.apply({member: Znode(owner=0x77, is_unreadable=True)})
    await recorded.pass_by(5_000)
    frames = await recorded.frames(world.now)
    recorded.recording.on_protected(world.tree.unreadable)  # As the bridge does when it starts.
    assert await recorded.frames(world.now) == frames


@pytest.mark.parametrize("has_ended", [False, True])
async def test_application_alert_does_not_reveal_a_path_that_was_protected_later(
    tmp_path: Path, has_ended: bool
) -> None:
    world = SimulatedCluster(lab=False)
    recorded = Recorded(tmp_path, world)
    paths = ["/apps"]
    for name in ("secret-name", "brokers", "topics", "t", "partitions", "0", "state"):
        paths.append(f"{paths[-1]}/{name}")
    for path in (*paths, "/apps/secret-name/brokers/ids"):
        world.put(path, b'{"leader":-1,"isr":[]}')
    for _ in range(40):
        await recorded.pass_by(2_000)
    before = world.now
    alerts = world.cluster_state.alert_monitor.alerts
    assert "secret-name" in repr(alerts.value().firing)
    if has_ended:
        world.put(paths[-1], b'{"leader":1,"isr":[1]}')
        for _ in range(40):
            await recorded.pass_by(2_000)
        assert "secret-name" in repr(alerts.value().resolved)

    pruned = [change.path for change in world.tree.apply({"/apps": Znode(is_unreadable=True), paths[1]: None})]
    world.cluster_state.on_protected(Revocation(["/apps"], pruned), world.now)
    recorded.recording.on_protected(["/apps"])
    await recorded.pass_by(1_000)
    await recorded.pass_by(1_000)
    overview = await recorded.recording.overview(ReadOverview())
    for output in (alerts.value(), overview, await recorded.frames(before), await recorded.frames(world.now - 1)):
        assert "secret-name" not in repr(output)
