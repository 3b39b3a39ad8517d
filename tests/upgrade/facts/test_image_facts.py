"""Tests the conversion of a metadata image to the planner's facts.

A layout has the replicas of a partition and their state. Its complete copies are the replicas that may lead it next.
"""

import uuid

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.messages import PartitionRecord, TopicRecord
from kafkaupgrade.facts.image_facts import build_facts
from tests.support.kraft import contexts
from tests.upgrade.config_records import build_config
from tests.upgrade.situations import build_layout

TOPIC_ID = uuid.UUID(int=7)
NO_LEADER = -1
REPLICAS = [0, 1]


def convert_records(*records):
    return build_facts(contexts.build_image(*records), static_voter_ids=[1], leader_id=1)


def convert_partition(*other_records, **fields):
    """Return the layout of the only partition of the topic ``orders``."""
    topic = TopicRecord(name="orders", topic_id=TOPIC_ID)
    partition = PartitionRecord(topic_id=TOPIC_ID, replicas=REPLICAS, **fields)
    [layout] = convert_records(topic, partition, *other_records).partitions.layouts
    return layout


def test_layout_keeps_a_shrunken_isr():
    assert convert_partition(isr=[0], leader=0) == build_layout(REPLICAS, isr={0})


def test_full_isr_does_not_imply_a_leader():
    assert not convert_partition(isr=REPLICAS, leader=NO_LEADER).has_leader


def test_layout_keeps_the_replicas_that_a_reassignment_removes():
    assert convert_partition(isr=REPLICAS, leader=0, removing_replicas=[1]).removing == {1}


@pytest.mark.parametrize(
    ("isr", "eligible", "complete_copies"),
    [
        pytest.param([0], [], {0}, id="in-sync replica"),
        pytest.param([], [0], {0}, id="eligible replica"),
        pytest.param([], [], {1}, id="only the last known leader"),
    ],
)
def test_last_known_leader_counts_only_without_in_sync_or_eligible_replicas(isr, eligible, complete_copies):
    layout = convert_partition(isr=isr, leader=NO_LEADER, eligible_leader_replicas=eligible, last_known_elr=[1])
    assert layout.complete_copies == complete_copies


@pytest.mark.parametrize(("text", "minimum"), [("2", 2), ("0", None), ("many", None), (str(2**31), None)])
def test_layout_has_the_topics_min_isr_if_it_is_valid(text, minimum):
    config = build_config(ConfigResourceType.TOPIC, "orders", "min.insync.replicas", text)
    assert convert_partition(config, isr=REPLICAS, leader=0).min_isr == minimum


def test_controller_supports_the_feature_ranges_of_its_registration():
    facts = convert_records(contexts.build_controller(1, contexts.RANGES_4_0))
    assert facts.controllers[1].ranges == contexts.RANGES_4_0


def test_cluster_id_is_inherently_unknown():
    """It is an `Unknown` that no permission would resolve, since no record holds the cluster id."""
    assert convert_records().cluster_id.inherent
