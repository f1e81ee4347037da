"""Test that restricted znodes never leak.

The test plants unique marker strings in the names and values of hidden, redacted and unreadable znodes, and then
searches topics, API responses and history files for those markers.

Every topic and GET endpoint is discovered, and must answer successfully. Any other operation, and any new parameter,
fails `test_canary_covers_the_whole_api` until it is exercised here or listed as safe.
"""

import asyncio
import hashlib
import json
import socket
import subprocess
import sys
import time
import uuid
from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import quote, urlencode

import pytest
from kazoo.security import OPEN_ACL_UNSAFE, make_digest_acl

from tests.support import canary
from tests.support.ensemble import BOB_CREDENTIALS, BOB_ONLY_ACL, RunningEnsemble, connected
from tests.support.polling import wait_for
from tests.support.signed_in_user import SignedInUser
from tests.support.stack import Stack
from zkbridge.protocol.calls import HISTORY_RESTRICTED, PERMISSIONS
from zkbridge.protocol.topics import format_topic


@dataclass(frozen=True)
class Area:
    """A subtree that contains markers in a znode's name, in znode values, and in the label of an election member."""

    title: str

    @property
    def root(self) -> str:
        return f"/{self.title}"

    @property
    def election(self) -> str:
        return f"{self.root}/election"

    @property
    def child(self) -> str:
        return f"{self.root}/{self.marker('name')}"

    @property
    def kafka(self) -> str:
        return f"{self.root}/kafka"

    @property
    def quota(self) -> str:
        return f"/zookeeper/quota{self.child}"

    def provider(self, password: str) -> str:
        """Return a path like that of a Dubbo provider, which has a password in its name twice."""
        url = f"dubbo://ann:{password}@10.0.0.1:20880/com.example.Orders?side=provider&password={password}&pid=7"
        return f"{self.root}/{quote(url, safe='')}"

    def marker(self, kind: str) -> str:
        return f"{kind}{hashlib.sha256(f'{self.title} {kind}'.encode()).hexdigest()[:14]}"

    def markers(self, *kinds: str) -> set[str]:
        return set(map(self.marker, kinds))


DATA = ("value", "label")
EVERYTHING = ("name", *DATA)
# These are written only while an area is unreadable.
UNSEEN = ("unseen-name", "unseen-value")

OPEN = Area("open")
HIDDEN = Area("hidden")
REDACTED = Area("redacted")
UNREADABLE = Area("unreadable")
UNREADABLE_AT_RUNTIME = Area("unreadable-at-runtime")
HIDDEN_LATER = Area("hidden-later")
REDACTED_LATER = Area("redacted-later")
UNREADABLE_LATER = Area("unreadable-later")
LEAVES_UNREADABLE_LATER = Area("leaves-unreadable-later")
UNREADABLE_THEN_DELETED = Area("unreadable-then-deleted")
UNREADABLE_WHILE_DOWN = Area("unreadable-while-down")
AREAS = (
    *(OPEN, HIDDEN, REDACTED, UNREADABLE, UNREADABLE_AT_RUNTIME, UNREADABLE_WHILE_DOWN),
    *(HIDDEN_LATER, REDACTED_LATER, UNREADABLE_LATER, LEAVES_UNREADABLE_LATER, UNREADABLE_THEN_DELETED),
)
# Unlike the settings, a znode's ACL does not cover its quota.
AREAS_WITH_QUOTA = (OPEN, HIDDEN, HIDDEN_LATER, REDACTED, REDACTED_LATER)
AREAS_WITH_KAFKA = (OPEN, HIDDEN, HIDDEN_LATER, UNREADABLE_LATER)

ACL_MARKER = UNREADABLE.marker("acl")
MARKED_ACL = [*BOB_ONLY_ACL, make_digest_acl(ACL_MARKER, "password", all=True)]
# Zooscope may read this password digest, and records it. Only exports may contain it.
DIGEST_ENTRY = make_digest_acl("carol", "password", read=True)
DIGEST_MARKER = DIGEST_ENTRY.id.id.partition(":")[2]
MARKER_TITLES = {DIGEST_MARKER: "a password digest"} | {
    area.marker(kind): f"{kind} in {area.root}"
    for area in AREAS
    for kind in (*EVERYTHING, *UNSEEN, "acl", "password", "member")
}

# These endpoints always fail in this test, because they need a lab or a browser session. Their error
# responses are still searched for markers.
FAILING_ENDPOINTS = {"/api/phones", "/api/lab/messages", "/audit", "/", "/api/tokens", "/api/invite"}

# These need the mirror, so they also fail in on-demand mode.
MIRROR_ENDPOINTS = ("/api/history", "/api/recording", "/api/applications", "/api/jobs/restore", "/api/sessions/{id}")

# Operations other than GET are exempt if they have one of these tags, because they do not read znodes.
TAGS_WITHOUT_ZNODES = {"lab", "classroom", "users", "tokens", "ensemble", "decoders"}

# These operations change something, and report only on their input or on what a probed dry run reports too.
UNPROBED_OPERATIONS = {
    *("POST /api/znodes", "PUT /api/znodes", "DELETE /api/znodes", "PUT /api/acl", "POST /api/sessions/{id}/expire"),
    *("POST /api/alerts/rules", "PUT /api/alerts/rules/{name}", "DELETE /api/alerts/rules/{name}"),
    "POST /api/alerts/notify",
    *(
        "POST /api/silences",
        "DELETE /api/silences/{id}",
        "POST /api/health/scan",
        "POST /api/health/scan/cancel",
        "POST /api/health/dismiss",
        "POST /api/health/missing-paths/confirm",
    ),
    *("POST /api/jobs/delete", "POST /api/jobs/acl", "POST /api/jobs/{id}/cancel"),
    *("POST /api/jobs/import", "POST /api/jobs/upload", "POST /api/jobs/diff-file"),
}

# The parameters that `Deployment.read_everything` varies.
VARIED_PARAMETERS = {
    *(
        "path",
        "paths",
        "group",
        "id",
        "q",
        "in",
        "from",
        "to",
        "at",
        "topic",
        "recursive",
        "full_data",
        "limit",
        "scan",
        "row",
    ),
}

