"""A class of 300 phones over real sockets: how fast all are in, learn of a crash, and settle when 100 fall asleep, and
whether the wall moves smoothly meanwhile."""

from __future__ import annotations

import http.client
import json
import re
import select
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from playwright.sync_api import sync_playwright

from tests.benchmarks.crowd import Page
from tests.benchmarks.figures import Figure, percentile
from tests.benchmarks.running import Rounds, main
from tests.browser.conftest import CHROMIUM, CHROMIUM_ARGS, DESKTOP_VIEWPORT
from tests.support.cli import Command
from zkbridge.protocol.patch import apply_patch

PHONES, ASLEEP = 300, 100
AT_A_TIME = 25
"""Phones that load the page at the same moment."""


RECORD = """() => {
    window.frames_ = [];
    let last = performance.now();
    requestAnimationFrame(function look(now) {
        window.frames_.push(now - last);
        last = now;
        requestAnimationFrame(look);
    });
}"""
"""Notes the ms between two frames of the page."""


class Phone:
    """Loads the page with all its files, as a phone does that was never here. ``cookie`` and ``csrf`` are its login."""

    def __init__(self, link: str) -> None:
        where = urlsplit(link)
        self.origin = f"{where.scheme}://{where.netloc}"
        self._http = http.client.HTTPConnection(where.netloc, timeout=60)
        answer, page = self.ask("GET", where.path)
        self.cookie = "; ".join(one.partition(";")[0] for one in answer.headers.get_all("Set-Cookie", []))
        found = re.search(rb'data-csrf-token="(\w+)"', page)
        assert found is not None, page
        self.csrf = found[1].decode()
        for file in set(re.findall(rb'(?:src|href)="(/static/[^"]+)"', page)):
            self.ask("GET", file.decode())
        self._http.close()  # the server does not keep it for long
        self.name = ""

    def ask(self, verb: str, path: str) -> tuple[http.client.HTTPResponse, bytes]:
        more = {"Cookie": self.cookie, "X-CSRFToken": self.csrf, "Origin": self.origin} if verb == "POST" else {}
        self._http.request(verb, path, headers=more | ({"Content-Length": "0"} if verb == "POST" else {}))
        answer = self._http.getresponse()
        return answer, answer.read()

    def join(self) -> None:
        answer, body = self.ask("POST", "/api/phones")
        assert answer.status == 200, body
        self.name = json.loads(body)["name"]
        self._http.close()

    def act(self, what: str) -> None:
        self.ask("POST", f"/api/phones/{what}")
        self._http.close()


class Class:
    """All phones with their sockets. The value of the topic is built from the frames of the first one only."""

    def __init__(self, link: str) -> None:
        self.link = link
        self.value: dict[str, Any] = {}
        self.told: dict[int, float] = {}
        """When each socket got a frame that names ``wanted`` as the leader."""
        self.wanted = b""
        self.phones: dict[int, Phone] = {}
        self._pages: dict[int, Page] = {}
        self._poll = select.epoll()

    def enter(self, count: int) -> None:
        """Each phone loads the page, opens its socket, and then joins."""
        with ThreadPoolExecutor(AT_A_TIME) as pool:
            loading = {pool.submit(Phone, self.link) for _ in range(count)}
            joining: list[Future[None]] = []
            while loading:
                for done in [one for one in loading if one.done()]:
                    loading.discard(done)
                    phone = done.result()
                    page = Page(phone.origin, phone.cookie)
                    number = page.socket.fileno()
                    self._pages[number], self.phones[number] = page, phone
                    self._poll.register(page.socket, select.EPOLLIN)
                    joining.append(pool.submit(phone.join))
                self.read()
            self.until("all have joined", lambda: all(one.done() for one in joining))
            for one in joining:
                one.result()

    def read(self) -> None:
        for number, _ in self._poll.poll(0.01):
            for frame in self._pages[number].read(["classroom"]):
                if self.wanted and self.wanted in frame:
                    self.told.setdefault(number, time.time() * 1000)
                if number == next(iter(self._pages)):
                    self._take(json.loads(frame))
        now = time.monotonic()
        for page in self._pages.values():
            if page.open:
                page.acknowledge(now)

    def _take(self, frame: dict[str, Any]) -> None:
        if frame["type"] == "snapshot":
            self.value = frame["data"]
        elif frame["type"] == "delta":
            self.value = apply_patch(self.value, frame["patch"])

    def until(self, what: str, question: Callable[[], object], seconds: float = 120) -> float:
        """How many seconds it took."""
        began = time.monotonic()
        while not question():
            assert time.monotonic() - began < seconds, f"{what}: not so within {seconds:g} s"
            self.read()
        return time.monotonic() - began

    def is_chain(self, length: int) -> bool:
        """Whether so many phones are in line, and each watches the one just ahead."""
        phones = self.value.get("phones", {})
        line = sorted((phone["number"], name) for name, phone in phones.items() if phone["state"] != "gone")
        ahead = ["", *(name for _, name in line[:-1])]
        return len(line) == length and all(
            phones[name].get("watches", "") == before for (_, name), before in zip(line, ahead, strict=True)
        )

    def close(self, numbers: list[int]) -> None:
        for number in numbers:
            self._poll.unregister(number)
            self._pages.pop(number).socket.close()
            del self.phones[number]


def rounds() -> Rounds:
    while True:
        with tempfile.TemporaryDirectory(prefix="zs") as folder:
            demo = Command(Path(folder), "demo")
            try:
                demo.wait_until_ready()
                yield lesson(Class(demo.link("Viewers").replace("/invite/", "/phone/")), demo.link("Viewers"))
            finally:
                demo.destroy()


def lesson(room: Class, viewers: str) -> list[Figure]:
    began = time.monotonic()
    room.enter(PHONES)
    room.until("all are in line", lambda: room.is_chain(PHONES))
    entered = time.monotonic() - began

    phones = room.value["phones"]
    leader = room.value["leader"]
    follower = next(name for name, phone in phones.items() if phone.get("watches") == leader)
    room.wanted = f'"leader":"{follower}"'.encode()
    next(phone for phone in room.phones.values() if phone.name == leader).act("crash")
    room.until("all were told", lambda: len(room.told) == PHONES)
    late = max(room.told.values()) - room.value["phones"][follower]["fired_at"]

    with sync_playwright() as playwright:
        wall = playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGS).new_page(
            viewport=DESKTOP_VIEWPORT
        )
        wall.goto(viewers)
        wall.goto(f"{viewers.partition('/invite/')[0]}/classroom")
        wall.wait_for_selector(".dot")
        wall.evaluate(RECORD)
        room.close(list(room.phones)[-ASLEEP:])
        left = PHONES - ASLEEP - 1
        settled = room.until("the others are a chain again", lambda: room.is_chain(left))
        frames = wall.evaluate("() => window.frames_")
    return [
        Figure(f"{PHONES} phones, from the link to their place in line", entered, "s", 15),
        Figure(f"from a fired watch to the last of {PHONES} phones", late, "ms", 150),
        Figure(f"{ASLEEP} phones asleep, until all others are in a chain again", settled, "s", 20),
        # It is drawn by the cores that also carry the phones, without a graphics card.
        Figure("  the wall meanwhile, 99 of 100 frames after the one before", percentile(frames, 0.99), "ms", 100),
    ]


if __name__ == "__main__":
    main({"a class of 300 phones": rounds})
