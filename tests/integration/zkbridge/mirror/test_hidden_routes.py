"""Test that every API route that takes a path treats a hidden znode like a missing one.

The tests use a real ensemble and real processes, and wait for jobs to finish.
"""

import io
import json
import re
from collections.abc import Iterator
from typing import Any
from urllib.parse import quote
from urllib.request import Request
from zipfile import is_zipfile

import pytest

from dashboard import api
from tests.support.ensemble import RunningEnsemble
from tests.support.fetching import fetch
from tests.support.polling import wait_for
from tests.support.stack import Stack
from tests.support.zip_files import make_zip, read_zip
from zkbridge.protocol.calls import PERMISSIONS

pytestmark = pytest.mark.ensemble

# The two paths have the same length, because some error messages include the length of the path.
HIDDEN_PATH = "/app/hush"
MISSING_PATH = "/app/miss"

SECRET = "opensesame"  # noqa: S105
WRONG_GUESS = "opensesawe"

OPEN_ACL = [{"scheme": "world", "id": "anyone", "perms": "cdrwa"}]
MASKED_ACL = [{"scheme": "digest", "id": "bob:•••", "perms": "r"}]
TEXT_DATA = {"encoding": "text", "value": "hi"}
EXPORT_RECORDS = (
    {
        "zooscope": "export",
        "format": 2,
        "path": "/x",
        "cluster": "c",
        "at": "2026-11-26T10:00:00Z",
        "zxid": "0x1",
        "acl": False,
    },
    {"path": "", "text": "x"},
    {"end": True, "znodes": 1},
)
ZIP = make_zip({"b": b"x"})
EXPORT = "".join(json.dumps(record) + "\n" for record in EXPORT_RECORDS)

ApiRequest = tuple[str, str, Any]


