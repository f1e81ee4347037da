"""Find a running Zooscope, and send requests to its REST API."""

import contextlib
import functools
import ipaddress
import os
import re
import shlex
import socket
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, BinaryIO, NamedTuple
from urllib.parse import quote, unquote, urlencode
lazy from urllib.request import getproxies_environment, proxy_bypass_environment  # type: ignore[attr-defined]

import click
import msgspec
import urllib3

from dashboard.core import state_dir
from dashboard.paths import get_home, get_selected_state_dir
from zkbridge.common.abbreviation import escape_invisible
from zkbridge.common.cluster_names import ClusterChoiceError, resolve_name
from zkbridge.launcher import run_dir
lazy from dashboard.cli import error_wording

Json = dict[str, Any]

# The web process waits up to 60 s for its slowest query.
TIMEOUT = urllib3.Timeout(connect=10, read=90)

# These endpoints change nothing, although they use POST.
READ_ONLY_POSTS = ("/decode", "/decode-batch", "/jobs/diff", "/jobs/diff-file", "/jobs/diff-history")

CLUSTER_URL_SUFFIX = re.compile(r"/c/([^/]+)$")

OUTAGE_CODES = ("not-live", "no-tree")

GUIDE = "'zooscope docs command-line'"


class ApiError(click.ClickException):
    """A request failed. ``code`` is the error code of the API."""

    def __init__(self, code: str, message: str, hint: str = "") -> None:
        super().__init__(escape_invisible(f"{message} {hint}".rstrip()))
        self.code = code


class Connection(NamedTuple):
    url: str
    token: str
    is_local: bool = False


def find_connection(environ: Mapping[str, str]) -> Connection:
    """Return the connection that the variables describe, or else a connection to the instance on this machine."""
    url, token, file = (environ.get(f"ZOOSCOPE_{name}", "").strip() for name in ("URL", "TOKEN", "CONNECTION_FILE"))
    url = url.rstrip("/")
    if token and url:
        return Connection(url, token)
    if token:
        raise click.ClickException("ZOOSCOPE_TOKEN also requires ZOOSCOPE_URL.")
    path = Path(file) if file else _find_local_instance(environ) / state_dir.CONNECTION_FILE
    try:
        connection = Connection(*state_dir.read_connection(path), is_local=not file)
    except (OSError, ValueError) as error:
        raise click.ClickException(f"Cannot read {path}: {getattr(error, 'strerror', error)}. See {GUIDE}.") from None
    # The variable is also a server's own setting. It must not be ignored if it names another instance.
    if url and url not in (connection.url, state_dir.read_origin(path.parent)):
        raise click.ClickException(f"ZOOSCOPE_URL is {url}, but {path} is for {connection.url}. Set ZOOSCOPE_TOKEN.")
    return connection


def _find_local_instance(environ: Mapping[str, str]) -> Path:
    selected = get_selected_state_dir(environ)
    candidates = [selected] if selected else run_dir.find_web_dirs(get_home(environ))[0]
    # Ignore stopped instances. Another user's program could have taken the port, and would receive the token.
    running = list(filter(run_dir.is_in_use, candidates))
    if not running:
        raise click.ClickException(
            f"No Zooscope is running in {selected or get_home(environ)}. Start one with 'zooscope serve', or set "
            f"ZOOSCOPE_URL and ZOOSCOPE_TOKEN. See {GUIDE}."
        )
    if len(running) > 1:
        choices = "".join(
            f"\n  export ZOOSCOPE_STATE_DIR={shlex.quote(str(path))}  # {state_dir.read_origin(path)}"
            for path in running
        )
        raise click.ClickException(f"Found several running Zooscope instances. Select one with:{choices}")
    return running[0]


