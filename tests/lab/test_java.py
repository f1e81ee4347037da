"""Tests of locating Java and ZooKeeper."""

from pathlib import Path

import pytest

from zkbridge.lab import java


@pytest.fixture
def environ(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> dict[str, str]:
    """Return the environment of a machine that has Java but no ZooKeeper."""
    monkeypatch.setattr(java, "DEBIAN_JAR_DIR", tmp_path / "debian")
    monkeypatch.setattr(java, "HOMEBREW_PREFIXES", (tmp_path / "brew",))
    (tmp_path / "jre/bin").mkdir(parents=True)
    (tmp_path / "jre/bin/java").touch()
    return {"JAVA_HOME": str(tmp_path / "jre"), "PATH": "/nowhere"}


def touch(path: Path) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.touch()


def test_debian_package_is_usable_only_if_servlet_api_is_installed(environ: dict[str, str], tmp_path: Path) -> None:
    touch(tmp_path / "debian/zookeeper.jar")
    with pytest.raises(java.JavaMissingError, match=r"servlet-api\.jar is not"):
        java.find(environ)
    touch(tmp_path / "debian/servlet-api.jar")
    assert "servlet-api.jar" in java.find(environ).classpath


def test_zookeeper_home_takes_precedence(environ: dict[str, str], tmp_path: Path) -> None:
    touch(tmp_path / "debian/zookeeper.jar")
    touch(tmp_path / "debian/servlet-api.jar")
    touch(tmp_path / "zk/lib/zookeeper-3.9.3.jar")
    installation = java.find(environ | {"ZOOKEEPER_HOME": str(tmp_path / "zk")})
    assert installation.classpath == str(tmp_path / "zk/lib/*")


def test_homebrew_installation_is_found(environ: dict[str, str], tmp_path: Path) -> None:
    touch(tmp_path / "brew/opt/zookeeper/libexec/lib/zookeeper-3.9.3.jar")
    assert java.find(environ).classpath == str(tmp_path / "brew/opt/zookeeper/libexec/lib/*")


@pytest.mark.parametrize(
    ("overrides", "message"),
    [
        ({}, "ZooKeeper is not installed"),
        ({"ZOOKEEPER_HOME": "/nowhere"}, "ZOOKEEPER_HOME is '/nowhere'"),
        ({"JAVA_HOME": "/nowhere"}, "JAVA_HOME is '/nowhere'"),
        ({"JAVA_HOME": ""}, "Java is not installed"),
    ],
)
def test_missing_component_is_reported_in_one_line(
    environ: dict[str, str], overrides: dict[str, str], message: str
) -> None:
    with pytest.raises(java.JavaMissingError) as missing:
        java.find(environ | overrides)
    assert message in str(missing.value) and "apt-get install" in str(missing.value) and "\n" not in str(missing.value)


@pytest.mark.parametrize(
    ("release", "is_supported"),
    [
        ('JAVA_VERSION="17.0.15"\n', True),
        ('IMPLEMENTOR="x"\nJAVA_VERSION="1.8.0_412"\n', False),
        ("", True),
        (None, True),
    ],
)
def test_hosts_file_needs_jdk_9(tmp_path: Path, release: str | None, is_supported: bool) -> None:
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/java").touch()
    if release is not None:
        (tmp_path / "release").write_text(release)
    (tmp_path / "link").symlink_to(tmp_path / "bin/java")
    assert java.supports_hosts_file(str(tmp_path / "link")) is is_supported
