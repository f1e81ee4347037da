"""Apache Kafka, where ZooKeeper keeps its metadata: see kafka/zk/ZkData.scala."""

from __future__ import annotations

from zkbridge.applications.declarations import Place, State, System
from zkbridge.model.text import format_count, format_list

_OWN = """admin brokers cluster config consumers controller controller_epoch delegation_token feature
isr_change_notification kafka-acl kafka-acl-changes kafka-acl-extended kafka-acl-extended-changes
latest_producer_id_block log_dir_event_notification migration"""


def _partition(state: Place) -> dict[str | tuple[str], int]:
    """Of '…/topics/TOPIC/partitions/NUMBER/state'. Which brokers should have it, the topic's znode tells: they are
    counted by their ids, each in a tuple."""
    partition, said = state.parent, state.json
    if "leader" not in said or "isr" not in said:
        state.reject()
        return {}
    topic = partition.parent.parent.json
    replicas, adding = (topic.get(key) for key in ("partitions", "adding_replicas"))
    wanted, coming = (one.get(partition.name, []) if isinstance(one, dict) else [] for one in (replicas, adding))
    counted: dict[str | tuple[str], int] = {"all": 1} | {(str(broker),): 1 for broker in wanted}
    if said["leader"] == -1:
        counted["leaderless"] = 1
    if len(said["isr"]) < len(wanted) - len(coming):
        counted["short"] = 1
    return counted


def _address(broker: Place) -> str:
    said = broker.json
    # Since listeners have names, the host is in the endpoints only: 'PLAINTEXT://kafka-1:9092'.
    if said.get("host"):
        return f"{said['host']}:{said.get('port')}"
    endpoints = said.get("endpoints")
    return str(endpoints[0]).rpartition("//")[2] if isinstance(endpoints, list) and endpoints else ""


def _stuck(at: Place, brokers: set[str]) -> list[str]:
    """Topics that cannot be deleted, because a broker that has a part of them is offline."""
    found = []
    for name in at["admin/delete_topics"].names:
        replicas = at["brokers/topics"][name].json.get("partitions")
        lists = replicas.values() if isinstance(replicas, dict) else ()
        away = {str(broker) for brokers_of in lists if isinstance(brokers_of, list) for broker in brokers_of} - brokers
        if away:
            found.append(f"Topic {name} cannot be deleted while broker {format_list(sorted(away))} is offline.")
    return found


def _controller_name(controller: Place) -> str:
    broker_id = controller.json.get("brokerid")
    return f"broker {broker_id}" if isinstance(broker_id, int) else ""


def _read(at: Place, found: list[Place]) -> State | None:
    controller, brokers = at["controller"], list(at["brokers/ids"])
    if not at["brokers/ids"] or not (controller or at["controller_epoch"] or at["brokers/topics"]):
        return None
    counted = at.counted
    total, short, leaderless = (counted.get(key, 0) for key in ("all", "short", "leaderless"))
    critical = [f"{format_count(leaderless, 'partition has', 'partitions have')} no leader."] * bool(leaderless)
    wrong = [f"{format_count(short, 'partition is', 'partitions are')} under-replicated."] * bool(short)
    wrong += _stuck(at, {one.name for one in brokers})
    well = f"All {total:,} partitions are fully replicated." if total > 2 and not (wrong or critical) else ""
    notes = {one.path: _address(one) for one in brokers}
    if leads := next((one for one in brokers if one.owner == controller.owner), None):
        notes[leads.path] += f", epoch {at['controller_epoch'].text}" * bool(at["controller_epoch"])
    return State(
        [(one, f"broker {one.name}") for one in brokers],
        controller,
        notes=notes,
        message=well,
        problems=wrong,
        critical=critical,
        expected_members=[f"broker {key[0]}" for key in counted if isinstance(key, tuple)],
    )


KAFKA = System(
    "Kafka",
    "brokers/ids/.+ controller",
    "election",
    _read,
    stays="brokers/ids",
    counts={"brokers/topics/.+/partitions/.+/state": _partition},
    role="controller",
    leader_name=_controller_name,
    stable_names=True,
    owns=frozenset(_OWN.split()),
)