def find_proxy(url: urllib3.util.Url) -> str:
    """Return the proxy that ``HTTPS_PROXY``, ``HTTP_PROXY`` and ``NO_PROXY`` select, or ''. Loopback has none."""
    if f"{url.scheme}_proxy" not in map(str.lower, os.environ):
        return ""  # This saves the import of urllib.request.
    host = (url.host or "").strip("[]").removesuffix(".")
    address = None
    with contextlib.suppress(OSError, UnicodeError):  # Unlike `ipaddress`, this knows short forms such as 127.1.
        address = ipaddress.ip_address(socket.getaddrinfo(host, None, flags=socket.AI_NUMERICHOST)[0][4][0])
    if f".{host}".endswith(".localhost") or (address is not None and (address.is_loopback or address.is_unspecified)):
        return ""
    proxies = getproxies_environment()
    host_and_port = f"{host}:{url.port or (443 if url.scheme == 'https' else 80)}"
    for exemption in map(str.strip, proxies.get("no", "").split(",")):
        if proxy_bypass_environment(host_and_port, {"no": exemption.removeprefix("*.")}):
            return ""
        with contextlib.suppress(ValueError):  # Unlike curl, urllib knows no networks, such as 10.0.0.0/8.
            if address is not None and address in ipaddress.ip_network(exemption.strip("[]"), strict=False):
                return ""
    return proxies.get(str(url.scheme), "")


def _parse_http_url(text: str) -> urllib3.util.Url | None:
    with contextlib.suppress(urllib3.exceptions.LocationParseError):
        url = urllib3.util.parse_url(text)
        if url.scheme in ("http", "https") and url.host:
            return url
    return None


def _create_proxy_pool(proxy: str, variable: str) -> urllib3.ProxyManager:
    url = _parse_http_url(proxy if "://" in proxy else f"http://{proxy}")
    if url is None or url.request_uri != "/":  # The message omits the value, which can have a password.
        raise click.ClickException(f"{variable} must be like http://proxy:3128, with any login percent-encoded.")
    login = unquote(url.auth, "latin-1") if url.auth else None  # urllib3 encodes it as Latin-1 again.
    headers = urllib3.make_headers(proxy_basic_auth=login)
    return urllib3.ProxyManager(f"{url.scheme}://{url.netloc}", proxy_headers=headers, timeout=TIMEOUT, retries=False)


