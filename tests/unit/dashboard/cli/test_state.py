"""Which directories are offered for deletion."""

from pathlib import Path

from dashboard.cli import state
from zkbridge.common.clusters import Cluster
from zkbridge.storage.ownership import ClusterDirectories


def test_clusters_of_the_form_are_not_unused_after_a_run_with_another_file(tmp_path: Path) -> None:
    state_dir = tmp_path / "serve"
    form_file = state.get_form_file(state_dir)
    for directory in (state_dir, form_file.parent):
        directory.mkdir()
    form_file.write_text('[clusters.form]\nzookeeper = "zk1:2181"\n')
    current = [Cluster("current", "zk3:2181")]
    for clusters in (state.read_clusters(form_file), [Cluster("removed", "zk2:2181")], current):
        state.prepare_run(state_dir, clusters, "entry", "file.toml", print)
    directories = ClusterDirectories(str(state.get_history_root(state_dir)), current)
    assert [path.name for path, _ in state.list_unused(directories, state_dir)] == ["removed"]
    form_file.write_text("[clusters.form")
    assert state.list_unused(directories, state_dir) == []