def requests_for(path: str) -> list[ApiRequest]:
    """Return the method, URL and body of every request that can refer to ``path``."""
    quoted = quote(path, safe="")
    job_target = {"path": path, "confirm": path}
    return [
        # The answer says whether the setting lists the path, so use the setting that lists neither of the two.
        ("POST", "/api/health/missing-paths/confirm", {"setting": "redacted", "path": path}),
        *(
            ("GET", f"/api/{endpoint}?path={quoted}", None)
            for endpoint in (
                "znodes",
                "znodes/poll",
                "applications/poll",
                "sessions",
                "acl",
                "data",
                "find",
                "decoded",
                "subtree",
                "subtree/acls",
                "export",
                "download",
                "download/private",
                "events",
                "history",
                "history/sessions",
                "history/stream",
            )
        ),
        ("GET", f"/api/find?path=/app&after={quoted}&pattern=b", None),
        ("GET", f"/api/find?path={quoted}&data=hushed", None),
        ("GET", f"/api/data?path={quoted}&before=0xffffffff", None),
        ("POST", "/api/znodes", {"path": f"{path}/new", "data": TEXT_DATA}),
        ("POST", "/api/znodes", {"path": f"{path}/new-", "sequential": True}),
        ("POST", "/api/znodes", {"path": f"{path}/", "sequential": True}),
        ("PUT", f"/api/znodes?path={quoted}", {"data": TEXT_DATA, "version": 0}),
        ("PUT", f"/api/znodes?path={quoted}", {"data": TEXT_DATA, "version": -1}),
        ("DELETE", f"/api/znodes?path={quoted}&version=0", None),
        ("DELETE", f"/api/znodes?path={quoted}&version=7", None),
        ("POST", "/api/identity", {"path": path, "user": "eve", "password": "secret"}),
        ("PUT", f"/api/acl?path={quoted}", {"acl": OPEN_ACL, "aversion": 0}),
        ("PUT", f"/api/acl?path={quoted}", {"acl": MASKED_ACL, "aversion": 0}),
        ("POST", "/api/decode", {"data": TEXT_DATA, "path": path}),
        ("GET", f"/api/recording/file?path={quoted}&from=0&to=9999999999999", None),
        ("POST", "/api/jobs/delete", job_target),
        ("POST", "/api/jobs/delete-filtered", {"path": path, "pattern": "*", "dry_run": True}),
        ("POST", f"/api/jobs/upload?path={quoted}&delete_extra=true&dry_run=true", ZIP),
        ("POST", "/api/jobs/acl", {**job_target, "acl": OPEN_ACL, "mode": "add"}),
        ("POST", "/api/jobs/acl", {**job_target, "acl": MASKED_ACL, "mode": "add"}),
        ("POST", "/api/jobs/copy", {"path": path, "to": "/copy"}),
        ("POST", "/api/jobs/copy", {"path": "/else", "to": f"{path}/copy"}),
        ("POST", "/api/jobs/move", {**job_target, "to": "/moved"}),
        ("POST", "/api/jobs/move", {"path": "/else", "confirm": "/else", "to": f"{path}/moved"}),
        ("POST", "/api/jobs/diff", {"left": path, "right": "/else"}),
        ("POST", "/api/jobs/diff", {"left": "/else", "right": path}),
        ("POST", f"/api/jobs/diff-file?path={quoted}", EXPORT),
        ("POST", f"/api/jobs/import?path={quoted}%2Fnew", EXPORT),
        ("POST", f"/api/jobs/import?path={quoted}%2Fnew&dry_run=true", EXPORT),
        ("POST", f"/api/jobs/import?path={quoted}&dry_run=true", EXPORT),
        ("POST", "/api/jobs/restore", {"path": path, "before": "0xffffffff", "dry_run": True}),
        ("POST", "/api/jobs/diff-history", {"path": path, "from": 0, "to": 1}),
        ("GET", f"/api/history/diff?path={quoted}&from=0&to=1", None),
        *(
            ("GET", f"/api/recording/topic?at=1&topic={endpoint}%3Fpath%3D{quote(quoted, safe='')}", None)
            for endpoint in ("znode", "children")
        ),
        ("GET", f"/api/applications/table?path={quoted}", None),
        ("GET", f"/api/watches?path={quoted}", None),
        ("GET", f"/api/usage?path={quoted}&scan=true", None),
        ("GET", f"/api/audit?path={quoted}", None),
        ("GET", f"/api/audit.csv?path={quoted}", None),
        ("GET", f"/api/audit.json?path={quoted}", None),
    ]


class TokenClient:
    def __init__(self, stack: Stack, *scopes: str) -> None:
        self.origin = stack.origin
        self._token = stack.create_token("a", scopes)

    def send(self, method: str, url: str, body: Any = None) -> tuple[int, str]:
        """Send a request, and return the status and body of the response.

        If the request starts a job, wait until the job finishes and return its final state as the body. A job that
        writes is preceded by its dry run, and then the body has both.
        """
        if not re.match("/api/jobs/(delete|copy|move|acl|import)", url) or "dry_run" in f"{url}{body}":
            return self._send_once(method, url, body)

        def send_with(name: str, value: str | bool) -> tuple[int, str]:
            if isinstance(body, dict):
                return self._send_once(method, url, body | {name: value})
            return self._send_once(method, f"{url}&{name}={str(value).lower()}", body)

        status, text = send_with("dry_run", True)
        if status != 202:
            return status, text
        return status, text + send_with("dry_run_id", json.loads(text)["job"]["id"])[1]

    def _send_once(self, method: str, url: str, body: Any) -> tuple[int, str]:
        request = Request(self.origin + url, method=method)
        request.add_header("Authorization", f"Bearer {self._token}")
        if isinstance(body, bytes):
            request.data = body
            request.add_header("Content-Type", "application/zip")
        elif body is not None:
            request.data = (body if isinstance(body, str) else json.dumps(body)).encode()
            kind = "application/x-ndjson" if isinstance(body, str) else "application/json"
            request.add_header("Content-Type", kind)
        status, content = fetch(request)
        text = repr(read_zip(content)) if is_zipfile(io.BytesIO(content)) else content.decode()
        return (status, self._wait_for_job(json.loads(text)["job"]["id"])) if status == 202 else (status, text)

    def _wait_for_job(self, job_id: str) -> str:
        wait_for("the job finishes", lambda: '"running"' not in self.send("GET", f"/api/jobs/{job_id}")[1])
        return self.send("GET", f"/api/jobs/{job_id}")[1]


