"""Browser test for the overview page and the cluster list in production mode (``zooscope serve``).

The test starts with a healthy ensemble and causes failures until the quorum is lost.
"""

import re
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Browser, expect

from tests.integration.browser.accessibility import PHONE_VIEWPORT, find_accessibility_violations
from tests.integration.browser.conftest import DESKTOP_VIEWPORT
from tests.integration.browser.page import Page
from tests.integration.browser.sample_cluster import CONFIG_PATH, SampleCluster
from tests.integration.browser.served import open_signed_in
from tests.support.ensemble import RunningEnsemble
from tests.support.zooscope import Zooscope

pytestmark = pytest.mark.thorough

CONFIG = """
[clusters.prod]
zookeeper = "{hosts}"

[clusters.unreachable]
zookeeper = "127.0.0.1:1"
"""

STATES_WITHOUT_PROBLEMS = ["Detected"] * 7


@pytest.fixture
def servers(tmp_path: Path) -> Iterator[RunningEnsemble]:
    with RunningEnsemble(tmp_path / "ensemble", 3) as ensemble:
        yield ensemble


@pytest.fixture
def sample(servers: RunningEnsemble) -> Iterator[SampleCluster]:
    with SampleCluster(servers.hosts) as cluster:
        yield cluster


@pytest.fixture
def page(chromium: Browser, servers: RunningEnsemble, sample: SampleCluster, tmp_path: Path) -> Iterator[Page]:
    config = tmp_path / "zooscope.toml"
    config.write_text(CONFIG.format(hosts=servers.hosts))
    with (
        Zooscope(tmp_path / "home", "--config", str(config)) as zooscope,
        open_signed_in(chromium, zooscope, zooscope.link("Admin")) as page,
    ):
        yield page


def press_enter(page: Page, selector: str, text: str) -> None:
    page.find(selector, text).first.focus()
    page.tab.keyboard.press("Enter")


def check_healthy_cluster(page: Page, servers: RunningEnsemble, sample: SampleCluster) -> None:
    expect(page.find(".tile", "Quorum")).to_contain_text("3 of 3 tolerates 1 failure")
    expect(page.find(".application-state")).to_have_text(STATES_WITHOUT_PROBLEMS)
    expect(page.find(".server-list tr:has(.is-leader) b")).to_have_text(servers.leader())

    for number in range(300):  # The feed leaves out sequential znodes, which come and go routinely.
        sample.put(f"/jobs/reports/report-{number}")
    sample.put(CONFIG_PATH, {"timeout_ms": 4321})
    expect(page.find(".event-feed")).to_contain_text("302 znodes were created under /jobs")
    with servers.client() as client:
        znode_count = 0
        paths = [""]
        while paths:
            path = paths.pop()
            paths += [f"{path}/{name}" for name in client.get_children(path or "/")]
            znode_count += 1
    expect(page.find(".tile", "Znodes").locator("b")).to_have_text(f"{znode_count:,}")
    expect(page.find(".tile .sparkline")).to_have_count(5)

    for selector in (".status-banner", ".tiles", ".application-row", ".server-list tr", ".event-feed"):
        expect(page.find(selector).last).to_be_in_viewport(ratio=1)
    scripts = page.tab.evaluate("performance.getEntriesByType('resource').map(({name}) => name)")
    assert not [url for url in scripts if re.search(r"/(lab|classroom|panel)[^/]*\.js", url)]
    assert find_accessibility_violations(page) == []


def check_keyboard_navigation(page: Page) -> None:
    press_enter(page, ".event-feed li:has-text('/config') button", "History")
    expect(page.find(".inspector .history-lines").first).to_contain_text("4321")
    page.tab.keyboard.press("Escape")
    press_enter(page, ".server-list tbody tr:nth-child(2) a", "2")
    expect(page.find(".inspector .title")).to_contain_text("server 2")
    page.tab.keyboard.press("Escape")
    press_enter(page, "a", "All activity")
    expect(page.find(".activity-rows tr", CONFIG_PATH).first).to_be_visible()  # Routine changes are hidden.
    page.tab.go_back()
    for tile, name in (("Writes", "usage"), ("Sessions", "sessions"), ("Average latency", "servers")):
        press_enter(page, ".tile", tile)
        expect(page.find("#app")).to_have_attribute("data-page", name)
        page.tab.go_back()


