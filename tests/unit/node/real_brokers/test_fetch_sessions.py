"""Tests which faults the proxy accepts when brokers create fetch sessions."""

import pytest

from kafkaproto.kraft.controller_rules.options import OptionError
from mockcontroller.node.plan import Plan

SLOTS = "max.incremental.fetch.session.cache.slots"
PROXIED = {"real_brokers": 2, "proxy_brokers": True}
SESSIONS_AT_BROKER_2 = {**PROXIED, "real_broker_property": f"2:{SLOTS}=1000"}


@pytest.mark.parametrize(
    ("entries", "broker_ids"),
    [([], ()), ([f"{SLOTS}=1000"], (1, 2)), ([f"2:{SLOTS}=1000"], (2,)), ([f"{SLOTS}=1000", f"2:{SLOTS}=0"], (1,))],
)
def test_proxied_brokers_create_sessions_only_on_request(entries, broker_ids):
    assert Plan.of({**PROXIED, "real_broker_property": entries}).real_brokers.fetch_session_ids == broker_ids


@pytest.mark.parametrize(
    "fault",
    [
        "Fetch error=OFFSET_OUT_OF_RANGE",
        "1 node=2 error=UNKNOWN_SERVER_ERROR item=orders",
        "error=NOT_LEADER_OR_FOLLOWER",
    ],
)
def test_a_fault_that_fails_partitions_is_rejected_only_with_sessions(fault):
    assert Plan.of({**PROXIED, "fault": fault}).faults
    with pytest.raises(OptionError, match="with fetch sessions, since an incremental Fetch omits its partitions"):
        Plan.of({**SESSIONS_AT_BROKER_2, "fault": fault})


@pytest.mark.parametrize(
    "fault",
    [
        "Fetch drop=after",
        "Fetch delay=1",
        "Fetch hold",
        "Fetch error=INVALID_FETCH_SESSION_EPOCH",
        'Fetch edit={"sessionId": 0}',
        "Fetch node=1 error=OFFSET_OUT_OF_RANGE",
        "Fetch node=3000 error=NOT_LEADER_OR_FOLLOWER",
        "Produce error=NOT_LEADER_OR_FOLLOWER item=orders",
    ],
)
def test_other_faults_are_accepted_without_a_warning(fault):
    plan = Plan.of({**SESSIONS_AT_BROKER_2, "fault": fault})
    assert plan.describe_fault_reach().find_warning(plan.faults[0]) is None


def test_a_fault_that_selects_fetches_by_topic_gets_a_warning():
    plan = Plan.of({**SESSIONS_AT_BROKER_2, "fault": 'Fetch hold where={"topics": [{"topic": "orders"}]}'})
    assert "with fetch sessions" in plan.describe_fault_reach().find_warning(plan.faults[0])
