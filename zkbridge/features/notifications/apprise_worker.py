"""Send one notification through Apprise. This runs in a separate process because Apprise uses 45 MB of memory.

The process reads a JSON object with ``addresses``, `Notification.reached` and the result of `format_for_apprise` from
stdin. ``addresses`` is a list of Apprise URLs. Without a title, the process only validates them. It prints an object
with ``failed``, the indexes of the URLs that failed or are unsupported, and ``failure``, the fields of the last
`Failure` or null. It never prints the URLs, because they contain credentials.

If the request has ``schema`` and ``parameters``, a URL with another scheme or parameter counts as unsupported.
"""

import contextlib
import hashlib
import json
import logging
import re
import smtplib
import ssl
import sys
from collections.abc import Callable
from functools import partial
from typing import Any, cast, get_args
from urllib.parse import unquote

import apprise
import requests
from apprise.plugins import url_to_dict
from apprise.plugins.email import NotifyEmail
from apprise.plugins.mattermost import NotifyMattermost
from apprise.plugins.pagerduty import NotifyPagerDuty
from apprise.plugins.slack import NotifySlack
from apprise.plugins.workflows import NotifyWorkflows

from zkbridge import trust
from zkbridge.features.notifications import failures
from zkbridge.features.notifications.failures import Failure, Outcome, SmtpStep

# By URL scheme, the services that report a failure with HTTP 200, and the field of the answer that has its code.
BOT_CODE_FIELDS = {"dingtalk": ("DingTalk", "errcode"), "feishu": ("Feishu", "code")}

UNSUPPORTED = Failure("Apprise does not support this URL. Check its format.", Outcome.UNSENT)
UNCONFIRMED = Failure("The service did not confirm the message. Check the receiver's URL, and any channel in it.")


def is_allowed(url: str, schema: str, parameters: list[str]) -> bool:
    """Check what Apprise makes of a URL, before a plugin can act on it. Another parser might see other parameters."""
    try:
        parsed = url_to_dict(url)  # type: ignore[no-untyped-call]
    except ValueError:
        return False
    if not parsed or parsed["schema"] != schema or not parsed["qsd"].keys() <= set(parameters):
        return False
    # A key with the prefix +, - or : is a header or a template's variable.
    if any(parsed[f"qsd{prefix}"] for prefix in "+-:"):
        return False
    # Reject control characters even if they are encoded twice, because plugins decode "%250A" to a newline. They decode
    # the login only once, so a password can contain the text "%0A".
    return unquote(url).isprintable() and unquote(unquote(re.sub(r"^\w+://[^/?#]*@", "", url))).isprintable()


def create_service(url: str, request: dict[str, Any]) -> Any:
    """Return the Apprise plugin for a URL, or None if the URL is invalid."""
    if "schema" in request and not is_allowed(url, request["schema"], request["parameters"]):
        return None
    # Without an asset, messages carry Apprise's name, logo and link.
    asset = apprise.AppriseAsset(
        app_id="Zooscope",
        app_desc="Zooscope",
        app_url=request.get("link", ""),
        image_url_mask="",
        image_url_logo="",
        http_redirects=False,  # A redirect to a sign-in page would count as a delivery.
    )
    service = apprise.Apprise.instantiate(url, asset=asset)
    if not isinstance(service, NotifyPagerDuty):
        return service
    parsed = service.parse_url(url) or {}
    # "map" sends the type "success" as a resolution. The summary is cut to PagerDuty's limit, so the link is separate.
    options = {"action": "map", "dedup": request.get("key"), "overflow": "truncate"}
    options["source"] = parsed.get("source") or "Zooscope"
    return apprise.Apprise.instantiate({"click": request.get("link"), **parsed, **options}, asset=asset)


def escape_markdown(text: str, characters: str) -> str:
    """Escape ``characters``, except in a URL. A URL from a znode does not match, because it has a zero-width space."""
    pattern = rf"https?://\S+|([{re.escape(characters)}])"
    return re.sub(pattern, lambda match: f"\\{match[1]}" if match[1] else match[0], text)


def format_for_teams(body: str, link: str) -> str:
    """Convert text that ends with ``link`` to Markdown. Apprise's conversion would escape the link too."""
    paragraphs = escape_markdown(body.removesuffix(link), "\\*_`[]").splitlines()
    return "\n\n".join([*paragraphs, f"[Open in Zooscope]({link})"] if link else paragraphs)


