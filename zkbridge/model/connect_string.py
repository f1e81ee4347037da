"""The connect string: ``host:port,[::1]:port/chroot``. Pure.

Like ZooKeeper's own clients, this accepts extra commas, and the same chroot after each server.
"""

from __future__ import annotations

import msgspec

from zkbridge.model.observations import spell_address
from zkbridge.protocol.base import Problem
from zkbridge.protocol.topics import InvalidTopicError, check_path

DEFAULT_PORT = 2181


class BadHosts(ValueError):
    """Raised for a connect string that is not valid; ``problem`` says why."""

    def __init__(self, text: str) -> None:
        super().__init__(text)
        self.problem = Problem("bad-connect-string", text, "For example 127.0.0.1:2181,127.0.0.1:2182/chroot.")


class Hosts(msgspec.Struct, frozen=True):
    """``chroot`` is '' or a path without a slash at its end."""

    servers: tuple[tuple[str, int], ...]
    chroot: str = ""

    @property
    def spelled(self) -> str:
        """The connect string in its normal form."""
        return ",".join(spell_address(*server) for server in self.servers) + self.chroot

    def absolute(self, path: str) -> str:
        """A path in the ensemble, with the chroot."""
        if not self.chroot:
            return path
        return self.chroot if path == "/" else self.chroot + path

    def relative(self, path: str) -> str | None:
        """A path without the chroot; None if it is outside the chroot."""
        if not self.chroot:
            return path
        if path == self.chroot:
            return "/"
        return path[len(self.chroot) :] if path.startswith(self.chroot + "/") else None


def parse(connect: str) -> Hosts:
    """Read a connect string; raise `BadHosts`."""
    parts = [part.strip().partition("/") for part in connect.split(",") if part.strip()]
    servers = tuple(_server(name) for name, _, _ in parts if name)
    if not servers:
        raise BadHosts("The connect string names no server.")
    chroots = [(slash + rest).rstrip("/") for _, slash, rest in parts]
    chroot = chroots[-1]
    if any(chroots[:-1]) and len(set(chroots)) > 1:
        told = " and ".join(repr(one) if one else "none" for one in dict.fromkeys(chroots))
        raise BadHosts(f"The servers in the connect string have different chroots: {told}.")
    if chroot:
        try:
            check_path(chroot)
        except InvalidTopicError as error:
            raise BadHosts(f"The chroot in the connect string is not a valid path: {error.problem.message}") from None
    return Hosts(servers, chroot)


def _server(part: str) -> tuple[str, int]:
    if ";" in part or any(c.isspace() for c in part):
        raise BadHosts(f"{part!r} has a ';' or a space. Separate servers with commas, as in zk1:2181,zk2:2181.")
    if part.startswith("["):
        host, closed, port = part[1:].partition("]")
        if not closed or port and not port.startswith(":"):
            raise BadHosts(f"{part!r} is not a valid address. Write an IPv6 address in brackets, as in [::1]:2181.")
        port = port.removeprefix(":")
    elif part.count(":") > 1:
        raise BadHosts(f"{part!r} has more than one ':'. Write an IPv6 address in brackets, as in [::1]:2181.")
    else:
        host, _, port = part.partition(":")
    if not host:
        raise BadHosts(f"The connect string has an empty host: {part!r}.")
    if not port:
        return host, DEFAULT_PORT
    if not (port.isascii() and port.isdigit() and 0 < int(port) < 65_536):
        raise BadHosts(f"{port!r} in {part!r} is not a valid port. Ports are numbers from 1 to 65535.")
    return host, int(port)