# These parameters narrow, order or reformat what is shown without them.
UNVARIED_PARAMETERS = {
    *("filter", "kind", "server", "session", "prefix", "problems", "show", "user", "action", "result", "table", "mode"),
    *("after", "before", "since", "until", "latest", "offset", "order", "reverse", "sort", "span", "hours"),
    *("acl", "allow_stale", "as", "data", "gaps", "ephemerals", "wait", "buckets", "member", "owners"),
    *("depth", "pattern", "syntax", "older_than_seconds", "min_children", "list_all", "inline_errors"),
    *("routine", "author", "znodes", "only_own", "only_changes"),
    *("host", "ephemeral", "sync", "only_sizes"),
    *("with_data", "data_length"),  # They add values, so `read_everything` has URLs of its own for them.
    "previous",  # It adds values, so `read_everything` has a URL of its own for it.
    "values",  # It chooses an invite link.
    "cluster",  # There is only one.
    "before_loss",  # It only chooses a value for `before`.
}

MAX_PROBED_ROWS = 12

RECORDING_FILE = "/api/recording/file"

EDIT = {"data": {"encoding": "text", "value": "edited"}, "version": -1}

OUTPUTS_WITH_PROBLEMS = ("health", "incidents", "/api/health", "/api/overview", "/api/incidents", "/api/events")

# These show the present, and follow the current ACLs. Everything else is a record of what was readable at the time.
LIVE_OUTPUTS = (
    *("children", "previews", "znode", "search", "groups", "tracing", "/api/znodes", "/api/search", "/api/watches"),
    *("/api/applications", "/api/applications/table", "/api/jobs/copy", "/api/jobs/diff"),
)


def build_probes(path: str, since_ms: int = 0, until_ms: int = 0) -> dict[str, dict[str, Any]]:
    """Return a request body for each POST endpoint that reads the subtree at ``path`` without changing it."""
    return {
        "/api/jobs/copy": {"path": path, "to": "/copy", "dry_run": True},
        "/api/jobs/move": {"path": path, "to": "/copy", "confirm": path, "dry_run": True},
        "/api/jobs/delete-filtered": {"path": path, "pattern": "*", "recursive": True, "dry_run": True},
        "/api/jobs/restore": {"path": path, "before": "0x7fffffffffffffff", "existing": "overwrite", "dry_run": True},
        "/api/jobs/diff": {"left": path, "right": "/public"},
        "/api/jobs/diff-history": {"path": path, "from": since_ms, "to": until_ms},
        "/api/alerts/test": {"name": "probe", "rule": {"kind": "members", "path": f"{path}/election", "below": 5}},
        "/api/identity": {"path": path, "user": "nobody", "password": "password"},
    }


