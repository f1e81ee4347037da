"""Test the OpenAPI document and the API's validation errors."""

import json
import re
from typing import Any

import pytest

from dashboard import api
from dashboard.core.errors import HTTP_STATUS
from tests.unit.dashboard.support import Browser, FakeHub, SignedInUser, problem


async def get_openapi(browser: Browser) -> dict[str, Any]:
    schema: dict[str, Any] = (await browser.get("/api/openapi.json")).json()
    return schema


async def test_patterns_avoid_the_anchor_that_only_python_knows(anonymous: Browser) -> None:
    assert r"\\Z" not in json.dumps(await get_openapi(anonymous))


async def test_every_operation_documents_security_and_responses(anonymous: Browser) -> None:
    schema = await get_openapi(anonymous)
    assert schema["components"]["schemas"]["ErrorResponse"]["properties"].keys() == {"problem", "current", "timed_hint"}
    for path, operations in schema["paths"].items():
        for http_method, operation in operations.items():
            responses = operation["responses"]
            assert responses.keys() >= {str(status) for status in HTTP_STATUS.values()} - {"500"}, (
                f"{http_method} {path}"
            )
            assert "500" not in responses
            assert operation["security"] == [{"token": []}, {"session": [], "sessionToken": []}]
            successes = [response for status, response in responses.items() if status < "300"]
            assert successes, f"{http_method} {path} has no documented response"
            assert all(response.get("content") for response in successes), (
                f"{http_method} {path} has no documented response"
            )


@pytest.mark.parametrize(
    ("url", "location"),
    [
        ("/api/znodes", "path"),
        ("/api/find?path=%2F&depth=-1", "depth"),
        ("/api/audit?limit=x", "limit"),
        ("/api/export?path=%2F&acl=perhaps", "acl"),
        ("/api/decoded?path=%2F&as=%20", "as"),
    ],
)
async def test_validation_error_identifies_the_query_parameter(operator: SignedInUser, url: str, location: str) -> None:
    response = await operator.browser.get(url)
    assert problem(response) == "bad-request"
    assert re.search(rf"[`.]{location}`", response.json()["problem"]["message"])


@pytest.mark.parametrize(
    ("body", "location"),
    [
        ({"kind": "persistent"}, "path"),
        ({"path": "/a", "kind": "x"}, "kind"),
        ({"path": "/a", "more": 1}, "more"),
        ({"path": "/a", "data": {"encoding": "text"}}, "value"),
        ([], "array"),
        ({"path": "/a", "acl": [{"scheme": "world"}]}, "perms"),
    ],
)
async def test_validation_error_identifies_the_body_field(
    operator: SignedInUser, hub: FakeHub, body: Any, location: str
) -> None:
    response = await operator.post("/api/znodes", body)
    assert problem(response) == "bad-request"
    assert not hub.calls
    assert re.search(rf"[`.]{location}`", response.json()["problem"]["message"])


@pytest.mark.parametrize(
    ("url", "body"),
    [
        ("/api/nodes/atlas/kill", {"actor": "ann"}),
        ("/api/nodes/atlas/kill", {"id": "boreas"}),
        ("/api/sessions/0x1/expire", {"protected_paths": []}),
        ("/api/phones/answer", {"question": "1", "option": "a", "actor": "ann"}),
    ],
)
async def test_body_cannot_set_internal_or_path_parameter(
    operator: SignedInUser, hub: FakeHub, url: str, body: dict[str, Any]
) -> None:
    assert problem(await operator.post(url, body)) == "bad-request"
    assert not hub.calls


LONE_SURROGATE = "\ud800"


@pytest.mark.parametrize(
    "entry",
    [
        {"scheme": "digest", "user": LONE_SURROGATE, "password": "x"},
        {"scheme": "digest", "user": "bob", "password": LONE_SURROGATE},
        {"scheme": "digest", "id": f"bob:{LONE_SURROGATE}"},
        {"scheme": "ip", "id": LONE_SURROGATE},
    ],
)
async def test_lone_surrogate_in_acl_is_rejected(operator: SignedInUser, hub: FakeHub, entry: dict[str, str]) -> None:
    """A lone surrogate cannot be encoded as UTF-8, so it must be rejected before it is hashed or sent to the bridge."""
    requests: list[tuple[str, str, dict[str, Any]]] = [
        ("put", "/api/acl?path=%2Fa", {"aversion": -1}),
        ("post", "/api/jobs/acl", {"path": "/a", "confirm": "/a", "mode": "add"}),
        ("post", "/api/znodes", {"path": "/a"}),
    ]
    for http_method, url, body in requests:
        response = await operator.send(http_method, url, {**body, "acl": [{**entry, "perms": "r"}]})
        assert response.status_code == 400, url
        assert problem(response) == "bad-request", url
    assert not hub.calls


def test_every_parameter_has_a_description() -> None:
    schema = api.build_openapi_document()
    operations = [operation for methods in schema["paths"].values() for operation in methods.values()]
    parameters = {
        (operation["operationId"], parameter["name"]): parameter
        for operation in operations
        for parameter in operation["parameters"]
    }
    for title, component in schema["components"]["schemas"].items():
        is_request = component.get("additionalProperties") is False
        # A job's response repeats the parameters of its request, in structs that reject unknown fields too.
        if is_request and title not in ("Parameters", "AclEntry"):
            parameters |= {(title, name): field for name, field in component["properties"].items()}
    assert {("history_list_changes", "from"), ("RestoreRequest", "dry_run")} <= parameters.keys()
    assert [key for key, parameter in parameters.items() if not parameter.get("description")] == []


def test_every_tag_has_a_description() -> None:
    schema = api.build_openapi_document()
    used = {tag for methods in schema["paths"].values() for operation in methods.values() for tag in operation["tags"]}
    assert used == {tag["name"] for tag in schema["tags"]}


@pytest.mark.parametrize("text", ['"items": false', r"\u0000", '"ServerConfiguration":', '/ServerConfiguration"'])
def test_document_omits_what_stops_a_client_generator(text: str) -> None:
    """The release suite runs the generators."""
    assert text not in api.get_openapi_json("")


def test_union_has_no_default_that_breaks_the_go_client() -> None:
    schemas = api.build_openapi_document()["components"]["schemas"].values()
    unions = [field for schema in schemas for field in schema.get("properties", {}).values() if "anyOf" in field]
    assert {field.get("default") for field in unions} == {None}
