"""Tests the alternative forms in which the client accepts arguments, such as a name instead of an object."""

import pytest

from kafkaproto.client import (
    AclBinding,
    AclOperation,
    AclResourceType,
    Address,
    ClientConfig,
    NewTopic,
    blocking,
)
from kafkaproto.constants import ConfigSource
from kafkaproto.uuids import uuid_to_text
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
