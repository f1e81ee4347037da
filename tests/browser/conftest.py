"""One demo and one Chromium for many tests. Each test opens its own pages, and fails if anything went wrong on them."""

from __future__ import annotations

import json
import os
import shutil
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Browser, BrowserContext, StorageState, ViewportSize, expect, sync_playwright

from tests.browser.demo import Demo
from tests.browser.page import Page
from tests.support.ensemble import SCALE

ROOT = Path(__file__).parents[2]
SHOTS = Path(__file__).parent / "shots"
# The one without windows needs half the processor time.
CHROMIUM = os.environ.get("CHROMIUM") or shutil.which("chromium-headless-shell") or "/usr/bin/chromium"
# The browser must not use the network by itself, or need a display.
ARGUMENTS = [
    "--no-sandbox",
    "--disable-gpu",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--no-first-run",
]
WIDE: ViewportSize = {"width": 1600, "height": 900}

COMPANY = os.environ.get("COMPANY") == "1"
"""Whether tests run in a company's set-up (`tests.browser.company`), as with ``make test-deployment``."""

if COMPANY:
    ARGUMENTS.append("--ignore-certificate-errors")  # those of nginx are the tests' own

Opener = Callable[..., Page]

expect.set_options(timeout=5_000 * SCALE)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if "tests/browser/" in item.nodeid:
            item.add_marker(pytest.mark.browser)
        if COMPANY and (left_out := item.get_closest_marker("not_in_company")):
            item.add_marker(pytest.mark.skip(*left_out.args))


@pytest.fixture(scope="package")
def demo(tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[Demo]:
    if not (ROOT / "static/dist/main.json").exists():
        pytest.fail("The page is not built: 'npm ci && npm run build' in static/, or 'make test'.")
    home = tmp_path_factory.mktemp("demo")
    if COMPANY:
        from tests.browser.company import Company  # it needs packages that other tests do not

        demo: Demo = Company(home, nodes=4)
    else:
        demo = Demo(home, nodes=4)
    try:
        demo.start()
        yield demo
    finally:
        if request.session.testsfailed:
            for log in demo.home.glob("demo-*/logs/*.log"):
                SHOTS.mkdir(exist_ok=True)
                shutil.copy(log, SHOTS)
        demo.stop()


@pytest.fixture(autouse=True)
def disturbance(request: pytest.FixtureRequest) -> None:
    """In a company's set-up, another process is killed before each test."""
    if COMPANY and "demo" in request.fixturenames:
        request.getfixturevalue("demo").disturb()


@pytest.fixture(scope="package")
def chromium() -> Iterator[Browser]:
    with sync_playwright() as playwright:
        # Tabs share a renderer: starting one for each tab takes longer than most tests.
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=[*ARGUMENTS, "--process-per-site"])
        yield browser
        browser.close()


@pytest.fixture(scope="package")
def operator_state(chromium: Browser, demo: Demo) -> StorageState:
    """The cookies and storage of an operator. The operator's link works only once."""
    return joined(chromium, demo.operator, demo.base)


@pytest.fixture(scope="package")
def viewer_state(chromium: Browser, demo: Demo) -> StorageState:
    return joined(chromium, demo.viewer, demo.base)


def joined(chromium: Browser, link: str, base: str) -> StorageState:
    context = chromium.new_context()
    tab = context.new_page()
    tab.goto(link)
    tab.wait_for_url(f"{base}/", timeout=30_000 * SCALE)
    state = context.storage_state()
    context.close()
    return state


@pytest.fixture(scope="package")
def contexts() -> dict[str, BrowserContext]:
    """Contexts of the browser that no test uses now, by the storage and options that they were made with. Tests reuse
    them, because making one takes as long as a short test."""
    return {}


@pytest.fixture
def open_page(
    chromium: Browser, demo: Demo, contexts: dict[str, BrowserContext], request: pytest.FixtureRequest
) -> Iterator[Opener]:
    """``open_page(state, viewport, **options of the context)`` is a new tab with this storage. Animations are off,
    which saves much of the browser's work; ``reduced_motion="no-preference"`` turns them on."""
    pages: list[tuple[str, Page]] = []

    def opened(state: StorageState | None, viewport: ViewportSize = WIDE, **options: Any) -> Page:
        options = {"storage_state": state, "reduced_motion": "reduce"} | options
        made_with = json.dumps(options, sort_keys=True)
        page = Page(contexts.pop(made_with, None) or chromium.new_context(**options), demo.base)
        if COMPANY:
            page.expected |= {"502", "503", "504", "WebSocket"}  # what a killed process was just asked
        page.tab.set_viewport_size(viewport)
        pages.append((made_with, page))
        return page

    failed_before = request.session.testsfailed
    yield opened
    for _, page in pages:
        page.look_at_links()
    troubles = [trouble for _, page in pages for trouble in page.trouble]
    failed = bool(troubles) or request.session.testsfailed > failed_before
    if failed:
        SHOTS.mkdir(exist_ok=True)
        for number, (_, page) in enumerate(pages):
            page.tab.screenshot(path=SHOTS / f"{request.node.name}-{number}.png")
        for _, page in pages[:1]:
            page.put_back()
    for made_with, page in pages:
        state = json.loads(made_with)["storage_state"]
        if failed or state is None:
            page.tab.context.close()
        else:
            page.leave(state)
            contexts[made_with] = page.tab.context
    assert not troubles, "\n".join(troubles)


@pytest.fixture
def operator(open_page: Opener, operator_state: StorageState) -> Page:
    """An operator's tab. The test opens a page in it."""
    return open_page(operator_state)


@pytest.fixture
def viewer(open_page: Opener, viewer_state: StorageState) -> Page:
    return open_page(viewer_state)
