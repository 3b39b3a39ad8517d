"""Real brokers and controllers that join a quorum: that of a mock, or any other.

    with JoiningNode("4.4.0", "broker", find_quorum("127.0.0.1:9093")) as broker:
        broker.bootstrap

Only the address of one controller has to be known. `find_quorum` asks that controller for the other settings, such as
the voter list of a static quorum. All calls block, so trio code makes them in a worker thread.
"""

from __future__ import annotations

import re
import socket
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Literal, NamedTuple, Protocol, TypeVar

import kafkaproto
from kafkaproto.common.constants import BROKER_ENDPOINTS, CONTROLLER_ENDPOINTS, METADATA_PARTITION
from kafkaproto.common.uuids import uuid_from_text
from kafkaproto.kraft.binaries.distribution import parse_version
from kafkaproto.messages import (
    ApiVersionsRequest,
    ApiVersionsResponse,
    DescribeClusterRequest,
    DescribeClusterResponse,
)
from kafkaproto.messages.base import Message
from kafkaproto.protocol.addresses import Address, parse_addresses
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import LENGTH_BYTES
from kafkaproto.records.state_files import META_PROPERTIES_FILE, MetaProperties, write_meta_properties
from mockcontroller.options.property_names import format_property_value
from mockcontroller.real_kafka.process import NodeFailedError, RealNode, random_uuid

Role = Literal["broker", "controller"]

ANSWER_TIMEOUT_S = 5.0

HEARTBEAT_INTERVAL_MS = 2_000
"""The default of broker.heartbeat.interval.ms."""

_MIN_RESPONSE_BYTES = LENGTH_BYTES + 4
"""The length and the correlation id."""

_DEFAULT_REPLICATION_FACTOR = 3
_HEARTBEATS_PER_SESSION = 4
"""Several heartbeats fit into a session, so that a late one does not fence the broker."""
FIRST_RELEASE_WITH_DYNAMIC_QUORUM = (3, 9)
_FIRST_VERSION_WITH_ENDPOINT_TYPE = 1
"""The version of DescribeCluster from which it can list controllers."""

M = TypeVar("M", bound=Message)


def size_internal_topics(brokers: int) -> dict[str, str]:
    """Return the replication settings of internal topics for that many brokers: Kafka's defaults from three on."""
    replicas = str(min(brokers, _DEFAULT_REPLICATION_FACTOR))
    min_isr = "2" if brokers >= _DEFAULT_REPLICATION_FACTOR else "1"
    return {
        "offsets.topic.replication.factor": replicas,
        "transaction.state.log.replication.factor": replicas,
        "transaction.state.log.min.isr": min_isr,
        "share.coordinator.state.topic.replication.factor": replicas,
        "share.coordinator.state.topic.min.isr": min_isr,
    }


OF_ONE_BROKER: Mapping[str, str] = {**size_internal_topics(1), "group.initial.rebalance.delay.ms": "0"}
"""The properties with which one broker is enough, and a group does not wait for more members."""

MANAGED_PROPERTIES = re.compile(
    r"process\.roles|node\.id|broker\.id"
    r"|.*listeners?(\..*)?|security\.inter\.broker\.protocol"
    r"|controller\.quorum\.(voters|bootstrap\.servers)"
    r"|log\.dirs?|metadata\.log\.dir"
)
"""Properties that are always replaced: identity, listeners, directories and quorum."""


class Quorum(NamedTuple):
    """The settings that a node needs to join a quorum.

    ``active`` is the leader's address, and ``listener`` the name of the controller listener. ``found_by`` is the name
    and value of the property that locates the quorum.
    """

    cluster_id: str
    voter_ids: frozenset[int]
    active: Address
    listener: str
    found_by: tuple[str, str]

    @property
    def is_static(self) -> bool:
        """Whether nodes need the list of voters."""
        property_name, _ = self.found_by
        return property_name == "controller.quorum.voters"


