"""Test a user's own election client against the failures that an election must handle.

The user's client connects through the tracing proxy. Zooscope judges the traced requests and gives a verdict on whether
the client implements the election correctly.

The bridge opens extra ZooKeeper sessions that act as the other candidates. The lab's own clients are not involved.
"""

from __future__ import annotations

import asyncio
from contextlib import AsyncExitStack

from zkbridge.lab.scenarios.driver import LabDriver, ScenarioError
from zkbridge.lab.scenarios.elections import EXPIRY_TIMEOUT_SECONDS
from zkbridge.lab.scenarios.script import Scenario, Script
from zkbridge.lab.scenarios.watcher import open_watcher
from zkbridge.model.znode import join, name_of
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.editing import OPEN_ACL
from zkbridge.protocol.tracing import TracedClient, Tracing
from zkbridge.zookeeper.requests import CreateRequest

OTHER_CANDIDATES = 4

# How long to wait for the user to restart a client that did not rejoin on its own.
RESTART_TIMEOUT_SECONDS = 60.0

# How long to wait before concluding that the client was not notified. A notification normally takes milliseconds.
NOTIFICATION_WAIT_SECONDS = 1.0


async def play(script: Script) -> None:
    driver = script.driver
    async with script.step("Find the client") as result:
        client = _find_latest_client(driver)
        group = client.group
        script.show_group(group)
        result.text = _format_verdict(client)
    async with AsyncExitStack() as cleanup:
        others: list[tuple[Path, AsyncExitStack]] = []
        async with script.step(f"Add {OTHER_CANDIDATES} candidates and expire the client's session") as result:
            for number in range(1, OTHER_CANDIDATES + 1):
                others.append(await _join(driver, group, f"other-{number}", cleanup))
            expired_at = driver.now
            await driver.call("session.expire", id=client.session)
            result.text = "If the client rejoins, it will be last in line."
        client = await _wait_for_rejoin(script, group, expired_at)

        async with script.step("Remove its predecessor") as result:
            removed_path, _ = others[-1]
            changed_at = await _leave(driver, others, index=-1)
            client = await _wait_for_verdict(driver, client, changed_at)
            result.text = _format_verdict(client)
        predecessor_path, _ = others[-1]
        predecessor = name_of(predecessor_path)
        script.check("Watch after its predecessor left", predecessor, _format_watches(client, removed_path))

        async with script.step("Remove a candidate in the middle") as result:
            changed_at = await _leave(driver, others, index=1)
            await asyncio.sleep(NOTIFICATION_WAIT_SECONDS)
            notifications = [
                step
                for step in _reread_client(driver, client).steps
                if step.at >= changed_at and step.operation.startswith("event:")
            ]
            outcome = "was notified" if notifications else "was not notified"
            result.text = f"A candidate in the middle left, and {_format_name(client)} {outcome}."
        script.check("When an unrelated candidate left", "was not notified", outcome)

        async with script.step("Drop its connection") as result:
            changed_at = driver.now
            await driver.context.drop_connection(client.session)
            await driver.wait_until(
                "the client reconnects",
                lambda: _has_reconnected(_reread_client(driver, client), changed_at),
                EXPIRY_TIMEOUT_SECONDS,
            )
            client = await _wait_for_verdict(driver, client, changed_at)
            result.text = _format_verdict(client)
        script.check("Watch after reconnecting", predecessor, _format_watches(client, removed_path))

        async with script.step("Remove all other candidates") as result:
            while others:
                changed_at = await _leave(driver, others, index=-1)
            client = await _wait_for_verdict(driver, client, changed_at)
            result.text = _format_verdict(client)
        script.check("Position as the only candidate", 1, client.position)
        script.check("Final verdict", "right", client.verdict)


def _find_latest_client(driver: LabDriver) -> TracedClient:
    """Among the traced clients that are in an election, return the one that connected most recently."""
    tracing = driver.topic(Tracing, "tracing")
    client = next((traced for traced in tracing.clients if traced.group and traced.disconnected_at is None), None)
    if client is None:
        raise ScenarioError(f"No traced client is in an election. Connect yours to {tracing.address} and join one.")
    return client


