"""Tests the alternative forms in which the client accepts arguments, such as a name instead of an object."""

import asyncio
import enum
from pathlib import Path

import pytest

from kafkaproto.client import (
    AclBinding,
    AclOperation,
    AclResourceType,
    Address,
    AdminError,
    ClientConfig,
    ConfigChange,
    ConfigOperation,
    ConfigResourceType,
    ErrorCode,
    FeatureUpdate,
    NewTopic,
    Resource,
    UpgradeType,
    blocking,
)
from kafkaproto.client.asyncio import AdminClient as AsyncioAdminClient
from kafkaproto.common.constants import ConfigSource
from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.config.static import read_properties
from kafkaproto.messages import DescribeAclsRequest, DescribeAclsResponse
from mockcontroller import running, running_cluster

LEVEL_4_4_IV2 = 33


def read_topic_overrides(admin, topic):
    entries = admin.describe_configs(topic)
    return {entry.name: entry.value for entry in entries if entry.source == ConfigSource.DYNAMIC_TOPIC_CONFIG}


@pytest.fixture(scope="module")
def broker_mock():
    options = {"authorizer": "standard", "super_users": "User:ANONYMOUS", "metadata_version": "4.3"}
    with running(broker_listen="127.0.0.1:0", topic=["configured", "obsolete"], **options) as mock:
        yield mock


@pytest.fixture
def admin(broker_mock):
    """A client built from short forms: a single address, and a mapping as its config."""
    address = Address.parse(broker_mock.bootstrap_server)
    with blocking.AdminClient(bootstrap_servers=address, config={"request.timeout.ms": 20_000}) as admin:
        yield admin


def test_new_topic_may_be_a_name(admin):
    assert admin.create_topics("orders") == {"orders": None}


def test_config_changes_may_be_a_mapping(admin):
    admin.alter_configs("configured", {"retention.ms": 5, "preallocate": True, "segment.ms": 9})
    admin.alter_configs("configured", {"segment.ms": None})
    assert read_topic_overrides(admin, "configured") == {"retention.ms": "5", "preallocate": "true"}


def test_feature_updates_may_be_a_mapping(admin):
    assert admin.update_features({"metadata.version": LEVEL_4_4_IV2}) == {"metadata.version": None}
    assert admin.describe_features().finalized_features["metadata.version"] == LEVEL_4_4_IV2


def test_node_may_be_an_id(admin):
    (node,) = admin.describe_cluster().nodes
    assert admin.api_versions(node.id) == admin.api_versions(node)


def test_quota_filter_may_be_a_single_entity_type(admin):
    admin.alter_client_quotas({"user": "alice"}, {"producer_byte_rate": 1024})
    assert [quota.entity for quota in admin.describe_client_quotas({}, any_name="user")] == [{"user": "alice"}]


def test_acls_may_be_a_single_binding_with_enum_names(admin):
    admin.create_acls(AclBinding("topic", "orders", "User:alice", "READ"))
    assert admin.describe_acls() == [AclBinding(AclResourceType.TOPIC, "orders", "User:alice", AclOperation.READ)]


def test_generator_argument_survives_a_retry(broker_mock, admin):
    broker_mock.fault("DeleteTopics", drop="before")
    assert admin.delete_topics(name for name in ["obsolete"]) == {"obsolete": None}


def test_whole_float_is_sent_as_an_integer():
    with (
        running(broker_listen="127.0.0.1:0") as mock,
        blocking.AdminClient(bootstrap_controllers=mock.bootstrap, config={"request.timeout.ms": 2e4}) as admin,
    ):
        assert admin.create_topics(NewTopic("a", configs={"retention.ms": 6e4})) == {"a": None}
        admin.alter_configs("a", {"segment.ms": 7e4, "min.cleanable.dirty.ratio": 0.25})
        overrides = read_topic_overrides(admin, "a")
    assert overrides == {"retention.ms": "60000", "segment.ms": "70000", "min.cleanable.dirty.ratio": "0.25"}


def test_directory_id_may_be_text():
    with (
        running_cluster(nodes="1=4.4,2=4.4,3=4.4", quorum="dynamic") as mock,
        blocking.AdminClient(bootstrap_controllers=mock.bootstrap) as admin,
    ):
        voter = admin.describe_metadata_quorum().voters[-1]
        admin.remove_raft_voter(voter.replica_id, uuid_to_text(voter.directory_id))
        assert len(admin.describe_metadata_quorum().voters) == 2


def test_mapping_of_settings_accepts_property_names():
    assert ClientConfig.from_mapping({"request.timeout.ms": 5}).request_timeout_ms == 5


def test_setting_may_be_a_path(tmp_path):
    with running(tls="auto") as mock:
        trust_store = tmp_path / "ca.pem"
        trust_store.write_text(read_properties(Path(mock.client_properties))["ssl.truststore.certificates"])
        settings = {"security.protocol": "SSL", "ssl.truststore.type": "PEM", "ssl.truststore.location": trust_store}
        with blocking.AdminClient(bootstrap_controllers=mock.bootstrap, config=settings) as admin:
            assert admin.describe_cluster().cluster_id == mock.cluster_id


