"""Play a day beside a service registry, and judge the notifications as a pager does.

A *page* is a firing notification under a key that is not open. Run with ``-s`` to see the messages of each event.
"""

from __future__ import annotations

import contextlib
from collections import Counter
from collections.abc import Iterator
from typing import Any

from tests.unit.zkbridge.features.applications.cases import to_json
from tests.unit.zkbridge.features.health.simulated_registry import HOUR_MS, MINUTE_MS, SimulatedRegistry
from zkbridge.features.notifications.messages import Notification, format_for_webhook
from zkbridge.features.notifications.notifier import NotificationConfig
from zkbridge.model.observations import SessionStatus
from zkbridge.protocol.alerts import Route

INTERFACES = [f"org.shop.Service{number:02}" for number in range(30)]
BURST = [f"node-{number:03}" for number in range(500)]
STEP_MS = 4_000


class Pager:
    def __init__(self, name: str) -> None:
        self.name = name
        self.open: set[str] = set()
        self.messages: list[dict[str, Any]] = []
        self.now = 0.0
        self.paged_at: dict[str, float] = {}

    async def send(self, notification: Notification) -> None:
        body = format_for_webhook(notification)
        is_firing = body["state"] == "firing"
        kind = "update" if body["key"] in self.open else "page"
        self.messages.append(body | {"kind": kind if is_firing else "end", "received_at": self.now})
        if is_firing and kind == "page":
            self.paged_at[body["key"]] = self.now
        (self.open.add if is_firing else self.open.discard)(body["key"])

    def select(self, kind: str) -> list[dict[str, Any]]:
        return [message for message in self.messages if message["kind"] == kind]


class Day:
    def __init__(self) -> None:
        self.chat, self.pager = Pager("chat"), Pager("pager")
        routes = (Route(("chat",)), Route(("pager",), "critical"))
        self.config = NotificationConfig("prod", routes=routes, receivers=(self.chat, self.pager))
        self.registry = SimulatedRegistry(notifications=self.config)
        self.brokers: dict[int, int] = {}

    async def wait(self, duration_ms: float, step_ms: float = STEP_MS) -> None:
        """Deliver the notifications after each step. ZooKeeper removes empty containers once a minute."""
        registry = self.registry
        for _ in range(round(duration_ms / step_ms)):
            registry.run(1, step_ms)
            if registry.now % MINUTE_MS < step_ms:
                registry.remove_containers()
            for receiver in (self.chat, self.pager):
                receiver.now = registry.now
                outbox = registry.features.notifications.notifier.outboxes[receiver.name]
                while outbox.delivery.queued:
                    await outbox.deliver_next(registry.now)

    async def idle(self, duration_ms: float) -> None:
        await self.wait(4 * MINUTE_MS)
        await self.wait(duration_ms, 5 * MINUTE_MS)

    @contextlib.contextmanager
    def event(self, name: str, *, warnings: int = 0, critical: int = 0, ends: int = 0) -> Iterator[None]:
        """Expect these numbers of pages, and of alerts that end, at the receiver that gets everything."""
        self.chat.messages.clear()
        self.pager.messages.clear()
        yield
        counts = [dict(Counter(item["kind"] for item in pager.messages)) for pager in (self.chat, self.pager)]
        print(f"{name}: default {counts[0]}, critical only {counts[1]}")
        for message in self.chat.messages:
            print(f"    {message['kind']}, {message['severity']}: {message['message']}")
        severities = Counter(page["severity"] for page in self.chat.select("page"))
        assert (severities["warning"], severities["critical"], len(self.chat.select("end"))) == (
            warnings,
            critical,
            ends,
        )
        assert [page["severity"] for page in self.pager.select("page")] == ["critical"] * critical
        assert all(message["severity"] == "critical" for message in self.pager.messages)
        assert not self.pager.select("end") or ends

    def start_broker(self, number: int) -> None:
        session = self.brokers[number] = self.registry.zxid
        self.registry.put(f"/kafka/brokers/ids/{number}", to_json(host="h", port=number), session)
        self._elect_controller()

    def stop_broker(self, number: int) -> None:
        self.registry.end_session(self.brokers.pop(number))
        self._elect_controller()

    def _elect_controller(self) -> None:
        if self.brokers and "/kafka/controller" not in self.registry.tree:
            number = min(self.brokers)
            self.registry.put("/kafka/controller", to_json(brokerid=number), self.brokers[number])

    async def expect_page(self) -> dict[str, Any]:
        """Return the only page of an outage that has just begun, which must arrive within a minute."""
        await self.wait(MINUTE_MS)
        (page,) = self.chat.select("page")
        assert len(self.pager.select("page")) == (page["severity"] == "critical")
        await self.wait(3 * MINUTE_MS, 20_000)
        return page


