"""Tests that the client rejects an invalid argument before it connects, with an error that names the argument."""

import asyncio
import dataclasses
import inspect
import re
from types import SimpleNamespace

import pytest

from kafkaproto import messages
from kafkaproto.client import (
    AclOperation,
    AdminClient,
    ClientConfig,
    ConfigChange,
    ConfigError,
    ConfigResourceType,
    NewTopic,
    PasswordCredentials,
    Resource,
    blocking,
)
from kafkaproto.client import asyncio as for_asyncio

CALLS = {name: call for name, call in inspect.getmembers(AdminClient, inspect.isfunction) if not name.startswith("_")}
UNREACHABLE_ADDRESS = "127.0.0.1:1"
CLIENT_CLASSES = [AdminClient, blocking.AdminClient, for_asyncio.AdminClient]


def list_parameters(function):
    _self, *parameters = inspect.signature(function).parameters
    return parameters


@pytest.fixture
def admin():
    """A client that fails the test if it connects."""

    async def connect(address):
        pytest.fail(f"the client connected to {address}")

    return AdminClient(bootstrap_servers=UNREACHABLE_ADDRESS, connect=connect)


@pytest.mark.parametrize("name", [name for name, call in CALLS.items() if list_parameters(call)])
async def test_every_parameter_of_a_call_is_checked(admin, name):
    for parameter in list_parameters(CALLS[name]):
        with pytest.raises(TypeError, match=f"^{parameter}: expected .+, got object$"):
            await getattr(admin, name)(**{parameter: object()})


@pytest.mark.parametrize("client_class", CLIENT_CLASSES)
def test_every_parameter_of_a_constructor_is_checked(client_class):
    for parameter in list_parameters(client_class.__init__):
        with pytest.raises(TypeError, match=f"^{parameter}: expected .+, got object$"):
            client_class(**{"bootstrap_servers": UNREACHABLE_ADDRESS, parameter: object()})


@pytest.mark.parametrize("name", [field.name for field in dataclasses.fields(ClientConfig)])
def test_every_setting_is_checked(name):
    with pytest.raises(TypeError, match=f"^{name}: expected .+, got object$"):
        ClientConfig(**{name: object()})


@pytest.mark.parametrize(
    ("settings", "text"),
    [
        ({"request_timeout_ms": 0.5}, "request_timeout_ms: expected int, got a float that is not whole"),
        (
            {"default_api_timeout_ms": float("inf")},
            "default_api_timeout_ms: expected int, got a float that is not whole",
        ),
        ({"retries": False}, "retries: expected int, got bool"),
        ({"retries": "3"}, "retries: expected int, got str"),
        ({"tls": True}, "tls: expected SSLContext or None, got bool"),
        ({"login": ("alice", "secret")}, "login: expected SaslCredentials or None, got tuple"),
    ],
)
def test_error_of_a_setting_reports_the_types(settings, text):
    with pytest.raises(TypeError, match=f"^{text}$"):
        ClientConfig(**settings)


@pytest.mark.parametrize(
    ("arguments", "text"),
    [
        ({"bootstrap_servers": [9092]}, "bootstrap_servers[0]: expected str or Address, got int"),
        ({"config": "client.properties"}, "config: expected ClientConfig or a mapping"),
        ({"config": SimpleNamespace(retries=3)}, "config: expected ClientConfig or a mapping"),
        ({"config": {"retries": None}}, "config['retries']: expected str or int or float or bool or Path, got None"),
    ],
)
def test_error_of_the_constructor_reports_the_argument_path(arguments, text):
    with pytest.raises(TypeError, match=f"^{re.escape(text)}"):
        AdminClient(**{"bootstrap_servers": UNREACHABLE_ADDRESS, **arguments})


def test_constructor_requires_exactly_one_valid_bootstrap_argument() -> None:
    with pytest.raises(ConfigError, match="either controllers or servers"):
        AdminClient()
    with pytest.raises(ConfigError, match="either controllers or servers"):
        AdminClient(bootstrap_controllers="a:1", bootstrap_servers="a:1")
    with pytest.raises(ConfigError, match=r"bootstrap\.servers: 'nonsense' has no port"):
        AdminClient(bootstrap_servers="nonsense")


