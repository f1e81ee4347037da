"""The fault lab: outages of each kind, as the page tells them, against the clocks of the nodes themselves."""

from __future__ import annotations

import re
import statistics
import time
from collections.abc import Iterator
from typing import Any

import pytest
from playwright.sync_api import expect

from tests.browser.demo import Demo
from tests.browser.page import Page, Response
from tests.browser.test_3_servers import in_role, roles
from tests.support import latency_targets
from tests.support.ensemble import TIMEOUT_SCALE, wait_for
from zkbridge.launcher.process_log import ProcessLogReader
from zkbridge.model.process_log import ProcessRecord

pytestmark = pytest.mark.timeout(180 * TIMEOUT_SCALE)

TIMEOUT = 4.0
"""Seconds of the nodes' sessions."""

CLOCKS = 50.0 * TIMEOUT_SCALE
"""ms between what the page shows and what a node wrote down itself."""

KINDS: dict[str, dict[str, Any]] = {
    "cut": {"path": "links/cut", "from": "{}", "to": "ensemble"},
    "cut outward": {"path": "links/cut", "from": "{}", "to": "ensemble", "both": False},
    "cut inward": {"path": "links/cut", "from": "ensemble", "to": "{}", "both": False},
    "pause": {"path": "nodes/{}/pause"},
    "kill": {"path": "nodes/{}/kill"},
}

# The values of topics, as the page has them.
TOPIC = """([base, topic]) => new Promise((done, fail) => {
    const socket = new WebSocket(base.replace('http', 'ws') + '/live');
    socket.onopen = () => socket.send(JSON.stringify({op: 'subscribe', topic}));
    socket.onmessage = ({data}) => {
        const frame = JSON.parse(data);
        if (frame.type === 'snapshot') { socket.close(); done(frame.data); }
    };
    socket.onerror = socket.onclose = () => fail('no socket');
})"""


class Lab:
    """The page of an operator, and what the processes wrote down."""

    def __init__(self, page: Page, demo: Demo) -> None:
        self.page, self.demo = page, demo
        self._tail = ProcessLogReader(demo.lab.records)
        self._records: list[ProcessRecord] = []

    def topic(self, name: str) -> Any:
        return self.page.tab.evaluate(TOPIC, [self.page.base_url, name])

    def records(self, who: str, kind: str, since: float) -> list[ProcessRecord]:
        while new := self._tail.read_new():
            self._records += new
        return [record for record in self._records if record.who == who and record.kind == kind and record.at >= since]

    def post(self, path: str, body: dict[str, Any] | None = None) -> Response:
        return self.page.request("POST", f"/api/{path}", body or {})

    def fault(self, kind: str, node: str, seconds: float | None = None) -> None:
        body = {key: value.format(node) if isinstance(value, str) else value for key, value in KINDS[kind].items()}
        if seconds is not None and kind != "kill":
            body["seconds"] = seconds
        answer = self.post(body.pop("path"), body)
        assert answer.ok, answer

    def heal(self) -> None:
        assert self.post("lab/heal").ok

    def nodes(self) -> dict[str, Any]:
        """Those that stand in line, by their places."""
        found = {name: node for name, node in self.topic("diagram")["nodes"].items() if node.get("place")}
        return dict(sorted(found.items(), key=lambda item: item[1]["place"]))

    def all_in_line(self, count: int) -> list[str]:
        """Names by place, once so many stand there, connected, and each has been told who leads."""

        def settled() -> bool:
            nodes = self.nodes()
            leader = next(iter(nodes), "")
            return len(nodes) >= count and all(
                node.get("acknowledges") == leader and node.get("connection") == "connected" for node in nodes.values()
            )

        wait_for(f"{count} nodes stand in line", settled)
        return list(self.nodes())

    def moment(self, node: str, kind: str, since: float) -> float:
        """When the timeline shows that something happened to a node."""

        def there() -> list[float]:
            moments = self.topic("timeline")["events"].values()
            return [one["at"] for one in moments if (one["lane"], one["kind"]) == (node, kind) and one["at"] >= since]

        wait_for(f"the timeline shows {kind!r} of {node}", there)
        return there()[0]

    def own_word(self, node: str, kind: str, since: float) -> float:
        wait_for(f"{node} wrote {kind!r}", lambda: self.records(node, kind, since))
        return self.records(node, kind, since)[0].at


@pytest.fixture
def lab(operator: Page, demo: Demo) -> Iterator[Lab]:
    lab = Lab(operator.open(), demo)
    lab.heal()
    missing = 4 - len(lab.nodes())
    if missing > 0:
        assert lab.post("nodes", {"count": missing}).ok
    yield lab
    lab.heal()


def now() -> float:
    return time.time() * 1000