def _reread_client(driver: LabDriver, client: TracedClient) -> TracedClient:
    for traced in driver.topic(Tracing, "tracing").clients:
        if traced.session == client.session:
            return traced
    raise ScenarioError("The client is no longer traced.")


async def _join(driver: LabDriver, group: Path, name: str, cleanup: AsyncExitStack) -> tuple[Path, AsyncExitStack]:
    """Add a candidate with its own session. Return its path and an exit stack that closes the session."""
    candidate_cleanup = await cleanup.enter_async_context(AsyncExitStack())
    other = await candidate_cleanup.enter_async_context(open_watcher(driver))
    prefix = other.session.hosts.to_absolute(join(group, "c_"))
    path, _ = await other.session.request(CreateRequest(prefix, name.encode(), OPEN_ACL, "ephemeral", sequential=True))
    return other.session.hosts.to_relative(path) or path, candidate_cleanup


async def _leave(driver: LabDriver, others: list[tuple[Path, AsyncExitStack]], index: int) -> Ms:
    """Close the session of ``others[index]``, and return a timestamp from just before it was closed."""
    changed_at = driver.now
    _, candidate_cleanup = others.pop(index)
    await candidate_cleanup.aclose()
    return changed_at


async def _wait_for_rejoin(script: Script, group: Path, expired_at: Ms) -> TracedClient:
    """Wait until the client has rejoined the election with a new session, and return the client's new state."""
    driver = script.driver

    def find_rejoined() -> TracedClient | None:
        clients = driver.topic(Tracing, "tracing").clients
        return next(
            (traced for traced in clients if traced.group == group and traced.since >= expired_at and traced.position),
            None,
        )

    async with script.step("Wait for the client to rejoin") as result:
        try:
            client = await driver.wait_until("the client rejoins", find_rejoined, EXPIRY_TIMEOUT_SECONDS)
            outcome = "rejoined"
        except ScenarioError:
            result.text = "The client did not rejoin. Restart it now."
            client = await driver.wait_until("the client is restarted", find_rejoined, RESTART_TIMEOUT_SECONDS)
            outcome = "needed a restart"
        result.text = _format_verdict(client)
    script.check("After its session expired", "rejoined", outcome)
    return client


async def _wait_for_verdict(driver: LabDriver, client: TracedClient, since: Ms) -> TracedClient:
    """Return the client once it has a verdict newer than ``since``. On timeout, return its current state."""

    def find_judged() -> TracedClient | None:
        current = _reread_client(driver, client)
        return current if current.verdict_at >= since and current.verdict != "unknown" else None

    try:
        return await driver.wait_until("the client reacts", find_judged, EXPIRY_TIMEOUT_SECONDS)
    except ScenarioError:
        return _reread_client(driver, client)


def _has_reconnected(client: TracedClient, since: Ms) -> bool:
    return client.disconnected_at is None and any(
        step.operation == "connected" and step.at >= since for step in client.steps
    )


def _format_watches(client: TracedClient, removed_path: Path) -> str:
    """List the client's watches, except the one on the removed predecessor.

    Even a correct client keeps that watch if the znode was deleted just before it called exists().
    """
    return " and ".join(name_of(path) for path in client.watches if path != removed_path) or "nothing"


def _format_verdict(client: TracedClient) -> str:
    """Prefix the explanation of the verdict with the client's name. The explanation starts with a verb."""
    return f"{_format_name(client)} {client.message[:1].lower()}{client.message[1:]}"


def _format_name(client: TracedClient) -> str:
    return client.name or f"Session {client.session}"


SCENARIO = Scenario(
    "my-client",
    "Test my client",
    "Connect your own client and join an election. Other candidates come and go, and your client loses its session "
    "and its connection. See how it handles each failure.",
    play,
    questions=(),
)
