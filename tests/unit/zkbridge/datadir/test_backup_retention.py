"""Which earlier backups a new one is compared with.

tests/integration/zkbridge/datadir tests retention on real servers.
"""

from pathlib import Path
from unittest.mock import Mock

import pytest

from zkbridge.common.clusters import Cluster
from zkbridge.datadir import backup
from zkbridge.datadir.backup import Manifest, QuorumPort, back_up


@pytest.mark.parametrize(("hosts", "is_compared"), [("a,b,c", True), ("b,a", True), ("a:2182,c", False)])
def test_backups_are_compared_if_their_connect_strings_share_a_server(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, hosts: str, is_compared: bool
) -> None:
    def take(hosts: str, zxid: int) -> Manifest:
        (tmp_path / "result").mkdir()
        monkeypatch.setattr(QuorumPort, "fetch", lambda *_: zxid)
        monkeypatch.setattr(backup, "_verify", lambda *_: Mock(output=tmp_path / "result", znode_count=4, warnings=[]))
        return back_up(QuorumPort(Cluster("", hosts)), tmp_path, keep_count=1)[0]

    good = take("a,b", 1_000)
    for zxid in (5, 2_000):
        assert take(hosts, zxid).protects == (good.name,) * is_compared
    assert (tmp_path / good.name).exists()