def test_config_stores_a_whole_float_as_an_integer(broker_mock):
    """CreateTopics carries the request timeout in an int32."""
    config = ClientConfig(request_timeout_ms=5e3, retries=3.0)
    with blocking.AdminClient(bootstrap_servers=broker_mock.bootstrap_server, config=config) as admin:
        assert admin.create_topics(NewTopic("timed", num_partitions=2.0)) == {"timed": None}
        assert len(admin.describe_topics("timed")["timed"].partitions) == 2


@pytest.mark.parametrize(
    "connect_to",
    [
        "kafka-0:9090=127.0.0.1:19090",
        ["kafka-0:9090=127.0.0.1:19090"],
        {"kafka-0:9090": "127.0.0.1:19090"},
        {Address("kafka-0", 9090): Address("127.0.0.1", 19090)},
    ],
)
def test_address_mappings_may_be_entries_or_a_mapping(connect_to):
    assert ClientConfig(connect_to=connect_to).connect_to == ("kafka-0:9090=127.0.0.1:19090",)


@pytest.mark.parametrize(
    "wrap",
    [
        pytest.param(lambda address: {address}, id="set"),
        pytest.param(lambda address: (address, Address.parse(address)), id="tuple"),
        pytest.param(lambda address: iter([address]), id="iterator"),
        pytest.param(lambda address: enum.Enum("Hosts", {"FIRST": address}, type=str), id="enum"),
    ],
)
def test_addresses_may_be_any_iterable(broker_mock, wrap):
    with blocking.AdminClient(bootstrap_controllers=wrap(broker_mock.bootstrap)) as admin:
        assert admin.describe_cluster().cluster_id == broker_mock.cluster_id


def test_empty_mapping_is_the_default_config(broker_mock):
    with blocking.AdminClient(bootstrap_controllers=broker_mock.bootstrap, config={}) as admin:
        assert admin.describe_cluster().cluster_id == broker_mock.cluster_id


@pytest.mark.parametrize("wrap", [tuple, set, iter])
def test_config_changes_may_be_any_iterable(broker_mock, admin, wrap):
    topic = f"changed-by-{wrap.__name__}"
    admin.create_topics(topic)
    broker_mock.fault("IncrementalAlterConfigs", drop="before")
    admin.alter_configs(topic, wrap([ConfigChange("retention.ms", "3")]))
    assert read_topic_overrides(admin, topic) == {"retention.ms": "3"}


def test_generator_of_replicas_survives_a_retry(broker_mock, admin):
    (broker,) = admin.describe_cluster().nodes
    broker_mock.fault("CreateTopics", drop="before")
    admin.create_topics(NewTopic("assigned", assignments=([broker.id] for _ in range(3))))
    assert len(admin.describe_topics("assigned")["assigned"].partitions) == 3


def test_final_codes_may_be_a_set(broker_mock, admin):
    broker_mock.fault("DescribeAcls", error="REQUEST_TIMED_OUT")
    request = DescribeAclsRequest(resource_type_filter=1, operation=1, permission_type=1)
    with pytest.raises(AdminError, match="REQUEST_TIMED_OUT"):
        admin.request(request, DescribeAclsResponse, final={ErrorCode.REQUEST_TIMED_OUT})


def test_enum_may_be_a_code(admin):
    topic = Resource(ConfigResourceType.TOPIC.value, "coded")
    admin.create_topics(topic.name)
    admin.alter_configs(topic, [ConfigChange("cleanup.policy", "compact", ConfigOperation.APPEND.value)])
    assert read_topic_overrides(admin, topic) == {"cleanup.policy": "delete,compact"}
    assert type(topic.type) is int, "the caller's object is unchanged"


def test_subclass_may_have_its_own_constructor(admin):
    class Upgrade(FeatureUpdate):
        def __init__(self, level):
            super().__init__("metadata.version", level, UpgradeType.UPGRADE.value)

    assert admin.update_features([Upgrade(LEVEL_4_4_IV2)], validate_only=True) == {"metadata.version": None}


def test_asyncio_client_accepts_the_same_forms(broker_mock):
    async def create_topic():
        config = ClientConfig(request_timeout_ms=5e3)
        async with AsyncioAdminClient(bootstrap_servers={broker_mock.bootstrap_server}, config=config) as admin:
            return await admin.create_topics(iter([NewTopic("awaited", 2.0)]))

    assert asyncio.run(create_topic()) == {"awaited": None}


@pytest.mark.usefixtures("short_guard_waits")
def test_reregistering_works_with_a_subclass_of_the_config():
    class OwnConfig(ClientConfig):
        pass

    with (
        running(register="9990=4.0") as mock,
        blocking.AdminClient(bootstrap_controllers=mock.bootstrap, config=OwnConfig()) as admin,
    ):
        admin.decommission_controller(9990, reregister=True)
        assert 9990 not in mock.registrations
