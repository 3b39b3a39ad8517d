"""Builds what nodes report to the planner: DescribeQuorum results, and probes of API versions and static configs."""

import uuid

from kafkaproto.client import Address
from kafkaproto.client.fetch_activity import FetchActivity
from kafkaproto.client.node_probe import Probe
from kafkaproto.client.quorum_info import QuorumInfo, Replica
from kafkaproto.client.views import NodeApiVersions
from kafkaproto.protocol.api_keys import ApiKey
from kafkaupgrade.facts.members import find_release_ranges
from tests.support.client.scripted_cluster import ALL_VERSIONS, EPOCH, LEADER_ID, NOW_MS

START_MS = NOW_MS - 500
"""The leader's time at the first of the descriptions that the planner compares. Later ones have `NOW_MS`."""
NEVER = -1
"""The timestamp that DescribeQuorum reports for a replica that has never fetched or caught up."""
HIGH_WATERMARK = 100
DIRECTORY_ID = uuid.UUID(int=77)


def build_replica(node_id, *, fetched_ms=NOW_MS, caught_up_ms=NOW_MS, end_offset=HIGH_WATERMARK):
    """Build a replica, which by default has just fetched and is caught up."""
    return Replica(
        replica_id=node_id,
        directory_id=DIRECTORY_ID,
        log_end_offset=end_offset,
        last_fetch_timestamp=fetched_ms,
        last_caught_up_timestamp=caught_up_ms,
    )


def build_quorum(*followers, observers=(), now_ms=NOW_MS, epoch=EPOCH):
    """Build the leader's description of the quorum. Its own fetch timestamp is its current time."""
    voters = (build_replica(LEADER_ID, fetched_ms=now_ms), *followers)
    return QuorumInfo(
        leader_id=LEADER_ID,
        leader_epoch=epoch,
        high_watermark=HIGH_WATERMARK,
        voters=voters,
        observers=tuple(observers),
        endpoints={},
    )


def build_activity(*followers, observers=()):
    """Build two successive descriptions, of which only the later one has these replicas."""
    return FetchActivity(before=build_quorum(now_ms=START_MS), after=build_quorum(*followers, observers=observers))


def build_probe(release="4.1", *, apis=(ApiKey.DESCRIBE_CONFIGS,), static=None):
    """Build the probe of a node with the features of ``release`` and the ``static`` configs.

    Either is ``None`` for a node that does not report it.
    """
    versions = NodeApiVersions(
        apis=dict.fromkeys(apis, ALL_VERSIONS),
        supported_features={} if release is None else find_release_ranges(release),
        finalized_features={},
        finalized_features_epoch=0,
    )
    return Probe(address=Address("node.invalid", 9093), versions=versions, static=static)
