"""Znodes that are larger than servers take by default: `jute.maxbuffer` is raised, or differs among servers."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.integration.conftest import Factory
from tests.support.api_client import ApiClient
from tests.support.ensemble import TIMEOUT_SCALE, RunningEnsemble
from tests.support.mirroring import clock, mirroring
from tests.support.stack import Stack
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.editing import OPEN_ACL
from zkbridge.protocol.status import Status
from zkbridge.zookeeper.command_client import CommandClient
from zkbridge.zookeeper.limits import accepts_request_size
from zkbridge.zookeeper.requests import CreateRequest

pytestmark = [pytest.mark.ensemble, pytest.mark.timeout(180 * TIMEOUT_SCALE)]

LARGE = b'\xff"' * 1_500_000


async def test_a_server_tells_how_long_a_request_it_takes(ensemble: RunningEnsemble) -> None:
    port = ensemble.plan.ports[0].client
    assert await accepts_request_size("127.0.0.1", port, 1_048_575, 10 * TIMEOUT_SCALE) is True
    assert await accepts_request_size("127.0.0.1", port, 1_048_576, 10 * TIMEOUT_SCALE) is False
    assert await accepts_request_size("127.0.0.1", 1, 100, 10 * TIMEOUT_SCALE) is None


async def test_what_one_server_would_not_take_is_not_sent_to_any(
    make_ensemble: Factory, ensemble: RunningEnsemble, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("JDK_JAVA_OPTIONS", "-Djute.maxbuffer=4194304")
    others = [("127.0.0.1", ensemble.plan.ports[0].client)]
    async with mirroring(make_ensemble(1).hosts) as found:
        await found.live()
        create = CreateRequest("/large", LARGE, OPEN_ACL)
        for servers in ([], others):
            asker = CommandClient(
                found.session, lambda: Status("live", 0, "tested", 1), clock, lambda servers=servers: servers
            )
            if not servers:
                await asker.check_request_size(create)
                continue
            with pytest.raises(CommandError, match=f"127.0.0.1:{others[0][1]} would reject it"):
                await asker.write(create)
        assert found.session.epoch == 1


@pytest.mark.thorough
def test_large_znodes_are_kept_and_moved_where_servers_take_them(
    make_ensemble: Factory, ensemble: RunningEnsemble, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("JDK_JAVA_OPTIONS", "-Djute.maxbuffer=4194304")
    roomy, file = make_ensemble(1), tmp_path / "export"
    with roomy.client() as client:
        client.create("/app", b"top")
        client.create("/app/large", LARGE)
        with Stack(roomy.hosts) as stack:
            caller = ApiClient(stack)
            caller.download("/app", file)
            for address, body in (
                ("/api/jobs/copy", {"path": "/app", "to": "/copied"}),
                ("/api/jobs/move", {"path": "/app", "to": "/moved", "confirm": "/app"}),
            ):
                assert caller.wait_for_job(caller.post(address, body))["state"] == "done"
            assert caller.wait_for_job(caller.upload("/api/jobs/import", file, path="/app"))["state"] == "done"
            for path in ("/copied/large", "/moved/large", "/app/large"):
                assert client.get(path)[0] == LARGE
    with Stack(ensemble.hosts) as small:
        caller = ApiClient(small)
        job = caller.wait_for_job(caller.upload("/api/jobs/import", file, path="/app"))
        assert job["problem"]["code"] == "too-large" and "/app/large" in job["problem"]["message"], job
        with ensemble.client() as client:
            assert client.exists("/app") is None
