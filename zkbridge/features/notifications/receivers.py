"""The destinations of notifications: a webhook, and email, chat and paging services through Apprise.

Their URLs are secrets, so no error message contains one.
"""

from __future__ import annotations

import asyncio
import functools
import json
import logging
import os
import ssl
import subprocess
import sys
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple, Protocol

import aiohttp
from msgspec.structs import replace

from zkbridge import ipc, trust
from zkbridge.common.alert_rules import RECEIVER_NAME_PATTERN
from zkbridge.common.clusters import is_valid_url
from zkbridge.features.notifications.messages import Notification, format_for_people, format_for_webhook
from zkbridge.protocol.alerts import Delivery
from zkbridge.protocol.base import CommandError, Ms

WEBHOOK_NAME = "webhook"
WEBHOOK_TIMEOUT_SECONDS = 5.0

# The timeout is long because Apprise must load its plugins first, and a mail server can be slow.
APPRISE_TIMEOUT_SECONDS = 60.0

WORKER_COMMAND = (sys.executable, "-P", str(Path(__file__).with_name("apprise_worker.py")))

_SLACK_WEBHOOK_PREFIX = "https://hooks.slack.com/"


class Service(NamedTuple):
    """A service that the browser can set up, and the URL parameters that it can give it."""

    title: str
    parameters: tuple[str, ...]


# By URL scheme. Other services and parameters can read local files, such as Slack's "template" and email's "pgpprv".
_MATTERMOST = Service("Mattermost", ("channel",))
_EMAIL = Service("Email", ("to", "cc", "bcc", "from", "name", "smtp", "mode", "user", "pass"))
BROWSER_SERVICES = {
    "slack": Service("Slack", ("to",)),
    "mmost": _MATTERMOST,
    "mmosts": _MATTERMOST,
    "pagerduty": Service("PagerDuty", ("region", "source", "component", "group", "class")),
    "mailto": _EMAIL,
    "mailtos": _EMAIL,
}

# Request Timeout, Too Early and Too Many Requests. Other client errors are rejections.
_TEMPORARY_CLIENT_ERRORS = (408, 425, 429)

logger = logging.getLogger(__name__)


class Failure(NamedTuple):
    """Why a notification was not delivered, and whether the receiver rejected it, so that another one may succeed."""

    error: str
    is_rejection: bool = False


# A failure, the HTTP status with which a webhook accepted a request, or None if a service accepted a notification.
# Any server can answer 200, so a status does not prove that the receiver understood the request.
Result = Failure | int | None


def record_attempt(previous: Delivery, name: str, result: Result, now_ms: Ms) -> Delivery:
    """Return the delivery state after an attempt, and log it if it has changed."""
    if not isinstance(result, Failure):
        if previous.state == "failing":
            logger.info("Notifications reach %s again", name)
        return replace(previous, state="ok", since=None)
    if (previous.state, previous.error) != ("failing", result.error):
        logger.warning("Cannot notify %s: %s", name, result.error)
    return replace(previous, state="failing", since=previous.since or now_ms, error=result.error)


class Receiver(Protocol):
    @property
    def name(self) -> str:
        """The name that rules and routes use."""

    async def send(self, notification: Notification) -> Result:
        """Try once to deliver a notification."""


@dataclass(frozen=True)
class Webhook:
    """Post notifications as JSON. Redirects are not followed, so that they reach only the configured host."""

    url: str = field(repr=False)
    name: str = WEBHOOK_NAME

    async def send(self, notification: Notification) -> Failure | int:
        return await send_request("POST", self.url, format_for_webhook(notification))


async def send_request(method: str, url: str, body: object = None) -> Failure | int:
    """Send one HTTP request, through the proxy that ``HTTPS_PROXY``, ``HTTP_PROXY`` and ``NO_PROXY`` select."""
    timeout = aiohttp.ClientTimeout(total=WEBHOOK_TIMEOUT_SECONDS)
    headers = {"User-Agent": "Zooscope"}
    connector = aiohttp.TCPConnector(ssl=await asyncio.to_thread(_create_ssl_context))
    try:
        async with (
            aiohttp.ClientSession(connector=connector, timeout=timeout, headers=headers, trust_env=True) as session,
            session.request(method, url, json=body, allow_redirects=False) as response,
        ):
            return response.status if 200 <= response.status < 300 else _describe_status(response.status)
    except TimeoutError:
        return Failure(f"timed out after {WEBHOOK_TIMEOUT_SECONDS:g} s")
    except aiohttp.ClientHttpProxyError as error:
        return Failure(f"HTTP {error.status} from the proxy")
    except aiohttp.ClientProxyConnectionError:
        return Failure("cannot connect to the proxy")
    except aiohttp.ClientConnectorCertificateError as error:
        assert isinstance(error.certificate_error, ssl.SSLCertVerificationError)
        return Failure(trust.describe_certificate_error(error.certificate_error))
    except aiohttp.ClientSSLError:
        return Failure("TLS handshake failed")
    except aiohttp.ClientConnectorError as error:
        code = error.os_error.errno
        return Failure(os.strerror(code).lower() if code and code > 0 else "host not found")
    except (aiohttp.ClientError, OSError, ValueError):
        return Failure("connection lost")


@functools.cache
def _create_ssl_context() -> ssl.SSLContext:
    return trust.add_authorities(ssl.create_default_context())


