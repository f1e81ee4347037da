"""Derive the route, the validation and the OpenAPI description of an endpoint from the type annotations of its view.

msgspec validates the request, so a view can take and return the structs of a bridge command:

- An argument named ``body`` is a struct that is decoded from the JSON body.
- An argument named ``query`` is a struct whose fields are query parameters.
- Any other argument is a single query parameter.
- A placeholder in the URL, such as ``{id}``, supplies the argument or the field of that name.
- Clients can neither see nor set a field that is marked `INTERNAL`.
- The docstring below a field describes it. A single parameter is described by `Meta` in its annotation.
- The return annotation describes the response, unless the route sets ``response``.
"""

import inspect
import re
from collections.abc import Awaitable, Callable, Coroutine, Iterable
from dataclasses import dataclass
from http import HTTPStatus
from typing import (
    Annotated,
    Any,
    NotRequired,
    TypedDict,
    Unpack,
    get_args,
    get_origin,
    get_type_hints,
)

import msgspec
from django.conf import settings
from django.http import HttpResponse, HttpResponseBase, HttpResponseNotAllowed, JsonResponse
from django.urls import URLPattern
from django.urls import path as url_path
from django.views.decorators.csrf import csrf_exempt
from msgspec.structs import FieldInfo, asdict

from dashboard.accounts import attempt_log, refusals
from dashboard.accounts.api_request import ApiRequest
from dashboard.api.auth import SAFE_METHODS, authenticate, require_named_cluster
from dashboard.core import errors
from dashboard.core.errors import RequestError
from dashboard.core.field_docstrings import read_field_docstrings, split_class_docstring
from zkbridge.protocol.base import INTERNAL, Message, Request
from zkbridge.protocol.calls import COMMANDS

JsonSchema = dict[str, Any]
View = Callable[..., Awaitable[object]]

# The parameters of commands that have another name in URLs.
QUERY_NAMES = {"since": "from", "until": "to", "text": "q"}

MAX_ERROR_LENGTH = 300

# The endpoints whose refusal is no refused write.
READING_POSTS = ("/api/jobs/diff", "/api/identity")

REF_TEMPLATE = "#/components/schemas/{name}"

_NO_BODY = (b"", b"{}")
_BINARY = {"type": "string", "format": "binary"}
_DONE = {
    "type": "object",
    "properties": {
        "result": {"const": "ok"},
        "partial_failure": {
            "type": "string",
            "description": "Present if the action is meant for every bridge of the cluster, and one did not get it.",
        },
    },
    "required": ["result"],
}


@dataclass(frozen=True)
class Done[ResultT: Message]:
    """The response to an action: the fields of ``result``, and ``"result": "ok"``.

    ``partial_failure`` says which bridge did not get an action that is meant for all of them.
    """

    result: ResultT
    partial_failure: str = ""

    def to_json(self) -> dict[str, Any]:
        failure = {"partial_failure": self.partial_failure} if self.partial_failure else {}
        return {"result": "ok", **msgspec.to_builtins(self.result), **failure}


@dataclass(frozen=True)
class File:
    """Describes a response that is a download or a stream. Without a ``schema``, its content is binary."""

    content_type: str
    schema: JsonSchema | None = None


class RouteOptions(TypedDict):
    summary: str
    # The HTTP status on success. Defaults to 200.
    status: NotRequired[int]
    # The type of the response or a `File`, for a view that returns an `HttpResponse` or a dictionary.
    response: NotRequired[Any]
    # Whether `require_named_cluster` applies. By default, it applies to every method but GET.
    needs_cluster: NotRequired[bool]


