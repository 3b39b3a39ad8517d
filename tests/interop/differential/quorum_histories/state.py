"""The state of a cluster as its clients see it, and the requests that read it."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import closing
from dataclasses import dataclass, field

from kafkaproto.common.constants import BROKER_ENDPOINTS, CONTROLLER_ENDPOINTS
from kafkaproto.messages import ApiVersionsRequest, DescribeClusterRequest
from kafkaproto.messages.base import Message
from tests.interop.differential.quorum_histories.connection import Connection
from tests.interop.differential.quorum_histories.requests import DESCRIBE_QUORUM
from tests.interop.differential.quorum_histories.steps import BROKER_ID
from tests.support.differential.responses import is_closed

RESPONDS = "responds"
SILENT = "is silent"
UNREACHABLE = "is unreachable"

_API_VERSIONS = ApiVersionsRequest(client_software_name="test", client_software_version="1"), 4


@dataclass(frozen=True, slots=True)
class Leadership:
    """The response of a leader to DescribeQuorum."""

    epoch: int
    voters: list[int]
    observers: list[int]
    directory_ids: dict[str, str] = field(compare=False, default_factory=dict)


@dataclass(frozen=True, slots=True)
class NodeState:
    """What one node reports. A field is ``None`` if the node does not report it."""

    reachability: str
    features: dict[str, int] | None = None
    describe_cluster_error: int | None = None
    controller_id: int | None = None
    registrations: list[int] | None = None
    leadership: Leadership | None = None


@dataclass(frozen=True, slots=True)
class State:
    """What all nodes report."""

    nodes: Mapping[int, NodeState]
    is_settled: bool = True

    @property
    def leader_id(self) -> int | None:
        """The node that claims to lead the latest epoch."""
        claims = [(node.leadership.epoch, node_id) for node_id, node in self.nodes.items() if node.leadership]
        return max(claims)[1] if claims else None

    @property
    def leadership(self) -> Leadership | None:
        return None if self.leader_id is None else self.nodes[self.leader_id].leadership


class _NoResponseError(Exception):
    """The argument is the node's reachability."""


def read_node(node_id: int, port: int, timeout_s: float) -> NodeState:
    """Ask a node for its state. It is silent if a response takes longer than the timeout."""
    try:
        with closing(Connection(port)) as connection:
            return _read_responses(node_id, connection, timeout_s)
    except ConnectionError:
        return NodeState(UNREACHABLE)
    except _NoResponseError as error:
        return NodeState(error.args[0])


def _read_responses(node_id: int, connection: Connection, timeout_s: float) -> NodeState:
    def ask(request: Message, version: int) -> dict:
        connection.send(request, version)
        response = connection.receive(timeout_s)
        if response is None or is_closed(response):
            raise _NoResponseError(SILENT if response is None else UNREACHABLE)
        return response

    finalized = ask(*_API_VERSIONS).get("finalizedFeatures", [])
    features = dict(sorted((feature["name"], feature["maxVersionLevel"]) for feature in finalized))
    if node_id == BROKER_ID:
        # A broker names a random broker as the controller, and each node of the mock is a broker.
        return NodeState(
            RESPONDS, features, ask(DescribeClusterRequest(endpoint_type=BROKER_ENDPOINTS), 1)["errorCode"]
        )

    cluster = ask(DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), 1)
    # The mock's broker is a combined node, so it also has a controller registration.
    registrations = sorted({node["brokerId"] for node in cluster["brokers"]} - {BROKER_ID})
    leadership = _parse_leadership(ask(*DESCRIBE_QUORUM))
    return NodeState(RESPONDS, features, cluster["errorCode"], cluster["controllerId"], registrations, leadership)


def _parse_leadership(response: dict) -> Leadership | None:
    if response["errorCode"] or (partition := response["topics"][0]["partitions"][0])["errorCode"]:
        return None
    return Leadership(
        epoch=partition["leaderEpoch"],
        voters=sorted(voter["replicaId"] for voter in partition["currentVoters"]),
        observers=sorted(observer["replicaId"] for observer in partition["observers"]),
        directory_ids={str(voter["replicaId"]): voter["replicaDirectoryId"] for voter in partition["currentVoters"]},
    )