async def test_only_real_outages_page_and_nothing_is_resolved_while_it_is_down() -> None:
    day = Day()
    registry = day.registry
    started_at = registry.now
    with day.event("A healthy start"):
        for path in ("brokers/topics", "cluster/id", "config/changes"):
            registry.put(f"/kafka/{path}")
        registry.put("/kafka/controller_epoch", b"1")
        for number in (1, 2, 3, 4):
            day.start_broker(number)
        names = ["orders", "payments", "legacy", "flaky", "web-v1", *BURST]
        sessions = {name: registry.start_service(name) for name in names}
        shop = registry.start_provider("shop", INTERFACES)
        web = registry.start_consumer([*INTERFACES, *(f"org.unused.Service{number}" for number in range(25))])
        mail = registry.start_provider("mail", ["org.Mail"])
        registry.start_consumer(["org.Mail"])
        await day.idle(10 * MINUTE_MS)

    with day.event("A young service is deployed under a new name"):
        sessions["web-v2"] = registry.start_service("web-v2")
        registry.end_session(sessions["web-v1"])
        await day.idle(2 * HOUR_MS)

    with day.event("Deployments under the same names"):
        for _ in range(3):
            old_orders, old_shop = sessions["orders"], shop
            sessions["orders"], shop = registry.start_service("orders"), registry.start_provider("shop", INTERFACES)
            await day.wait(20_000)
            for session in (old_orders, old_shop, sessions["payments"]):
                registry.end_session(session)
            await day.wait(8_000)
            sessions["payments"] = registry.start_service("payments")
            await day.idle(HOUR_MS)

    with day.event("A Dubbo interface gets a new version, and its old consumer stops last"):
        old = [registry.start_provider("cart", ["org.Cart"]), registry.start_consumer(["org.Cart"])]
        await day.wait(MINUTE_MS)
        registry.start_provider("cart", ["org.Cart"], version="2")
        registry.start_consumer(["org.Cart"], version="2")
        for session in old:
            registry.end_session(session)
            await day.wait(20_000)
        await day.idle(HOUR_MS)

    with day.event("A Dubbo application is deployed under a new name", warnings=1):
        registry.start_provider("mail-v2", ["org.Mail"])
        await day.wait(20_000)
        registry.end_session(mail)
        await day.wait(4 * MINUTE_MS)

    with day.event("The warning about its old name is dismissed", ends=1):
        (problem,) = registry.features.health.tracker.active
        assert registry.dismiss(problem)
        await day.wait(STEP_MS)
    assert day.chat.messages[0]["message"].startswith("No longer observed")

    with day.event("An old service is deployed under a new name", warnings=1):
        registry.start_service("web-v3")
        registry.end_session(sessions["web-v2"])
        await day.idle(HOUR_MS)

    with day.event("170 short-lived services"):
        for batch in range(17):
            jobs = [registry.start_service(f"job-{batch}-{number}") for number in range(10)]
            await day.wait((batch + 1) * MINUTE_MS, MINUTE_MS)
            for session in jobs:
                registry.end_session(session)
            await day.wait(40_000, 10_000)
        await day.idle(HOUR_MS)

    with day.event("A retirement", warnings=1):
        registry.end_session(sessions["legacy"])
        await day.idle(HOUR_MS)

    with day.event("A rolling restart of Kafka", warnings=1, ends=1):
        for number in (1, 2, 3, 4):
            day.stop_broker(number)
            await day.wait(40_000)
            day.start_broker(number)
            await day.wait(MINUTE_MS)
        await day.idle(HOUR_MS)

    with day.event("A decommissioned broker", warnings=1):
        day.stop_broker(4)
        await day.idle(HOUR_MS)

    with day.event("A crash loop, during which Zooscope restarts", warnings=1):
        for cycle, down_seconds in enumerate((20, 40, 80, 160, 300, 300, 300)):
            registry.end_session(sessions["flaky"])
            await day.wait(down_seconds * 1_000)
            sessions["flaky"] = registry.start_service("flaky")
            await day.wait(56_000 if cycle % 2 else 20_000)
            if cycle == 5:
                registry = day.registry = SimulatedRegistry(registry.save(), day.config)
    with day.event("The crash loop ends", ends=1):
        await day.idle(started_at + 22 * HOUR_MS - registry.now)

    with day.event("500 services expire over 40 s", warnings=4):
        for first in range(0, 500, 50):
            registry.delete(
                *(path for name in BURST[first : first + 50] for path in registry.tree.owners[sessions[name]])
            )
            await day.wait(STEP_MS)
        await day.wait(2 * MINUTE_MS)
    assert day.chat.messages[-1]["omitted"] == 500 - 3 - 1

    with day.event("Kafka fails", critical=1):
        for number in (1, 2, 3):
            day.stop_broker(number)
        assert (await day.expect_page())["subject"] == "/kafka"

    with day.event("An old service fails", warnings=1):
        registry.end_session(sessions["payments"])
        assert (await day.expect_page())["subject"] == "/services/payments"

    with day.event("A Dubbo application with 30 interfaces fails", critical=1):
        registry.end_session(shop)
        message = (await day.expect_page())["message"]
        assert all(part in message for part in ("shop", "30 interfaces", INTERFACES[0]))

    with day.event("The consumer exits, Zooscope restarts, and both critical outages become crash loops"):
        registry.end_session(web)
        await day.wait(3 * MINUTE_MS)
        registry = day.registry = SimulatedRegistry(registry.save(), day.config)
        await day.wait(3 * MINUTE_MS)
        registry.start_consumer(INTERFACES)
        for _ in range(2):
            await day.wait(5 * MINUTE_MS, 10_000)
            shop = registry.start_provider("shop", INTERFACES)
            day.start_broker(1)
            await day.wait(56_000)
            registry.end_session(shop)
            day.stop_broker(1)
        await day.wait(5 * MINUTE_MS, 10_000)

    with day.event("All three recover", ends=3):
        for number in (1, 2, 3):
            day.start_broker(number)
        registry.start_service("payments")
        registry.start_provider("shop", INTERFACES)
        await day.wait(3 * MINUTE_MS, 10_000)
    endings = {end["subject"]: end["message"].split()[0] for end in day.chat.select("end")}
    assert endings == {"/kafka": "Now", "/services/payments": "Resolved", "/dubbo": "Resolved"}
    assert not day.pager.open

    with day.event("A day has passed for everything that was left", ends=7):
        await day.wait(25 * HOUR_MS, 30 * MINUTE_MS)
    assert all(end["message"].startswith("No longer observed") for end in day.chat.select("end"))
    for end in day.chat.select("end"):
        assert end["received_at"] - day.chat.paged_at[end["key"]] >= 24 * HOUR_MS - MINUTE_MS
    assert not day.chat.open


async def test_alert_does_not_end_while_zooscope_cannot_see_a_relapse() -> None:
    day = Day()
    registry = day.registry
    shop = registry.start_provider("shop", INTERFACES)
    registry.start_consumer(INTERFACES)
    await day.wait(MINUTE_MS)
    with day.event("The provider dies again while Zooscope is disconnected", critical=1):
        registry.end_session(shop)
        await day.wait(MINUTE_MS)
        shop = registry.start_provider("shop", INTERFACES)
        await day.wait(40_000)
        registry.inputs.session.send(SessionStatus("connecting", registry.now, 1), registry.now)
        registry.end_session(shop)
        await day.wait(100_000)
        registry.inputs.session.send(SessionStatus("live", registry.now, 1), registry.now)
        await day.wait(2 * MINUTE_MS)
