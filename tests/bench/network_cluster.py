"""The cluster of the part ``network``: three combined mock nodes, which clients can reach only through the relay."""

from collections.abc import Callable
from contextlib import contextmanager
from dataclasses import dataclass

from kafkaproto import messages
from kafkaproto.client import ConfigResourceType, NewTopic, parse_addresses
from kafkaproto.client.blocking import AdminClient
from kafkaproto.messages.alter_client_quotas_request import EntityData, EntryData, OpData
from kafkaproto.messages.alter_user_scram_credentials_request import ScramCredentialUpsertion
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.messages.offset_commit_request import OffsetCommitRequestPartition, OffsetCommitRequestTopic
from kafkaproto.protocol.releases import RELEASES
from kafkaproto.protocol.scram import ITERATIONS, MECHANISMS
from tests.bench.delay_relay import RELAY_HOST, Exchange, start_relay
from tests.bench.server_process import start_mock

NODE_IDS = (1, 2, 3)
RELEASE = RELEASES[-1]
PARTITION_COUNT = 1
"""With more partitions, the creation of 3,000 topics would exceed Kafka's limit of 10,000 records for a request."""
REPLICA_COUNT = len(NODE_IDS)
RETENTION = "retention.ms"
TOPIC_CONFIGS = {RETENTION: "86400000"}
GROUPS = tuple(f"group-{number}" for number in range(12))
_COMMIT_BY_NAME_VERSION = 9


@dataclass(frozen=True)
class Cluster:
    """A running cluster. Its addresses are those of the relay."""

    bootstrap_server: str
    bootstrap_controller: str
    topics: list[str]
    users: list[str]
    admin: AdminClient
    """The client that prepares and checks the jobs. It is never timed."""
    take_exchanges: Callable[[], list[Exchange]]

    def create_topics(self, names):
        errors = self.admin.create_topics(build_topics(names))
        assert not any(errors.values()), errors

    def read_retentions(self):
        """Return the value of `RETENTION` for each topic."""
        resources = [
            DescribeConfigsResource(
                resource_type=ConfigResourceType.TOPIC, resource_name=name, configuration_keys=[RETENTION]
            )
            for name in self.topics
        ]
        request = messages.DescribeConfigsRequest(resources=resources)
        response = self.admin.request(request, messages.DescribeConfigsResponse)
        return {result.resource_name: result.configs[0].value for result in response.results}


def build_topics(names):
    return [NewTopic(name, PARTITION_COUNT, REPLICA_COUNT, TOPIC_CONFIGS) for name in names]


@contextmanager
def start_cluster(size):
    """Yield a `Cluster` with the `GROUPS`, and with this many topics and users."""
    nodes = ",".join(f"{node_id}={RELEASE}" for node_id in NODE_IDS)
    advertising = f"--advertise={RELAY_HOST}:0", f"--broker-advertise={RELAY_HOST}:0"
    # The metadata.version is that of the previous release, so that a plan has a step.
    with start_mock(
        f"--nodes={nodes}", f"--metadata-version={RELEASES[-2]}", "--log-level=error", *advertising
    ) as mock:
        brokers = [address.port for address in parse_addresses(mock.broker_address)]
        controllers = [address.port for address in parse_addresses(mock.controller_address)]
        bootstrap_server = _format_relay_addresses(brokers)
        with (
            start_relay([*brokers, *controllers]) as take_exchanges,
            AdminClient(bootstrap_servers=bootstrap_server) as admin,
        ):
            cluster = Cluster(
                bootstrap_server=bootstrap_server,
                bootstrap_controller=_format_relay_addresses(controllers),
                topics=[f"topic-{number}" for number in range(size)],
                users=[f"user-{number}" for number in range(size)],
                admin=admin,
                take_exchanges=take_exchanges,
            )
            _check_advertised_hosts(cluster)
            cluster.create_topics(cluster.topics)
            _create_users(cluster)
            _create_groups(cluster)
            yield cluster


def _format_relay_addresses(ports):
    return ",".join(f"{RELAY_HOST}:{port}" for port in ports)


def _check_advertised_hosts(cluster):
    """Check that no response names an address by which a client could bypass the relay."""
    metadata = cluster.admin.request(messages.MetadataRequest(topics=[]), messages.MetadataResponse)
    with AdminClient(bootstrap_controllers=cluster.bootstrap_controller) as admin:
        controllers = admin.describe_cluster().nodes
        voter_endpoints = admin.describe_metadata_quorum().endpoints
    hosts = {
        "Metadata": [broker.host for broker in metadata.brokers],
        "brokers": [node.address.host for node in cluster.admin.describe_cluster().nodes],
        "controllers": [node.address.host for node in controllers],
        "voters": [endpoint.host for endpoints in voter_endpoints.values() for endpoint in endpoints],
    }
    assert all(listed == [RELAY_HOST] * len(NODE_IDS) for listed in hosts.values()), hosts


def _create_users(cluster):
    """Give each user a quota and a SCRAM credential, with one request for all."""
    quota = OpData(key="producer_byte_rate", value=1024.0)
    entries = [
        EntryData(entity=[EntityData(entity_type="user", entity_name=user)], ops=[quota]) for user in cluster.users
    ]
    cluster.admin.request(messages.AlterClientQuotasRequest(entries=entries), messages.AlterClientQuotasResponse)

    # No user authenticates, so the credentials need not match a password.
    upsertions = [
        ScramCredentialUpsertion(
            name=user,
            mechanism=MECHANISMS["SCRAM-SHA-256"],
            iterations=ITERATIONS[0],
            salt=b"salt",
            salted_password=bytes(32),
        )
        for user in cluster.users
    ]
    request = messages.AlterUserScramCredentialsRequest(upsertions=upsertions)
    cluster.admin.request(request, messages.AlterUserScramCredentialsResponse)
    assert len(cluster.admin.describe_client_quotas({}, any_name="user")) == len(cluster.users)
    assert len(cluster.admin.describe_scram_credentials()) == len(cluster.users)


def _create_groups(cluster):
    """Commit an offset for each group at every broker. Only the group's coordinator accepts it."""
    topic = OffsetCommitRequestTopic(name=cluster.topics[0], partitions=[OffsetCommitRequestPartition()])
    for node_id in NODE_IDS:
        for group in GROUPS:
            request = messages.OffsetCommitRequest(group_id=group, topics=[topic])
            cluster.admin.request(request, messages.OffsetCommitResponse, version=_COMMIT_BY_NAME_VERSION, node=node_id)
        listing = cluster.admin.request(messages.ListGroupsRequest(), messages.ListGroupsResponse, node=node_id)
        assert listing.groups, f"broker {node_id} coordinates no group"