class Deployment:
    """A Zooscope instance that records history, plus ZooKeeper clients that connect through its tracing proxy."""

    def __init__(self, stack: Stack, proxy_address: str, history: Path, cleanup: ExitStack) -> None:
        self.stack = stack
        self.history = history
        self.proxy_address = proxy_address
        self.user = stack.sign_in()
        stack.manage("users", "role", "operator", "admin")
        self.admin_token = stack.create_token("admin", PERMISSIONS)
        self.token = stack.create_token("other", [scope for scope in PERMISSIONS if scope != HISTORY_RESTRICTED])
        self.clients = {area: cleanup.enter_context(connected(proxy_address, 40)) for area in AREAS}
        for client in self.clients.values():
            client.add_auth("digest", BOB_CREDENTIALS)
        self.timestamps_ms: list[int] = []
        self.job_ids: list[str] = []
        self.incident_ids: list[str] = []

    def start_bridge(self, hidden: list[Area], redacted: list[Area]) -> None:
        stack = self.stack
        for variable, areas in (("ZOOSCOPE_HIDDEN", hidden), ("ZOOSCOPE_REDACTED", redacted)):
            stack.environment[variable] = ",".join(area.root for area in areas)
        stack.process("web").kill()
        stack.process("web").wait()
        stack.launch_web()
        stack.launch_bridge("", "--trace", self.proxy_address, str(stack.directory / "proxy.sock"))
        wait_for("the web process responds", stack.is_responding)
        if self.is_on_demand:
            wait_for("the bridge is connected", lambda: '"connection": "on-demand"' in self.get("/api/overview"))
            self.timestamps_ms += [int(time.time() * 1000) - 1_000, int(time.time() * 1000)]
        else:
            self.wait_until_recorded()

    @property
    def is_on_demand(self) -> bool:
        return "ZOOSCOPE_ON_DEMAND" in self.stack.environment

    def select_required(self, endpoints: set[str]) -> set[str]:
        """Return the endpoints that must succeed, so that their output can be searched."""
        exempt = (*MIRROR_ENDPOINTS, "/api/incidents/{id}") if self.is_on_demand else ()
        return {endpoint for endpoint in endpoints - FAILING_ENDPOINTS if not endpoint.startswith(exempt)}

    def stop_bridge(self) -> None:
        self.stack.process("bridge").terminate()
        self.stack.process("bridge").wait()

    def get(self, url: str) -> str:
        return json.dumps(self.user.send("GET", url)[1])

    def wait_until_recorded(self) -> None:
        """Wait until the history and the playback recording cover the present."""
        path = f"/public/{time.time_ns()}"
        self.clients[OPEN].create(path, makepath=True)
        wait_for("the history has the change", lambda: '"created"' in self.get(f"/api/history?path={path}"))
        # After a restart, the recording can begin later than the history, and a file omits its first second.
        self.wait_for_recording(int(time.time() * 1000))
        timestamp_ms = int(time.time() * 1000) + 1_500  # Topics are recorded once a second.
        self.wait_for_recording(timestamp_ms)
        self.timestamps_ms.append(timestamp_ms)

    def wait_for_recording(self, at_ms: int) -> None:
        url = f"/api/recording?at={at_ms}"
        wait_for("the recording reaches the time", lambda: self.user.send("GET", url)[1].get("end", 0) > at_ms)

    def plant(self, area: Area, *, is_unreadable: bool = False) -> None:
        """Create the area's znodes, which contain its markers."""
        client = self.clients[area]
        client.create(area.root, area.marker("value").encode(), acl=MARKED_ACL if is_unreadable else None)
        client.create(area.child, area.marker("value").encode(), acl=MARKED_ACL if is_unreadable else None)
        client.create(f"{area.child}/large", area.marker("value").encode() * 500)
        label = area.marker("label").encode()
        client.create(f"{area.election}/lock-", label, ephemeral=True, sequence=True, makepath=True)
        if area in AREAS_WITH_KAFKA:
            topic = f"{area.kafka}/brokers/topics/{area.marker('name')}"
            client.create(topic, b'{"partitions": {"0": [1]}}', makepath=True)
            client.create(f"{topic}/partitions/0/state", b'{"leader": -1, "isr": []}', makepath=True)
            client.create(f"{area.kafka}/brokers/ids")
        if area in AREAS_WITH_QUOTA:
            client.create(area.quota, area.marker("value").encode(), makepath=True)
            client.create(f"{area.quota}/zookeeper_limits", b"count=1000,bytes=-1")
            client.create(f"{area.quota}/zookeeper_stats", b"count=0,bytes=0")

    def exercise(self, area: Area) -> None:
        """Generate changes, watches and traced requests in the area.

        Also create a public znode from the area's session. Zooscope knows that session by the area's label, so this
        write could leak the label.
        """
        client = self.clients[area]
        client.set(area.child, f"{area.marker('value')} again".encode())
        client.create(f"{area.child}-deleted", area.marker("value").encode())
        client.delete(f"{area.child}-deleted")
        client.get(area.child, watch=lambda event: None)
        if area in AREAS_WITH_QUOTA:
            client.set(f"{area.quota}/zookeeper_limits", b"count=2000,bytes=-1")
            client.get(area.quota, watch=lambda event: None)
        client.create(f"/public/{area.title}-", ephemeral=True, sequence=True)

    def plant_secret_names(self, area: Area) -> None:
        """Create a znode with a password in its name, and two members of an unknown layout with a value."""
        client = self.clients[area]
        client.create(area.provider(area.marker("password")), b"v" * 10_000, ephemeral=True)
        client.get(area.provider(area.marker("password")), watch=lambda event: None)
        for member in (client, self.clients[HIDDEN]):
            value = f"user=ann card={area.marker('member')}".encode()
            member.create(f"{area.root}/sessions/{uuid.uuid4()}", value, ephemeral=True, makepath=True)

    def write_unseen(self, area: Area) -> None:
        """Write under the area's unreadable root. The znodes themselves are open, so the learner records them."""
        name, value = map(area.marker, UNSEEN)
        client = self.clients[area]
        client.create(f"{area.root}/{name}", value.encode())
        client.get(f"{area.root}/{name}", watch=lambda event: None)
        for path in (area.root, area.child):
            client.set(path, value.encode())

    def wait_for_incidents(self, areas: Sequence[Area]) -> None:
        """Wait until the large znode of each area has an incident, and remember the IDs of all incidents."""
        visible = [area.marker("name") for area in areas]

        def list_incidents() -> list[Any]:
            return list(self.user.send("GET", "/api/incidents")[1].get("incidents", []))

        def have_incidents() -> bool:
            text = str([each for each in list_incidents() if each["problem"]["check"] == "znode-data-size"])
            return all(marker in text for marker in visible)

        wait_for("the incidents have begun", have_incidents)
        self.incident_ids = [incident["id"] for incident in list_incidents()]

    def end_sessions(self, areas: Sequence[Area]) -> None:
        """In each area, let a member with the marked label join the election, and end its session."""
        with ExitStack() as cleanup:
            sessions = []
            for area in areas:
                client = cleanup.enter_context(connected(self.proxy_address))
                client.add_auth("digest", BOB_CREDENTIALS)
                client.create(f"{area.election}/lock-", area.marker("label").encode(), ephemeral=True, sequence=True)
                client.create(f"/public/{area.title}-", ephemeral=True, sequence=True)
                sessions.append(hex(client.client_id[0]))
            self.wait_until_recorded()
        wait_for("the sessions have ended", lambda: all(map(self.get("/api/sessions/ended").count, sessions)))

    def wait_until_unreadable(self, *paths: str) -> None:
        """Wait until Zooscope knows that these znodes are unreadable. ACL changes do not trigger watches."""
        for path in paths:
            wait_for(f"{path} is unreadable", lambda: '"unreadable": 0' not in self.get(f"/api/subtree?path={path}"))  # noqa: B023

    def count_table_matches(self, area: Area) -> int:
        """Search the area's Kafka topics for its marker, in a way that returns only a count."""
        url = f"/api/applications/table?path={area.kafka}&table=topics&filter={area.marker('name')}&offset=1000"
        return int(self.user.send("GET", url)[1].get("matching", 0))

    def probe(self, areas: Sequence[Area], token: str) -> canary.Outputs:
        """Send the POST requests for each area. A job's report is kept, so pass no area that is restricted later.

        The values of a report's rows are read with ``token``.
        """
        outputs: canary.Outputs = {}
        failed = self.select_required(set(build_probes("/")))
        for area in areas:
            for endpoint, body in build_probes(area.root, self.timestamps_ms[0], self.timestamps_ms[-1]).items():
                status, response = self.user.post(endpoint, body)
                if status == 202:
                    url = f"/api/jobs/{response['job']['id']}"
                    response = {"job": self.user.wait_for_job(response)}
                    rows = range(len(response["job"].get("report", {}).get("differences", ())[:MAX_PROBED_ROWS]))
                    urls = {url: [f"{url}/values?row={row}" for row in rows]}
                    values, _ = canary.read_endpoints(self.stack.origin, token, urls)
                    response["values"] = b"".join(values.values()).decode()
                if status in (200, 202):
                    failed.discard(endpoint)
                outputs[f"{endpoint}?path={area.root}"] = json.dumps(response).encode()
        assert not failed, {source: outputs[source] for source in outputs if source.partition("?")[0] in failed}
        return outputs

    def read_restore_contexts(self, areas: Sequence[Area], at_ms: int) -> canary.Outputs:
        """Return what restores of / and of each area list as the changes before ``at_ms``."""
        outputs: canary.Outputs = {}
        for path in ("/", *(area.root for area in areas)):
            _, response = self.user.post("/api/jobs/restore", {"path": path, "at": at_ms, "dry_run": True})
            if "job" in response:  # A restore of a hidden path can be refused.
                response = self.user.wait_for_job(response)["report"]["context"]
            outputs[f"context?path={path}"] = json.dumps(response).encode()
        return outputs

    async def read_everything(
        self, *restricted: Area, also: Sequence[Area] = (), as_admin: bool = True
    ) -> canary.Outputs:
        """Read all topics and GET endpoints, and probe the ``restricted`` areas with the other endpoints.

        The reads start at the root, at the open area, at the ``restricted`` ones and at those in ``also``.
        """
        token = self.admin_token if as_admin else self.token
        probed = await asyncio.to_thread(self.probe, [OPEN, *restricted], token)
        topics, urls = self.list_reads(OPEN, *restricted, *also)
        outputs, failed = await asyncio.to_thread(canary.read_endpoints, self.stack.origin, token, urls)
        assert not {url: outputs[url] for endpoint in self.select_required(failed) for url in urls[endpoint]}
        return probed | outputs | await canary.read_topics(self.user, topics)

    def list_reads(self, *areas: Area) -> tuple[list[str], dict[str, list[str]]]:
        """Return all topics, and the URLs of all GET endpoints, starting at the root and at the ``areas``."""
        roots = [*dict.fromkeys(area.root for area in areas), "/zookeeper/quota"]
        elections = [area.election for area in AREAS]
        sessions = [hex(client.client_id[0]) for client in self.clients.values()]
        topic_arguments: canary.Arguments = {
            "path": ["/", "/public", *roots],
            "paths": ["\n".join(roots)],
            "group": [None, *elections],
            "id": sessions,
            "q": ["e"],
            "in": ["path", "data"],
        }
        topics = canary.list_topics(topic_arguments)
        arguments: canary.Arguments = {
            "path": ["/", *roots],
            "id": [*sessions, *self.job_ids, *self.incident_ids],
            "q": ["e"],
            "from": self.timestamps_ms[:1],
            "to": self.timestamps_ms[-1:],
            "at": [None, *self.timestamps_ms[1:]],
            "topic": [topic for topic in topics if topic.startswith(("children", "znode", "changes"))],
            "recursive": ["true"],
            "full_data": ["true"],
            "scan": ["true"],
            "limit": [100],
            "row": [0],
        }
        assert arguments.keys() | topic_arguments.keys() == VARIED_PARAMETERS
        urls = canary.list_urls(arguments)
        urls["/api/applications/table"] += [f"/api/applications/table?path={area.kafka}" for area in AREAS_WITH_KAFKA]
        urls[canary.STREAM] = [f"{canary.STREAM}?path=/&recursive=true&after=0x1"]
        urls["/api/export"] += [f"/api/export?path={root}&before=0x7fffffffffffffff" for root in ("/", *roots)]
        urls["/api/history"] += ["/api/history?path=/&recursive=true&limit=1000&previous=true"]
        urls["/api/find"] += [f"/api/find?path=/&data=e&at={at}" for at in self.timestamps_ms[1:]]
        urls["/api/find"] += [f"/api/find?path=/&with_data=true{at}" for at in ("", f"&at={self.timestamps_ms[-1]}")]
        urls["/api/sessions"] += ["/api/sessions"]  # In on-demand mode, a path cannot be a filter.
        urls["/api/znodes/poll"] += [
            f"/api/znodes/poll?path={area.child}&data_length={len(area.marker('value'))}" for area in areas
        ]
        urls[RECORDING_FILE] = [
            f"{RECORDING_FILE}?from={since}&to={self.timestamps_ms[-1]}&data={data}"
            for since in (self.timestamps_ms[0], self.timestamps_ms[-1] - 500)
            for data in ("true", "false")
        ]
        urls["/api/events"] += ["/api/events?limit=1000"]
        for endpoint in (
            *("/api/history/sessions", "/api/watches", "/api/audit", "/api/audit.csv", "/api/audit.json"),
            *("/api/incidents", "/api/sessions/ended"),
        ):
            urls[endpoint].append(endpoint)
        return topics, urls

    async def read_as(self, user: SignedInUser | str, own: Area, *others: Area) -> canary.Outputs:
        """Read everything as a user or with a token that may read at most the area ``own``. Refusals count too."""
        topics, urls = self.list_reads(own, *others)
        topics += [f"{topic}&data=no" for topic in topics if topic.startswith("znode")]
        topics += [format_topic("previews", paths=area.root) for area in (own, *others)]
        for area in others:
            guess = area.marker("value")[:-1]  # A hit would show the rest, and a count would be one too high.
            topics += [
                format_topic("search", q=guess, path=path, **{"in": "data"})
                for path in (own.root, f"{own.root}\n{area.root}")
            ]
            urls["/api/search"] += [f"/api/search?q={guess}&full_data={full}" for full in ("true", "false")]
            urls["/api/find"] += [f"/api/find?path={own.root}&data=e&after={area.root}&at={self.timestamps_ms[-1]}"]
            urls["/api/recording/topic"] += [
                f"/api/recording/topic?topic=previews?paths={area.root}&at={self.timestamps_ms[-1]}"
            ]
        outputs, _ = await asyncio.to_thread(canary.read_endpoints, self.stack.origin, user, urls)
        if isinstance(user, str):
            return outputs
        for area in (own, *others):
            probes = list(build_probes(area.root, self.timestamps_ms[0], self.timestamps_ms[-1]).items())
            probes += [
                ("/api/jobs/copy", {"path": area.root, "to": f"{own.root}/copy", "dry_run": True}),
                ("/api/jobs/diff", {"left": f"{own.root}/election", "right": area.root}),
                (
                    "/api/jobs/restore",
                    {"path": area.root, "to": f"{own.root}/copy", "at": self.timestamps_ms[-1], "dry_run": True},
                ),
            ]
            for number, (endpoint, body) in enumerate(probes):
                status, response = user.post(endpoint, body)
                assert area is own or status == 403 or endpoint == "/api/alerts/test", (endpoint, body, response)
                if status == 202:
                    job = user.wait_for_job(response)
                    response = [job, *(user.try_get(f"/api/jobs/{job['id']}/values", row=str(row)) for row in range(6))]
                outputs[f"{endpoint}?path={area.root}&probe={number}"] = json.dumps(response).encode()
        return outputs | await canary.read_topics(user, topics)


