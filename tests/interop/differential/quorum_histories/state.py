"""The state of a cluster as its clients see it, and the requests that read it."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from contextlib import closing
from dataclasses import dataclass, field

from kafkaproto.messages import ApiVersionsRequest
from kafkaproto.messages.base import Message
from tests.interop.differential.quorum_histories.connection import Connection
from tests.interop.differential.quorum_histories.requests import DESCRIBE_BROKERS, DESCRIBE_CONTROLLERS, DESCRIBE_QUORUM
from tests.interop.differential.quorum_histories.steps import BROKER_IDS, on_deleted_disk
from tests.support.differential.responses import is_closed

RESPONDS = "responds"
SILENT = "is silent"
UNREACHABLE = "is unreachable"

_API_VERSIONS = ApiVersionsRequest(client_software_name="test", client_software_version="1"), 4


@dataclass(frozen=True, slots=True)
class Leadership:
    """The response of a leader to DescribeQuorum. A replica has the id of its node, or else `on_deleted_disk`."""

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
    brokers: list[int] | None = None
    """The brokers that are not fenced."""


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

    @property
    def has_leader_without_vote(self) -> bool:
        """Whether the leader is no voter. In a settled state that is a defect of Kafka, which ends a history."""
        return self.leadership is not None and self.leader_id not in self.leadership.voters


class _NoResponseError(Exception):
    """The argument is the node's reachability."""


def read_node(node_id: int, port: int, timeout_s: float, deleted_directory_ids: Collection[str]) -> NodeState:
    """Ask a node for its state. It is silent if a response takes longer than the timeout."""
    try:
        with closing(Connection(port)) as connection:
            return _read_responses(node_id, connection, timeout_s, deleted_directory_ids)
    except ConnectionError:
        return NodeState(UNREACHABLE)
    except _NoResponseError as error:
        return NodeState(error.args[0])


def _read_responses(
    node_id: int, connection: Connection, timeout_s: float, deleted_directory_ids: Collection[str]
) -> NodeState:
    def ask(request: Message, version: int) -> dict:
        connection.send(request, version)
        response = connection.receive(timeout_s)
        if response is None or is_closed(response):
            raise _NoResponseError(SILENT if response is None else UNREACHABLE)
        return response

    finalized = ask(*_API_VERSIONS).get("finalizedFeatures", [])
    features = dict(sorted((feature["name"], feature["maxVersionLevel"]) for feature in finalized))
    if node_id in BROKER_IDS:
        # A broker names a random broker as the controller.
        cluster = ask(*DESCRIBE_BROKERS)
        return NodeState(RESPONDS, features, cluster["errorCode"], brokers=_list_node_ids(cluster))

    cluster = ask(*DESCRIBE_CONTROLLERS)
    leadership = _parse_leadership(ask(*DESCRIBE_QUORUM), deleted_directory_ids)
    return NodeState(
        RESPONDS, features, cluster["errorCode"], cluster["controllerId"], _list_node_ids(cluster), leadership
    )


def _list_node_ids(cluster: dict) -> list[int]:
    return sorted(node["brokerId"] for node in cluster["brokers"])


def _parse_leadership(response: dict, deleted_directory_ids: Collection[str]) -> Leadership | None:
    if response["errorCode"] or (partition := response["topics"][0]["partitions"][0])["errorCode"]:
        return None

    def identify(replica: dict) -> int:
        is_deleted = replica["replicaDirectoryId"] in deleted_directory_ids
        return on_deleted_disk(replica["replicaId"]) if is_deleted else replica["replicaId"]

    voters, observers = partition["currentVoters"], partition["observers"]
    return Leadership(
        epoch=partition["leaderEpoch"],
        voters=sorted(map(identify, voters)),
        observers=sorted(map(identify, observers)),
        directory_ids={str(identify(replica)): replica["replicaDirectoryId"] for replica in (*voters, *observers)},
    )