class Router:
    """A group of endpoints that share an OpenAPI tag and a URL prefix under /api."""

    def __init__(self, tag: str, prefix: str = "") -> None:
        self._tag = tag
        self._prefix = prefix
        self.endpoints: list[Endpoint] = []

    def get[ViewT: View](self, path: str, **options: Unpack[RouteOptions]) -> Callable[[ViewT], ViewT]:
        return self._route("GET", path, options)

    def post[ViewT: View](self, path: str, **options: Unpack[RouteOptions]) -> Callable[[ViewT], ViewT]:
        return self._route("POST", path, options)

    def put[ViewT: View](self, path: str, **options: Unpack[RouteOptions]) -> Callable[[ViewT], ViewT]:
        return self._route("PUT", path, options)

    def delete[ViewT: View](self, path: str, **options: Unpack[RouteOptions]) -> Callable[[ViewT], ViewT]:
        return self._route("DELETE", path, options)

    def _route[ViewT: View](self, method: str, path: str, options: RouteOptions) -> Callable[[ViewT], ViewT]:
        def register(view: ViewT) -> ViewT:
            self.endpoints.append(Endpoint(method, f"/api{self._prefix}{path}", self._tag, view, options))
            return view

        return register


class Endpoint:
    """The adapter between an HTTP request and a typed view."""

    def __init__(self, method: str, path: str, tag: str, view: View, options: RouteOptions) -> None:
        hints = get_type_hints(view, include_extras=True)
        resource = view.__module__.removeprefix("dashboard.api.").partition(".")[0]
        self.operation_id = f"{resource}_{view.__name__.rstrip('_')}"
        self.method = method
        # A placeholder can name one of Django's converters, as in "{int:id}". OpenAPI has only the name.
        self.route = path.removeprefix("/").replace("{", "<").replace("}", ">")
        self.path = re.sub(r"{\w+:", "{", path)
        self._tag = tag
        self._summary = options["summary"]
        self._view = view
        self._needs_cluster = options.get("needs_cluster", method not in SAFE_METHODS)
        self._status = options.get("status", 200)
        self._response = options.get("response", hints["return"])
        self._upload_types = settings.UPLOADS.get(path)
        self._path_names = frozenset(re.findall(r"(\w+)}", path))
        self._structs = {name: hints[name] for name in ("query", "body") if name in hints}
        arguments = [
            FieldInfo(
                name,
                name,
                hints[name],
                msgspec.NODEFAULT if parameter.default is parameter.empty else parameter.default,
            )
            for name, parameter in inspect.signature(view).parameters.items()
            if name not in ("request", *self._structs)
        ]
        self._argument_names = [field.name for field in arguments]
        self._body_type = _omit_fields(hints["body"], self._path_names) if "body" in hints else None
        url_fields = [
            *arguments,
            *_list_query_fields(hints.get("query", Request)),
            *(field for field in _list_public_fields(hints.get("body", Request)) if field.name in self._path_names),
        ]
        self._url_fields = {field.encode_name: field for field in url_fields}
        self._url_type = _define_struct(f"{self.operation_id}_parameters", url_fields)

    @property
    def json_types(self) -> list[Any]:
        """The types of the body and the response, as the view declares them."""
        return [self._structs.get("body"), self._response]

    async def respond(self, request: ApiRequest, path_values: dict[str, object]) -> HttpResponseBase:
        """Validate an authenticated request, and call the view."""
        if self._needs_cluster:
            await require_named_cluster(request)
        arguments = self._parse_arguments(request, path_values)
        try:
            value = await self._view(request, **arguments)
        except refusals.RefusedError as error:
            if request.method not in SAFE_METHODS and not request.path_info.startswith(READING_POSTS):
                await attempt_log.record_refusal(request, request.auth, error, is_dry_run=_is_dry_run(arguments))
            raise
        if isinstance(value, HttpResponseBase):
            return value
        content = value.to_json() if isinstance(value, Done) else msgspec.to_builtins(value)
        return JsonResponse(content, status=self._status, safe=False)

    def _parse_arguments(self, request: ApiRequest, path_values: dict[str, object]) -> dict[str, Any]:
        """Return the arguments of the view, or raise `RequestError`."""
        try:
            url_values = self._read_query(request) | path_values
            values = asdict(msgspec.convert(url_values, self._url_type, strict=False))
            if self._body_type is not None:
                values |= asdict(msgspec.json.decode(request.body.decode() or "{}", type=self._body_type))
            elif request.method not in SAFE_METHODS and not self._upload_types and request.body.strip() not in _NO_BODY:
                raise _bad_request("This endpoint does not accept a body.")
        except msgspec.ValidationError as error:
            raise _explain_invalid_request(error) from None
        except ValueError, RecursionError:
            raise _bad_request("The body is not JSON, contains invalid Unicode, or is nested too deeply.") from None
        arguments = {name: values[name] for name in self._argument_names}
        for name, struct in self._structs.items():
            arguments[name] = struct(**{field: values[field] for field in struct.__struct_fields__ if field in values})
        return arguments

    def _read_query(self, request: ApiRequest) -> dict[str, Any]:
        """Return the query parameters. A write rejects those that it would otherwise ignore."""
        is_write = request.method not in SAFE_METHODS
        query: dict[str, Any] = {}
        for name, values in request.GET.lists():
            if name not in self._url_fields or name in self._path_names:
                if is_write:
                    raise _bad_request(f"Unknown query parameter {name[:60]!r}.")
            elif _is_list(self._url_fields[name].type):
                query[name] = values
            elif is_write and len(values) > 1:
                raise _bad_request(f"The query parameter {name!r} is given more than once.")
            else:
                query[name] = values[-1]
        return query

    def describe(self, definitions: dict[str, JsonSchema]) -> JsonSchema:
        """Return the OpenAPI operation, and add the schemas that it refers to to ``definitions``."""
        response = get_args(self._response)[0] if get_origin(self._response) is Done else self._response
        types = [self._url_type, self._body_type, None if isinstance(response, File) else response]
        (_, body_schema, response_schema), components = msgspec.json.schema_components(types, ref_template=REF_TEMPLATE)
        url_schema = components.pop(self._url_type.__name__)
        for struct in self._structs.values():
            _describe_fields(url_schema, self._url_type, read_field_docstrings(struct))
        for name, component in components.items():
            if definitions.setdefault(name, component) != component:
                raise TypeError(f"The API has two different types named {name}.")
        content_type = "application/json"
        if isinstance(self._response, File):
            content_type, response_schema = self._response.content_type, self._response.schema or _BINARY
        elif get_origin(self._response) is Done:
            response_schema = {"allOf": [response_schema, _DONE]}
        response_types = [content_type]
        if response_schema is _BINARY:  # openapi-python-client drops a response whose type it does not know.
            response_types.append("application/octet-stream")
        success = {
            "description": HTTPStatus(self._status).phrase,
            "content": {name: {"schema": response_schema} for name in response_types},
        }
        operation: JsonSchema = {
            "operationId": self.operation_id,
            "summary": self._summary,
            "tags": [self._tag],
            "parameters": [self._describe_parameter(*item) for item in url_schema["properties"].items()],
            "responses": {self._status: success},
        }
        if description := inspect.getdoc(self._view):
            operation["description"] = description
        if self._upload_types:
            content = {content_type: {"schema": _BINARY} for content_type in self._upload_types}
            operation["requestBody"] = {"content": content, "required": True}
        elif self._body_type is not None:
            is_required = any(field.required for field in msgspec.structs.fields(self._body_type))
            operation["requestBody"] = {
                "content": {"application/json": {"schema": body_schema}},
                "required": is_required,
            }
        return operation

    def _describe_parameter(self, name: str, schema: JsonSchema) -> JsonSchema:
        in_path = name in self._path_names
        is_required = in_path or self._url_fields[name].required
        parameter = {"in": "path" if in_path else "query", "name": name, "schema": schema, "required": is_required}
        if "description" in schema:
            parameter["description"] = schema["description"]
        return parameter