def check_dead_server(page: Page) -> None:
    page.tab.set_viewport_size({"width": 1366, "height": 768})
    expect(page.find(".server-list-reason")).to_be_visible()
    expect(page.find(".application-row").nth(3)).to_be_in_viewport()
    expect(page.find(".server-list tr").last).to_be_in_viewport()
    page.tab.set_viewport_size(DESKTOP_VIEWPORT)

    page.find(".overview-events").get_by_text("Incident", exact=True).first.click()
    page.button("Silence…", exact=True).click()
    page.tab.get_by_label("Reason").fill("maintenance")
    page.tab.keyboard.press("Enter")
    page.button("End silence").click()
    expect(page.button("Silence…", exact=True)).to_be_visible()


def test_overview_reports_application_server_and_quorum_failures(
    page: Page, servers: RunningEnsemble, sample: SampleCluster
) -> None:
    page.open()
    page.button("Dismiss this suggestion").click()  # The layout is checked as on later visits.
    check_healthy_cluster(page, servers, sample)
    check_keyboard_navigation(page)
    healthy_at_ms = int(time.time() * 1000)

    banner = page.find(".status-banner")
    sample.fail_over_kafka()
    expect(banner).to_contain_text(re.compile(r"Warning\s+Kafka .* 4 partitions are under-rep"))
    expect(page.find(".application-row").first).to_contain_text(re.compile(r"Warning.*broker 2.*2 of 3", re.DOTALL))
    expect(page.find(".event-feed [data-kind=application-leader-elected]")).to_contain_text("Broker 2")

    first, second = (server for server in "123" if server != servers.leader())
    sample.stop_writing()
    servers.kill(first)
    expect(banner).to_contain_text("View 2 problems")
    expect(page.find(".tile", "Quorum")).to_contain_text("2 of 3 tolerates no failure")
    page.wait_until_live()
    cluster = page.request("GET", "/api/overview").value["cluster"]
    assert {problem["check"] for problem in cluster["problems"]} == {"application", "server-unavailable"}
    summary = cluster["summary"].replace("`", "")
    expect(banner).to_contain_text(summary)

    check_dead_server(page)

    page.find(".clusters summary").click()
    page.find(".all-clusters").click()
    expect(page.find(".clusters-page .health-label")).to_have_text(["Critical", "Warning"])
    expect(page.find(".clusters-page tr", "prod")).to_contain_text(summary)
    assert find_accessibility_violations(page) == []
    press_enter(page, ".clusters-page th a", "prod")
    page.tab.wait_for_url("**/c/prod/")

    servers.kill(second)
    expect(banner).to_contain_text(re.compile(r"Critical\s+The ensemble has no quorum"))
    expect(page.find(".connection-banner")).to_have_count(0)
    expect(page.find(".application-state")).to_have_text(["Unknown"] * 7)
    expect(page.find(".application-row").first).to_contain_text(re.compile("Last known leader.*Last known:", re.DOTALL))
    expect(page.find(".tiles > [data-tone=stale]")).to_have_count(5)
    page.tab.set_viewport_size(PHONE_VIEWPORT)
    expect(page.find(".connection .state-label", "NO QUORUM")).to_be_in_viewport(ratio=1)
    expect(page.find(".server-list")).to_contain_text("connection refused")
    expect(page.find(".server-list")).to_be_in_viewport(ratio=1)
    assert page.tab.evaluate("document.documentElement.scrollWidth <= innerWidth")
    page.tab.set_viewport_size({"width": 360, "height": 800})
    switcher_right = page.find(".clusters summary").evaluate("(element) => element.getBoundingClientRect().right")
    assert switcher_right <= page.find(".connection").evaluate("(element) => element.getBoundingClientRect().left")

    page.tab.set_viewport_size(DESKTOP_VIEWPORT)
    expect(page.find(".clusters summary")).not_to_have_attribute("data-tooltip", re.compile("Connected to"))
    for name in ("Servers", "Sessions", "Usage"):
        page.find(".top-bar .nav a", name).click()
        expect(page.find(".connection .state-label")).to_have_text("NO QUORUM")
        expect(page.find(".status-banner", "The ensemble has no quorum")).to_be_in_viewport(ratio=1)

    page.tab.goto(f"{page.base_url}/?at={healthy_at_ms}")
    expect(page.find(".tile", "Quorum")).to_contain_text("3 of 3")
    expect(page.find(".application-state")).to_have_text(STATES_WITHOUT_PROBLEMS)
    expect(page.find(".event-feed")).to_contain_text("302 znodes were created under /jobs")
    expect(page.find(".event-feed")).not_to_contain_text("became the controller")


def test_settings_pages_have_the_same_navigation(page: Page) -> None:
    links = page.open().find(".top-bar .nav a:visible")
    paths = links.evaluate_all("links => links.map(link => link.pathname)")
    page.load("/users")
    assert links.evaluate_all("links => links.map(link => link.pathname)") == paths != []
