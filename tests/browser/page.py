"""The page as people see and use it."""

from __future__ import annotations

import re
import time
from collections.abc import Callable
from typing import Any, NamedTuple
from urllib.parse import quote, urlsplit

from playwright.sync_api import BrowserContext, ConsoleMessage, Dialog, Locator, StorageState, expect

from tests.support.ensemble import SCALE

NODES = """() => [...document.querySelectorAll('.slot-stage .node')].map((one) => ({
    name: one.querySelector('.hit').getAttribute('aria-label').split(',')[0],
    state: one.getAttribute('class').match(/is-(\\w+)/)[1],
    says: one.querySelector('.hit').getAttribute('aria-label'),
}))"""


ASTRAY = """home => [...document.querySelectorAll('[href], [src], [action]')]
    .map((one) => ['href', 'src', 'action'].map((name) => one.getAttribute(name)).find((text) => text !== null))
    .filter((text) => {
        const { origin, pathname } = new URL(text, location.href);
        return origin === location.origin && !`${pathname}/`.startsWith(home);
    })"""
"""Addresses on the page that are not below ``home``."""

REQUEST = """async ([address, method, token, body]) => {
    const headers = {'X-CSRFToken': token, ...(body === null ? {} : {'Content-Type': 'application/json'})};
    const answer = await fetch(address, {method, headers, body: body === null ? undefined : JSON.stringify(body)});
    return [answer.status, await answer.json().catch(() => null)];
}"""


class Answer(NamedTuple):
    status: int
    value: Any
    """From JSON; None if it is anything else."""

    @property
    def ok(self) -> bool:
        return self.status < 400


