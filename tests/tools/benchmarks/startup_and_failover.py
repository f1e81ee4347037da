"""Measure how long the dashboard takes to show live data at startup, and to show the new leader after a failover.

The page runs in Chromium. The leader is one of the demo's client processes (*nodes*), not a ZooKeeper server.
"""

from __future__ import annotations

import tempfile
import time
from pathlib import Path

from playwright.sync_api import Browser, Page, sync_playwright

from tests.browser.conftest import CHROMIUM, CHROMIUM_ARGS
from tests.support.cli import Command
from tests.tools.benchmarks.metrics import Metric
from tests.tools.benchmarks.runner import Rounds

# The session timeout of the demo's nodes, and the tickTime of its servers.
SESSION_TIMEOUT_SECONDS = 4.0
TICK_SECONDS = 1.0

LEADER_SELECTOR = "#app[data-connection-state='LIVE'] .node.is-leader"
# Stops or kills the displayed leader, and returns the number of milliseconds until the page shows a new leader.
FAILOVER_SCRIPT = """async ([action, timeoutMs]) => {
  const label = () => document.querySelector(".node.is-leader [role=button]")?.getAttribute("aria-label") ?? "";
  const oldLeader = label().split(",")[0];
  const headers = { "X-CSRFToken": localStorage.getItem("zooscope-csrf-token") };
  const start = performance.now();
  const response = await fetch(`/api/nodes/${oldLeader}/${action}`, { method: "POST", headers });
  if (!response.ok) throw new Error(`${response.status} ${await response.text()}`);
  for (;;) {
    const leader = label().split(",")[0];
    if (leader && leader !== oldLeader && label().includes("LEADER")) return performance.now() - start;
    if (performance.now() - start > timeoutMs) throw new Error(`no leader after ${timeoutMs} ms`);
    await new Promise(requestAnimationFrame);
  }
}"""


def run_rounds() -> Rounds:
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGS)
        try:
            while True:
                with tempfile.TemporaryDirectory(prefix="zs") as home:
                    yield measure_round(browser, home)
        finally:
            browser.close()


def measure_round(browser: Browser, home: str) -> list[Metric]:
    """Start a demo, stop its leader, and then kill the successor."""
    start = time.monotonic()
    demo = Command(Path(home), "demo", ZOOSCOPE_NODES="4")
    context = browser.new_context()
    try:
        demo.wait_until_ready()
        page = context.new_page()
        page.goto(demo.link("Operator"))
        page.wait_for_selector(LEADER_SELECTOR)
        startup_seconds = time.monotonic() - start
        stop_ms = measure_failover_ms(page, "stop")
        kill_ms = measure_failover_ms(page, "kill")
    finally:
        context.close()
        demo.destroy()
    return [
        Metric("demo startup until the page is live", startup_seconds, "s"),
        Metric("leader stopped until the page shows its successor", stop_ms, "ms"),
        Metric(
            "leader killed until the page shows its successor",
            kill_ms / 1000,
            "s",
            SESSION_TIMEOUT_SECONDS + TICK_SECONDS,
            "session timeout and tick",
            max_ratio=1.2,
        ),
    ]


def measure_failover_ms(page: Page, action: str) -> float:
    page.wait_for_selector(LEADER_SELECTOR)
    return float(page.evaluate(FAILOVER_SCRIPT, [action, 20_000]))