@pytest.fixture(params=["watches", "learner"])
def deployment(request: pytest.FixtureRequest, ensemble: RunningEnsemble, tmp_path: Path) -> Iterator[Deployment]:
    with ExitStack() as cleanup:
        stack = Stack(ensemble.hosts)
        stack.environment["ZOOSCOPE_HISTORY_DIR"] = str(tmp_path / "history")
        stack.environment["ZOOSCOPE_JUTE_MAXBUFFER"] = "11000"  # Each area's large znode is then a problem.
        stack.environment["ZOOSCOPE_LEARNER"] = "plain" if request.param == "learner" else ""
        cleanup.callback(stack.stop)
        stack.start(bridge=False)
        listener = cleanup.enter_context(socket.create_server(("127.0.0.1", 0)))
        command = [sys.executable, "-m", "zkbridge.features.tracing.proxy", "--fd", str(listener.fileno())]
        command += ["--zookeeper", ensemble.hosts, "--socket", str(stack.directory / "proxy.sock")]
        proxy = cleanup.enter_context(subprocess.Popen(command, pass_fds=[listener.fileno()]))
        cleanup.callback(proxy.terminate)
        yield Deployment(stack, f"127.0.0.1:{listener.getsockname()[1]}", tmp_path / "history", cleanup)