def build_urlpatterns(endpoints: Iterable[Endpoint]) -> list[URLPattern]:
    """Return one pattern for each path, in the order of the endpoints."""
    routes: dict[str, dict[str, Endpoint]] = {}
    for endpoint in endpoints:
        routes.setdefault(endpoint.route, {})[endpoint.method] = endpoint
    return [url_path(route, _build_view(endpoints_by_method)) for route, endpoints_by_method in routes.items()]


def _build_view(endpoints_by_method: dict[str, Endpoint]) -> Callable[..., Coroutine[Any, Any, HttpResponseBase]]:
    @csrf_exempt  # `authenticate` checks the session's token, which a request with an API token does not need.
    async def view(request: ApiRequest, **path_values: object) -> HttpResponseBase:
        endpoint = endpoints_by_method.get(request.method or "")
        if endpoint is None:
            return HttpResponseNotAllowed(endpoints_by_method)
        try:
            request.auth = await authenticate(request)
            return await endpoint.respond(request, path_values)
        except RequestError as error:
            return _render_error(error)

    return view


def _render_error(error: RequestError) -> HttpResponse:
    response = errors.json_response(error.info, **error.details)
    if error.info.code == "not-authenticated":
        response["WWW-Authenticate"] = "Bearer"
    if error.retry_after_seconds:
        response["Retry-After"] = str(error.retry_after_seconds)
    return response