@pytest.mark.parametrize(
    ("name", "arguments", "text"),
    [
        ("delete_topics", [b"a"], "names: expected str or an iterable of str, got bytes"),
        ("delete_topics", [["a", None]], "names[1]: expected str, got None"),
        ("delete_topics", [iter(["a", 7])], "names[1]: expected str, got int"),
        ("create_topics", [{"a": 3}], "topics: expected NewTopic or str or an iterable of NewTopic or str, got dict"),
        ("create_topics", [[NewTopic("a", "3")]], "topics[0].num_partitions: expected int or None, got str"),
        ("create_partitions", [{"a": 1.5}], "counts['a']: expected int, got a float that is not whole"),
        ("create_partitions", [{1: 1}], "a key of counts: expected str, got int"),
        ("alter_configs", ["a", ["k=secret"]], "changes[0]: expected ConfigChange, got str"),
        (
            "alter_configs",
            ["a", {"k": b"secret"}],
            "changes['k']: expected str or int or float or bool or None, got bytes",
        ),
        ("update_features", [{"metadata.version": "4.4"}], "updates['metadata.version']: expected int, got str"),
        ("describe_configs", [None], "resource: expected Resource or str or an iterable of Resource or str, got None"),
        ("describe_configs", [Resource(AclOperation.ALL, "a")], "resource.type: expected ConfigResourceType (TOPIC, "),
        ("unregister_broker", [True], "broker_id: expected int, got bool"),
        ("api_versions", ["3000"], "node: expected Node or int, got str"),
        ("alter_client_quotas", ["alice", {}], "entity: expected a mapping from str to str or None, got str"),
        ("request", [messages.MetadataRequest(), None], "answer: expected a subclass of Message, got None"),
        ("request", [messages.MetadataRequest(), messages.MetadataResponse | None], "answer: expected a subclass"),
        ("request", [messages.MetadataRequest, None], "message: expected Message, got the class MetadataRequest"),
    ],
)
async def test_error_of_a_call_reports_the_argument_path_and_the_types(admin, name, arguments, text):
    with pytest.raises(TypeError, match=f"^{re.escape(text)}"):
        await getattr(admin, name)(*arguments)


async def test_text_is_not_taken_for_a_flag(admin):
    with pytest.raises(TypeError, match="assume_stopped: expected bool, got str"):
        await admin.decommission_controller(9990, reregister=True, assume_stopped="false")


async def test_unknown_code_of_an_enum_is_reported_with_the_members(admin):
    with pytest.raises(ConfigError, match=r"changes\[0\]\.operation: expected one of SET, DELETE, .+, got 9"):
        await admin.alter_configs("a", [ConfigChange("retention.ms", "1", 9)])


@pytest.mark.parametrize(
    ("arguments", "options", "text"),
    [
        ([], {}, "missing 1 required positional argument: 'topics'"),
        (["a", True], {}, "takes 2 positional arguments but 3 were given"),
        (["a"], {"dry_run": True}, "got an unexpected keyword argument 'dry_run'"),
    ],
)
async def test_missing_or_surplus_argument_names_the_call(admin, arguments, options, text):
    with pytest.raises(TypeError, match=rf"create_topics\(\) {text}"):
        await admin.create_topics(*arguments, **options)


def test_blocking_client_checks_a_call():
    with (
        blocking.AdminClient(bootstrap_servers=UNREACHABLE_ADDRESS) as admin,
        pytest.raises(TypeError, match="broker_id: expected int, got str"),
    ):
        admin.unregister_broker("1")


def test_asyncio_client_checks_a_call():
    async def unregister():
        async with for_asyncio.AdminClient(bootstrap_servers=UNREACHABLE_ADDRESS) as admin:
            await admin.unregister_broker("1")

    with pytest.raises(TypeError, match="broker_id: expected int, got str"):
        asyncio.run(unregister())


def test_mapping_of_settings_rejects_unknown_names():
    with pytest.raises(ConfigError, match="request_timeout_ms: unknown setting"):
        AdminClient(bootstrap_servers=UNREACHABLE_ADDRESS, config={"request_timeout_ms": 5})


def test_name_of_a_broker_must_be_an_id():
    with (
        blocking.AdminClient(bootstrap_servers=UNREACHABLE_ADDRESS) as admin,
        pytest.raises(ConfigError, match="resource: the name of a broker is its id"),
    ):
        admin.describe_configs(Resource(ConfigResourceType.BROKER, "one"))


async def test_error_of_a_callback_is_raised_unchanged():
    def fail(_):
        raise AttributeError("of the callback")

    async with AdminClient(bootstrap_servers=UNREACHABLE_ADDRESS, on_retry=fail) as admin:
        with pytest.raises(AttributeError, match="of the callback"):
            await admin.describe_cluster()


def test_missing_password_is_rejected_before_it_could_be_sent():
    with pytest.raises(TypeError, match="password: expected str, got None"):
        PasswordCredentials("alice", None, "PLAIN")