@dataclass(frozen=True)
class AppriseReceiver:
    """Send notifications to an Apprise URL, each in a new process."""

    url: str = field(repr=False)
    name: str

    async def send(self, notification: Notification) -> Failure | None:
        request = {"addresses": [self.url], **format_for_people(notification)}
        try:
            process = await asyncio.create_subprocess_exec(
                *WORKER_COMMAND,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.DEVNULL,
                env=ipc.build_child_environment(os.environ),
            )
        except OSError:
            return Failure("Apprise failed to start")
        try:
            async with asyncio.timeout(APPRISE_TIMEOUT_SECONDS):
                output, _ = await process.communicate(json.dumps(request).encode())
            result = json.loads(output)
        except TimeoutError:
            return Failure(f"timed out after {APPRISE_TIMEOUT_SECONDS:g} s")
        except ValueError:
            return Failure("Apprise exited unexpectedly")
        finally:
            if process.returncode is None:
                process.kill()
                await process.wait()
        if not result["failed"]:
            return None
        if result["tls_error"]:
            return Failure(result["tls_error"])
        if result["smtp_code"] >= 400:
            return Failure(f"SMTP {result['smtp_code']}", is_rejection=result["smtp_code"] >= 500)
        return _describe_status(result["status"]) if result["status"] >= 400 else Failure("delivery failed")


def _describe_status(status: int) -> Failure:
    if 300 <= status < 400:
        return Failure(f"HTTP {status} (redirects are not followed)")
    return Failure(f"HTTP {status}", is_rejection=400 <= status < 500 and status not in _TEMPORARY_CLIENT_ERRORS)


class InvalidUrlsError(ValueError):
    """A configured URL is unusable. The message never contains any part of it."""


def parse_apprise_urls(lines: Iterable[str]) -> list[AppriseReceiver]:
    """Parse lines of the form 'URL' or 'NAME=URL'. An unnamed receiver is named after its position, as in 'url-2'.

    Raises:
        InvalidUrlsError: There is no URL, or a name is not unique.
    """
    receivers: list[AppriseReceiver] = []
    for number, line in enumerate((line for line in map(str.strip, lines) if line and not line.startswith("#")), 1):
        name, _, url = (part.strip() for part in line.partition("="))
        if not RECEIVER_NAME_PATTERN.fullmatch(name) or "://" not in url:
            name, url = f"url-{number}", line
        if name in (WEBHOOK_NAME, *(receiver.name for receiver in receivers)):
            raise InvalidUrlsError(f"has a receiver named {name}, but that name is taken. Choose another one.")
        receivers.append(AppriseReceiver(url, name))
    if not receivers:
        raise InvalidUrlsError("contains no URL.")
    return receivers


def create_receiver(url: str, name: str) -> Webhook | AppriseReceiver:
    """Return a webhook for an HTTP URL other than Slack's. Raise `InvalidUrlsError` if that is invalid."""
    if _get_scheme(url) not in ("http", "https"):
        return AppriseReceiver(url, name)
    if not is_valid_url(url):
        raise InvalidUrlsError("has an invalid http:// or https:// URL.")
    return Webhook(url, name)


def describe_service(url: str) -> str:
    scheme = _get_scheme(url)
    if service := BROWSER_SERVICES.get(scheme):
        return service.title
    return "Webhook" if scheme in ("http", "https") else "Other"


def _get_scheme(url: str) -> str:
    return "slack" if url.startswith(_SLACK_WEBHOOK_PREFIX) else url.partition("://")[0].lower()


def check_browser_url(url: str) -> None:
    """Raise `CommandError` unless a URL is a webhook, or is limited to what `BROWSER_SERVICES` lists. This blocks."""
    scheme = _get_scheme(url)
    if scheme in ("http", "https"):
        if not is_valid_url(url):
            raise CommandError("bad-request", "This is not a valid http:// or https:// URL.")
        return
    hint = "Other services and parameters need the configuration file: see 'zooscope docs alerts'."
    if (service := BROWSER_SERVICES.get(scheme)) is None:
        raise CommandError("bad-request", "The URL has none of the listed formats.", hint)
    try:
        is_refused = _run_check({"addresses": [url], "schema": scheme, "parameters": service.parameters})
    except InvalidUrlsError as error:
        raise CommandError("failed", f"The URL {error}") from None
    if is_refused:
        allowed = ", ".join(map(repr, service.parameters))
        message = f"This {service.title} URL is invalid, or has a parameter other than {allowed}."
        raise CommandError("bad-request", message, hint)


def check_apprise_urls(receivers: Sequence[AppriseReceiver]) -> None:
    """Raise `InvalidUrlsError` unless Apprise supports every URL. Nothing is sent."""
    if unsupported := _find_unsupported(tuple(receiver.url for receiver in receivers)):
        raise InvalidUrlsError(f"has a URL that Apprise does not support (number {unsupported[0] + 1}).")


@functools.cache  # Each change in the browser checks all receivers again, and Apprise takes a second to start.
def _find_unsupported(urls: tuple[str, ...]) -> list[int]:
    return _run_check({"addresses": urls})


def _run_check(request: dict[str, object]) -> list[int]:
    try:
        output = subprocess.check_output(
            WORKER_COMMAND,
            input=json.dumps(request),
            env=ipc.build_child_environment(os.environ),
            stderr=subprocess.DEVNULL,
            text=True,
            timeout=APPRISE_TIMEOUT_SECONDS,
        )
    except (OSError, subprocess.SubprocessError):
        raise InvalidUrlsError("cannot be validated because Apprise failed to start.") from None
    failed: list[int] = json.loads(output)["failed"]
    return failed
