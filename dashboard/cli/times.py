"""Parse a past time as people write it. `parsePointInTime` of the front end accepts the same forms."""

import re
from datetime import date, datetime, time, timedelta

_DAY_AND_TIME = re.compile(r"(?:(.+?)(?:,\s*|\s+|(?<=\d)t))?(\d{1,2}):(\d\d(?::\d\d(?:\.\d+)?)?)")
_DAY_AND_MONTH = re.compile(r"(\d{1,2})\.? ([a-z]{3})[a-z]*(?: (\d{4}))?")
_MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")


def parse_point_in_time(text: str, now: datetime, *, may_be_yesterday: bool) -> datetime:
    """Parse "3:12", "yesterday 22:00", "3 Mar 22:00", "3 Mar 2025 22:00" or an ISO 8601 time, or raise `ValueError`.

    A day without a year means its most recent occurrence. ``now`` is in local time.

    Args:
        may_be_yesterday: Whether that also applies to a time without a day. Otherwise, such a time is today's.
    """
    text = text.strip()
    if not (match := _DAY_AND_TIME.fullmatch(text.lower())):
        # A time of day can have a zone too, as in 14:05Z.
        return datetime.fromisoformat(f"{now.date()} {text}" if re.match(r"\d\d:", text) else text)
    day = match[1] or ""
    moment = datetime.combine(_parse_day(day, now.date()), time.fromisoformat(f"{match[2]:0>2}:{match[3]}"))
    is_most_recent = day == "last night" or (may_be_yesterday and not day)
    return moment - timedelta(days=1) if is_most_recent and moment > now else moment


def _parse_day(text: str, today: date) -> date:
    if text in ("", "today", "last night"):
        return today
    if text == "yesterday":
        return today - timedelta(days=1)
    if not (match := _DAY_AND_MONTH.fullmatch(text)):
        return date.fromisoformat(text)
    day, month = int(match[1]), _MONTHS.index(match[2]) + 1
    is_later_in_year = (month, day) > (today.month, today.day)
    return date(int(match[3]) if match[3] else today.year - is_later_in_year, month, day)