def assert_absent(markers: set[str], outputs: canary.Outputs) -> None:
    leaks = [
        f"{MARKER_TITLES[marker]}: {sorted({source.partition('?')[0] for source in sources})}, as in {sources[0]}"
        for marker, sources in canary.find_markers(markers, outputs).items()
    ]
    assert not leaks, "\n".join(sorted(leaks))


def assert_present(marker: str, outputs: canary.Outputs, *prefixes: str) -> None:
    """Assert that the marker appears in each output named in ``prefixes``. This proves that the search works."""
    sources = {source.partition("?")[0] for source in canary.find_markers([marker], outputs).get(marker, [])}
    assert sources >= set(prefixes), f"{MARKER_TITLES[marker]} is missing from {set(prefixes) - sources}"


def select(outputs: canary.Outputs, *prefixes: str) -> canary.Outputs:
    assert {source.partition("?")[0] for source in outputs} >= set(prefixes)
    return {source: content for source, content in outputs.items() if source.partition("?")[0] in prefixes}


def assert_only_recorded(area: Area, outputs: canary.Outputs) -> None:
    """Assert that an area that has become unreadable is gone from the present, and its data from recording files."""
    assert_absent(area.markers("name", "value"), select(outputs, *LIVE_OUTPUTS))
    assert_absent(area.markers(*EVERYTHING), select(outputs, "groups"))
    assert_absent(area.markers("value"), select(outputs, RECORDING_FILE))
    past = ("/api/incidents", "/api/events", "/api/history", "/api/recording", "/api/recording/topic")
    assert_present(area.marker("name"), outputs, *past, RECORDING_FILE)
    assert_present(area.marker("label"), outputs, "/api/sessions/ended", "/api/history/sessions", "/api/recording")


def assert_readable(area: Area, outputs: canary.Outputs) -> None:
    name, value, label = map(area.marker, EVERYTHING)
    assert_present(
        name, outputs, "children", "search", "tracing", "/api/history", "/api/export", "/api/recording/topic"
    )
    assert_present(value, outputs, "znode", "search", "/api/history", "/api/export", "/api/download", "/api/data")
    assert_present(value, outputs, "previews")
    assert_present(label, outputs, "groups", "diagram", "/api/history/sessions", "/api/usage", "/api/recording")
    past = {source: content for source, content in outputs.items() if "&at=" in source}
    assert_present(name, outputs, "/api/find")
    assert_present(name, past, "/api/find", "/api/export")
    assert_present(value, past, "/api/data", "/api/decoded", "/api/export")


def test_canary_covers_the_whole_api() -> None:
    others = {
        key
        for key, operation in canary.list_operations().items()
        if not key.startswith("GET ") and TAGS_WITHOUT_ZNODES.isdisjoint(operation["tags"])
    }
    assert others == UNPROBED_OPERATIONS | {f"POST {endpoint}" for endpoint in build_probes("/")}
    assert canary.list_parameters() == VARIED_PARAMETERS | UNVARIED_PARAMETERS


