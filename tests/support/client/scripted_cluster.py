"""Three controllers and a broker on an in-memory network. No name is resolved and no socket is opened."""

from functools import partial

import pytest
import trio

from kafkaproto.client import Address, AdminClient, ClientConfig, ConfigSource, ErrorCode, PasswordCredentials
from kafkaproto.client.address_book import CONTROLLER
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import NodeUnreachableError
from kafkaproto.common.constants import BROKER_ENDPOINTS
from kafkaproto.messages import (
    DescribeClusterResponse,
    DescribeConfigsResponse,
    DescribeQuorumResponse,
    FetchResponse,
    FetchSnapshotResponse,
    SaslAuthenticateResponse,
    SaslHandshakeResponse,
    describe_configs_response,
    describe_quorum_response,
    fetch_response,
    fetch_snapshot_response,
)
from kafkaproto.messages.describe_cluster_response import DescribeClusterBroker
from kafkaproto.messages.describe_configs_response import DescribeConfigsResourceResult, DescribeConfigsResult
from kafkaproto.messages.describe_quorum_response import Listener, ReplicaState
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.records.entries import metadata_batch
from tests.support.client.scripted import CLOSE, CLUSTER_ID, Network, ScriptedNode

# The ids and advertised addresses of the nodes. The third controller is another follower.
LEADER_ID = 1
FOLLOWER_ID = 2
THIRD_ID = 3
BROKER_ID = 4
LEADER = Address("leader.invalid", 9093)
FOLLOWER = Address("follower.invalid", 9093)
THIRD = Address("third.invalid", 9093)
BROKER_ADDRESS = Address("broker.invalid", 9092)
FORWARD = Address("forward.invalid", 19093)
"""A port-forward: an address that no node advertises, and that leads nowhere until a test calls ``add_node``."""
UNREACHABLE = Address("unreachable.invalid", 9093)
WILDCARD = Address("0.0.0.0", 9094)

EPOCH = 5
"""The leader epoch."""
_RECORD_VERSION = 0
NOW_MS = 10_000_000
"""The time of each voter's last fetch."""
NO_DEADLINE = float("inf")
ALL_VERSIONS = (0, 99)
DENIED = ErrorCode.CLUSTER_AUTHORIZATION_FAILED
LOGIN = PasswordCredentials("alice", "wonderland", "PLAIN")
"""Credentials that make a client use SASL. The nodes accept any."""


def build_batch(offset, *records):
    versioned_records = [(record, _RECORD_VERSION) for record in records]
    return metadata_batch(versioned_records, base_offset=offset, leader_epoch=EPOCH, timestamp=0)


def build_fetch_response(leader_id=LEADER_ID, **partition_fields):
    leader = fetch_response.LeaderIdAndEpoch(leader_id=leader_id, leader_epoch=EPOCH)
    partition = fetch_response.PartitionData(current_leader=leader, **partition_fields)
    return FetchResponse(responses=[fetch_response.FetchableTopicResponse(partitions=[partition])])


