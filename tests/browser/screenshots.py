"""Takes pictures of the live page in its states: ``python -m tests.browser.screenshots [folder]``.

All states are real. They come from a real demo, and from an ensemble with several systems. Each picture is taken at
1600x900, 1440x900 and 390x844, dark and light.
"""

from __future__ import annotations

import sys
import tempfile
from pathlib import Path
from urllib.parse import quote
from uuid import UUID

from kazoo.client import KazooClient
from playwright.sync_api import Browser, StorageState, sync_playwright

from tests.applications.test_declarations import CASES, A, Case, Layout
from tests.benchmarks.forest import plant, wide
from tests.browser.conftest import CHROMIUM, CHROMIUM_ARGS, sign_in
from tests.browser.demo import Demo
from tests.browser.page import Page
from tests.browser.test_3_servers import in_role, roles, start
from tests.support.stack import Stack

SIZES = {
    "wide": {"width": 1600, "height": 900},
    "laptop": {"width": 1440, "height": 900},
    "phone": {"width": 390, "height": 844},
}
THEMES = ("light", "dark")
PAGES = ("znodes", "servers", "sessions", "alerts", "usage", "lab", "classroom")


class Look:
    """Six tabs on one Zooscope. `take` writes a picture of each."""

    def __init__(self, browser: Browser, base: str, state: StorageState, folder: Path) -> None:
        self.folder = folder
        self.pages: dict[str, Page] = {}
        for size, viewport in SIZES.items():
            for theme in THEMES:
                context = browser.new_context(
                    viewport=viewport, color_scheme=theme, storage_state=state, has_touch=size == "phone"
                )
                self.pages[f"{size}-{theme}"] = Page(context, base).open()
        self.page = self.pages["wide-light"]

    def take(self, name: str) -> None:
        for page, tab in self.pages.items():
            tab.tab.wait_for_timeout(300)
            tab.tab.screenshot(path=self.folder / f"{name}-{page}.png")
        print(f"  {name}")

    def leave(self, path: str) -> None:
        """Open a page that is not live."""
        for page in self.pages.values():
            page.tab.goto(page.base_url + path)
            page.wait_for_status("NO QUORUM")

    def go(self, path: str) -> None:
        for page in self.pages.values():
            page.open(path)


def states(look: Look, demo: Demo) -> None:
    """The states of the demo, from no fault to a lost quorum."""
    page = look.page
    page.wait_until("all nodes are here", lambda: len(page.nodes_in_state("alive", "leader")) == demo.node_count)
    look.take("1-live")
    leader = page.leader()
    page.run_action(page.node(leader), "Kill", confirm=True)
    page.wait_until("it is silent", lambda: " left" in page.nodes()[leader]["label"])
    look.take("2-session-lives-on")
    page.wait_until("another leads", lambda: page.leader() not in ("", leader))
    page.wait_until("it is told", lambda: f"{leader} was killed" in page.headline())
    look.take("3-failover")
    other = page.any_follower()
    page.run_action(page.node(other), "Pause")
    page.wait_until("it is paused", lambda: other in page.nodes_in_state("paused"))
    look.take("4-paused-node")
    page.run_action(page.node(other), "Resume")
    page.wait_until("it is back", lambda: other in page.nodes_in_state("alive"), 20)
    page.node(other).click()
    page.find(".act .do button", "Kill").first.click()
    look.take("5-dialog")
    page.tab.keyboard.press("Escape")
    page.tab.keyboard.press("?")
    look.take("5-keys")
    page.tab.keyboard.press("Escape")
    with demo.zookeeper() as client:
        client.ensure_path("/config")
        client.set("/config", b'{"queue":"/tasks","batch_size":20,"retry":{"max":3,"backoff_ms":250}}')
        plant(client, [*wide(3_000), (f"/{'long-name-' * 20}", b"")])
    look.go("/znodes?znode=%2Fconfig")
    look.take("6-tree")
    look.go("/?znode=%2Fconfig")
    look.take("7-znode")
    for name in PAGES:
        look.go(f"/{name}")
        look.take(f"7-{name}")
    look.go("/")
    page.button("Pause").click()
    page.button("Add node").click()
    page.tab.wait_for_timeout(1500)
    look.take("8-paused-page")
    page.find(".conn .toggle").click()
    for number in in_role(page, "follower"):
        page.run_action(page.server(number), "Kill", confirm=True)
        page.wait_until(f"server {number} is down", lambda number=number: roles(page)[number] != "follower")
    page.wait_for_status("NO QUORUM", 30)
    look.take("9-no-quorum")
    for name in PAGES:
        look.leave(f"/{name}")
        look.take(f"9-no-quorum-{name}")
    look.leave("/")
    for number in in_role(page, "down"):
        start(page, number)
    page.wait_until_live(40)


