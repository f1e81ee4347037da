"""What people read of a notification's subject, and of a receiver."""

from typing import Any

import pytest
from msgspec.structs import replace

from zkbridge.features.notifications.messages import (
    build_resolution,
    build_test_notification,
    describe_end,
    format_for_apprise,
)
from zkbridge.features.notifications.receivers import describe_email

ALERT = replace(build_test_notification("application", "warning", "", "prdo", "ann", 0), message="Broker 1 is missing.")


def format_subject(**fields: Any) -> str:
    return format_for_apprise(replace(ALERT, **fields), "Production")["title"]


def test_subject_names_the_cluster_the_source_and_the_problem() -> None:
    assert format_subject(application="Kafka") == "[WARNING] Production: Kafka: Broker 1 is missing (Zooscope)"
    assert (
        format_subject(alert="few", omitted=2)
        == "[WARNING] Production: few: Broker 1 is missing, and 2 more (Zooscope)"
    )


def test_subject_does_not_repeat_an_abbreviated_name() -> None:
    assert format_subject(application="Dubbo at /a…z", message="Dubbo at /abcxyz: None.").count("Dubbo") == 1


def test_long_subject_ends_with_a_whole_sentence() -> None:
    assert format_subject(message=f"{ALERT.message} {'More ' * 50}.") == format_subject()


def test_resolution_repeats_the_subject_and_keeps_the_key_under_a_new_title() -> None:
    resolved = format_for_apprise(build_resolution(ALERT, "Resolved after 5 s", 1), "Production")
    assert resolved["title"] == "[RESOLVED] Production: Broker 1 is missing (Zooscope)"
    assert resolved["key"] == format_for_apprise(ALERT, "Prdo")["key"]


def test_problem_that_lasts_is_not_titled_as_resolved() -> None:
    eased = build_resolution(ALERT, describe_end(ALERT, None, "warning"), 1)
    assert format_for_apprise(eased)["title"].startswith("[NOW A WARNING]")


@pytest.mark.parametrize(
    "markup", ["@all", "<!here>", "https://", "evil.example", "=?utf-8", "\r\n", "\u2028", "\u202e"]
)
def test_subject_is_one_bounded_line_without_markup(markup: str) -> None:
    subject = format_subject(message=f"a{markup}b" * 500, application=f"x{markup}")
    assert markup not in subject
    assert len(subject) <= 250
    assert subject.endswith("(Zooscope)")


@pytest.mark.parametrize(
    "url", ["mailto://ann:12/secret@mail/ops@example.com", "mailto://ann:12/secret?smtp=ann&a@mail"]
)
def test_handwritten_email_url_is_not_described(url: str) -> None:
    assert describe_email(url) == ("", ())