@pytest.mark.ensemble
@pytest.mark.timeout(3_600)
async def test_restricted_markers_do_not_leak(deployment: Deployment) -> None:
    clients = deployment.clients
    for area in AREAS:
        if area is not UNREADABLE_AT_RUNTIME:
            deployment.plant(area, is_unreadable=area is UNREADABLE)
    deployment.start_bridge(hidden=[HIDDEN], redacted=[REDACTED])
    clients[OPEN].set_acls(OPEN.root, [*OPEN_ACL_UNSAFE, DIGEST_ENTRY])
    past_export = f"/api/export?path={OPEN.root}&before=0x7fffffffffffffff"

    def has_recorded_digest() -> bool:
        exports, _ = canary.read_endpoints(deployment.stack.origin, deployment.token, {"/api/export": [past_export]})
        return bool(canary.find_markers([DIGEST_MARKER], exports))

    deployment.plant(UNREADABLE_AT_RUNTIME, is_unreadable=True)
    for area in AREAS:
        deployment.exercise(area)
    deployment.exercise(LEAVES_UNREADABLE_LATER)  # Storage usage lists only the top writers of /public.
    with_problems = [OPEN, HIDDEN_LATER, UNREADABLE_LATER, UNREADABLE_THEN_DELETED, UNREADABLE_WHILE_DOWN]
    deployment.wait_for_incidents(with_problems)
    deployment.end_sessions([area for area in AREAS if area is not LEAVES_UNREADABLE_LATER])
    clients[OPEN].create("/last-change")
    edit = {"data": {"encoding": "text", "value": HIDDEN_LATER.marker("value")}, "version": 1}
    status, response = deployment.user.send("PUT", f"/api/znodes?path={HIDDEN_LATER.child}", edit)
    assert status == 200, response
    for area in (OPEN, HIDDEN_LATER):
        status, response = deployment.user.post("/api/jobs/diff", {"left": area.root, "right": "/public"})
        assert status == 202, response
        deployment.job_ids.append(response["job"]["id"])
    rule = {"kind": "members", "path": HIDDEN_LATER.child, "below": 5, "for": 0}
    status, response = deployment.user.send("POST", "/api/alerts/rules", {"name": "too few", "rule": rule})
    assert status == 200, response
    deployment.wait_until_recorded()

    wait_for("the digest is recorded", has_recorded_digest)
    restricted = {ACL_MARKER, *REDACTED.markers(*DATA)}
    for area in (HIDDEN, UNREADABLE, UNREADABLE_AT_RUNTIME):
        restricted |= area.markers(*EVERYTHING)
    outputs = await deployment.read_everything(HIDDEN, REDACTED, UNREADABLE, UNREADABLE_AT_RUNTIME, also=AREAS)
    assert_absent(restricted, outputs)
    exports = ("/api/export?", "/api/history/diff?")
    assert_absent({DIGEST_MARKER}, {source: text for source, text in outputs.items() if not source.startswith(exports)})
    for area in (
        OPEN,
        HIDDEN_LATER,
        REDACTED_LATER,
        UNREADABLE_LATER,
        LEAVES_UNREADABLE_LATER,
        UNREADABLE_THEN_DELETED,
    ):
        assert_readable(area, outputs)
    assert_present(HIDDEN_LATER.marker("name"), outputs, "alerts", "/api/alerts", "/api/audit")
    assert_present(OPEN.marker("value"), outputs, RECORDING_FILE, "/api/jobs/copy", "/api/jobs/diff")
    without_data = {source: content for source, content in outputs.items() if source.endswith("&data=false")}
    assert_absent(OPEN.markers("value"), without_data)
    assert_present(OPEN.marker("label"), without_data, RECORDING_FILE)
    assert_present(OPEN.marker("name"), outputs, "/api/applications/table", "/api/jobs/copy", "/api/jobs/diff")
    assert deployment.count_table_matches(UNREADABLE_LATER) == 1
    assert any(OPEN.quota.encode() in content for source, content in outputs.items() if source.startswith("search"))
    export = f"/api/incidents/{deployment.incident_ids[0]}/export"
    for area in with_problems:
        assert_present(area.marker("name"), outputs, *OUTPUTS_WITH_PROBLEMS, export)
        assert_present(area.marker("label"), outputs, "/api/sessions/ended", export)

    # Change ACLs while Zooscope is running.
    leaves = LEAVES_UNREADABLE_LATER
    paths = [UNREADABLE_LATER.root, UNREADABLE_THEN_DELETED.root]
    paths += [f"{leaves.election}/lock-0000000000"]
    for path in paths:
        clients[OPEN].set_acls(path, MARKED_ACL)
    deployment.wait_until_unreadable(*paths)
    for area in (UNREADABLE_LATER, UNREADABLE_THEN_DELETED):
        deployment.write_unseen(area)
    clients[OPEN].delete(UNREADABLE_THEN_DELETED.root, recursive=True)
    clients[OPEN].create(UNREADABLE_THEN_DELETED.root)  # Reusing the path must not lift the restriction.
    deployment.wait_until_recorded()

    restricted |= UNREADABLE_LATER.markers(*UNSEEN) | UNREADABLE_THEN_DELETED.markers(*UNSEEN)
    outputs = await deployment.read_everything(UNREADABLE_LATER, UNREADABLE_THEN_DELETED, leaves)
    assert_absent(restricted, outputs)
    for area in (UNREADABLE_LATER, UNREADABLE_THEN_DELETED):
        assert_only_recorded(area, outputs)
        assert_present(area.marker("value"), outputs, "/api/history", "/api/export", "/api/recording/topic")
    assert_present(OPEN.marker("label"), outputs, "groups", "/api/history/sessions", "/api/recording")
    assert deployment.count_table_matches(UNREADABLE_LATER) == 0

    # Change an ACL while Zooscope is not running.
    assert_present(UNREADABLE_WHILE_DOWN.marker("name"), outputs, *OUTPUTS_WITH_PROBLEMS, "/api/recording")
    deployment.stop_bridge()
    clients[OPEN].set_acls(UNREADABLE_WHILE_DOWN.root, MARKED_ACL)
    deployment.write_unseen(UNREADABLE_WHILE_DOWN)
    deployment.start_bridge(hidden=[HIDDEN], redacted=[REDACTED])

    restricted |= UNREADABLE_WHILE_DOWN.markers(*UNSEEN)
    outputs = await deployment.read_everything(
        UNREADABLE_WHILE_DOWN, also=[UNREADABLE_LATER, UNREADABLE_THEN_DELETED], as_admin=False
    )
    assert_absent(restricted, outputs)
    for area in (UNREADABLE_LATER, UNREADABLE_THEN_DELETED, UNREADABLE_WHILE_DOWN):
        assert_only_recorded(area, outputs)
        assert_absent(area.markers("value"), outputs)
    for area in (UNREADABLE_LATER, UNREADABLE_WHILE_DOWN):
        assert_present(area.marker("name"), outputs, "health")
    assert_present(OPEN.marker("name"), outputs, *OUTPUTS_WITH_PROBLEMS, "/api/recording")

    # Hide and redact more paths. This requires a restart.
    deployment.stop_bridge()
    purged = HIDDEN_LATER.markers(*EVERYTHING) | REDACTED_LATER.markers(*DATA)
    assert canary.find_markers(purged, canary.read_files(deployment.history)).keys() == purged
    deployment.start_bridge(hidden=[HIDDEN, HIDDEN_LATER], redacted=[REDACTED, REDACTED_LATER])
    deployment.wait_for_incidents([OPEN])

    outputs = await deployment.read_everything(HIDDEN_LATER, REDACTED_LATER)
    assert_absent(restricted | purged, outputs)
    assert_present(OPEN.marker("label"), outputs, "groups", "/api/history/sessions")
    assert_present(OPEN.marker("name"), outputs, *OUTPUTS_WITH_PROBLEMS)
    assert_present(REDACTED_LATER.marker("name"), outputs, "children", "/api/history")
    files = canary.read_files(deployment.history)
    assert_absent(purged | HIDDEN.markers(*EVERYTHING) | REDACTED.markers(*DATA), files)
    assert canary.find_markers(OPEN.markers(*EVERYTHING), files).keys() == OPEN.markers(*EVERYTHING)


