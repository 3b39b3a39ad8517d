"""Compares the mock's error codes for DescribeQuorum and the three voter APIs with real 4.4.0 controllers.

A request with two defects shows which of them is checked first.
"""

from __future__ import annotations

import socket
import uuid
from typing import NamedTuple

import pytest

import kafkaproto
from kafkaproto.common.constants import METADATA_TOPIC
from kafkaproto.messages import (
    AddRaftVoterRequest,
    DescribeQuorumRequest,
    DescribeQuorumResponse,
    RemoveRaftVoterRequest,
    UpdateRaftVoterRequest,
)
from kafkaproto.messages.add_raft_voter_request import Listener as AddListener
from kafkaproto.messages.base import Message
from kafkaproto.messages.describe_quorum_request import PartitionData, TopicData
from kafkaproto.messages.update_raft_voter_request import KRaftVersionFeature
from kafkaproto.messages.update_raft_voter_request import Listener as UpdateListener
from kafkaproto.protocol.frames import LENGTH_BYTES
from mockcontroller.testing.plugin import MakeMockCluster, MakeMockController
from tests.support.real_kafka.nodes import CLUSTER_ID, RealController

UNKNOWN_DIRECTORY = uuid.UUID(int=77)
ZERO_DIRECTORY = uuid.UUID(int=0)
NON_VOTER_ID = 9991


class Request(NamedTuple):
    body: Message
    version: int


def _send(address: str, message: Message, version: int) -> Message:
    host, _, port = address.rpartition(":")
    api_key = message.schema().api_key
    assert api_key is not None
    with socket.create_connection((host, int(port)), timeout=60) as client:
        client.sendall(kafkaproto.encode_request(message, version, correlation_id=1, client_id="test"))
        with client.makefile("rb") as stream:
            length = stream.read(LENGTH_BYTES)
            frame = length + stream.read(int.from_bytes(length, "big"))
    return kafkaproto.decode_response(frame, api_key, version).body


def _build_describe(partitions_by_topic: dict[str, list[int]]) -> DescribeQuorumRequest:
    topic_data = []
    for name, indexes in partitions_by_topic.items():
        partitions = [PartitionData(partition_index=index) for index in indexes]
        topic_data.append(TopicData(topic_name=name, partitions=partitions))
    return DescribeQuorumRequest(topics=topic_data)


def _read_leader_and_epoch(address: str) -> tuple[int, int]:
    response = _send(address, _build_describe({METADATA_TOPIC: [0]}), version=2)
    assert isinstance(response, DescribeQuorumResponse)
    partition = response.topics[0].partitions[0]
    return partition.leader_id, partition.leader_epoch


def _build_adds(leader_id: int) -> dict[str, Request]:
    def add(version: int = 1, **fields: object) -> Request:
        defaults = {
            "cluster_id": None,
            "timeout_ms": 1000,
            "voter_id": NON_VOTER_ID,
            "voter_directory_id": UNKNOWN_DIRECTORY,
            "listeners": [AddListener(name="CONTROLLER", host="127.0.0.1", port=1)],
        }
        return Request(AddRaftVoterRequest(**{**defaults, **fields}), version)

    other_listeners = [AddListener(name="X", host="127.0.0.1", port=1)]
    return {
        "unreachable voter": add(),
        "unreachable voter in version 0": add(version=0),
        "empty cluster id": add(cluster_id=""),
        "no listeners": add(cluster_id=CLUSTER_ID, listeners=[]),
        "no controller listener": add(listeners=other_listeners),
        "zero directory id": add(voter_directory_id=ZERO_DIRECTORY),
        "negative id and no listeners": add(voter_id=-1, listeners=[]),
        "existing voter and no controller listener": add(voter_id=leader_id, listeners=other_listeners),
        "existing voter": add(voter_id=leader_id),
    }


def _build_removes(leader_id: int) -> dict[str, Request]:
    def remove(voter_id: int, directory_id: uuid.UUID = UNKNOWN_DIRECTORY, cluster_id: str | None = None) -> Request:
        body = RemoveRaftVoterRequest(cluster_id=cluster_id, voter_id=voter_id, voter_directory_id=directory_id)
        return Request(body, version=0)

    return {
        "not a voter": remove(NON_VOTER_ID),
        "zero directory id": remove(NON_VOTER_ID, ZERO_DIRECTORY),
        "negative id": remove(voter_id=-1),
        "other cluster and zero directory id": remove(NON_VOTER_ID, ZERO_DIRECTORY, cluster_id="x"),
        "voter with another directory id": remove(leader_id),
    }