def normalize(text: str, path: str) -> str:
    """Remove timestamps and IDs from a response, and replace ``path`` with a placeholder."""
    text = re.sub(r"\d{4}-\d\d-\d\dT[\d:.]+(\+00:00|Z)|0x[0-9a-f]+", "…", text)
    text = re.sub(r'"(id|dry_run_id|at|started_at|ended_at|expires_at|sha256|row|ticket)": ("[^"]*"|[\d.]+)', "…", text)
    text = text.replace(path, "/X").replace(quote(path, safe=""), "/X")
    return re.sub(rf"\b{path.rpartition('/')[2]}\b", "X", text)


@pytest.fixture(scope="module")
def stack(shared_ensemble: RunningEnsemble) -> Iterator[Stack]:
    """Start a bridge and a web process that all tests share. Tests must not change the hidden or redacted znodes."""
    shared_ensemble.clear()
    with Stack(
        shared_ensemble.hosts,
        ZOOSCOPE_HIDDEN=HIDDEN_PATH,
        ZOOSCOPE_REDACTED="/keys",
        ZOOSCOPE_PROTECTED=f"{HIDDEN_PATH}/b",
    ) as stack:
        stack.sign_in()  # The first visit creates the user.
        stack.manage("users", "role", "operator", "admin")
        with shared_ensemble.client() as client:
            for path, data in (
                (HIDDEN_PATH, "hushed"),
                (f"{HIDDEN_PATH}/b", "hushed"),
                ("/else", "x"),
                ("/keys/one", SECRET),
            ):
                client.create(path, data.encode(), makepath=True)
        yield stack


@pytest.fixture(scope="module")
def admin(stack: Stack) -> TokenClient:
    """A client with every permission."""
    client = TokenClient(stack, *PERMISSIONS)
    wait_for("the bridge has read /keys", lambda: '/one"' in client.send("GET", "/api/find?path=%2Fkeys")[1])
    return client


def routes_with_path() -> set[tuple[str, str]]:
    """Return every route that takes a znode path, according to the OpenAPI schema."""
    schema = json.loads(api.get_openapi_json(""))
    routes: set[tuple[str, str]] = set()
    for url, operations in schema["paths"].items():
        for method, operation in operations.items():
            names = {parameter["name"] for parameter in operation.get("parameters", ())}
            for content in operation.get("requestBody", {}).get("content", {}).values():
                reference = content["schema"].get("$ref", "").rpartition("/")[2]
                names |= schema["components"]["schemas"].get(reference, {}).get("properties", {}).keys()
            # In links and time ranges, "to" is not a path.
            destination_names = {"to"} if "from" not in names and not url.startswith("/api/links") else set()
            if names & {"path", "left", "right", "topic", *destination_names}:
                routes.add((method.upper(), url))
    return routes


def test_every_route_with_path_is_covered() -> None:
    covered = {(method, url.partition("?")[0]) for method, url, _ in requests_for("/a")}
    assert covered == routes_with_path(), "requests_for() must cover exactly the routes that take a path"