@pytest.mark.thorough
@pytest.mark.skip_in_ha_deployment("it measures times, and processes that begin again need the processor")
def test_outages_shorter_than_the_session_change_nothing(lab: Lab) -> None:
    line = lab.all_in_line(4)
    before, since = lab.nodes(), now()
    for kind, node in zip(("cut", "cut outward", "cut inward", "pause"), line, strict=False):
        lab.fault(kind, node, 2)
    lab.page.wait_until("a broken line on the stage", lambda: lab.page.find(".session-line.broken").count() >= 3)
    expect(lab.page.find(".fault-notice")).to_be_visible()
    for kind, node in (("cut", line[0]), ("healed", line[0]), ("paused", line[3]), ("resumed", line[3])):
        shown = lab.moment(node, kind, since)
        own = {"cut": "fault", "healed": "healed", "paused": "asked", "resumed": "asked"}[kind]
        assert min(abs(shown - record.at) for record in lab.records(node, own, since)) <= CLOCKS
    assert lab.records(line[0], "healed", since)[0].by == "its time limit"
    lab.all_in_line(len(before))
    after = lab.nodes()
    for name in line:
        assert after[name]["session"] == before[name]["session"], f"{name} kept its session"
        assert after[name]["znode"] == before[name]["znode"], f"{name} kept its place"
        assert not lab.records(name, "lost", since)
    assert not any(lab.records(name, "elected", since) for name in line), "nobody was elected"


@pytest.mark.thorough
def test_an_ensembles_leader_that_is_paused_is_missed_and_another_elected(lab: Lab) -> None:
    page = lab.page
    leader = page.wait_until("a quorum leader", lambda: in_role(page, "quorum leader"))[0]
    sessions = {name: node["session"] for name, node in lab.nodes().items()}
    began = time.monotonic()
    page.run_action(page.server(leader), "Pause")
    page.wait_until("another leads", lambda: in_role(page, "quorum leader") not in ([], [leader]), 20)
    assert time.monotonic() - began < 12 * TIMEOUT_SCALE
    page.wait_until("it is called paused", lambda: roles(page)[leader] == "paused")
    page.wait_until_live(20)
    lab.heal()
    page.wait_until(
        "all three serve", lambda: sorted(roles(page).values()) == ["follower", "follower", "quorum leader"], 40
    )
    lab.all_in_line(len(sessions))
    story = lab.topic("summary")["entries"].values()
    told = " ".join("".join(part["text"] for part in chapter["parts"]) for chapter in story).lower()
    assert "was paused" in told and "was seen leading" in told


@pytest.mark.thorough
def test_a_follower_that_hears_nothing_serves_nobody_until_it_is_healed(lab: Lab) -> None:
    page = lab.page
    leader = page.wait_until("a quorum leader", lambda: in_role(page, "quorum leader"))[0]
    follower = in_role(page, "follower")[0]
    answer = lab.post("links/cut", {"from": f"server-{leader}", "to": f"server-{follower}", "both": False})
    assert answer.ok, answer
    page.wait_until("it does not follow any more", lambda: roles(page)[follower] != "follower", 20)
    assert in_role(page, "quorum leader") == [leader], "the leader still has the other one"
    lab.heal()
    page.wait_until("it follows again", lambda: roles(page)[follower] == "follower", 20)


def test_the_labs_page_cuts_slows_and_heals_a_link(lab: Lab) -> None:
    page = lab.page.open("/lab")
    node = lab.all_in_line(2)[-1]
    page.button(f"{node} and the servers: healthy").focus()
    page.tab.keyboard.press("Enter")
    form = page.find(".link-form")
    expect(form.get_by_role("heading")).to_contain_text(node)
    form.get_by_label("Duration").select_option("30 s")
    form.get_by_role("button", name="Partition").click()
    expect(page.button(f"{node} and the servers: partitioned")).to_be_visible()
    row = page.find(".fault-list li")
    expect(row).to_contain_text(f"Network partition between {node} and all servers")
    page.wait_until("it counts down", lambda: re.search(r"heals in (2\d|1\d) s", row.inner_text()))
    form.get_by_role("button", name="Heal").click()
    expect(page.button(f"{node} and the servers: healthy")).to_be_visible()
    page.button("server 1 to server 2: healthy").click()
    form.get_by_label("only from server 1").check()
    form.get_by_label("Packet loss").fill("10")
    form.get_by_role("button", name="Slow").click()
    expect(page.button("server 1 to server 2: slow")).to_be_visible()
    expect(page.button("server 2 to server 1: healthy")).to_be_visible()
    expect(row).to_contain_text("+200 ms, 10% loss")
    row.get_by_role("button", name=re.compile("^Heal")).click()
    expect(page.find(".lab-part h2").first).to_have_text("No faults")
    expect(page.find(".memory")).to_contain_text("free")