@pytest.mark.ensemble
@pytest.mark.timeout(600)
@pytest.mark.parametrize("deployment", ["watches"], indirect=True)
async def test_restricted_markers_do_not_leak_on_demand(deployment: Deployment) -> None:
    deployment.stack.environment["ZOOSCOPE_ON_DEMAND"] = "true"
    deployment.clients[OPEN].create("/public")
    deployment.start_bridge(hidden=[HIDDEN], redacted=[REDACTED])
    for area in (OPEN, HIDDEN, REDACTED, UNREADABLE, UNREADABLE_LATER):
        deployment.plant(area, is_unreadable=area is UNREADABLE)
        deployment.exercise(area)
    deployment.job_ids.append(
        deployment.user.post("/api/jobs/diff", {"left": OPEN.root, "right": "/public"})[1]["job"]["id"]
    )

    # A viewer keeps these topics open, so that the bridge still holds what it read before the ACL changed.
    topics = [f"{name}?path={UNREADABLE_LATER.root}" for name in ("children", "znode")]
    async with deployment.user.subscribe(*topics) as viewer:

        def count_markers() -> int:
            return len(
                canary.find_markers(UNREADABLE_LATER.markers("name", "value"), {"": str(viewer.values).encode()})
            )

        await viewer.until("the area is shown", lambda: count_markers() == 2)
        deployment.clients[OPEN].set_acls(UNREADABLE_LATER.root, MARKED_ACL)
        await viewer.until("the area is unreadable", lambda: count_markers() == 0)
        outputs = await deployment.read_everything(HIDDEN, REDACTED, UNREADABLE, UNREADABLE_LATER)

    withheld = (area.markers(*EVERYTHING) for area in (HIDDEN, UNREADABLE, UNREADABLE_LATER))
    assert_absent({ACL_MARKER}.union(REDACTED.markers(*DATA), *withheld), outputs)
    assert_present(OPEN.marker("name"), outputs, "children", "search", "/api/find", "/api/usage")
    assert_present(OPEN.marker("value"), outputs, "znode", "search", "/api/search", "/api/export", "/api/data")


async def guess_password(user: SignedInUser, guess: str, at_ms: int) -> list[Any]:
    """Return the answers to each way of asking whether the open area's provider has this password."""
    path = OPEN.provider(guess)
    filtered = format_topic("children", path=OPEN.root, filter=guess)
    topics = {
        filtered: "order",
        format_topic("search", q=guess): "hits",
        format_topic("sessions", filter=path.removesuffix("7")): "order",
        format_topic("znode", path=path, data="no"): "exists",
    }
    answers: list[Any] = []
    async with user.subscribe(*topics) as page:
        for topic, field in topics.items():

            def get_answer(topic: str = topic, field: str = field) -> list[Any]:
                value = page.values.get(topic)
                errors = [frame["problem"] for frame in page.frames_of_type("error") if frame.get("topic") == topic]
                return [value[field]] if value and (field != "hits" or value.get("done")) else errors

            await page.until("the topic has an answer", get_answer)
            answers.append(get_answer())
    for endpoint, parameters in (
        ("znodes", {"path": path}),
        ("subtree", {"path": path}),
        ("search", {"q": guess}),
        ("find", {"path": OPEN.root, "pattern": f".*({guess}|masked).*", "syntax": "regex"}),
        ("find", {"path": OPEN.root, "after": path.partition("%40")[0]}),
        ("history", {"path": path}),
        ("history", {"path": "/", "recursive": "true", "q": guess}),
        ("recording/topic", {"topic": filtered, "at": at_ms}),
        ("audit", {"path": path}),
    ):
        answers.append(user.send("GET", f"/api/{endpoint}?{urlencode(parameters)}"))
    return answers