def _build_updates(epoch: int) -> dict[str, Request]:
    def update(lowest: int = 0, highest: int = 1, **fields: object) -> Request:
        defaults = {
            "cluster_id": CLUSTER_ID,
            "current_leader_epoch": epoch,
            "voter_id": NON_VOTER_ID,
            "voter_directory_id": UNKNOWN_DIRECTORY,
            "listeners": [UpdateListener(name="CONTROLLER", host="127.0.0.1", port=1)],
            "kraft_version_feature": KRaftVersionFeature(min_supported_version=lowest, max_supported_version=highest),
        }
        return Request(UpdateRaftVoterRequest(**{**defaults, **fields}), version=0)

    return {
        "not a voter": update(),
        "other cluster and old epoch": update(cluster_id="x", current_leader_epoch=epoch - 1),
        "old epoch and negative id": update(current_leader_epoch=epoch - 1, voter_id=-1),
        "future epoch": update(current_leader_epoch=epoch + 5),
        "negative id and no listeners": update(voter_id=-1, listeners=[]),
        "zero directory id": update(voter_directory_id=ZERO_DIRECTORY),
        "no listeners": update(listeners=[]),
        "inverted kraft.version range": update(lowest=1, highest=0),
        "negative kraft.version": update(lowest=-1, highest=1),
        "range above the finalized kraft.version": update(lowest=2, highest=3),
    }


def _build_describes() -> dict[str, Request]:
    def describe(partitions_by_topic: dict[str, list[int]], version: int = 2) -> Request:
        return Request(_build_describe(partitions_by_topic), version)

    return {
        "metadata partition in version 0": describe({METADATA_TOPIC: [0]}, version=0),
        "metadata partition in version 1": describe({METADATA_TOPIC: [0]}, version=1),
        "metadata partition": describe({METADATA_TOPIC: [0]}),
        # Anything but exactly the metadata partition is invalid.
        "no topic": describe({}),
        "other topic": describe({"foo": [0]}),
        "other partition": describe({METADATA_TOPIC: [1]}),
        "extra partition": describe({METADATA_TOPIC: [0, 1]}),
        "extra topic": describe({METADATA_TOPIC: [0], "foo": [0]}),
    }


def _summarize(response: Message) -> dict[str, object]:
    """Return the parts of a response that must match Kafka's. The wording of an error message may differ."""
    if isinstance(response, DescribeQuorumResponse):
        partitions = [partition for topic in response.topics for partition in topic.partitions]
        partition_errors = [(partition.partition_index, partition.error_code) for partition in partitions]
        return {"error_code": response.error_code, "partition_errors": partition_errors}
    # A follower rejects with an empty message, and a success has a null message. UpdateRaftVoter has no such field.
    message = getattr(response, "error_message", "")
    return {"error_code": response.error_code, "has_null_message": message is None, "has_empty_message": message == ""}


def _collect_outcomes(address: str, *, leader_address: str) -> dict[str, object]:
    """Send every request to a node, and return the summary of each response by API and case."""
    leader_id, epoch = _read_leader_and_epoch(leader_address)
    outcomes = {}
    for requests in (_build_adds(leader_id), _build_removes(leader_id), _build_updates(epoch), _build_describes()):
        for case, request in requests.items():
            response = _send(address, request.body, request.version)
            outcomes[f"{request.body.NAME}: {case}"] = _summarize(response)
    return outcomes


def test_dynamic_quorum_leader_returns_the_same_errors_as_kafka(
    real_controller: RealController, make_mock_controller: MakeMockController
) -> None:
    mock = make_mock_controller(behaviour="vanilla", cluster_id=CLUSTER_ID)

    actual = _collect_outcomes(mock.bootstrap, leader_address=mock.bootstrap)
    expected = _collect_outcomes(real_controller.bootstrap, leader_address=real_controller.bootstrap)

    assert actual == expected


@pytest.fixture
def static_mock(static_quorum, make_mock_cluster: MakeMockCluster):
    """A mock of Apache Kafka with the same voters as the real quorum."""
    nodes = ",".join(f"{node_id}=4.4/vanilla" for node_id in static_quorum.nodes)
    return make_mock_cluster(nodes=nodes, quorum="static", cluster_id=CLUSTER_ID)


def test_static_quorum_leader_returns_the_same_errors_as_kafka(static_quorum, static_mock):
    real_leader = static_quorum.active

    actual = _collect_outcomes(static_mock.active.bootstrap, leader_address=static_mock.active.bootstrap)
    expected = _collect_outcomes(real_leader.bootstrap, leader_address=real_leader.bootstrap)

    assert actual == expected


def test_static_quorum_follower_returns_the_same_errors_as_kafka(static_quorum, static_mock):
    real_follower = next(node for node in static_quorum.nodes.values() if node.node_id != static_quorum.active_id)
    mock_follower = next(node for node in static_mock.nodes.values() if node.node_id != static_mock.active_id)

    actual = _collect_outcomes(mock_follower.bootstrap, leader_address=static_mock.active.bootstrap)
    expected = _collect_outcomes(real_follower.bootstrap, leader_address=static_quorum.active.bootstrap)

    assert actual == expected