@pytest.mark.thorough
def test_everything_is_healed_out_of_a_mess(lab: Lab) -> None:
    page = lab.page
    line = lab.all_in_line(4)
    page.wait_until("a quorum leader", lambda: in_role(page, "quorum leader"))
    follower = in_role(page, "follower")[0]
    assert lab.post(f"servers/{follower}/kill").ok
    lab.fault("cut", line[0])
    lab.fault("pause", line[1])
    assert lab.post("links/slow", {"from": line[2], "to": "ensemble", "latency": 300, "jitter": 100}).ok
    page.open("/lab")
    expect(page.find(".fault-list li")).to_have_count(4)
    lab.fault("kill", line[3])
    start = page.tab.get_by_role("button", name=f"Start {line[3]}", exact=True)
    ended = page.find(".ended-nodes li").filter(has=start)
    expect(ended).to_contain_text("kill -9")
    page.button("Heal everything").click()
    expect(page.find(".lab-part h2").first).to_have_text("No faults")
    expect(page.button("Heal everything")).to_be_disabled()
    healed = "Healed: 2 network faults, 1 process resumed, 1 server started."
    expect(page.find(".toast", healed)).to_contain_text(line[3])
    # It waits until the znodes of the dead one are gone.
    start.click()
    expect(ended).to_have_count(0)
    page.open("/")
    expect(page.find(".fault-notice")).to_have_count(0)
    page.wait_until(
        "all three serve", lambda: sorted(roles(page).values()) == ["follower", "follower", "quorum leader"], 40
    )
    assert line[3] in lab.all_in_line(len(line))


@pytest.mark.thorough
def test_viewers_see_what_is_broken_and_can_do_nothing(lab: Lab, viewer: Page) -> None:
    node = lab.all_in_line(2)[-1]
    lab.fault("cut", node, 30)
    viewer.open("/lab")
    expect(viewer.find(".fault-list")).to_contain_text(node)
    expect(viewer.button("Heal everything")).to_have_count(0)
    expect(viewer.find(".fault-list button")).to_have_count(0)
    expect(viewer.button("Add 10 nodes")).to_have_count(0)


def add_ten(lab: Lab) -> None:
    """Add 10 nodes nodes with the page's button. More than 40 are refused."""
    before, running = len(lab.nodes()), lab.topic("lab")["nodes"]
    refused = lab.post("nodes", {"count": 40 - running + 1})
    assert refused.status == 409 and f"Add at most {40 - running}" in refused.value["problem"]["hint"]
    page = lab.page.open("/lab")
    page.button("Add 10 nodes").click()
    lab.all_in_line(before + 10)
    page.wait_until(
        "they are counted", lambda: f"{running + 10} of at most 40" in page.find(".adding").first.inner_text()
    )
    page.open()


@pytest.mark.thorough
@pytest.mark.skip_in_ha_deployment("it measures times, and processes that begin again need the processor")
def test_outages_longer_than_the_session(lab: Lab) -> None:
    """The first in line, which leads, suffers one kind, and every second node another: whoever stands behind it has its
    watch fire, and says when."""
    add_ten(lab)
    line = lab.all_in_line(10)
    before, since = lab.nodes(), now()
    struck = dict(zip(line[::2], KINDS, strict=False))
    for node, kind in struck.items():
        lab.fault(kind, node, 60)
    apart = []
    for node in struck:
        behind = line[line.index(node) + 1]
        fired = lab.own_word(behind, "fired", since)
        gone = lab.moment(node, "expired", since)
        # A witness may be late, by its own server or its own threads: the page never is.
        assert gone - fired <= CLOCKS, f"{node} ({struck[node]}): shown {gone - fired:+.0f} ms after the watch fired"
        changes = lab.topic("changes?limit=1000")["changes"].values()
        path = before[node]["znode"]
        deleted = next(one["at"] for one in changes if (one["kind"], one["path"]) == ("deleted", path))
        assert deleted - fired <= CLOCKS
        apart.append(max(abs(gone - fired), abs(deleted - fired)) / 1000)
    latency_targets.assert_within(
        "Ends of sessions as shown, off the watches", statistics.median(apart), CLOCKS / TIMEOUT_SCALE / 1000
    )
    elected = lab.own_word(line[1], "elected", since)
    assert abs(lab.moment(line[1], "leads", since) - elected) <= CLOCKS
    lab.page.wait_until("the page shows who leads", lambda: lab.page.leader() == line[1])
    story = lab.topic("summary")["entries"].values()
    told = ["".join(part["text"] for part in chapter["parts"] if part.get("kind") != "numeral") for chapter in story]
    link = f"{line[0]} was partitioned"
    whole = [one for one in told if link in one and "session expired" in one and f"{line[1]} leads" in one]
    assert whole, "\n".join(told[-8:])
    healed = now()
    lab.heal()
    for node, kind in struck.items():
        if kind == "kill":
            continue
        lost = lab.own_word(node, "lost", since)
        again = lab.own_word(node, "connected", healed)
        assert lost > since and again >= healed
        assert lab.records(node, "connected", healed)[0].again, f"{node} has a new session"
        assert abs(lab.moment(node, "session", healed) - again) <= CLOCKS
    lab.all_in_line(len(before) - 1)
