"""Send one notification through Apprise. This runs in a separate process because Apprise uses 45 MB of memory.

The process reads a JSON object with ``addresses`` and the result of `format_for_people` from stdin. ``addresses``
is a list of Apprise URLs. If there is no title, the process only validates the URLs. It prints an object with
``failed``, the indexes of the URLs that failed or are unsupported, ``status``, the last HTTP status or 0,
``smtp_code``, a mail server's reply to the message or 0, and ``tls_error``, why a certificate was rejected or "". It
never prints the URLs, because they contain credentials.

If the request has ``schema`` and ``parameters``, a URL with another scheme or parameter counts as unsupported.
"""

import json
import logging
import smtplib
import ssl
import sys
from collections.abc import Callable
from typing import Any
from urllib.parse import unquote

import apprise
import requests
from apprise.plugins import url_to_dict
from apprise.plugins.pagerduty import NotifyPagerDuty

from zkbridge import trust


def is_allowed(url: str, schema: str, parameters: list[str]) -> bool:
    """Check what Apprise makes of a URL, before a plugin can act on it. Another parser might see other parameters."""
    try:
        parsed = url_to_dict(url)  # type: ignore[no-untyped-call]
    except ValueError:
        return False
    if not parsed or parsed["schema"] != schema or not parsed["qsd"].keys() <= set(parameters):
        return False
    # A key with the prefix +, - or : is a header or a template's variable. Plugins decode some values twice.
    return not any(parsed[f"qsd{prefix}"] for prefix in "+-:") and unquote(unquote(url)).isprintable()


def create_service(url: str, request: dict[str, Any]) -> Any:
    """Return the Apprise plugin for a URL, or None if the URL is invalid."""
    if "schema" in request and not is_allowed(url, request["schema"], request["parameters"]):
        return None
    # Without an asset, messages carry Apprise's name, logo and link.
    asset = apprise.AppriseAsset(
        app_id="Zooscope", app_desc="Zooscope", app_url=request.get("link", ""), image_url_mask="", image_url_logo=""
    )
    service = apprise.Apprise.instantiate(url, asset=asset)
    if not isinstance(service, NotifyPagerDuty):
        return service
    parsed = service.parse_url(url) or {}
    # "map" sends the type "success" as a resolution. The summary is cut to PagerDuty's limit, so the link is separate.
    options = {"action": "map", "dedup": request.get("key"), "overflow": "truncate"}
    options["source"] = parsed.get("source") or "Zooscope"
    return apprise.Apprise.instantiate({"click": request.get("link"), **parsed, **options}, asset=asset)


def hook_tls(errors: list[str]) -> None:
    """Extend the trust of every TLS connection, and add each certificate error to ``errors``.

    Apprise has no setting for either, and its plugins connect through many libraries.
    """

    def add_authorities(wrap: Callable[..., Any]) -> Callable[..., Any]:
        return lambda context, *arguments, **options: wrap(trust.add_authorities(context), *arguments, **options)

    def record_error(handshake: Callable[..., None]) -> Callable[..., None]:
        def shake_hands(*arguments: Any, **options: Any) -> None:
            try:
                handshake(*arguments, **options)
            except ssl.SSLCertVerificationError as error:
                errors.append(trust.describe_certificate_error(error))
                raise

        return shake_hands

    for owner, name, decorate in (
        (ssl.SSLContext, "wrap_socket", add_authorities),
        (ssl.SSLContext, "wrap_bio", add_authorities),
        (ssl.SSLSocket, "do_handshake", record_error),
        (ssl.SSLObject, "do_handshake", record_error),
    ):
        setattr(owner, name, decorate(getattr(owner, name)))


def main() -> None:
    logging.disable()
    request = json.load(sys.stdin)
    statuses = [0]
    send = requests.Session.send

    def send_and_record_status(session: requests.Session, *arguments: Any, **options: Any) -> requests.Response:
        response = send(session, *arguments, **options)
        statuses.append(response.status_code)
        return response

    smtp_codes = [0]
    send_data = smtplib.SMTP.data

    def send_data_and_record_code(connection: smtplib.SMTP, message: bytes | str) -> tuple[int, bytes]:
        code, text = send_data(connection, message)
        smtp_codes.append(code)
        return code, text

    # Apprise does not report why a delivery failed, but a rejected message must not hold up the others.
    requests.Session.send = send_and_record_status  # type: ignore[method-assign,assignment]
    smtplib.SMTP.data = send_data_and_record_code  # type: ignore[method-assign,assignment]
    tls_errors = [""]
    hook_tls(tls_errors)
    failed_indexes = []
    for index, url in enumerate(request["addresses"]):
        service = apprise.Apprise()
        succeeded = (plugin := create_service(url, request)) is not None and service.add(plugin)
        if succeeded and request.get("title"):
            succeeded = bool(service.notify(request["body"], request["title"], request["type"], body_format="text"))
        if not succeeded:
            failed_indexes.append(index)
    details = {"status": statuses[-1], "smtp_code": smtp_codes[-1], "tls_error": tls_errors[-1]}
    json.dump({"failed": failed_indexes, **details}, sys.stdout)


if __name__ == "__main__":
    main()
