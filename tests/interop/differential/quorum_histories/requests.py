"""Builds the request of a step. Directory ids and ports differ between the clusters, so a step has only node ids."""

from __future__ import annotations

from collections.abc import Mapping

from kafkaproto.common.constants import BROKER_ENDPOINTS, CONTROLLER_ENDPOINTS, METADATA_TOPIC, UpgradeType
from kafkaproto.common.uuids import uuid_from_text
from kafkaproto.messages import (
    AddRaftVoterRequest,
    AlterPartitionReassignmentsRequest,
    DescribeClusterRequest,
    DescribeQuorumRequest,
    RemoveRaftVoterRequest,
    UnregisterControllerRequest,
    UpdateFeaturesRequest,
)
from kafkaproto.messages.add_raft_voter_request import Listener
from kafkaproto.messages.alter_partition_reassignments_request import ReassignablePartition, ReassignableTopic
from kafkaproto.messages.base import Message
from kafkaproto.messages.describe_quorum_request import PartitionData, TopicData
from kafkaproto.messages.update_features_request import FeatureUpdateKey
from tests.interop.differential.quorum_histories.connection import HOST
from tests.interop.differential.quorum_histories.steps import Action, Step
from tests.support.differential.steps import View, build_controller_registration, build_topic_creation

DESCRIBE_BROKERS = DescribeClusterRequest(endpoint_type=BROKER_ENDPOINTS), 1
DESCRIBE_CONTROLLERS = DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), 1
DESCRIBE_QUORUM = (
    DescribeQuorumRequest(topics=[TopicData(topic_name=METADATA_TOPIC, partitions=[PartitionData(partition_index=0)])]),
    2,
)
_TIMEOUT_MS = 30_000
_TOPIC = "orders"
_UNKNOWN_DIRECTORY_ID = "ERERESIiQzOERFVVVVVVVQ"
_NO_VIEW = View(cluster_id="")


def build_request(step: Step, directory_ids: Mapping[int, str], ports: Mapping[int, int]) -> tuple[Message, int]:
    """Return the request and its version. ``directory_ids`` are those of the replicas that a leader has listed."""
    subject = step.subject
    replica = subject if step.replica is None else step.replica
    directory_id = uuid_from_text(directory_ids.get(replica, _UNKNOWN_DIRECTORY_ID))
    match step.action:
        case Action.ADD_VOTER:
            # With a wrong id, the address is still that of a node, so that the leader gets as far as the ids.
            port = ports[subject] if subject in ports else ports[replica]
            return AddRaftVoterRequest(
                cluster_id=None,
                timeout_ms=_TIMEOUT_MS,
                voter_id=subject,
                voter_directory_id=directory_id,
                listeners=[Listener(name="CONTROLLER", host=HOST, port=port)],
            ), 0
        case Action.REMOVE_VOTER:
            return RemoveRaftVoterRequest(cluster_id=None, voter_id=subject, voter_directory_id=directory_id), 0
        case Action.REGISTER:
            return build_controller_registration(subject).message(_NO_VIEW), 0
        case Action.UNREGISTER:
            return UnregisterControllerRequest(controller_id=subject), 0
        case Action.UPDATE_FEATURE:
            upgrade_type = UpgradeType.SAFE_DOWNGRADE if step.is_downgrade else UpgradeType.UPGRADE
            update = FeatureUpdateKey(feature=step.feature, max_version_level=step.level, upgrade_type=upgrade_type)
            return UpdateFeaturesRequest(timeout_ms=_TIMEOUT_MS, feature_updates=[update]), 2
        case Action.DESCRIBE_QUORUM:
            return DESCRIBE_QUORUM
        case Action.CREATE_TOPIC:
            # Later versions return the topic's configs, which are not the subject here.
            return build_topic_creation(_TOPIC, subject).message(_NO_VIEW), 4
        case Action.REASSIGN:
            partition = ReassignablePartition(partition_index=0, replicas=[subject])
            topic = ReassignableTopic(name=_TOPIC, partitions=[partition])
            return AlterPartitionReassignmentsRequest(timeout_ms=_TIMEOUT_MS, topics=[topic]), 0
    raise ValueError(f"{step.action} is not a request")
