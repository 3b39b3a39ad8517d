"""Every public call exports its types, converts arguments whose meaning is plain, and names the others."""

import dataclasses
import inspect
import re
import ssl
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
    ConfigChange,
    ConfigError,
    ConfigResourceType,
    NewTopic,
    Resource,
    blocking,
)
from kafkaproto.client import asyncio as for_asyncio
from kafkaproto.uuids import uuid_to_text
from mockcontroller import running, running_cluster

CALLS = {name: call for name, call in inspect.getmembers(AdminClient, inspect.isfunction) if not name.startswith("_")}
NOWHERE = "127.0.0.1:1"


def collect_project_types(annotation, found):
    for part in annotation if isinstance(annotation, list) else get_args(annotation):
        collect_project_types(part, found)
    is_own = isinstance(annotation, type) and annotation.__module__.startswith("kafkaproto")
    if not is_own or annotation in found:
        return
    found.add(annotation)
    if dataclasses.is_dataclass(annotation):
        names = {"ssl": ssl, "SaslCredentials": client.SaslCredentials}
        collect_project_types(list(get_type_hints(annotation, localns=names).values()), found)


def test_every_type_in_a_signature_is_exported():
    found = set()
    for call in (AdminClient.__init__, *CALLS.values()):
        collect_project_types(list(get_type_hints(call).values()), found)
    assert {NewTopic, client.Synonym, client.Replica} <= found
    exported = {getattr(client, name) for name in client.__all__}
    of_the_codec = {kafkaproto.Message, kafkaproto.SchemaSet, messages.RegisterControllerRecord}
    assert found - exported == of_the_codec


@pytest.mark.parametrize(
    ("name", "parameter"),
    [(name, parameter) for name, call in CALLS.items() for parameter in list(inspect.signature(call).parameters)[1:]],
)
async def test_every_parameter_rejects_an_invalid_type_by_name(name, parameter):
    parameters = list(inspect.signature(CALLS[name]).parameters.values())[1:]
    valid = {
        "message": messages.MetadataRequest(),
        "answer": messages.MetadataResponse,
        "resource": "orders",
        "directory_id": "AAAAAAAAAAAAAAAAAAAAAQ",
        "entity": {},
        "values": {},
        **dict.fromkeys(("changes", "endpoints", "updates", "topics"), ()),
        **dict.fromkeys(("voter_id", "controller_id"), 1),
        **dict.fromkeys(("user", "mechanism", "password"), "text"),
        "counts": {},
    }
    arguments = {one.name: valid.get(one.name) for one in parameters if one.default is one.empty}
    arguments[parameter] = object()
    async with AdminClient(bootstrap_servers=NOWHERE) as admin:
        with pytest.raises(TypeError, match=f"^{parameter}: expected .+, got object$"):
            await getattr(admin, name)(**arguments)


@pytest.mark.parametrize("variant", [AdminClient, blocking.AdminClient, for_asyncio.AdminClient])
def test_every_parameter_of_a_constructor_rejects_an_invalid_type_by_name(variant):
    for parameter in inspect.signature(variant).parameters:
        with pytest.raises(TypeError, match=f"^{parameter}: expected .+, got object$"):
            variant(**{"bootstrap_servers": NOWHERE, parameter: object()})


def test_every_setting_rejects_an_invalid_type_by_name():
    for name in {field.name for field in dataclasses.fields(ClientConfig)} - {"unknown_settings"}:
        with pytest.raises(TypeError, match=f"^{name}: expected .+, got object$"):
            ClientConfig(**{name: object()})