def add_slack_fallback() -> None:
    """Give Slack the text of its push notification, which is the attachment's ``fallback``. Apprise sends none."""
    send = requests.Session.send

    def send_with_fallback(session: requests.Session, request: requests.PreparedRequest, **options: Any) -> Any:
        with contextlib.suppress(ValueError, LookupError):  # A user's own template has no title.
            payload = json.loads(cast(bytes, request.body or b""))
            payload["attachments"][0]["fallback"] = payload["attachments"][0]["title"]
            request.prepare_body(data=None, files=None, json=payload)
        return send(session, request, **options)

    setattr(requests.Session, "send", send_with_fallback)  # noqa: B010


def hash_address(address: str) -> str:
    """The state is stored without a receiver's URL, and so without the addresses in it."""
    return hashlib.sha256(address.encode()).hexdigest()[:16]


def skip_recipients(mail: NotifyEmail, reached: set[str]) -> None:
    """Address a mail only to those of its recipients that an earlier attempt has not reached."""
    mail.targets = [target for target in mail.targets if hash_address(target[1]) not in reached]
    mail.cc, mail.bcc = (
        {item for item in copies if hash_address(item) not in reached} for copies in (mail.cc, mail.bcc)
    )
    if not mail.targets:
        mail.targets = [(False, address) for address in sorted(mail.cc | mail.bcc)]
        mail.cc, mail.bcc = set(), set()


def observe(owner: type, name: str, report: Callable[..., None]) -> None:
    """Pass the result or the exception of each call of a method to ``report``, followed by the call's arguments."""
    method = getattr(owner, name)

    def call(*arguments: Any, **options: Any) -> Any:
        try:
            result = method(*arguments, **options)
        except Exception as error:
            report(error, *arguments)
            raise
        report(result, *arguments)
        return result

    setattr(owner, name, call)


def apply_trust() -> None:
    """Apply `zkbridge.trust` to every TLS connection. Apprise has no setting for that, and uses many libraries."""

    def decorate(wrap: Callable[..., Any]) -> Callable[..., Any]:
        return lambda context, *arguments, **options: wrap(trust.configure(context), *arguments, **options)

    for name in ("wrap_socket", "wrap_bio"):
        setattr(ssl.SSLContext, name, decorate(getattr(ssl.SSLContext, name)))


