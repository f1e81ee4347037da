"""Sends four-letter words to servers. `srvr`, `mntr` and `client_lists` read the answers."""

from __future__ import annotations

import asyncio
import re
from typing import Any, Literal

from zkbridge.zookeeper.tls import TlsContext

# The first words of a reply to srvr (ZooKeeper's StatCommand, Keeper's ServerStatCommand).
ZOOKEEPER_BANNER = b"Zookeeper version"
KEEPER_BANNER = b"ClickHouse Keeper version"

_PAGE = re.compile(rb"\s*(<|HTTP/\d)", re.IGNORECASE)
_CLOSED = (ConnectionResetError, BrokenPipeError)


class NoAnswer(Exception):
    """Raised if a server did not answer correctly. The text says why. ``answer`` has what came instead. ``closed``: the
    server accepted a connection and closed it without an answer, as it does when ``maxClientCnxns`` is reached.
    ``late``: no answer came in time, or the network let nothing through, so the server may serve others."""

    def __init__(self, reason: str, answer: bytes = b"", closed: bool = False, late: bool = False) -> None:
        super().__init__(reason)
        self.answer, self.closed, self.late = answer, closed, late


async def send(
    host: str, port: int, word: bytes, deadline: float, most: int, *, tls: TlsContext | None = None, name: str = ""
) -> bytes:
    """The answer of a server to ``word``, at most ``most`` bytes within ``deadline`` seconds. Raise `NoAnswer`. With
    ``tls``, its certificate must be for ``name``, or for ``host`` if there is no ``name``."""
    answer = bytearray()
    writer: asyncio.StreamWriter | None = None
    options: dict[str, Any] = {} if tls is None else {"ssl": tls.context, "server_hostname": name or host}
    try:
        async with asyncio.timeout(deadline):
            reader, writer = await asyncio.open_connection(host, port, **options)
            writer.write(word)
            while chunk := await reader.read(65_536):
                answer += chunk[: most - len(answer)]
                if len(answer) >= most:
                    raise NoAnswer(f"{stranger(answer)} larger than {most // 1024:,} KiB", bytes(answer))
    except TimeoutError:
        raise NoAnswer(f"no response within {deadline:g} s", bytes(answer), late=True) from None
    except OSError as error:
        told = tls.judge(error) if tls is not None else None
        closed = isinstance(error, _CLOSED) and not answer
        late = not closed and not isinstance(error, ConnectionRefusedError)
        raise NoAnswer(told[1] if told else _words(error), bytes(answer), closed, late) from None
    except ValueError:
        # A label of it is empty or too long: no resolver is asked for such a name.
        raise NoAnswer("invalid host name") from None
    finally:
        if writer is not None:
            writer.transport.abort()
    if not answer:
        raise NoAnswer("connection closed without a response", closed=True)
    return bytes(answer)


def stranger(answer: bytes | bytearray) -> str:
    """Describes an answer that is not from ZooKeeper."""
    if answer.startswith(KEEPER_BANNER):
        return "this is ClickHouse Keeper, not ZooKeeper"
    kind = "a web page" if _PAGE.match(answer[:64]) else "an unrecognized response"
    return f"the service on this port is not ZooKeeper: it returned {kind}"


def _words(error: OSError) -> str:
    if isinstance(error, ConnectionRefusedError):
        return "connection refused"
    if isinstance(error, _CLOSED):
        return "connection reset"
    return (error.strerror or str(error) or type(error).__name__).lower()


def refusal(answer: bytes) -> Literal["", "not serving", "not allowed"]:
    """Why a server did not do what a word says; '' if it did."""
    if b"not currently serving requests" in answer[:200]:
        return "not serving"
    return "not allowed" if b"not executed because it is not in the whitelist" in answer[:200] else ""


def not_allowed(word: str) -> str:
    return f"{word} is not in 4lw.commands.whitelist"