def find_quorum(bootstrap_controller: str, *, expect_cluster_id: str | None = None) -> Quorum:
    """Read the quorum's settings from a controller, given as a comma-separated list of ``HOST:PORT``.

    Raises ``NodeFailedError`` if no controller responds, there is no leader, permission is denied, or the cluster id
    differs from ``expect_cluster_id``.
    """
    # Imported only here, because the client takes time to import.
    from kafkaproto.client import ClientConfig, ClientError, NodeUnreachableError
    from kafkaproto.client.blocking import AdminClient

    timeout_ms = int(ANSWER_TIMEOUT_S * 1000)
    config = ClientConfig(
        client_id="real-kafka",
        request_timeout_ms=timeout_ms,
        connection_setup_timeout_ms=timeout_ms,
        retries=0,
        expect_cluster_id=expect_cluster_id,
    )
    bootstrap = [str(address) for address in parse_addresses(bootstrap_controller)]
    try:
        with AdminClient(bootstrap_controllers=bootstrap, config=config) as admin:
            leader = admin.find_active_controller()
            quorum = admin.describe_metadata_quorum()
            cluster = admin.describe_cluster()
    except NodeUnreachableError as error:
        raise NodeFailedError(f"{error.address} does not respond: {error}") from None
    except ClientError as error:
        raise NodeFailedError(f"cannot find the leader: {error}") from None
    assert cluster.cluster_id is not None, "DescribeCluster always has one"

    # Before 3.9, DescribeQuorum has neither addresses nor listener names.
    endpoints = {node_id: listeners[0] for node_id, listeners in quorum.endpoints.items() if listeners}
    addresses = {node.id: node.address for node in cluster.nodes}
    addresses |= {node_id: Address(endpoint.host, endpoint.port) for node_id, endpoint in endpoints.items()}
    addresses[leader.id] = leader.address
    addresses = _replace_wildcards(addresses, host=leader.host)

    voter_ids = [voter.replica_id for voter in quorum.voters if voter.replica_id in addresses]
    listener = next((endpoint.listener for endpoint in endpoints.values()), "CONTROLLER")
    # Only dynamic voters have directory ids. A static 3.9 quorum may report kraft.version 1.
    is_dynamic = quorum.voters[0].directory_id.int != 0
    if is_dynamic:
        found_by = ("controller.quorum.bootstrap.servers", bootstrap_controller)
    else:
        found_by = ("controller.quorum.voters", ",".join(f"{node_id}@{addresses[node_id]}" for node_id in voter_ids))
    return Quorum(
        cluster_id=cluster.cluster_id,
        voter_ids=frozenset(voter_ids),
        active=leader.address,
        listener=listener,
        found_by=found_by,
    )


def _replace_wildcards(addresses: Mapping[int, Address], host: str) -> dict[int, Address]:
    """Return the addresses with ``host`` in place of each wildcard host, to which no node could connect."""
    resolved = dict(addresses)
    for node_id, address in addresses.items():
        if address.is_wildcard:
            resolved[node_id] = Address(host, address.port)
    return resolved


def send_request(address: Address, request: Message, version: int, answer: type[M]) -> M:
    """Send one request on a new connection, and return the response, whose type is ``answer``.

    Raises ``OSError`` or ``EOFError`` if no response arrives.
    """
    api_key = request.schema().api_key
    assert api_key is not None
    with socket.create_connection((address.host, address.port), timeout=ANSWER_TIMEOUT_S) as connection:
        connection.sendall(kafkaproto.encode_request(request, version, correlation_id=1, client_id="real-kafka"))
        with connection.makefile("rb") as stream:
            length = stream.read(LENGTH_BYTES)
            frame = length + stream.read(int.from_bytes(length, "big"))
    if len(frame) < _MIN_RESPONSE_BYTES:
        raise EOFError(f"{address} closed the connection")
    response = kafkaproto.decode_response(frame, api_key, version).body
    assert isinstance(response, answer)
    return response


class _Mock(Protocol):
    """The properties of a running mock that `join_mock` reads."""

    @property
    def bootstrap(self) -> str: ...
    @property
    def broker_session_timeout_ms(self) -> int: ...


