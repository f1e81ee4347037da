"""The fields of each service on the /receivers page. Each form turns them into the URL that is stored.

The launcher checks that URL again, and refuses parameters that could read a local file.
"""

import re
from typing import Any
from urllib.parse import quote, urlencode

from django import forms
from django.core.validators import RegexValidator

from dashboard.accounts.forms import PasswordField
from dashboard.pages.connect import text_field
from zkbridge.common.connections import SLACK_WEBHOOK_PREFIX

MAX_URL_LENGTH = 2_000

# By Apprise's name for the encryption.
DEFAULT_SMTP_PORTS = {"starttls": 587, "ssl": 465, "insecure": 25}

# Narrower than RFC 5322, because Apprise drops or shortens other addresses. It would send o'brien's mail to brien.
_EMAIL_ADDRESS = re.compile(
    r"[\w-]+(?:[.+][\w-]+)*@(?:(?:[a-z0-9]+(?:-+[a-z0-9]+)*\.)+[a-z]{2,}|localhost)", re.ASCII | re.IGNORECASE
)


def choice_field(label: str, choices: dict[str, str], **options: Any) -> forms.ChoiceField:
    messages = {"invalid_choice": "Select one from the list."}  # Django's message quotes the value.
    return forms.ChoiceField(label=label, choices=choices, error_messages=messages, **options)


def _matching_field(label: str, pattern: str, message: str, **options: Any) -> forms.CharField:
    field = text_field(label, MAX_URL_LENGTH, **options)
    field.validators.append(RegexValidator(rf"\A(?:{pattern})\Z", message, flags=re.ASCII))
    return field


def _url_field(pattern: str, example: str) -> forms.CharField:
    field = _matching_field("Webhook URL", pattern, f"Paste the whole URL. It looks like {example}")
    field.widget.attrs["placeholder"] = example
    return field


class ServiceForm(forms.Form):
    """``note`` tells where to get the values."""

    title: str
    note = ""

    def build_url(self) -> str:
        """Return the receiver's URL. The form must be valid."""
        url: str = self.cleaned_data["url"]
        return url


class EmailForm(ServiceForm):
    title = "Email"
    server = _matching_field("SMTP server", r"[\w.-]+", "Enter only its name or IPv4 address, without a port.")
    encryption = choice_field("Encryption", {"starttls": "STARTTLS", "ssl": "TLS", "insecure": "None"})
    port = forms.IntegerField(label="Port", min_value=1, max_value=65_535, required=False)
    user = text_field("Username", 200, required=False)
    password = PasswordField("new-password", label="Password", required=False)
    sender = text_field("Sender", 200, required=False)
    recipients = text_field("Recipients", 1_000)
    skips_verification = forms.BooleanField(required=False)

    def clean_recipients(self) -> list[str]:
        addresses = re.findall(r"[^\s,;]+", self.cleaned_data["recipients"])
        if not addresses or not all(map(_EMAIL_ADDRESS.fullmatch, addresses)):
            raise forms.ValidationError("Enter addresses such as ops@example.com, separated by commas.")
        return addresses

    def clean(self) -> None:
        if self.errors:
            return
        fields = self.cleaned_data
        for name, other in (("user", "password"), ("password", "user")):
            if fields[other] and not fields[name]:  # Apprise would skip the login.
                self.add_error(name, "A login needs both a username and a password.")
                return
        for name in ("user", "password"):
            if not (fields[name].isascii() and fields[name].isprintable()):  # smtplib cannot encode others.
                self.add_error(name, "Only printable ASCII characters are supported.")
                return
        fields["sender"] = fields["sender"] or fields["user"]
        if not _EMAIL_ADDRESS.fullmatch(fields["sender"]):
            self.add_error("sender", "Enter an address such as zooscope@example.com.")
        if fields["port"] == DEFAULT_SMTP_PORTS["ssl"] and fields["encryption"] != "ssl":
            self.add_error("encryption", "Choose TLS for port 465.")

    def build_url(self) -> str:
        fields = self.cleaned_data
        server, mode = fields["server"], fields["encryption"]
        login = f"{quote(fields['user'], safe='')}:{quote(fields['password'], safe='')}@" if fields["user"] else ""
        # Without "smtp", Apprise replaces a name that it recognizes, such as gmail.com, with that provider's server.
        query = {"smtp": server, "mode": mode, "from": fields["sender"], "name": "Zooscope"}
        if fields["skips_verification"]:
            query["verify"] = "no"
        scheme = "mailto" if mode == "insecure" else "mailtos"
        port, recipients = fields["port"] or DEFAULT_SMTP_PORTS[mode], "/".join(map(quote, fields["recipients"]))
        return f"{scheme}://{login}{server}:{port}/{recipients}?{urlencode(query)}"