class Sender:
    """Send a notification, and find out why that failed by watching the libraries. Apprise does not report it."""

    def __init__(self, url: str) -> None:
        self._bot = BOT_CODE_FIELDS.get(url.partition("://")[0].lower())
        self._failures: list[Failure] = []
        self._has_bot_failed = False
        # The recipients that were offered to the mail server, those that it has accepted, and those that it refuses
        # permanently.
        self._tried: set[str] = set()
        self._accepted: set[str] = set()
        self._refused: set[str] = set()
        self._login_rejection: smtplib.SMTPAuthenticationError | None = None
        observe(smtplib.SMTP, "auth", self._note_auth)
        observe(requests.Session, "send", self._note_http)
        for step in get_args(SmtpStep):
            observe(smtplib.SMTP, step, partial(self._note_smtp, step))
        for owner in (ssl.SSLSocket, ssl.SSLObject):  # Some plugins use neither requests nor smtplib.
            observe(owner, "do_handshake", self._note_handshake)

    def send(self, service: apprise.Apprise, request: dict[str, Any]) -> Failure | None:
        plugin, title, body, body_format = service[0], request["title"], request["body"], "text"
        if isinstance(plugin, NotifyWorkflows):
            body, body_format = format_for_teams(body, request["link"]), "markdown"
        elif isinstance(plugin, NotifyMattermost):  # It renders every message as Markdown. Links are already defused.
            title, body = (escape_markdown(text, "\\*_`~|#>$") for text in (title, body))
        elif isinstance(plugin, NotifySlack):
            add_slack_fallback()
        elif isinstance(plugin, NotifyEmail):
            skip_recipients(plugin, set(request["reached"]))
        recipients = _list_recipients(plugin) if isinstance(plugin, NotifyEmail) else set()
        is_sent = service.notify(body, title, request["type"], body_format=body_format)
        # A server hangs up after the reply 421, so the recipients after that one need a new connection.
        tried_count = 0
        while isinstance(plugin, NotifyEmail) and tried_count < len(self._tried) < len(recipients):
            tried_count = len(self._tried)
            skip_recipients(plugin, set(map(hash_address, self._tried)))
            service.notify(body, title, request["type"], body_format=body_format)
        missed = recipients - self._accepted
        if is_sent and not (self._has_bot_failed or missed):
            return None
        failure = self._failures[-1] if self._failures else UNCONFIRMED
        if not (self._accepted or request["reached"]) or failure.outcome is Outcome.LOGIN_REJECTED:
            return failure
        reached = {*request["reached"], *map(hash_address, self._accepted | self._refused)}
        error = f"{failure.error} The other recipients got the message."
        return Failure(error, Outcome.PARTIAL, reached=tuple(sorted(reached)) if missed - self._refused else ())

    def _note_handshake(self, result: object, *arguments: object) -> None:
        if isinstance(result, ssl.SSLCertVerificationError):
            self._failures.append(failures.describe_connection_error(result))

    def _note_auth(self, result: object, *arguments: object) -> None:
        if isinstance(result, smtplib.SMTPAuthenticationError):
            self._login_rejection = result

    def _note_smtp(self, step: SmtpStep, result: Any, *arguments: Any) -> None:
        # After a rejection, smtplib tries the next login method. Some servers have hung up by then.
        if step == "login" and isinstance(result, Exception):
            result = self._login_rejection or result
        recipients = arguments[2] if step == "sendmail" else ()
        if recipients and isinstance(result, smtplib.SMTPServerDisconnected) and self._failures:
            return  # The server has hung up after the previous recipient.
        self._tried.update(recipients)
        if step == "sendmail" and isinstance(result, dict):
            self._accepted |= set(recipients) - result.keys()
            result = result and smtplib.SMTPRecipientsRefused(result)  # These are the refused cc and bcc addresses.
        if isinstance(result, Exception):
            self._failures.append(failures.describe_smtp_error(step, result))
        if isinstance(result, smtplib.SMTPRecipientsRefused):
            self._refused |= {address for address, (code, _) in result.recipients.items() if code >= 500}

    def _note_http(self, result: requests.Response | Exception, *arguments: object) -> None:
        if isinstance(result, Exception):
            self._failures.append(_describe_request_error(result))
        elif result.status_code >= 300:
            self._failures.append(failures.describe_status(result.status_code, result.headers.get("Retry-After", "")))
        elif self._bot is not None:
            service, field = self._bot
            with contextlib.suppress(ValueError, LookupError, TypeError):
                if code := int(result.json()[field]):
                    self._failures.append(failures.describe_bot_code(service, code))
                    self._has_bot_failed = True


def _list_recipients(mail: NotifyEmail) -> set[str]:
    return {*(address for _, address in mail.targets), *mail.cc, *mail.bcc}


def _describe_request_error(error: Exception) -> Failure:
    if not isinstance(error, requests.exceptions.ProxyError):
        return failures.describe_connection_error(error)
    for cause in failures.list_causes(error):
        if isinstance(cause, ssl.SSLCertVerificationError):
            return Failure(f"Cannot connect to the proxy: {trust.describe_certificate_error(cause)}.", Outcome.UNSENT)
        # http.client has the proxy's status only in this message.
        if match := re.match(r"Tunnel connection failed: (\d{3})", str(cause)):
            return failures.describe_proxy_status(int(match[1]))
    return failures.PROXY_UNREACHABLE


def main() -> None:
    logging.disable()
    request = json.load(sys.stdin)
    apply_trust()
    failed: dict[int, Failure] = {}
    for index, url in enumerate(request["addresses"]):
        service = apprise.Apprise()
        if (plugin := create_service(url, request)) is None or not service.add(plugin):
            failed[index] = UNSUPPORTED
        elif request.get("title") and (failure := Sender(url).send(service, request)):
            failed[index] = failure
    json.dump({"failed": list(failed), "failure": next(reversed(failed.values()), None)}, sys.stdout)


if __name__ == "__main__":
    main()
