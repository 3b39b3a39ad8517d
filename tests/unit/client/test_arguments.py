"""Every public call exports its types, accepts its short forms, and names an argument of an invalid type."""

import dataclasses
import inspect
import re
from typing import get_args, get_type_hints

import pytest

import kafkaproto
from kafkaproto import client, messages
from kafkaproto.client import (
    AclBinding,
    AclOperation,
    AclResourceType,
    Address,
    AdminClient,
    ClientConfig,
    ConfigError,
    ConfigResourceType,
    NewTopic,
    Resource,
    blocking,
    decommission,
)
from kafkaproto.client import asyncio as for_asyncio
from kafkaproto.constants import ConfigSource
from kafkaproto.uuids import uuid_to_text
from mockcontroller import running, running_cluster

CALLS = {name: call for name, call in inspect.getmembers(AdminClient, inspect.isfunction) if not name.startswith("_")}
UNREACHABLE_ADDRESS = "127.0.0.1:1"


def read_topic_overrides(admin, topic):
    entries = admin.describe_configs(topic)
    return {entry.name: entry.value for entry in entries if entry.source == ConfigSource.DYNAMIC_TOPIC_CONFIG}


def collect_project_types(annotation, types):
    """Add kafkaproto's classes in an annotation to ``types``, including those of dataclass fields."""
    # The parameter types of a Callable come as a list.
    parts = annotation if isinstance(annotation, list) else get_args(annotation)
    for part in parts:
        collect_project_types(part, types)
    is_own = isinstance(annotation, type) and annotation.__module__.startswith("kafkaproto")
    if not is_own or annotation in types:
        return
    types.add(annotation)
    if dataclasses.is_dataclass(annotation):
        collect_project_types(list(get_type_hints(annotation).values()), types)


def test_dir_and_all_list_the_lazy_exports():
    assert set(client.__all__) <= set(dir(client))
    assert set(kafkaproto.__all__) == set(kafkaproto._HOME)


def test_every_type_in_a_signature_is_exported():
    types = set()
    for call in (AdminClient.__init__, *CALLS.values()):
        collect_project_types(list(get_type_hints(call).values()), types)
    assert {NewTopic, client.Synonym, client.Replica} <= types
    exported = {getattr(client, name) for name in client.__all__}
    codec_types = {kafkaproto.Message, kafkaproto.SchemaSet, messages.RegisterControllerRecord}
    assert types - exported == codec_types


# list_topics is excluded because it takes no topics.
@pytest.mark.parametrize(
    "name", [name for name in CALLS if name.endswith(("_topics", "_partitions", "_acls")) and name != "list_topics"]
)
async def test_topic_and_acl_calls_reject_an_invalid_type_before_connecting(name):
    _self, *parameters = inspect.signature(CALLS[name]).parameters
    valid_values = {"topics": (), "counts": {}}
    required_arguments = {parameter: value for parameter, value in valid_values.items() if parameter in parameters}
    async with AdminClient(bootstrap_servers=UNREACHABLE_ADDRESS) as admin:
        call = getattr(admin, name)
        for parameter in parameters:
            arguments = required_arguments | {parameter: object()}
            with pytest.raises(TypeError, match=f"^{parameter}: expected .+, got object$"):
                await call(**arguments)


@pytest.fixture(scope="module")
def mock():
    with running(topic="a") as mock:
        yield mock


@pytest.mark.parametrize("variant", [AdminClient, blocking.AdminClient, for_asyncio.AdminClient])
def test_constructor_names_the_argument_that_makes_it_fail(variant):
    with pytest.raises(TypeError, match=r"^bootstrap_servers\[0\]: expected str or Address, got int$"):
        variant(bootstrap_servers=[9092])
    with pytest.raises(TypeError, match=r"^config\['retries'\]: expected .+, got None$"):
        variant(bootstrap_servers=UNREACHABLE_ADDRESS, config={"retries": None})


@pytest.mark.parametrize(
    ("path", "arguments"),
    [
        ("config", {"config": "client.properties"}),
        ("connect", {"connect": 1}),
        ("schema_set", {"schema_set": "4.4"}),
        ("on_retry", {"on_retry": True, "bootstrap_controllers": UNREACHABLE_ADDRESS}),
        ("config.retries", {"config": ClientConfig(retries="3", request_timeout_ms=5e3)}),
        ("config.tls", {"config": ClientConfig(tls=True)}),
        ("config.login", {"config": ClientConfig(login=("alice", "secret"))}),
    ],
)
async def test_call_names_the_argument_of_the_constructor_that_makes_it_fail(mock, path, arguments):
    async with AdminClient(**{"bootstrap_controllers": mock.bootstrap, **arguments}) as admin:
        with pytest.raises(TypeError, match=f"^{path}: expected [^;]+$"):
            await admin.describe_metadata_quorum()


