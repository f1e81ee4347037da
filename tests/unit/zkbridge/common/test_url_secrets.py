"""Masking the secrets in names such as Dubbo's."""

from urllib.parse import quote, urlencode

import pytest

from zkbridge.common.url_secrets import mask_json, mask_secrets
from zkbridge.features.health.check import format_path
from zkbridge.features.notifications.messages import build_notification, format_for_apprise, format_for_webhook
from zkbridge.protocol.problems import Problem
from zkbridge.protocol.topics import format_topic


def build_path(url: str) -> str:
    return f"/dubbo/com.example.Orders/providers/{quote(url, safe='')}"


PATH = build_path("dubbo://10.0.0.1:20880/com.example.Orders?application=orders&password=S3CR3T")


@pytest.mark.parametrize(
    "url",
    [
        "dubbo://host:20880/Orders?password={}&side=provider",
        "dubbo://host:20880/Orders?a=1&registry.secretKey=x/{}",
        "dubbo://host:20880/Orders?token={}",
        "dubbo://host:20880/Orders?passphrase={}",
        "jdbc:sqlserver://host:20880;user=app;password=a;{}",
        "dubbo://host:20880/Orders?export=dubbo%3A%2F%2Fh%3Fa%3D1%26password%3D{}",
        "dubbo://admin:{}@host:20880/Orders?side=provider",
    ],
)
def test_distinct_secrets_get_distinct_masks(url: str) -> None:
    first, second = (mask_secrets(build_path(url.format(secret))) for secret in ("S3CR3T", "S3CR3T2"))
    assert "S3CR3T" not in first + second
    assert first != second
    assert "host%3A20880" in first
    assert ("side%3Dprovider" in first) == ("side" in url)


def test_other_names_are_unchanged() -> None:
    path = build_path("dubbo://host:20880/Orders?bypass=true&version=1@2")
    assert mask_secrets(path) == path


def test_recorded_topic_still_has_the_key_of_its_masked_path() -> None:
    name = PATH.rpartition("/")[2]
    frame = mask_json({"topic": format_topic("znode", path=PATH), "data": {"path": PATH, "rows": {name: [name]}}})
    assert "S3CR3T" not in str(frame)
    assert frame["topic"] == format_topic("znode", path=frame["data"]["path"])


def test_notification_has_no_password() -> None:
    message = f"{format_path(PATH)} has changed."
    link = f"/znodes?{urlencode({'znode': PATH})}"
    problem = Problem(
        id=f"rule:{PATH}",
        check="rule",
        title="Rule",
        subject_kind="znode",
        impact="",
        remedy="",
        docs="",
        state="active",
        severity="warning",
        subject=PATH,
        message=message,
        link=link,
    )
    notification = build_notification(problem, "", "prod", "https://zoo.example", 0)
    assert "S3CR3T" not in str(
        (format_for_webhook(notification), format_for_apprise(notification), notification.subject_name)
    )
