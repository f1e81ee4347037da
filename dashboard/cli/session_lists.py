"""What ``zooscope sessions`` and ``zooscope watches`` share."""

import re

from dashboard.cli.api import Api, Json


def parse_session_id(text: str) -> str:
    """Convert an ID from ZooKeeper's logs, or a decimal one as Java and kazoo print it, to the API's form."""
    if re.fullmatch(r"0x[0-9a-f]{1,16}", text, re.IGNORECASE):
        return hex(int(text, 16))
    if re.fullmatch(r"-?[1-9][0-9]{0,19}", text) and -(2**63) <= int(text) < 2**64:
        return hex(int(text) % 2**64)
    raise ValueError(f"{text!r} is not a session ID such as 0x100001161400000. 'zooscope sessions' lists them.")


def read_sessions(api: Api, **query: object) -> Json:
    """Return the first page of ``/api/sessions``, with the sessions of all pages."""
    result: Json = api.get("/sessions", **query)
    while result["next"]:
        page = api.get("/sessions", after=result["next"], **query)
        result["sessions"] += page["sessions"]
        result["next"] = page["next"]
    return result


def format_client(session: Json, traced: Json | None) -> str | None:
    """Return the client's own address. For a traced client, the servers know only that of the proxy."""
    address: str | None = (traced or {}).get("address") or session.get("client")
    return address