@pytest.mark.ensemble
@pytest.mark.timeout(900)
@pytest.mark.parametrize("deployment", ["watches"], indirect=True)
@pytest.mark.parametrize("mode", ["mirror", "on-demand"])
async def test_values_reach_only_those_who_may_read_them(deployment: Deployment, mode: str) -> None:
    stack = deployment.stack
    own, others = REDACTED, (REDACTED_LATER, OPEN)  # Nothing is redacted here. One path is a prefix of its sibling's.
    if mode == "on-demand":
        stack.environment["ZOOSCOPE_ON_DEMAND"] = "true"
    deployment.clients[OPEN].create("/public")
    for area in (own, *others):
        deployment.plant(area)
    deployment.start_bridge(hidden=[], redacted=[])
    for area in (own, *others):
        deployment.exercise(area)
        deployment.plant_secret_names(area)
    written = deployment.user.send("PUT", f"/api/znodes?path={quote(OPEN.provider(OPEN.marker('password')))}", EDIT)
    assert written[0] == 200  # The audit log names it.
    deployment.clients[OPEN].create("/last-change")
    if mode == "mirror":
        deployment.wait_until_recorded()
    diff = deployment.user.run_job("/api/jobs/diff", {"left": OPEN.root, "right": own.root})
    deployment.job_ids.append(diff["id"])

    password = "correct horse battery"  # noqa: S105
    for name in ("gus", "tia"):
        stack.manage("users", "add", name, stdin=password)
    stack.manage("users", "add-group", "team", "tia")
    stack.manage("users", "grant", "team", "manage", "--group", "--path", own.root)
    stack.manage("users", "add-group", "staff", "gus", "tia")
    for name in ("audit.read", "identity.use", "watches.read", "health.security", "alerts.change", HISTORY_RESTRICTED):
        stack.manage("users", "grant", "staff", name, "--group")
    guest, member = (SignedInUser(f"{stack.origin}/login", name, password) for name in ("gus", "tia"))
    invited = SignedInUser(deployment.user.post("/api/invite")[1]["url"])
    token = stack.manage("users", "token", "tia").strip()
    for group in ("guests", "viewers"):  # An invite link must get none of this.
        stack.manage("users", "grant", group, "write", "--group", "--path", "/public")
        stack.manage("users", "grant", group, "audit.read", "--group")
    for link in (invited, SignedInUser(deployment.user.post("/api/invite", {"values": True})[1]["url"])):
        assert link.send("PUT", "/api/znodes?path=/public", EDIT)[0] == 403
        assert link.send("GET", "/api/audit")[0] == 403
    stack.manage("users", "revoke", "guests", "write", "--group", "--path", "/public")

    secrets = {marker for area in others for marker in area.markers("value", "password", "member")}
    # The shared caches must hold what an ordinary viewer has just read.
    at_ms = deployment.timestamps_ms[-1]
    past_topics = {"": [f"/api/recording/topic?at={at_ms}&topic=znode?path={area.root}" for area in others]}
    for user in (guest, invited, member, token):
        canary.read_endpoints(stack.origin, deployment.token, past_topics)
        assert_absent(secrets, canary.read_endpoints(stack.origin, user, past_topics)[0])
        outputs = await deployment.read_as(user, own, *others)
        assert_absent(secrets, outputs)
        assert_present(OPEN.marker("name"), outputs, "/api/find", *(() if user is token else ("children", "search")))
        if user in (guest, invited):
            assert_absent(own.markers("value", "password", "member"), outputs)
        else:
            past = ("/api/history", "/api/recording/topic") if mode == "mirror" else ()
            assert_present(own.marker("value"), outputs, "/api/data", "/api/znodes", "/api/search", *past)
            assert_present(own.marker("password"), outputs, "/api/find", "/api/search")
        if user is member:
            assert_present(own.marker("value"), outputs, "znode", "search", "/api/export", "/api/jobs/diff")

    # No count confirms a guess.
    answers = [
        (member.try_get("/api/search", q=guess, limit="1"), member.try_get("/api/find", path="/", data=guess))
        for guess in (OPEN.marker("value"), "wrong")
    ]
    assert answers[0] == answers[1]
    assert answers[0][0]["data_paths"] == [own.root]
    password = OPEN.marker("password")
    right, wrong = [await guess_password(member, guess, at_ms) for guess in (password, password[::-1])]
    assert right == wrong
    assert password in str(await guess_password(deployment.user, password[:-1], at_ms))
    assert member.send("GET", f"/api/applications/table?path={OPEN.kafka}")[0] == 403
    other_job = member.get(f"/api/jobs/{diff['id']}")["job"]
    assert (other_job.get("report"), other_job["message"]) == (None, "")

    topic = format_topic("znode", path=own.root)
    async with member.subscribe(topic) as page:
        await page.until("the value is shown", lambda: page.values.get(topic, {}).get("data"))
        stack.manage("users", "leave", "team", "tia")
        await page.until("the page is told", lambda: page.frames_of_type("hello")[-1]["readable_paths"] == [])
        assert [frame["topic"] for frame in page.frames_of_type("error")] == [topic]


@pytest.mark.ensemble
def test_context_of_a_restore_names_only_what_the_history_does(deployment: Deployment) -> None:
    """The reports of these jobs are kept, so the main test cannot make them for areas that it restricts later."""
    deployment.start_bridge(hidden=[HIDDEN], redacted=[REDACTED])
    areas = (OPEN, HIDDEN, REDACTED, UNREADABLE, HIDDEN_LATER, UNREADABLE_LATER)
    for area in areas:
        deployment.plant(area, is_unreadable=area is UNREADABLE)
        deployment.exercise(area)
    deployment.wait_until_recorded()
    deployment.clients[OPEN].set_acls(UNREADABLE_LATER.root, MARKED_ACL)
    deployment.wait_until_unreadable(UNREADABLE_LATER.root)
    deployment.write_unseen(UNREADABLE_LATER)
    deployment.clients[OPEN].set(f"{UNREADABLE_LATER.root}/{UNREADABLE_LATER.marker('unseen-name')}", b"")
    deployment.wait_until_recorded()
    at_ms = deployment.timestamps_ms[-1]

    restricted = {ACL_MARKER, HIDDEN.marker("name"), UNREADABLE.marker("name"), *UNREADABLE_LATER.markers(*UNSEEN)}
    restricted |= {marker for area in areas for marker in area.markers(*DATA)}
    outputs = deployment.read_restore_contexts(areas, at_ms)
    assert_absent(restricted, outputs)
    for area in (OPEN, REDACTED, HIDDEN_LATER, UNREADABLE_LATER):
        assert_present(area.marker("name"), outputs, "context")
    assert b"was unreadable" in outputs[f"context?path={UNREADABLE_LATER.root}"]

    deployment.stop_bridge()
    deployment.start_bridge(hidden=[HIDDEN, HIDDEN_LATER], redacted=[REDACTED])
    outputs = deployment.read_restore_contexts(areas, at_ms)
    assert_absent(restricted | HIDDEN_LATER.markers("name"), outputs)
    assert_present(OPEN.marker("name"), outputs, "context")