def choose_heartbeat_interval_ms(session_timeout_ms: int) -> int:
    """Return a heartbeat interval that keeps a session of that length alive."""
    return max(1, min(HEARTBEAT_INTERVAL_MS, session_timeout_ms // _HEARTBEATS_PER_SESSION))


def join_mock(
    mock: _Mock, role: Role, version: str, node_id: int, server_properties: Mapping[str, object]
) -> JoiningNode:
    """Configure a node to join a mock, without starting it.

    Property names have ``_`` for ``.``. A broker sends heartbeats often enough for the mock's session timeout.
    """
    properties = {name.replace("_", "."): format_property_value(value) for name, value in server_properties.items()}
    if role == "broker":
        interval_ms = choose_heartbeat_interval_ms(mock.broker_session_timeout_ms)
        properties.setdefault("broker.heartbeat.interval.ms", str(interval_ms))
    return JoiningNode(version, role, find_quorum(mock.bootstrap), node_id, properties=properties)


class JoiningNode(RealNode):
    """A broker that is ready once it is unfenced, or a controller that is ready once it is registered.

    ``properties`` extend server.properties, except for identity, listeners, quorum and directories. Existing data in
    ``data_dirs`` is reused and kept.

    The metadata log has a separate directory, because ``data_dirs`` may be a copy of a production node's. The log in
    such a copy would make this node join the original cluster. A broker's metadata directory is temporary, and a
    controller's is inside its first data directory.
    """

    def __init__(
        self,
        version: str,
        role: Role,
        quorum: Quorum,
        node_id: int = 1,
        *,
        properties: Mapping[str, str] | None = None,
        data_dirs: Sequence[Path] = (),
        port: int = 0,
    ) -> None:
        self.role = role
        if role == "broker" and node_id in quorum.voter_ids:
            raise ValueError(
                f"--node-id {node_id}: a voter of the quorum has this id. Start mock-controller with a --node-id that "
                "no node of the cluster has"
            )
        if not quorum.is_static and parse_version(version) < FIRST_RELEASE_WITH_DYNAMIC_QUORUM:
            raise ValueError(
                f"Kafka {version} can join only a static quorum; start mock-controller with --quorum static"
            )
        super().__init__(version, node_id, folder=None, cluster_id=quorum.cluster_id, port=port)
        self.quorum = quorum
        self._extra_properties = {
            name: value for name, value in (properties or {}).items() if not MANAGED_PROPERTIES.fullmatch(name)
        }
        self._data_directories = [directory.resolve() for directory in data_dirs] or [self.data_folder]
        metadata_parent = self.folder if role == "broker" else self._data_directories[0]
        self._metadata_directory = metadata_parent / "metadata"

    def properties(self) -> dict[str, str]:
        listener_name = "PLAINTEXT" if self.role == "broker" else self.quorum.listener
        protocols = dict.fromkeys((self.quorum.listener, listener_name), "PLAINTEXT")
        defaults = OF_ONE_BROKER if self.role == "broker" else {}
        quorum_property, quorum_addresses = self.quorum.found_by
        return {
            **defaults,
            **self._extra_properties,
            "process.roles": self.role,
            "node.id": str(self.node_id),
            "listeners": f"{listener_name}://{self.bootstrap}",
            "controller.listener.names": self.quorum.listener,
            "listener.security.protocol.map": ",".join(f"{name}:{protocol}" for name, protocol in protocols.items()),
            quorum_property: quorum_addresses,
            "log.dirs": ",".join(map(str, self._data_directories)),
            "metadata.log.dir": str(self._metadata_directory),
        }

    def format_options(self) -> list[str]:
        return ["--no-initial-controllers"] if self.role == "controller" and not self.quorum.is_static else []

    def format(self) -> None:
        """Write server.properties, and format the directories that are not formatted yet."""
        self.configure()
        self._reject_copied_metadata_log()
        if self.role != "controller":
            self._format_broker_directories()
        elif not (self._metadata_directory / META_PROPERTIES_FILE).exists():
            self.format_data()

    def _reject_copied_metadata_log(self) -> None:
        for directory in self._data_directories:
            if (directory / METADATA_PARTITION).exists():
                raise NodeFailedError(
                    f"{directory / METADATA_PARTITION} names the controllers of its original cluster, and the "
                    f"{self.role} would join them. If this is a copy, remove that directory from it"
                )

    def _format_broker_directories(self) -> None:
        """Write each missing meta.properties. A broker needs no other file, so the storage tool is not run."""
        for directory in (*self._data_directories, self._metadata_directory):
            if not (directory / META_PROPERTIES_FILE).exists():
                directory.mkdir(parents=True, exist_ok=True)
                meta = MetaProperties(self.cluster_id, self.node_id, uuid_from_text(random_uuid()))
                write_meta_properties(directory / META_PROPERTIES_FILE, meta)

    def readiness(self) -> str:
        own_address = Address(self.host, self.port)
        if self.role == "broker":
            address = own_address
            request = DescribeClusterRequest(endpoint_type=BROKER_ENDPOINTS)
        else:
            # A controller that has not read the log rejects DescribeCluster, and logs an error. So ApiVersions checks
            # that the new controller listens, and the leader is asked whether it has registered.
            send_request(own_address, ApiVersionsRequest(), version=0, answer=ApiVersionsResponse)
            address = self.quorum.active
            request = DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS)
        response = send_request(
            address, request, version=_FIRST_VERSION_WITH_ENDPOINT_TYPE, answer=DescribeClusterResponse
        )
        if response.error_code:
            return f"DescribeCluster returns {ErrorCode(response.error_code).name}"
        listed_ids = [node.broker_id for node in response.brokers]
        return "" if self.node_id in listed_ids else "it is not listed yet"