@pytest.mark.thorough
def test_hidden_and_missing_znodes_get_identical_responses(
    admin: TokenClient, shared_ensemble: RunningEnsemble
) -> None:
    with shared_ensemble.client() as client:
        for path in ("/copy", "/moved"):  # Another test may have left these behind.
            if client.exists(path):
                client.delete(path, recursive=True)
    for suffix in ("", "/b"):
        for hidden, missing in zip(
            requests_for(HIDDEN_PATH + suffix), requests_for(MISSING_PATH + suffix), strict=True
        ):
            method, url, _ = hidden
            if "audit" in url or (suffix and url.startswith("/api/jobs")):
                continue
            hidden_status, hidden_text = admin.send(*hidden)
            missing_status, missing_text = admin.send(*missing)
            context = f"{method} {url}: {hidden_status} {hidden_text}"
            assert hidden_status == missing_status, context
            assert normalize(hidden_text, HIDDEN_PATH) == normalize(missing_text, MISSING_PATH), context
    # The audit log records the requests for both paths, but must not reveal the hidden path, even to an admin.
    for method, url, _ in requests_for(HIDDEN_PATH):
        if "audit" in url:
            status, text = admin.send(method, url)
            assert status == 200
            assert HIDDEN_PATH not in text
            assert HIDDEN_PATH not in admin.send(method, url.partition("?")[0])[1]
    with shared_ensemble.client() as client:
        client.sync("/")
        assert client.get(HIDDEN_PATH)[0] == client.get(f"{HIDDEN_PATH}/b")[0] == b"hushed"
        assert sorted(client.get_children("/app")) == ["hush"]
        assert client.get(HIDDEN_PATH)[1].version == 0
        assert {"/copy", "/moved"}.isdisjoint(f"/{name}" for name in client.get_children("/"))


@pytest.mark.thorough
def test_creating_hidden_path_is_rejected(stack: Stack, admin: TokenClient, shared_ensemble: RunningEnsemble) -> None:
    """The rejection reveals that the path is reserved, but not its contents."""
    for url, body in (
        ("/api/znodes", {"path": HIDDEN_PATH}),
        ("/api/znodes", {"path": f"{HIDDEN_PATH}/c/d", "parents": True}),
        ("/api/jobs/copy", {"path": "/else", "to": HIDDEN_PATH, "existing": "overwrite"}),
        ("/api/jobs/move", {"path": "/else", "confirm": "/else", "to": HIDDEN_PATH}),
        (f"/api/jobs/import?path={quote(HIDDEN_PATH)}&existing=overwrite", EXPORT),
    ):
        status, text = admin.send("POST", url, body)
        assert "not-permitted" in text, f"{url}: {status} {text}"
        assert "hushed" not in text, f"{url}: {status} {text}"
    with shared_ensemble.client() as client:
        client.sync("/")
        assert client.get(HIDDEN_PATH)[0] == b"hushed"
        assert client.get_children(HIDDEN_PATH) == ["b"]
        assert client.exists("/else")


@pytest.mark.thorough
def test_redacted_data_is_never_returned(stack: Stack, admin: TokenClient, shared_ensemble: RunningEnsemble) -> None:
    texts = []
    for method, url, body in requests_for("/keys/one"):
        if method == "GET" or url.startswith(
            ("/api/jobs/c", "/api/jobs/move", "/api/jobs/import", "/api/jobs/restore")
        ):
            texts.append(admin.send(method, url, body)[1])
    texts.append(admin.send("PUT", "/api/znodes?path=/keys/one", {"data": TEXT_DATA, "version": 9})[1])
    assert not [text for text in texts if SECRET in text or "b3BlbnNlc2FtZQ" in text]
    assert "redacted" in texts[0]
    assert '"length": 10' in texts[0]
    # A diff against a file that contains a guess of the secret must not reveal whether the guess is right.
    guesses = [
        admin.send("POST", "/api/jobs/diff-file?path=/keys/one", EXPORT.replace('"x"}', f'"{guess}"}}'))[1]
        for guess in (SECRET, WRONG_GUESS)
    ]
    assert normalize(guesses[0], "/-") == normalize(guesses[1], "/-")
    assert '"unreadable"' in guesses[0]
    with shared_ensemble.client() as client:
        client.sync("/")
        assert not client.exists("/moved")
        assert client.get("/keys/one")[0] == SECRET.encode()
        assert not client.exists("/copy") or client.get("/copy")[0] != SECRET.encode()
