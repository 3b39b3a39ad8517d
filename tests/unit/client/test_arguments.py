"""Tests that the client's errors name the invalid argument, and never blame a harmless one."""

import inspect
import re

import pytest

from kafkaproto import messages
from kafkaproto.client import (
    AdminClient,
    ClientConfig,
    ConfigError,
    ConfigResourceType,
    NewTopic,
    Resource,
    blocking,
)
from kafkaproto.client import asyncio as for_asyncio
from mockcontroller import running

CALLS = {name: call for name, call in inspect.getmembers(AdminClient, inspect.isfunction) if not name.startswith("_")}
UNREACHABLE_ADDRESS = "127.0.0.1:1"


@pytest.fixture(scope="module")
def mock():
    with running(topic="a") as mock:
        yield mock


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


@pytest.mark.parametrize("client_class", [AdminClient, blocking.AdminClient, for_asyncio.AdminClient])
def test_constructor_names_the_argument_that_makes_it_fail(client_class):
    with pytest.raises(TypeError, match=r"^bootstrap_servers\[0\]: expected str or Address, got int$"):
        client_class(bootstrap_servers=[9092])
    with pytest.raises(TypeError, match=r"^config\['retries'\]: expected .+, got None$"):
        client_class(bootstrap_servers=UNREACHABLE_ADDRESS, config={"retries": None})


def test_constructor_requires_exactly_one_valid_bootstrap_argument() -> None:
    with pytest.raises(ConfigError, match="either controllers or servers"):
        AdminClient()
    with pytest.raises(ConfigError, match="either controllers or servers"):
        AdminClient(bootstrap_controllers="a:1", bootstrap_servers="a:1")
    with pytest.raises(ConfigError, match=r"bootstrap\.servers: 'nonsense' has no port"):
        AdminClient(bootstrap_servers="nonsense")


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
    """The float timeout contradicts its annotation, but does not cause the error."""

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
            "changes['k']: expected str or int or float or bool or None, got bytes",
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

    def fail(line):
        raise AttributeError("no attribute 'missing'")

    config = ClientConfig(client_id=None)
    with (
        running(register="9990=4.0") as mock,
        blocking.AdminClient(bootstrap_controllers=mock.bootstrap, config=config) as admin,
        pytest.raises(AttributeError, match="no attribute 'missing'"),
    ):
        admin.decommission_controller(9990, reregister=True, dry_run=1, on_progress=fail)


async def test_topic_call_names_an_invalid_argument_of_the_constructor():
    with pytest.raises(TypeError, match="config: expected ClientConfig"):
        async with AdminClient(bootstrap_servers=UNREACHABLE_ADDRESS, config="client.properties") as admin:
            await admin.create_topics("orders")
