"""Test ``serve`` on a busy cluster: read a value, act on the diagram, get an alert, and find its cause."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from kazoo.client import KazooClient
from playwright.sync_api import Browser, ViewportSize, expect

from tests.integration.browser.page import Page, znode_url
from tests.support.busy_clients import BusyClients
from tests.support.busy_workload import BusyWorkload
from tests.support.ensemble import RunningEnsemble, connected
from tests.support.receiver import Receiver
from tests.support.zooscope import Zooscope

LAPTOP: ViewportSize = {"width": 1366, "height": 768}
CONFIG = """
[clusters.prod]
zookeeper = "{hosts}"
allow_changes = true
receivers.webhook.url_env = "ALERTS_URL"
alerts.behind = {{ kind = "lag", above = 1000 }}
"""
ELECTION = "/search/overseer"
VALUE_PATH = "/search/configs/products/solrconfig.xml"
HANDLER = '<requestHandler name="/select{}" class="solr.SearchHandler"><str name="df">title</str></requestHandler>'
VALUE = f"<config>{''.join(map(HANDLER.format, range(400)))}</config>".encode()


@pytest.fixture
def servers(tmp_path: Path) -> Iterator[RunningEnsemble]:
    with RunningEnsemble(tmp_path / "ensemble", 1) as ensemble, BusyClients(ensemble.hosts, BusyWorkload(1, 30)):
        yield ensemble


def sign_in(chromium: Browser, link: str) -> Page:
    page = Page(chromium.new_context(viewport=LAPTOP, reduced_motion="reduce"), "/".join(link.split("/")[:3]))
    page.tab.goto(link)
    page.wait_until_live()
    return page


@pytest.fixture
def pages(chromium: Browser, servers: RunningEnsemble, receiver: Receiver, tmp_path: Path) -> Iterator[list[Page]]:
    """The pages of an admin and a viewer."""
    config = tmp_path / "zooscope.toml"
    config.write_text(CONFIG.format(hosts=servers.hosts))
    with Zooscope(tmp_path / "home", "--config", str(config), ALERTS_URL=receiver.url) as command:
        pages = [sign_in(chromium, link) for link in (command.link("Admin"), command.create_link("viewer"))]
        yield pages
        for page in pages:
            page.tab.context.close()
    assert [page.errors for page in pages] == [[], []]


def join(client: KazooClient, name: str) -> None:
    path = f"{ELECTION}/_c_00000000-0000-0000-0000-000000000000-latch-"
    client.retry(client.create, path, name.encode(), ephemeral=True, sequence=True, makepath=True)


def measure_value_share(page: Page) -> float:
    script = "(element) => element.clientWidth * element.clientHeight / innerWidth / innerHeight"
    return float(page.find(".cm-scroller").evaluate(script))


def read_and_search(viewer: Page) -> None:
    viewer.open(znode_url(VALUE_PATH))
    default_share = measure_value_share(viewer)
    assert default_share >= 0.4
    viewer.tab.get_by_role("separator").press("Home")
    viewer.tab.reload()
    assert measure_value_share(viewer) > default_share + 0.05

    expect(viewer.find(".cm-line").first).to_have_text("<config>")
    viewer.find("[title='Fold line']").nth(1).click()
    viewer.tab.get_by_label("Wrap").uncheck()
    expect(viewer.find(".cm-foldPlaceholder")).to_be_visible()
    expect(viewer.find(".cm-lineWrapping")).to_have_count(0)
    viewer.button("Find").click()
    viewer.tab.keyboard.type("/select321\n")  # Outside of a field, most of these keys are shortcuts.
    expect(viewer.find(".cm-searchMatch-selected")).to_be_in_viewport()


def add_rule(admin: Page, name: str) -> None:
    admin.button("Alert me…").click()
    admin.tab.get_by_label("Name", exact=True).fill(name)
    admin.find("dialog summary").click()
    admin.tab.get_by_label("Recovery period").fill("2")
    admin.button("Save rule").click()
    expect(admin.find("dialog[open]")).to_have_count(0)


def expire_leader(admin: Page) -> None:
    admin.find(".node.is-leader .diagram-button", "atlas").click()
    admin.button("Expire session…").click()
    admin.button("Expire session and delete 1 znode").click()
    expect(admin.find(".node.is-leader")).to_contain_text("boreas")
    expect(admin.find(".failovers li")).to_contain_text(["Session expired by local-admin"])


def find_by_time_and_path(viewer: Page) -> None:
    viewer.find(".top-bar a", "Overview").click()
    viewer.find("a", "All activity").click()
    viewer.tab.get_by_label("Path").fill("/search")
    viewer.button("Last hour").click()
    viewer.tab.reload()
    expect(viewer.find("tr.is-data .path")).to_have_text([VALUE_PATH])
    expect(viewer.find("[data-kind=znodes-changed] code")).to_have_text([VALUE_PATH])
    expect(viewer.find("[data-kind=session-expired]")).to_contain_text("of atlas was expired by local-admin")
    viewer.tab.get_by_label("Kind of event").select_option("application-leader-elected")
    expect(viewer.find(".events li").first).to_contain_text("boreas became the leader")

    viewer.tab.get_by_label("To", exact=True).fill(viewer.tab.get_by_label("From").input_value())
    viewer.button("Apply").click()
    expect(viewer.find(".events-note")).to_have_text(["No events match.", "No recorded changes match."])


def test_write_and_failover_are_shown_notified_and_found(
    pages: list[Page], servers: RunningEnsemble, receiver: Receiver
) -> None:
    admin, viewer = pages
    # With only one server, a leader that reconnects at once can take its session back before Zooscope has closed it.
    leader = connected(servers.hosts, connection_retry={"delay": 10, "max_tries": -1})
    with leader as atlas, servers.client() as boreas, servers.client() as other:
        join(atlas, "atlas")
        join(boreas, "boreas")
        other.create(VALUE_PATH, VALUE, makepath=True)
        read_and_search(viewer)
        add_rule(admin.open(znode_url(VALUE_PATH)), "config")
        add_rule(admin.open(f"/?group={ELECTION}"), "overseer")

        expire_leader(admin)
        join(other, "atlas")
        expect(admin.find(".inspector .title")).to_have_text(re.compile(r"atlas\s+2nd in line"))

        other.set(VALUE_PATH, VALUE.replace(b"title", b"summary"))
        expect(viewer.find(".code")).to_contain_text("summary")
        expect(viewer.find(".cm-line", "/select321")).to_be_in_viewport()

        rules = ("config", "overseer")
        admin.wait_until("both alerts are resolved", lambda: all(receiver.find(rule, "resolved") for rule in rules))
        find_by_time_and_path(viewer)
        subjects = [[alert["subject"] for alert in receiver.find(rule, "firing")] for rule in rules]
        assert subjects == [[VALUE_PATH], [ELECTION]]


def test_two_tabs_lose_no_rule(pages: list[Page], servers: RunningEnsemble) -> None:
    first = pages[0]
    second = Page(first.tab.context, first.base_url)
    slow = {"kind": "latency", "above": 5_000, "clear": 100}
    assert first.request("POST", "/api/alerts/rules", {"name": "too slow", "rule": slow}).ok
    with servers.client() as client:
        client.ensure_path("/collections")
        client.create("/live_nodes/a:8983_solr", ephemeral=True, makepath=True)
        client.create("/overseer_elect/election/1-a:8983_solr-n_", ephemeral=True, sequence=True, makepath=True)
        client.create("/overseer_elect/leader", b'{"id": "1-a:8983_solr-n_0000000000"}', ephemeral=True)
        first.open("/?group=/live_nodes").button("Alert me…").click()
        expect(first.tab.get_by_label("Name", exact=True)).to_have_value("Solr failover")
    add_rule(second.open(znode_url("/collections")), "second")
    first.button("Save rule").click()
    expect(first.find("dialog[open]")).to_have_count(0)

    for page, threshold in ((first, "6000"), (second, "7000")):
        page.open("/health").button("Edit… too slow").click()
        page.tab.get_by_label("Threshold").fill(threshold)
    first.button("Save rule").click()
    expect(first.find("dialog[open]")).to_have_count(0)
    second.button("Save rule").click()
    expect(second.find("dialog [role=alert]")).to_contain_text("has changed")

    rules = first.request("GET", "/api/alerts").value["rules"]
    assert list(rules) == ["behind", "too slow", "second", "Solr failover"]
    assert rules["too slow"] == slow | {"above": 6_000}
    expect(first.button("Edit… behind")).to_have_count(0)
    first.button("Edit… too slow").click()
    first.button("Delete rule").click()
    expect(second.find("[aria-label=Rules] li b")).to_have_text(["behind", "second", "Solr failover"])
