"""Open ``zooscope serve`` as an operator. Unlike the demo, it has no privileges on the ensemble."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from pathlib import Path

from playwright.sync_api import Browser

from tests.integration.browser.conftest import DESKTOP_VIEWPORT, sign_in
from tests.integration.browser.page import Page
from tests.support.cli import serving
from tests.support.ensemble import RunningEnsemble


@contextlib.contextmanager
def open_dashboard(chromium: Browser, home: Path, ensemble: RunningEnsemble, **environment: str) -> Iterator[Page]:
    with serving(home, "--zookeeper", ensemble.hosts, "--allow-changes", **environment) as serve:
        link = serve.create_link("operator")
        base = link.partition("/login")[0]
        state = sign_in(chromium, link, base)
        with chromium.new_context(storage_state=state, viewport=DESKTOP_VIEWPORT, reduced_motion="reduce") as context:
            page = Page(context, base)
            page.expected_errors.add("503")
            yield page.open()
            assert page.errors == [], page.errors