class Systems:
    """Systems below a chroot of their own. Each of their processes has its own session."""

    def __init__(self, hosts: str) -> None:
        self._hosts = hosts
        self._sessions: dict[tuple[str | int, ...], KazooClient] = {}

    def _session(self, *of: str | int) -> KazooClient:
        if of not in self._sessions:
            self._sessions[of] = KazooClient(self._hosts, timeout=10)
            self._sessions[of].start(15)
        return self._sessions[of]

    def put(self, title: str, layout: Layout) -> None:
        for path, (owner, data) in layout.items():
            client = self._session(title if owner > 0 else "", max(owner, 0))
            if owner < 0:
                client.delete(path)
            elif owner or not client.exists(path):
                client.create(path, data, ephemeral=owner > 0, makepath=True)
            else:
                client.set(path, data)

    def fail_over(self, case: Case) -> None:
        self._session(case.title, A).stop()
        self.put(case.title, case.after)

    def end(self) -> None:
        for client in self._sessions.values():
            client.stop()
            client.close()


def real(browser: Browser, demo: Demo, lab: Page, folder: Path) -> None:
    """The first page of an ensemble that Zooscope did not start, from an empty tree to a hundred systems. ``lab``: the
    demo's page, where servers are killed."""
    with demo.zookeeper() as client:
        client.ensure_path("/production")
    hosts = f"{demo.lab.hosts}/production"
    stack, systems = Stack(hosts), Systems(hosts)
    try:
        stack.start()
        look = Look(browser, stack.origin, sign_in(browser, stack.links["operator"], stack.origin), folder)
        look.take("10-empty")
        systems.put("", {f"/config/{name}": (0, b"1") for name in ("limits", "features", "routes")})
        look.take("11-plain-configuration")
        systems.put(CASES[0].title, CASES[0].before)
        look.take("12-one-system")
        for case in CASES[1:9]:
            systems.put(case.title, case.before)
        look.take("13-nine-systems")
        for case in CASES[:3]:
            systems.fail_over(case)
        look.take("14-failovers")
        look.go(f"/?group={quote(CASES[0].path, safe='')}")
        look.take("15-one-is-open")
        look.go("/")
        for case in CASES[9:]:
            systems.put(case.title, case.before)
        for number in range(90):
            latch = f"/teams/{number % 7}/service-{number}/_c_{UUID(int=number)}-latch-{number:010}"
            systems.put(f"team {number % 5}", {latch: (A, b"worker-%d" % (number % 5))})
        look.take("16-a-hundred")
        for number in in_role(lab, "follower"):
            lab.run_action(lab.server(number), "Kill", confirm=True)
            lab.wait_until(f"server {number} is down", lambda number=number: roles(lab)[number] != "follower")
        look.page.wait_for_status("NO QUORUM", 30)
        look.take("17-no-quorum")
    finally:
        systems.end()
        stack.stop()


def main() -> None:
    folder = Path(sys.argv[1]) if len(sys.argv) > 1 else Path(__file__).parent / "shots"
    folder.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as home, sync_playwright() as playwright, Demo(Path(home), node_count=7) as demo:
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGS)
        context = browser.new_context()
        context.new_page().goto(demo.operator_link)
        look = Look(browser, demo.base_url, context.storage_state(), folder)
        states(look, demo)
        real(browser, demo, look.page, folder)
        browser.close()
    print(f"Pictures are in {folder}.")


if __name__ == "__main__":
    main()