class Page:
    """One tab. ``trouble`` collects what must never happen on it: errors, and addresses that are not below ``base``.

    ``expected``: parts of messages that the test causes on purpose. A browser also reports each error status. If the
    type of a browser's dialog is here, the dialog is accepted.
    """

    def __init__(self, context: BrowserContext, base: str) -> None:
        self.base = base
        self.trouble: list[str] = []
        self.expected: set[str] = set()
        self._requested: set[str] = set()
        self.tab = context.new_page()
        self.tab.set_default_timeout(15_000 * SCALE)
        self.tab.on("console", self._on_console)
        self.tab.on("pageerror", lambda error: self.trouble.append(f"error: {error}"))
        self.tab.on("dialog", self._on_dialog)
        self.tab.on("request", lambda request: self._on_address(request.url))
        self.tab.on("websocket", lambda socket: self._on_address(socket.url.replace("ws", "http", 1)))

    def _on_console(self, message: ConsoleMessage) -> None:
        if message.type not in ("error", "warning"):
            return
        url = message.location["url"]
        # A page reads more about each znode that it shows. A test may have deleted the znode by then.
        late = "404" in message.text and re.search(r"/api/\w+\?path=", url)
        if not late and url not in self._requested and not any(part in message.text for part in self.expected):
            self.trouble.append(f"{message.type}: {message.text} {url}")

    def _on_dialog(self, dialog: Dialog) -> None:
        if dialog.type in self.expected:
            dialog.accept()
            return
        self.trouble.append(f"dialog: {dialog.message}")
        dialog.dismiss()

    def _on_address(self, url: str) -> None:
        if urlsplit(url).scheme not in ("data", "blob") and not f"{url}/".startswith(f"{self.base}/"):
            self.trouble.append(f"request to {url}")

    def look_at_links(self) -> None:
        """Add to ``trouble`` what leads to another place than this Zooscope."""
        if self.tab.url.startswith(self.base):
            self.trouble += [f"leads to {text}" for text in self.tab.evaluate(ASTRAY, urlsplit(self.base).path + "/")]

    @property
    def origin(self) -> str:
        return self.base.removesuffix(urlsplit(self.base).path)

    @property
    def csrf(self) -> str:
        """The CSRF token, which the page sends with each change."""
        key = f"zooscope-csrf-token{urlsplit(self.base).path}"
        return str(self.tab.evaluate("key => localStorage.getItem(key)", key))

    def request(self, verb: str, path: str, body: object = None) -> Answer:
        """Make a request as the page does. The test looks at the answer, so an error is no `trouble`."""
        self._requested.add(self.base + path)
        return Answer(*self.tab.evaluate(REQUEST, [self.base + path, verb, self.csrf, body]))

    def put_back(self) -> None:
        """Repair the lab after a test that has failed, so that the next tests can pass. This needs an operator.
        Requests that are not necessary are refused, which does no harm."""
        self.expected.add("beforeunload")  # what the test has typed is given up
        self.tab.goto(self.base + "/")
        servers = [f"/api/servers/{number}/{action}" for number in (1, 2, 3) for action in ("resume", "start")]
        for address in ["/api/lab/heal", *servers]:
            self.request("POST", address)

    def leave(self, state: StorageState) -> None:
        """Close all tabs of the context and restore its first localStorage, so that the next test can use it."""
        kept = {item["name"]: item["value"] for origin in state["origins"] for item in origin["localStorage"]}
        self.tab.evaluate("kept => { localStorage.clear(); Object.assign(localStorage, kept); }", kept)
        for tab in self.tab.context.pages:
            tab.close()

    def open(self, path: str = "/") -> Page:
        """Go to ``path``, and wait until the page is live."""
        self.tab.goto(self.base + path)
        self.is_live()
        return self

    def is_live(self, timeout: float = 15) -> None:
        self.says("LIVE", timeout)

    def says(self, word: str, timeout: float = 15) -> None:
        """Wait until the connection state begins with ``word``."""
        expect(self.find(".conn .lbl")).to_have_text(re.compile(f"^{word}"), timeout=timeout * 1000 * SCALE)

    def find(self, selector: str, text: str | None = None) -> Locator:
        return self.tab.locator(selector) if text is None else self.tab.locator(selector, has_text=text)

    def button(self, name: str | re.Pattern[str], exact: bool = False) -> Locator:
        return self.tab.get_by_role("button", name=name, exact=exact)

    def sees(self, what: str, question: Callable[[], Any], timeout: float = 15) -> Any:
        """Check again and again until the answer is true. The page continues to run meanwhile."""
        deadline = time.monotonic() + timeout * SCALE
        while not (answer := question()):
            assert time.monotonic() < deadline, f"{what}: not so within {timeout * SCALE:g} s; nodes: {self.nodes()}"
            self.tab.wait_for_timeout(50)
        return answer

    def nodes(self) -> dict[str, dict[str, str]]:
        """The nodes on the stage by name: 'state' (alive, leader, paused, dead, …) and 'says', which is all text about
        it."""
        return {one["name"]: one for one in self.tab.evaluate(NODES)}

    def in_state(self, *states: str) -> list[str]:
        return [name for name, node in self.nodes().items() if node["state"] in states]

    def leader(self) -> str:
        """The name of the node that is drawn as the leader, or ''."""
        return next(iter(self.in_state("leader")), "")

    def some_follower(self) -> str:
        return self.sees("a follower stands on the stage", lambda: self.in_state("alive"))[0]

    def node(self, name: str) -> Locator:
        return self.find(".slot-stage .node .hit").and_(self.tab.get_by_role("button", name=re.compile(f"^{name},")))

    def server(self, number: str) -> Locator:
        return self.find(".slot-stage .hit").and_(self.tab.get_by_role("button", name=re.compile(f"^server {number},")))

    def act(self, what: Locator, label: str, confirm: bool = False) -> float:
        """Select ``what``, press an action, and confirm it if necessary. Returns the time of the press (monotonic)."""
        what.click()
        self.find(".act .do button", label).first.click()
        if confirm:
            at = time.monotonic()
            self.find("dialog[open] .btn-grave").click()
            return at
        return time.monotonic()

    def add_node(self) -> None:
        """Before a test that kills one: tests that follow find as many as before."""
        before = len(self.in_state("alive", "leader"))
        self.button("Add node").click()
        self.sees("one more", lambda: len(self.in_state("alive", "leader")) > before, 20)

    def numerals(self) -> dict[str, set[str]]:
        """The numbers of the story's steps, by the part of the page that shows them."""
        places = {
            "story": ".slot-story .num",
            "stage": ".slot-stage .numeral text",
            "tree": ".slot-tree .num",
            "timeline": ".slot-timeline .numeral text",
        }
        return {place: set(self.find(selector).all_text_contents()) for place, selector in places.items()}

    def headline(self) -> str:
        return " ".join(self.find(".slot-story .headline").inner_text().split())

    def row(self, name: str) -> Locator:
        return self.find(".slot-tree .row").filter(has=self.tab.locator(".nm").get_by_text(name, exact=True))


def znode_url(path: str) -> str:
    return f"/znodes?znode={quote(path, safe='')}"
