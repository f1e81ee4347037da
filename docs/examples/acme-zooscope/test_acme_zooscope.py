from acme_zooscope import SCHEDULER

from zkbridge.recognizers import Ephemeral, recognize

ZNODES = {
    "/acme/nodes/a": Ephemeral(session=1, data={"host": "alpha", "version": 3}),
    "/acme/nodes/b": Ephemeral(session=2, data={"host": "beta", "version": 3}),
    "/acme/master": Ephemeral(session=2),
    "/acme/queue/job-1": {"attempts": 5},
}


def test_owner_of_the_master_znode_leads():
    application = recognize(SCHEDULER, ZNODES)["/acme"]
    assert application.members == ["alpha", "beta"]
    assert application.leader == "beta"
    assert application.state == "detected"
    assert application.tables["jobs"] == [{"state": "warning", "status": "Retrying", "job": "job-1", "attempts": 5}]


def test_missing_master_is_critical_after_a_minute():
    znodes = {path: value for path, value in ZNODES.items() if path != "/acme/master"}
    assert recognize(SCHEDULER, znodes, age_seconds=60)["/acme"].state == "critical"


def test_nodes_without_a_queue_belong_to_another_application():
    assert recognize(SCHEDULER, {"/other/nodes/a": Ephemeral(session=1)}) == {}
