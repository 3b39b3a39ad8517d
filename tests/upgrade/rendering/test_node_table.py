"""Tests the table of nodes in a report.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1. An
`UNOBSERVABLE` fact is one that the planner's input does not show.
"""

import uuid

import pytest

from kafkaupgrade.rendering.node_table import build_node_rows
from tests.support.upgrade.clusters import build_cluster, change_controller
from tests.upgrade.situations import STALE_ID, UNOBSERVABLE, add_stale_controller, build_situation, change_broker

CLUSTER = build_cluster("4.0", voters=(1, 2), brokers=(2, 4))
HIGHEST_LEVEL = "25 (4.0-IV3)"


def list_column(facts, title, **goal):
    header, *rows = build_node_rows(build_situation(facts, **goal))
    return [row[header.index(title)] for row in rows]


def test_each_node_has_one_row():
    assert build_node_rows(build_situation(CLUSTER)) == [
        ("ID", "ROLE", "STATE", "RELEASE", "SUPPORTS UP TO"),
        ("1", "voter", "active", "4.0", HIGHEST_LEVEL),
        ("2", "voter, broker", "running, unfenced", "4.0", HIGHEST_LEVEL),
        ("4", "broker", "unfenced", "4.0", HIGHEST_LEVEL),
    ]


@pytest.mark.parametrize(
    ("changes", "state"),
    [
        ({"running": False}, "not fetching"),
        ({"running": False, "last_fetch_age_ms": 5000}, "not fetching (last fetch 5 s ago)"),
        ({"caught_up": False}, "lagging"),
        ({"decommissioned": True}, "decommissioned but running"),
        ({"new_directory_id": uuid.UUID(int=7)}, "running with a new directory"),
    ],
)
def test_state_describes_an_impaired_controller(changes, state):
    assert list_column(change_controller(build_cluster(voters=(1,)), node_id=1, **changes), "STATE") == [state]


def test_killed_broker_is_shown_as_not_serving():
    assert list_column(change_broker(CLUSTER, node_id=4, running=False), "STATE")[-1] == "unfenced but not serving"


def test_broker_with_the_id_of_a_stale_controller_has_its_own_row():
    facts = add_stale_controller(build_cluster(voters=(1,), brokers=(STALE_ID,)))
    facts = change_broker(facts, STALE_ID, running=True, fenced=False)
    assert list_column(facts, "ROLE") == ["voter", "non-voter", "broker"]


def test_combined_node_falls_back_to_its_brokers_release():
    assert set(list_column(change_controller(CLUSTER, node_id=2, ranges=UNOBSERVABLE), "RELEASE")) == {"4.0"}


def test_twelve_nodes_have_separate_rows():
    assert len(list_column(build_cluster(voters=(1, 2, 3), brokers=range(4, 13)), "ID")) == 12


def test_identical_nodes_of_a_larger_cluster_share_a_row():
    assert list_column(build_cluster(voters=(1, 2, 3), brokers=range(4, 14)), "ID") == ["1", "2-3", "4-13"]


def test_nodes_are_listed_by_id():
    assert list_column(build_cluster(voters=(3, 1, 2)), "ID") == ["1", "2", "3"]