class ScriptedCluster(Network):
    """A network of scripted nodes that form one cluster.

    The nodes' responses reflect this object's attributes, which a test may change, unless ``script`` replaces them.
    """

    def __init__(self, nursery):
        super().__init__(nursery, endpoints={})
        self.leader_id = LEADER_ID
        self.epoch = EPOCH
        self.controllers = {LEADER_ID: LEADER, FOLLOWER_ID: FOLLOWER, THIRD_ID: THIRD}
        self.brokers = {BROKER_ID: BROKER_ADDRESS}
        self.voters = [ReplicaState(replica_id=node_id, last_fetch_timestamp=NOW_MS) for node_id in self.controllers]
        self.voter_addresses = dict(self.controllers)
        self.observers = []
        self.settings = {"controller.quorum.voters": ""}
        self.batches = []
        self.high_watermark = 0
        self.snapshot_end_offset = 0
        for node_id, address in (self.controllers | self.brokers).items():
            self.add_node(node_id, address)

    def add_node(self, node_id, address, cluster_id=CLUSTER_ID):
        """Serve a node at the address, without registering it."""
        apis = dict.fromkeys(ApiKey, ALL_VERSIONS)
        if node_id not in self.brokers:
            del apis[ApiKey.METADATA]
        handlers = {
            ApiKey.DESCRIBE_CLUSTER: partial(self._describe_cluster, cluster_id),
            ApiKey.DESCRIBE_CONFIGS: partial(self._describe_configs, node_id),
            ApiKey.DESCRIBE_QUORUM: partial(self._describe_quorum, node_id),
            ApiKey.FETCH: partial(self._fetch, node_id, cluster_id),
            ApiKey.FETCH_SNAPSHOT: self._fetch_snapshot,
            ApiKey.SASL_HANDSHAKE: SaslHandshakeResponse(),
            ApiKey.SASL_AUTHENTICATE: SaslAuthenticateResponse(),
        }
        self.endpoints[address] = ScriptedNode(apis, handlers)

    def script(self, address, api_key, *responses):
        """Make a node return the responses in turn, and repeat the last. Each may be a function of the request."""
        self.endpoints[address].handlers[api_key] = list(responses)

    def lose_response(self, address, api_key, *, change, retry_response):
        """Make a node call ``change`` and close the connection at the first request of an API."""

        def change_and_close(request):
            change()
            return CLOSE

        self.script(address, api_key, change_and_close, retry_response)

    def commit(self, *records):
        """Append each record to the metadata log, in a batch of its own."""
        for record in records:
            self.batches.append(build_batch(len(self.batches), record))
        self.high_watermark = len(self.batches)

    def take_snapshot(self):
        self.snapshot_end_offset = self.high_watermark

    def list_requests(self, address, api_key):
        return [request.body for request in self.endpoints[address].received if request.api_key == api_key]

    async def count_open_connections(self):
        """Let the nodes notice closed connections, then count the rest. Each is served by one task."""
        await trio.testing.wait_all_tasks_blocked()
        return len(self._nursery.child_tasks)

    def make_client(self, *bootstrap, client_class=AdminClient, retries=0, **settings):
        """Build a client with bootstrap servers if the address is the broker's, or else with bootstrap controllers."""
        config = ClientConfig(retries=retries, **settings)
        if BROKER_ADDRESS in bootstrap:
            return client_class(bootstrap_servers=bootstrap, config=config, connect=self.connect)
        return client_class(bootstrap_controllers=bootstrap, config=config, connect=self.connect)

    def make_discovery(self, *bootstrap, role=CONTROLLER, **settings):
        return Discovery(bootstrap, role, ClientConfig(**settings), self.connect)

    async def open_connection(self, address, **settings):
        return await self.make_discovery(address, **settings).pool.connect(address, NO_DEADLINE)

    def _describe_cluster(self, cluster_id, request):
        endpoint_type = request.body.endpoint_type
        addresses = self.brokers if endpoint_type == BROKER_ENDPOINTS else self.controllers
        nodes = [
            DescribeClusterBroker(broker_id=node_id, host=address.host, port=address.port)
            for node_id, address in addresses.items()
        ]
        return DescribeClusterResponse(
            endpoint_type=endpoint_type, cluster_id=cluster_id, controller_id=self.leader_id, brokers=nodes
        )

    def _describe_configs(self, node_id, request):
        if not any(resource.resource_name == str(node_id) for resource in request.body.resources):
            return DescribeConfigsResponse(results=[DescribeConfigsResult(error_code=ErrorCode.INVALID_REQUEST)])
        configs = [DescribeConfigsResourceResult(name=name, value=value) for name, value in self.settings.items()]
        if request.body.include_synonyms:
            for config in configs:
                synonym = describe_configs_response.DescribeConfigsSynonym(
                    name=config.name, value=config.value, source=ConfigSource.STATIC_BROKER_CONFIG
                )
                config.synonyms = [synonym]
        return DescribeConfigsResponse(results=[DescribeConfigsResult(configs=configs)])

    def _describe_quorum(self, node_id, request):
        if node_id != self.leader_id and node_id not in self.brokers:
            return DescribeQuorumResponse(error_code=ErrorCode.NOT_LEADER_OR_FOLLOWER)
        partition = describe_quorum_response.PartitionData(
            leader_id=self.leader_id,
            leader_epoch=self.epoch,
            high_watermark=self.high_watermark,
            current_voters=self.voters,
            observers=self.observers,
        )
        nodes = []
        for voter_id, address in self.voter_addresses.items():
            listener = Listener(name="CONTROLLER", host=address.host, port=address.port)
            nodes.append(describe_quorum_response.Node(node_id=voter_id, listeners=[listener]))
        return DescribeQuorumResponse(topics=[describe_quorum_response.TopicData(partitions=[partition])], nodes=nodes)

    def _fetch(self, node_id, cluster_id, request):
        if request.body.cluster_id not in (None, cluster_id):
            return FetchResponse(error_code=ErrorCode.INCONSISTENT_CLUSTER_ID)
        if node_id != self.leader_id:
            return build_fetch_response(self.leader_id, error_code=ErrorCode.NOT_LEADER_OR_FOLLOWER)
        offset = request.body.topics[0].partitions[0].fetch_offset
        if offset < self.snapshot_end_offset:
            snapshot_id = fetch_response.SnapshotId(end_offset=self.snapshot_end_offset, epoch=EPOCH)
            return build_fetch_response(self.leader_id, snapshot_id=snapshot_id)
        records = b"".join(self.batches[offset:])
        return build_fetch_response(self.leader_id, high_watermark=self.high_watermark, records=records)

    def _fetch_snapshot(self, request):
        records = b"".join(self.batches[: self.snapshot_end_offset])
        partition = fetch_snapshot_response.PartitionSnapshot(size=len(records), unaligned_records=records)
        return FetchSnapshotResponse(topics=[fetch_snapshot_response.TopicSnapshot(partitions=[partition])])


async def stop_leader_and_disconnect(cluster, discovery):
    del cluster.endpoints[LEADER]
    await discovery.aclose()


async def assert_unreachable(discovery):
    with pytest.raises(NodeUnreachableError):
        await discovery.connect_to_any(NO_DEADLINE)
