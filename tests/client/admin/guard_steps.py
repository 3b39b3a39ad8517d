"""Steps for tests of the guards of ``decommission_controller(..., reregister=True)`` against a mock."""

import pytest

from kafkaproto.client import GuardError
from kafkaproto.client.blocking import AdminClient
from kafkaproto.common.constants import METADATA_TOPIC_ID
from kafkaproto.messages import (
    FetchRequest,
    FetchResponse,
)
from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic, ReplicaState


def decommission(mock, target, config=None, **options):
    with AdminClient(bootstrap_controllers=mock.bootstrap, config=config) as admin:
        return admin.decommission_controller(target, reregister=True, **options)


def assert_rejected(mock, target, reason, **options):
    """Check that a guard rejects the decommissioning for this reason, and that nothing is written."""
    record_count = len(mock.records)
    with pytest.raises(GuardError, match=reason):
        decommission(mock, target, **options)
    assert len(mock.records) == record_count


def fetch_once(mock, replica_id, config=None):
    """Fetch the metadata log as this replica, so that the leader lists it as an observer."""
    with AdminClient(bootstrap_controllers=mock.bootstrap, config=config) as admin:
        quorum = admin.describe_metadata_quorum()
        epoch = quorum.leader_epoch
        partition = FetchPartition(
            current_leader_epoch=epoch, last_fetched_epoch=epoch, fetch_offset=quorum.high_watermark
        )
        topic = FetchTopic(topic_id=METADATA_TOPIC_ID, partitions=[partition])
        admin.request(FetchRequest(replica_state=ReplicaState(replica_id=replica_id), topics=[topic]), FetchResponse)


def run_before_silence_check(*actions):
    """Return an ``on_progress`` callback that runs one action in each round of checks.

    The action runs after the voter lists have been checked, and before the client watches for fetches of the target.
    """
    remaining = list(actions)

    def on_progress(line):
        if "ok: not in controller.quorum.voters" in line and remaining:
            action = remaining.pop(0)
            action()

    return on_progress
