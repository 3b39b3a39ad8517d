"""Compares the mock's error codes for DescribeQuorum and the three voter APIs with real 4.4.0 controllers.

No UpdateRaftVoter names the leader itself, because that crashes a real leader.
"""

from __future__ import annotations

import socket
import uuid
from collections.abc import Iterator
from typing import Any, NamedTuple

import pytest

import kafkaproto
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
from mockcontroller.testing.plugin import MakeMockCluster, MakeMockController

from .real_kafka import CLUSTER_ID, RealController, RealQuorum

UNKNOWN_DIRECTORY = uuid.UUID(int=77)
ZERO_DIRECTORY = uuid.UUID(int=0)
METADATA_TOPIC = "__cluster_metadata"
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
            length = stream.read(4)
            frame = length + stream.read(int.from_bytes(length, "big"))
    return kafkaproto.decode_response(frame, api_key, version).body


def _build_describe(*topics: tuple[str, list[int]]) -> DescribeQuorumRequest:
    topic_data = []
    for name, indexes in topics:
        partitions = [PartitionData(partition_index=index) for index in indexes]
        topic_data.append(TopicData(topic_name=name, partitions=partitions))
    return DescribeQuorumRequest(topics=topic_data)


def _read_leader_and_epoch(address: str) -> tuple[int, int]:
    response = _send(address, _build_describe((METADATA_TOPIC, [0])), version=2)
    assert isinstance(response, DescribeQuorumResponse)
    partition = response.topics[0].partitions[0]
    return partition.leader_id, partition.leader_epoch


def _generate_adds(leader_id: int) -> Iterator[Request]:
    def add(version: int = 1, **fields: Any) -> Request:
        defaults = {
            "cluster_id": None,
            "timeout_ms": 1000,
            "voter_id": NON_VOTER_ID,
            "voter_directory_id": UNKNOWN_DIRECTORY,
            "listeners": [AddListener(name="CONTROLLER", host="127.0.0.1", port=1)],
        }
        return Request(AddRaftVoterRequest(**{**defaults, **fields}), version)

    other_listeners = [AddListener(name="X", host="127.0.0.1", port=1)]
    yield add()
    yield add(version=0)
    yield add(cluster_id="")
    yield add(cluster_id=CLUSTER_ID, listeners=[])
    yield add(listeners=other_listeners)
    yield add(voter_directory_id=ZERO_DIRECTORY)
    yield add(voter_id=-1, listeners=[])
    yield add(voter_id=leader_id, listeners=other_listeners)
    yield add(voter_id=leader_id)


def _generate_removes(leader_id: int) -> Iterator[Request]:
    def remove(voter_id: int, directory_id: uuid.UUID = UNKNOWN_DIRECTORY, cluster_id: str | None = None) -> Request:
        body = RemoveRaftVoterRequest(cluster_id=cluster_id, voter_id=voter_id, voter_directory_id=directory_id)
        return Request(body, version=0)

    yield remove(NON_VOTER_ID)
    yield remove(NON_VOTER_ID, ZERO_DIRECTORY)
    yield remove(-1)
    yield remove(NON_VOTER_ID, ZERO_DIRECTORY, cluster_id="x")
    yield remove(leader_id)


def _generate_updates(epoch: int) -> Iterator[Request]:
    def update(lowest: int = 0, highest: int = 1, **fields: Any) -> Request:
        defaults = {
            "cluster_id": CLUSTER_ID,
            "current_leader_epoch": epoch,
            "voter_id": NON_VOTER_ID,
            "voter_directory_id": UNKNOWN_DIRECTORY,
            "listeners": [UpdateListener(name="CONTROLLER", host="127.0.0.1", port=1)],
            "kraft_version_feature": KRaftVersionFeature(min_supported_version=lowest, max_supported_version=highest),
        }
        return Request(UpdateRaftVoterRequest(**{**defaults, **fields}), version=0)

    yield update()
    yield update(cluster_id="x", current_leader_epoch=epoch - 1)
    yield update(current_leader_epoch=epoch - 1, voter_id=-1)
    yield update(current_leader_epoch=epoch + 5)
    yield update(voter_id=-1, listeners=[])
    yield update(voter_directory_id=ZERO_DIRECTORY)
    yield update(listeners=[])
    yield update(lowest=1, highest=0)
    yield update(lowest=-1, highest=1)
    yield update(lowest=2, highest=3)


def _generate_describes() -> Iterator[Request]:
    for version in range(3):
        yield Request(_build_describe((METADATA_TOPIC, [0])), version)
    # Anything but exactly the metadata partition is invalid.
    for topics in (
        [],
        [("foo", [0])],
        [(METADATA_TOPIC, [1])],
        [(METADATA_TOPIC, [0, 1])],
        [(METADATA_TOPIC, [0]), ("foo", [0])],
    ):
        yield Request(_build_describe(*topics), version=2)


def _collect_outcomes(address: str, *, leader_address: str) -> list[str]:
    """Send every request to a node, and summarize each response in one line."""
    leader_id, epoch = _read_leader_and_epoch(leader_address)
    outcomes = []
    for message, version in [
        *_generate_adds(leader_id),
        *_generate_removes(leader_id),
        *_generate_updates(epoch),
        *_generate_describes(),
    ]:
        response = _send(address, message, version)
        codes: list[Any] = [response.error_code]  # type: ignore[attr-defined]
        if isinstance(response, DescribeQuorumResponse):
            codes += [
                (partition.partition_index, partition.error_code)
                for topic in response.topics
                for partition in topic.partitions
            ]
        else:
            # A follower rejects with an empty message, and a success has a null message.
            text = getattr(response, "error_message", "")
            codes += [text is None, text == ""]
        outcomes.append(f"{message.NAME} v{version} {codes}")
    return outcomes


def test_dynamic_quorum_leader_returns_the_same_errors_as_kafka(
    real_controller: RealController, make_mock_controller: MakeMockController
) -> None:
    mock = make_mock_controller(behaviour="vanilla", cluster_id=CLUSTER_ID)

    actual = _collect_outcomes(mock.bootstrap, leader_address=mock.bootstrap)
    expected = _collect_outcomes(real_controller.bootstrap, leader_address=real_controller.bootstrap)

    assert actual == expected


@pytest.mark.parametrize("at_follower", [False, True])
def test_static_quorum_node_returns_the_same_errors_as_kafka(
    at_follower: bool, static_quorum: RealQuorum, make_mock_cluster: MakeMockCluster
) -> None:
    nodes = ",".join(f"{node_id}=4.4/vanilla" for node_id in static_quorum.node_ids)
    mock = make_mock_cluster(nodes=nodes, quorum="static", cluster_id=CLUSTER_ID)
    active = static_quorum.active()
    real_node = static_quorum.followers()[0] if at_follower else active
    mock_node = mock.nodes[3002] if at_follower else mock.active

    actual = _collect_outcomes(mock_node.bootstrap, leader_address=mock.active.bootstrap)
    expected = _collect_outcomes(real_node.bootstrap, leader_address=active.bootstrap)

    assert actual == expected