@pytest.mark.parametrize(
    ("name", "arguments", "text"),
    [
        ("unregister_broker", ["1"], "broker_id: expected int, got str"),
        ("unregister_broker", [True], "broker_id: expected int, got bool"),
        ("delete_topics", [b"a"], "names: expected an iterable of str, got bytes"),
        ("delete_topics", [["a", None]], "names[1]: expected str, got None"),
        ("create_topics", [{"a": 3}], "topics: expected NewTopic or an iterable of NewTopic or str, got dict"),
        ("create_topics", [[NewTopic("a", "3")]], "topics[0].num_partitions: expected int or None, got str"),
        ("create_partitions", [{"a": 1.5}], "counts['a']: expected int, got float"),
        ("create_partitions", [{1: 1}], "a key of counts: expected str, got int"),
        ("alter_configs", ["a", [ConfigChange("k", b"secret")]], "changes[0].value: expected str or None, got bytes"),
        ("request", [messages.MetadataRequest, None], "message: expected Message, got the class MetadataRequest"),
        (
            "list_config_resources",
            [AclResourceType.GROUP],
            "resource_type: expected ConfigResourceType (TOPIC, BROKER, BROKER_LOGGER, CLIENT_METRICS, GROUP), got Acl",
        ),
    ],
)
def test_an_error_has_the_path_and_the_types(name, arguments, text):
    with (
        blocking.AdminClient(bootstrap_servers=NOWHERE) as admin,
        pytest.raises(TypeError, match=f"^{re.escape(text)}"),
    ):
        getattr(admin, name)(*arguments)


def test_arguments_with_a_plain_meaning_are_accepted():
    options = {"authorizer": "standard", "super_users": "User:ANONYMOUS", "metadata_version": "4.3"}
    with (
        running(broker_listen="127.0.0.1:0", **options) as mock,
        blocking.AdminClient(
            bootstrap_servers=Address.parse(mock.bootstrap_server), config={"request.timeout.ms": 20_000}
        ) as admin,
    ):
        assert admin.create_topics("orders") == {"orders": None}
        admin.alter_configs("orders", {"retention.ms": 5, "preallocate": True, "segment.ms": 9})
        admin.alter_configs(Resource("topic", "orders"), {"segment.ms": None})
        own = {entry.name: entry.value for entry in admin.describe_configs("orders") if entry.source == 1}
        assert own == {"retention.ms": "5", "preallocate": "true"}

        assert admin.update_features({"metadata.version": 33}) == {"metadata.version": None}
        assert admin.describe_features().finalized_features["metadata.version"] == 33
        assert admin.api_versions(3000) == admin.api_versions(admin.describe_cluster().nodes[0])

        admin.alter_client_quotas({"user": "alice"}, {"producer_byte_rate": 1024})
        assert [quota.entity for quota in admin.describe_client_quotas({}, any_name="user")] == [{"user": "alice"}]

        admin.create_acls(AclBinding("topic", "orders", "User:alice", "READ"))
        assert admin.describe_acls() == [AclBinding(AclResourceType.TOPIC, "orders", "User:alice", AclOperation.READ)]

        mock.fault("DeleteTopics", drop="before")
        assert admin.delete_topics(name for name in ["orders"]) == {"orders": None}


def test_a_directory_id_may_be_text():
    with (
        running_cluster(nodes="1=4.4,2=4.4,3=4.4", quorum="dynamic") as mock,
        blocking.AdminClient(bootstrap_controllers=mock.bootstrap) as admin,
    ):
        voter = admin.describe_metadata_quorum().voters[-1]
        admin.remove_raft_voter(voter.replica_id, uuid_to_text(voter.directory_id))
        assert len(admin.describe_metadata_quorum().voters) == 2


def test_a_mapping_of_settings_rejects_unknown_names():
    assert ClientConfig.from_mapping({"request.timeout.ms": 5}).request_timeout_ms == 5
    with pytest.raises(ConfigError, match="request_timeout_ms: unknown setting"):
        AdminClient(bootstrap_servers=NOWHERE, config={"request_timeout_ms": 5})


def test_the_name_of_a_broker_must_be_an_id():
    with (
        blocking.AdminClient(bootstrap_servers=NOWHERE) as admin,
        pytest.raises(ConfigError, match="resource: the name of a broker is its id"),
    ):
        admin.describe_configs(Resource(ConfigResourceType.BROKER, "one"))
