"""A smoke test in Firefox. It uses Selenium, because Playwright cannot drive the Firefox ESR that Debian packages."""

from __future__ import annotations

import os
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from selenium.webdriver import Firefox, FirefoxOptions, FirefoxService
from selenium.webdriver.common.by import By

from tests.integration.browser.demo import Demo
from tests.support.polling import wait_for

# Firefox does not report these violations as console messages.
REPORT_POLICY_VIOLATIONS_SCRIPT = """() => addEventListener("securitypolicyviolation", (event) =>
    console.error(`Blocked by ${event.effectiveDirective}: ${event.blockedURI}`))"""

# Firefox logs NS_BINDING_ABORTED if a page is left while a font is loading, as the sign-in page is.
CANCELED_DOWNLOAD = "status=2152398850"
PAGES = ("servers", "sessions", "health", "usage", "lab")


@pytest.fixture
def demo(tmp_path: Path) -> Iterator[Demo]:
    with Demo(tmp_path / "demo", node_count=2) as running:
        yield running


@pytest.fixture
def firefox(tmp_path: Path) -> Iterator[Firefox]:
    browser, driver = shutil.which("firefox-esr") or shutil.which("firefox"), shutil.which("geckodriver")
    assert browser, "Firefox or geckodriver is missing. Run make test-long SUITE=browsers."
    assert driver, "Firefox or geckodriver is missing. Run make test-long SUITE=browsers."
    options = FirefoxOptions()
    options.binary_location = browser
    options.enable_bidi = True
    for argument in ("--headless", "--width=1600", "--height=900"):
        options.add_argument(argument)
    # Firefox refuses to run as root if the home directory belongs to another user, as it does in some CI containers.
    with Firefox(options, FirefoxService(driver, env=os.environ | {"HOME": str(tmp_path)})) as running:
        yield running


def wait_for_text(firefox: Firefox, selector: str, text: str = "") -> None:
    script = """return [...document.querySelectorAll(arguments[0])]
        .map((element) => (element.shadowRoot?.querySelector('.cm-content') ?? element).textContent.trim())"""
    wait_for(
        f"{selector} shows {text or 'any text'}",
        lambda: any(shown and shown.startswith(text) for shown in firefox.execute_script(script, selector)),
    )


def test_pages_are_live_without_errors(demo: Demo, firefox: Firefox) -> None:
    errors: list[str] = []
    firefox.script.add_console_message_handler(lambda entry: entry.level == "error" and errors.append(entry.text))
    firefox.script.add_javascript_error_handler(lambda entry: errors.append(entry.text))
    firefox.script.pin(REPORT_POLICY_VIOLATIONS_SCRIPT)

    firefox.get(demo.operator_link)
    wait_for_text(firefox, ".connection .state-label", "LIVE")
    wait_for_text(firefox, ".slot-diagram .node.is-leader")

    with demo.zookeeper() as client:
        client.create("/smoke", b"first value")
        firefox.get(f"{demo.base_url}/znodes?znode=/smoke")
        wait_for_text(firefox, ".inspector .code", "first value")
        client.set("/smoke", b"second value")
        wait_for_text(firefox, ".inspector .code", "second value")
        client.create("/live")
        wait_for_text(firefox, ".slot-tree .row-name", "/live")

    for page in PAGES:
        firefox.find_element(By.CSS_SELECTOR, f"nav a[href*='/{page}']").click()
        wait_for_text(firefox, f"zs-{page}-page")
    firefox.get(f"{demo.base_url}/activity")  # The demo has no link to this page.
    wait_for_text(firefox, "zs-activity-page")

    # Messages arrive asynchronously. This one shows that the others have arrived, and that errors are reported at all.
    firefox.execute_script("console.error('end of test')")
    wait_for("the last message has arrived", lambda: errors and "end of test" in errors)
    assert [error for error in errors if CANCELED_DOWNLOAD not in error] == ["end of test"]
