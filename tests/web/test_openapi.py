"""Test the OpenAPI document and the API's validation errors."""

from __future__ import annotations

import inspect
import re
import sys
from collections import Counter
from typing import Any
from unittest import mock

import msgspec
import pytest
from ninja import Schema
from ninja.errors import ValidationError, ValidationErrorContext

from dashboard.api import api
from dashboard.api.schemas import _PROTOCOL_MESSAGES
from dashboard.core.errors import HTTP_STATUS
from dashboard.core.middleware import get_max_body_bytes
from tests.web.support import Browser, FakeHub, SignedInUser, problem


async def get_openapi(browser: Browser) -> dict[str, Any]:
    schema: dict[str, Any] = (await browser.get("/api/openapi.json")).json()
    return schema


def test_schema_names_are_unique() -> None:
    """Two schema classes with the same name would be merged in the OpenAPI document."""
    schema_classes = {
        shape
        for name, module in list(sys.modules.items())
        if name.startswith("dashboard.api.")
        for shape in vars(module).values()
        if inspect.isclass(shape) and issubclass(shape, Schema) and shape is not Schema
    }
    names = Counter(shape.__name__ for shape in schema_classes)
    assert len(names) > 30 and not [name for name, count in names.items() if count > 1]
    _, protocol_schemas = msgspec.json.schema_components(_PROTOCOL_MESSAGES, ref_template="{name}")
    assert protocol_schemas.keys() & names.keys() <= {"ErrorInfo"}, (
        "only ErrorInfo may be both an API schema and a bridge protocol message"
    )


async def test_every_operation_documents_security_and_responses(anonymous: Browser) -> None:
    schema = await get_openapi(anonymous)
    assert schema["components"]["schemas"]["ErrorResponse"]["properties"].keys() == {"problem", "current"}
    for path, operations in schema["paths"].items():
        for http_method, operation in operations.items():
            responses = operation["responses"]
            assert responses.keys() >= {str(status) for status in HTTP_STATUS.values()} - {"500"}, (
                f"{http_method} {path}"
            )
            assert "500" not in responses and operation["security"] == [{"token": []}, {"session": []}]
            successes = [response for status, response in responses.items() if status < "300"]
            assert successes and all(response.get("content") for response in successes), (
                f"{http_method} {path} has no documented response"
            )


@pytest.mark.parametrize(
    ("url", "location"),
    [
        ("/api/znodes", "path"),
        ("/api/children?path=%2F&limit=0", "limit"),
        ("/api/audit?limit=x&before=0", "limit, before"),
        ("/api/export?path=%2F&acl=perhaps", "acl"),
        ("/api/decoded?path=%2F&as=%20", "as"),
    ],
)
async def test_validation_error_identifies_the_query_parameter(operator: SignedInUser, url: str, location: str) -> None:
    response = await operator.browser.get(url)
    assert problem(response) == "bad-request"
    locations = response.json()["problem"]["message"].partition(": ")[2].removesuffix(".")
    assert set(locations.split(", ")) == set(location.split(", "))


@pytest.mark.parametrize(
    ("body", "location"),
    [
        ({"kind": "persistent"}, "path"),
        ({"path": "/a", "kind": "x"}, "kind"),
        ({"path": "/a", "more": 1}, "more"),
        ({"path": "/a", "data": {"encoding": "text"}}, "data.value"),
        ([], "the body"),
        ({"path": "/a", "acl": [{"scheme": "world"}]}, "acl.0.perms"),
    ],
)
async def test_validation_error_identifies_the_body_field(
    operator: SignedInUser, hub: FakeHub, body: Any, location: str
) -> None:
    response = await operator.post("/api/znodes", body)
    assert problem(response) == "bad-request" and not hub.calls
    assert f": {location}." in response.json()["problem"]["message"]


def build_invalid_body(shape: str, length: int) -> bytes:
    """Build a body of about ``length`` bytes that causes as many validation errors as possible."""
    keys = ",".join(f'"{number:x}":1' for number in range(length // 9))
    entries = ",".join(["1"] * (length // 4 - 100))
    return {
        "keys": f"{{{keys}}}",
        "keys in data": f'{{"path":"/a","data":{{{keys}}}}}',
        "keys in an entry": f'{{"path":"/a","acl":[{{{keys}}}]}}',
        "entries": f'{{"path":"/a","acl":[{entries}],"add":[{entries}]}}',
        "roles": f'{{"roles":{{{keys}}}}}',
    }[shape].encode()


@pytest.mark.parametrize("shape", ["keys", "keys in data", "keys in an entry", "entries", "roles"])
async def test_validation_error_count_is_bounded(operator: SignedInUser, hub: FakeHub, shape: str) -> None:
    """Validation errors are expensive to build: 150,000 of them block the event loop for a second."""
    routes = [
        (http_method, re.sub(r"{\w+}", "1", path))
        for path, operations in (await get_openapi(operator.browser))["paths"].items()
        for http_method, operation in operations.items()
        if "application/json" in operation.get("requestBody", {}).get("content", {})
    ]
    assert len(routes) > 15
    errors: list[int] = []
    build_validation_error = api.validation_error_from_error_contexts

    def count_errors(contexts: list[ValidationErrorContext]) -> ValidationError:
        errors.append(sum(context.pydantic_validation_error.error_count() for context in contexts))
        return build_validation_error(contexts)

    with mock.patch.object(api, "validation_error_from_error_contexts", count_errors):
        for http_method, url in routes:
            response = await operator.send(http_method, url, build_invalid_body(shape, get_max_body_bytes(url) - 1_000))
            assert problem(response) in ("bad-request", "too-large"), url
    assert errors and max(errors) < 15_000 and not hub.calls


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
        assert response.status_code == 400 and problem(response) == "bad-acl", url
    assert not hub.calls


def test_every_tag_has_a_description() -> None:
    schema = api.get_openapi_schema(path_prefix="/api/")
    used = {tag for methods in schema["paths"].values() for operation in methods.values() for tag in operation["tags"]}
    assert used == {tag["name"] for tag in schema["tags"]}
