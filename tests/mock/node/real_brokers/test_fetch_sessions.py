"""Tests which brokers create fetch sessions."""

import pytest

from everyfault.application.kafka.cluster_options import add_defaults
from mockcontroller.node.plan import Plan

SLOTS = "max.incremental.fetch.session.cache.slots"


def list_slots(options):
    brokers = Plan.of(options).real_brokers
    return [brokers.merge_properties(node_id)[SLOTS] for node_id in brokers.node_ids]


@pytest.mark.parametrize(
    ("entries", "slots"), [([], ["0", "0"]), ([f"{SLOTS}=5"], ["5", "5"]), ([f"2:{SLOTS}=5"], ["0", "5"])]
)
def test_proxied_brokers_create_sessions_only_on_request(entries, slots):
    assert list_slots({"real_brokers": 2, "proxy_brokers": True, "real_broker_property": entries}) == slots


@pytest.mark.parametrize(
    ("entries", "slots"), [([], ["1000", "1000"]), ([f"{SLOTS}=0"], ["0", "0"]), ([f"2:{SLOTS}=0"], ["1000", "0"])]
)
def test_brokers_of_a_trial_create_sessions_unless_the_user_turns_them_off(entries, slots):
    assert list_slots(add_defaults({"real_brokers": 2, "real_broker_property": entries})) == slots


@pytest.mark.parametrize(
    "fault",
    [
        "Fetch error=OFFSET_OUT_OF_RANGE",
        "Fetch node=2 error=UNKNOWN_SERVER_ERROR item=orders",
        "error=NOT_LEADER_OR_FOLLOWER",
        'Fetch hold where={"topics": [{"topic": "orders"}]}',
    ],
)
def test_a_fault_that_needs_partitions_is_accepted_with_sessions(fault):
    plan = Plan.of({**add_defaults({"real_brokers": 2}), "fault": fault})
    assert plan.describe_fault_reach().find_warning(plan.faults[0]) is None