class SlackForm(ServiceForm):
    title = "Slack"
    note = "In the settings of a Slack app, add an incoming webhook for the channel."
    url = _url_field(rf"(?:{re.escape(SLACK_WEBHOOK_PREFIX)}|slack://).+", f"{SLACK_WEBHOOK_PREFIX}services/…")


class TeamsForm(ServiceForm):
    title = "Microsoft Teams"
    note = "In the channel's Workflows, add one that posts when it receives a webhook request."
    _PATTERN = (
        r"https://(?P<host>[\w.:-]+)(?P<power_automate>/powerautomate/automations/direct(?:/cu/(?P<route>\d+))?)?"
        r"/workflows/(?P<workflow>[\w-]+)/triggers/manual/paths/invoke/?\?(?P<query>.*\bsig=.+)"
    )
    url = _url_field(_PATTERN, "https://…/workflows/…/triggers/manual/paths/invoke?…&sig=…")

    def build_url(self) -> str:
        parts = _parse(self._PATTERN, self.cleaned_data["url"])
        query = parts["query"] + ("&pa=yes" if parts["power_automate"] else "")
        query += f"&route={parts['route']}" if parts["route"] else ""
        return f"workflows://{parts['host']}/{parts['workflow']}/?{query}"


class MattermostForm(ServiceForm):
    title = "Mattermost"
    note = "Under Integrations, add an incoming webhook. Without a channel, the webhook's own is used."
    _PATTERN = r"http(?P<secure>s?)://(?P<base>[^?#@]+)/hooks/(?P<token>[\w-]+)/?"
    url = _url_field(_PATTERN, "https://chat.example.com/hooks/…")
    channel = _matching_field(
        "Channel", r"#?[\w-]+", "Enter its name as in its URL. Users are not supported.", required=False
    )

    def build_url(self) -> str:
        parts, channel = _parse(self._PATTERN, self.cleaned_data["url"]), self.cleaned_data["channel"]
        query = f"?{urlencode({'channel': channel})}" if channel else ""
        return f"mmost{parts['secure']}://{parts['base']}/{parts['token']}{query}"


class PagerDutyForm(ServiceForm):
    title = "PagerDuty"
    note = "Add an Events API v2 integration to a service."
    key = _matching_field("Integration key", r"\w+", "Enter only the key, not a URL.")
    region = choice_field("Region", {"us": "US", "eu": "EU"})

    def build_url(self) -> str:
        # Apprise requires an API key as the host. The Events API needs only the integration key.
        return "pagerduty://{key}@{key}?region={region}".format_map(self.cleaned_data)


class DingTalkForm(ServiceForm):
    title = "DingTalk"
    note = "Add a custom bot to the group. Enter its signing secret, or give it the keyword Zooscope."
    _PATTERN = r"https://oapi\.dingtalk\.com/robot/send\?access_token=(?P<token>\w+)"
    url = _url_field(_PATTERN, "https://oapi.dingtalk.com/robot/send?access_token=…")
    secret = _matching_field("Signing secret", r"\w+", "It has only letters and digits.", required=False)

    def build_url(self) -> str:
        token, secret = _parse(self._PATTERN, self.cleaned_data["url"])["token"], self.cleaned_data["secret"]
        return f"dingtalk://{secret}@{token}" if secret else f"dingtalk://{token}"


class FeishuForm(ServiceForm):
    title = "Feishu"
    note = "Add a custom bot to the group. Signatures are not supported, so use the keyword Zooscope instead."
    _PATTERN = r"https://open\.feishu\.cn/open-apis/bot/v2/hook/(?P<token>[\w-]+)/?"
    url = _url_field(_PATTERN, "https://open.feishu.cn/open-apis/bot/v2/hook/…")

    def build_url(self) -> str:
        return f"feishu://{_parse(self._PATTERN, self.cleaned_data['url'])['token']}"


class WebhookForm(ServiceForm):
    title = "Webhook"
    note = "It receives Zooscope's own JSON, which chat services do not understand."
    url = _url_field(r"https?://.+", "https://example.com/…")

    def clean_url(self) -> str:
        url: str = self.cleaned_data["url"]
        # Teams is not checked here. Its URL looks like the URL of any other Azure workflow, which may expect the JSON
        # of a plain webhook.
        for service in (SlackForm, DingTalkForm, FeishuForm):
            if "url" not in service({"url": url}).errors:  # It would answer with HTTP 200, and could drop the alert.
                raise forms.ValidationError(f"This URL belongs to {service.title}. Choose that service.")
        return url


def _parse(pattern: str, url: str) -> dict[str, str]:
    match = re.fullmatch(pattern, url)
    assert match is not None  # The field has validated it.
    return match.groupdict("")


SERVICE_FORMS: dict[str, type[ServiceForm]] = {
    "email": EmailForm,
    "slack": SlackForm,
    "teams": TeamsForm,
    "mattermost": MattermostForm,
    "pagerduty": PagerDutyForm,
    "dingtalk": DingTalkForm,
    "feishu": FeishuForm,
    "webhook": WebhookForm,
}
