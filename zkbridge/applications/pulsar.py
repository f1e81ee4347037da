"""Apache Pulsar (see LeaderElectionService) and Apache BookKeeper, which keeps its data (see AuditorElector)."""

from __future__ import annotations

from zkbridge.applications.declarations import N, Place, State, System
from zkbridge.model.text import format_count, format_list


def _brokers(at: Place, found: list[Place]) -> State | None:
    return State([(one, one.name) for one in at["brokers"]], at["leader"]) if at.name == "loadbalance" else None


def _leader_name(leader: Place) -> str:
    """Older versions of LeaderBroker have no ``brokerId``, and name brokers after their service URL."""
    broker = leader.json
    return str(broker.get("brokerId") or broker.get("serviceUrl") or "").rpartition("://")[2]


PULSAR = System(
    "Pulsar",
    "brokers/.+ leader",
    "election",
    _brokers,
    stays="brokers",
    role="leader",
    leader_name=_leader_name,
    stable_names=True,
    owns=frozenset(("broker-time-average", "bundle-data", "resource-quota")),
)


def _bookies(at: Place, found: list[Place]) -> State | None:
    if not (at["available"] and (at["INSTANCEID"] or at["LAYOUT"])):
        return None
    writable = [one for one in at["available"] if one.name != "readonly"]
    reading = list(at["available/readonly"])
    # Each bookie that ever took part left a cookie, until it is decommissioned.
    away = sorted({*at["cookies"].names} - {one.name for one in (*writable, *reading)})
    short = at.counted.get("ledgers", 0)
    wrong = [f"{format_list([one.name for one in reading])} {'is' if len(reading) == 1 else 'are'} read-only."] * bool(
        reading
    )
    wrong += [f"{format_list(away)} {'is' if len(away) == 1 else 'are'} unavailable."] * bool(away)
    wrong += [f"{format_count(short, 'ledger is', 'ledgers are')} under-replicated."] * bool(short)
    notes = dict.fromkeys((one.path for one in reading), "read-only")
    return State([(one, one.name) for one in (*writable, *reading)], notes=notes, problems=wrong)


BOOKIES = System(
    "BookKeeper",
    r"available/.+:\d+ available/readonly/.+:\d+",
    "membership",
    _bookies,
    stays="available",
    counts={"underreplication/ledgers/.+/.+/.+/.+/urL.+": lambda ledger: {"ledgers": 1}},
    owns=frozenset(("cookies",)),
)


def _auditor(at: Place, found: list[Place]) -> State | None:
    if at.name != "auditorelection":
        return None
    # Their data are a protobuf message as text: 'bookieId: "host:3181"'.
    return State([(one, one.text.partition('"')[2].rstrip('"')) for one in found])


AUDITOR = System("BookKeeper auditor", rf"V_{N}", "election", _auditor, line=True, role="auditor")