@pytest.mark.parametrize("name", ["request_timeout_ms", "connect_to", "expect_cluster_id", "resolve_canonical_names"])
def test_config_names_the_setting_that_makes_it_fail(name):
    with pytest.raises(TypeError, match=f"^{name}: expected .+, got object$"):
        ClientConfig(**{name: object()})


async def test_error_of_a_callback_is_not_blamed_on_a_harmless_setting():
    def fail(_):
        raise AttributeError("of the callback")

    config = ClientConfig(request_timeout_ms=5e3)
    async with AdminClient(bootstrap_servers=UNREACHABLE_ADDRESS, config=config, on_retry=fail) as admin:
        with pytest.raises(AttributeError, match="of the callback"):
            await admin.describe_cluster()


@pytest.mark.parametrize(
    ("name", "arguments", "text"),
    [
        ("delete_topics", [b"a"], "names: expected str or an iterable of str, got bytes"),
        ("delete_topics", [["a", None]], "names[1]: expected str, got None"),
        ("create_topics", [{"a": 3}], "topics: expected NewTopic or str or an iterable of NewTopic or str, got dict"),
        ("create_topics", [[NewTopic("a", "3")]], "topics[0].num_partitions: expected int or None, got str"),
        ("create_partitions", [{"a": 1.5}], "counts['a']: expected int, got float"),
        ("create_partitions", [{1: 1}], "a key of counts: expected str, got int"),
        ("alter_configs", ["a", ["k=secret"]], "changes[0]: expected ConfigChange, got str"),
        (
            "alter_configs",
            ["a", {"k": b"secret"}],
            "changes['k']: expected str or int or float or bool or None, got by",
        ),
        ("update_features", [{"metadata.version": "4.4"}], "updates['metadata.version']: expected int, got str"),
        ("describe_configs", [None], "resource: expected Resource or str, got None"),
        ("api_versions", ["3000"], "node: expected Node or int, got str"),
        ("alter_client_quotas", ["alice", {}], "entity: expected a mapping from str to str or None, got str"),
        ("request", [messages.MetadataRequest(), None], "answer: expected a subclass of Message, got None"),
        ("request", [messages.MetadataRequest, None], "message: expected Message, got the class MetadataRequest"),
    ],
)
def test_type_error_reports_the_argument_path_and_the_types(mock, name, arguments, text):
    with (
        blocking.AdminClient(bootstrap_controllers=mock.bootstrap) as admin,
        pytest.raises(TypeError, match=f"^{re.escape(text)}"),
    ):
        getattr(admin, name)(*arguments)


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
    assert admin.update_features({"metadata.version": 33}) == {"metadata.version": None}
    assert admin.describe_features().finalized_features["metadata.version"] == 33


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


def test_mapping_of_settings_rejects_unknown_names():
    with pytest.raises(ConfigError, match="request_timeout_ms: unknown setting"):
        AdminClient(bootstrap_servers=UNREACHABLE_ADDRESS, config={"request_timeout_ms": 5})


def test_name_of_a_broker_must_be_an_id():
    with (
        blocking.AdminClient(bootstrap_servers=UNREACHABLE_ADDRESS) as admin,
        pytest.raises(ConfigError, match="resource: the name of a broker is its id"),
    ):
        admin.describe_configs(Resource(ConfigResourceType.BROKER, "one"))


def test_error_in_a_callback_is_not_blamed_on_an_argument():
    """``client_id`` and ``dry_run`` contradict their annotations here, but do not cause the error."""
    config = ClientConfig(client_id=None)
    with (
        running(register="9990=4.0") as mock,
        blocking.AdminClient(bootstrap_controllers=mock.bootstrap, config=config) as admin,
        pytest.raises(AttributeError, match="no attribute 'missing'"),
    ):
        admin.decommission_controller(9990, reregister=True, dry_run=1, on_progress=lambda line: None.missing)


async def test_topic_call_names_an_invalid_argument_of_the_constructor():
    with pytest.raises(TypeError, match="config: expected ClientConfig"):
        async with AdminClient(bootstrap_servers=UNREACHABLE_ADDRESS, config="client.properties") as admin:
            await admin.create_topics("orders")


def test_reregistering_works_with_a_subclass_of_the_config(monkeypatch):
    class OwnConfig(ClientConfig):
        pass

    monkeypatch.setattr(decommission, "SILENCE_S", 0)
    monkeypatch.setattr(decommission, "READ_BACK_S", 0)
    with (
        running(register="9990=4.0") as mock,
        blocking.AdminClient(bootstrap_controllers=mock.bootstrap, config=OwnConfig()) as admin,
    ):
        admin.decommission_controller(9990, reregister=True)
        assert 9990 not in mock.registrations
