"""Builds the request of a step. Directory ids and ports differ between the clusters, so a step has only node ids."""

from __future__ import annotations

import uuid
from collections.abc import Mapping

from kafkaproto.common.constants import METADATA_TOPIC, UpgradeType
from kafkaproto.messages import (
    AddRaftVoterRequest,
    AlterPartitionReassignmentsRequest,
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
from tests.interop.differential.quorum_histories.cluster import HOST
from tests.interop.differential.quorum_histories.steps import Action, Step
from tests.support.differential.steps import View, build_controller_registration, build_topic_creation

DESCRIBE_QUORUM = (
    DescribeQuorumRequest(topics=[TopicData(topic_name=METADATA_TOPIC, partitions=[PartitionData(partition_index=0)])]),
    2,
)
_TIMEOUT_MS = 30_000
_TOPIC = "orders"
_NO_VIEW = View(cluster_id="")


def build_request(
    step: Step, directory_ids: Mapping[int, uuid.UUID], advertised_ports: Mapping[int, int]
) -> tuple[Message, int]:
    """Return the request and its version."""
    subject = step.subject
    match step.action:
        case Action.ADD_VOTER:
            return AddRaftVoterRequest(
                cluster_id=None,
                timeout_ms=_TIMEOUT_MS,
                voter_id=subject,
                voter_directory_id=directory_ids[subject],
                listeners=[Listener(name="CONTROLLER", host=HOST, port=advertised_ports[subject])],
            ), 0
        case Action.REMOVE_VOTER:
            directory_id = directory_ids[subject]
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