def describe_structs(definitions: dict[str, JsonSchema], annotations: list[Any]) -> None:
    """Add the docstrings of the structs in these types, at any depth, to the structs' schemas in ``definitions``."""
    remaining = dict(definitions)
    while annotations:
        annotation = annotations.pop()
        annotations += get_args(annotation)
        is_struct = inspect.isclass(annotation) and issubclass(annotation, msgspec.Struct)
        if is_struct and (schema := remaining.pop(annotation.__name__, None)):
            annotations += [field.type for field in msgspec.structs.fields(annotation)]
            _describe_fields(schema, annotation, read_field_docstrings(annotation))
            if annotation.__doc__:
                schema["description"], _ = split_class_docstring(annotation)


def _describe_fields(schema: JsonSchema, struct: type[msgspec.Struct], descriptions: dict[str, str]) -> None:
    """Add ``descriptions``, which are keyed by the fields' names in Python, to the properties of ``schema``."""
    for field in msgspec.structs.fields(struct):
        if field.name in descriptions and field.encode_name in schema["properties"]:
            schema["properties"][field.encode_name]["description"] = descriptions[field.name]


def _is_dry_run(arguments: dict[str, Any]) -> bool:
    """A single write has ``dry_run`` as an argument of its view, and a job has it in its body or its query."""
    return arguments.get("dry_run", False) or any(getattr(value, "dry_run", False) for value in arguments.values())


def _is_list(annotation: object) -> bool:
    return get_origin(get_args(annotation)[0] if get_origin(annotation) is Annotated else annotation) is list


def _list_public_fields(struct: type[msgspec.Struct]) -> list[FieldInfo]:
    return [field for field in msgspec.structs.fields(struct) if INTERNAL not in get_args(field.type)]


def _list_query_fields(struct: type[msgspec.Struct]) -> list[FieldInfo]:
    names = QUERY_NAMES if any(command.params is struct for command in COMMANDS.values()) else {}
    return [
        msgspec.structs.replace(field, encode_name=names.get(field.name, field.encode_name))
        for field in _list_public_fields(struct)
    ]


def _omit_fields(struct: type[msgspec.Struct], names: frozenset[str]) -> type[msgspec.Struct]:
    """Return ``struct`` without its internal fields and those in ``names``."""
    fields = [field for field in _list_public_fields(struct) if field.name not in names]
    return _define_struct(struct.__name__, fields, struct.__doc__)


def _define_struct(name: str, fields: Iterable[FieldInfo], doc: str | None = None) -> type[msgspec.Struct]:
    definitions = [
        (
            field.name,
            field.type,
            msgspec.field(name=field.encode_name, default=field.default, default_factory=field.default_factory),  # type: ignore[call-overload]
        )
        for field in fields
    ]
    return msgspec.defstruct(name, definitions, namespace={"__doc__": doc}, kw_only=True, forbid_unknown_fields=True)


def _explain_invalid_request(error: msgspec.ValidationError) -> RequestError:
    text = str(error)[:MAX_ERROR_LENGTH]
    if too_long := re.fullmatch(r"Expected `(str|array)` of length <= (\d+) - at `\$\.(.+)`", text):
        unit = "characters" if too_long[1] == "str" else "items"
        subject = "The pattern" if too_long[3] == "pattern" else f"The value of '{too_long[3]}'"
        message = f"{subject} is too long. The limit is {int(too_long[2]):,} {unit}."
        return RequestError(errors.make_error("bad-request", message))
    return _bad_request(f"The request is not valid: {text}.")


def _bad_request(message: str) -> RequestError:
    return RequestError(errors.make_error("bad-request", message, "See /api/docs for the parameters."))