class Api:
    """The REST API of one cluster, or of the default cluster if ``cluster`` is empty.

    Parameters that are None or empty are omitted. Requests are never retried, and raise `ApiError` on failure.

    Args:
        cluster: A name or a title. The attribute is always the name.
    """

    def __init__(self, cluster: str) -> None:
        self.cluster = cluster
        self._connection = find_connection(os.environ)
        url = _parse_http_url(self._connection.url)
        if url is None or not re.fullmatch(r"https?://\S+", self._connection.url):
            raise click.ClickException(
                f"Zooscope's URL must be a valid http:// or https:// URL: {self._connection.url}"
            )
        if not re.fullmatch(r"[\w-]+", self._connection.token, re.ASCII):
            raise click.ClickException("The API token contains invalid characters.")
        self.url = self._connection.url
        self._pool = urllib3.PoolManager(timeout=TIMEOUT, retries=False)
        self._route = ""
        if not self._connection.is_local and (proxy := find_proxy(url)):
            variable = f"{url.scheme}_proxy".upper()
            self._pool = _create_proxy_pool(proxy, variable)
            self._route = f" through the proxy in {variable}"
        if cluster:
            self.cluster = self.resolve(cluster)
            self.url = f"{CLUSTER_URL_SUFFIX.sub('', self.url)}/c/{quote(self.cluster, safe='')}"

    @functools.cached_property
    def titles(self) -> dict[str, str]:
        """The title of each cluster that the user can view, by name."""
        return dict(self.get("/clusters/titles"))

    def resolve(self, cluster: str) -> str:
        """Return the name of the cluster with this name or title, or '' for ''. Raise `ApiError` with the choices."""
        try:
            return cluster and resolve_name(cluster, self.titles)
        except ClusterChoiceError as error:
            raise ApiError("bad-request", str(error)) from None

    def get(self, endpoint: str, /, **query: object) -> Any:
        return self.send("GET", endpoint, **query)

    def send(self, method: str, endpoint: str, body: Json | BinaryIO | None = None, /, **query: object) -> Any:
        """Send a JSON object or an export file, and return the decoded response.

        Raises:
            ApiError: The request failed, or the response is not the expected JSON.
        """
        with self.open(method, endpoint, body, **query) as response:
            if response.headers.get("Content-Type") != "application/json":
                raise self._unexpected(response)
            result = msgspec.json.decode(response.data)
        if isinstance(result, dict) and (failure := result.get("partial_failure")):
            click.echo(f"Warning: {escape_invisible(failure)}", err=True)
        return result

    @contextlib.contextmanager
    def open(
        self, method: str, endpoint: str, body: Json | BinaryIO | None = None, /, **query: object
    ) -> Iterator[urllib3.BaseHTTPResponse]:
        """Send a request, and yield the response before its body has been read.

        Raises:
            ApiError: The response is an error, or there is none. The code is then ``unknown``.
        """
        url = f"{self.url}/api{endpoint}?{urlencode(_omit_unset(query), doseq=True)}"
        headers = {"Authorization": f"Bearer {self._connection.token}"}
        parameters = body if isinstance(body, dict) else query
        content: dict[str, Any] = {}
        if isinstance(body, dict):
            content = {"json": _omit_unset(body)}
        elif body is not None:
            content = {"body": body}
            content_type = "application/zip" if endpoint == "/jobs/upload" else "application/x-ndjson"
            headers |= {"Content-Type": content_type, "Content-Length": str(body.seek(0, os.SEEK_END))}
            body.seek(0)
        try:
            response = self._pool.request(method, url, headers=headers, preload_content=False, **content)
            if response.status >= 300:
                failure = self._parse_error(response, query | parameters)
                if parameters.get("allow_stale") is False and failure.code in OUTAGE_CODES and _offers_stale_option():
                    raise ApiError(failure.code, failure.message, "To use the last known state, add --allow-stale.")
                raise failure
            yield response
        except urllib3.exceptions.HTTPError as error:
            # urllib3 also reports a ProxyError if the connection breaks after the request was sent.
            cause = error.original_error if isinstance(error, urllib3.exceptions.ProxyError) else error
            was_not_sent = isinstance(cause, urllib3.exceptions.ConnectTimeoutError | urllib3.exceptions.SSLError)
            was_not_sent |= str(cause).startswith("Tunnel connection failed")  # http.client raises a plain OSError.
            is_read = method == "GET" or endpoint in READ_ONLY_POSTS or parameters.get("dry_run")
            hint = "" if is_read or was_not_sent else "It is unknown whether the request took effect."
            message = f"No response from {self.url}{self._route}: {cause.__cause__ or cause}."
            raise ApiError("unknown", message, hint) from None

    def _parse_error(self, response: urllib3.BaseHTTPResponse, request: Json) -> ApiError:
        try:
            problem = msgspec.json.decode(response.data)["problem"]
        except ValueError, KeyError, TypeError:
            return self._unexpected(response)
        message, hint = error_wording.name_commands(problem["message"], problem.get("hint", ""))
        if problem["code"] == "not-authenticated" and self._connection.is_local:
            hint = "Run 'zooscope links' to renew the token on this machine."
        return ApiError(problem["code"], error_wording.name_path(problem["code"], message, request), hint)

    def _unexpected(self, response: urllib3.BaseHTTPResponse) -> ApiError:
        message = f"{self.url} did not answer like Zooscope's API{self._route} (HTTP {response.status})."
        if self._route and response.status in (403, 407, 502, 503, 504):
            return ApiError("unknown", message, "Check the proxy and its login, or add the host to NO_PROXY.")
        return ApiError("unknown", message, "Check the URL and the cluster name.")


def _offers_stale_option() -> bool:
    return any(parameter.name == "allow_stale" for parameter in click.get_current_context().command.params)


def _omit_unset(values: Mapping[str, object]) -> Json:
    return {name: value for name, value in values.items() if value not in (None, "")}
