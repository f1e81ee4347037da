"""Tests for the ports, zoo.cfg files and command lines of the demo lab's ZooKeeper servers."""

from pathlib import Path

import pytest

from zkbridge.lab.credentials import generate_superuser
from zkbridge.lab.java import Java
from zkbridge.lab.servers import ENSEMBLE_SIZES, EnsemblePlan, format_zoo_cfg, plan_ensemble


def read_settings(ensemble: EnsemblePlan, number: int) -> dict[str, str]:
    return dict(line.split("=", 1) for line in format_zoo_cfg(ensemble, number).splitlines())


@pytest.mark.parametrize("size", ENSEMBLE_SIZES)
def test_every_server_has_unique_ports(tmp_path: Path, size: int) -> None:
    ensemble = plan_ensemble(tmp_path, size)
    ports = [
        port
        for server_ports in ensemble.ports
        for port in (server_ports.client, server_ports.quorum, server_ports.election, server_ports.admin)
    ]
    assert len(ports) == len(set(ports)) == 4 * size
    assert [member.id for member in ensemble.members] == [str(number) for number in range(1, size + 1)]
    assert ensemble.hosts.count(",") == size - 1


def test_servers_listen_on_loopback_only(tmp_path: Path) -> None:
    ensemble = plan_ensemble(tmp_path, 3)
    for number in (1, 2, 3):
        config = read_settings(ensemble, number)
        server_ports = ensemble.ports[number - 1]
        assert config["admin.serverAddress"] == "127.0.0.1"
        assert config["admin.serverPort"] == str(server_ports.admin)
        assert (
            config[f"server.{number}"]
            == f"127.0.0.1:{server_ports.quorum}:{server_ports.election}:participant;127.0.0.1:{server_ports.client}"
        )
        assert sum(key.startswith("server.") for key in config) == 3
        assert "clientPort" not in config


def test_single_server_ensemble_is_reconfigurable(tmp_path: Path) -> None:
    config = read_settings(plan_ensemble(tmp_path, 1), 1)
    assert config["standaloneEnabled"] == "false"
    assert config["reconfigEnabled"] == "true"
    assert [key for key in config if key.startswith("server.")] == ["server.1"]


def test_added_server_is_configured_with_the_given_members(tmp_path: Path) -> None:
    ensemble = plan_ensemble(tmp_path, 3).with_extra_server()
    assert len(ensemble.ports) == 4
    assert ensemble.ports[3].client not in {server_ports.client for server_ports in ensemble.ports[:3]}
    ensemble.write_server(4, {2: ensemble.spec(2), 4: ensemble.spec(4, "observer")})
    config = dict(line.split("=", 1) for line in (ensemble.server_dir(4) / "zoo.cfg").read_text().splitlines())
    assert sorted(key for key in config if key.startswith("server.")) == ["server.2", "server.4"]
    assert ":observer;127.0.0.1:" in config["server.4"]
    assert (ensemble.server_dir(4) / "data/myid").read_text() == "4\n"


def test_command_contains_the_superuser_digest_but_not_the_password(tmp_path: Path) -> None:
    user = generate_superuser()
    command = plan_ensemble(tmp_path, 1, super_digest=user.digest).command(1, Java("/bin/java", "a.jar"))
    assert f"-Dzookeeper.DigestAuthenticationProvider.superDigest={user.digest}" in command
    assert user.password not in " ".join(command)
    assert generate_superuser() != user


def test_tick_time_allows_a_four_second_session_timeout(tmp_path: Path) -> None:
    tick = int(read_settings(plan_ensemble(tmp_path, 3), 1)["tickTime"])
    # By default, ZooKeeper limits session timeouts to between 2 and 20 ticks.
    assert 2 * tick <= 4_000 <= 20 * tick


def test_server_command_uses_the_generated_config_files(tmp_path: Path) -> None:
    ensemble = plan_ensemble(tmp_path / "with space", 3)
    ensemble.write()
    for number in (1, 2, 3):
        command = ensemble.command(number, Java("/bin/java", "a.jar"))
        assert command[0] == "/bin/java"
        assert Path(command[-1]).read_text() == format_zoo_cfg(ensemble, number)
        assert (Path(read_settings(ensemble, number)["dataDir"]) / "myid").read_text().strip() == str(number)
