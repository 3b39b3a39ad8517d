"""Values that differ from the client's annotations, but worked in the releases, still work.

This file uses only released names, so it also passes in a checkout of 4b9512d.
"""

import enum
from collections import UserString, namedtuple
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from kafkaproto import SchemaSet, Struct
from kafkaproto.client import AdminClient, ClientConfig, Connection, Node, parse_addresses
from kafkaproto.client.configs import ConfigChange, Resource
from kafkaproto.client.features import FeatureUpdate
from kafkaproto.constants import CONTROLLER_ENDPOINTS, ConfigOperation, ConfigResourceType
from kafkaproto.messages import DescribeClusterRequest, DescribeClusterResponse, MetadataResponse
from mockcontroller import running

CONTROLLER_ID = 3000
LEVEL_4_4_IV0 = 31

# Plain integers, as callers may pass them instead of enum members.
TOPIC_TYPE = 2
SET_OPERATION = 0
UPGRADE_TYPE = 1
NOT_CONTROLLER = 41

TOPIC = Resource(ConfigResourceType.TOPIC, "orders")
DESCRIBE = DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS)
RELEASED_SETTINGS = {
    name: getattr(ClientConfig(), name)
    for name in (
        "client_id",
        "request_timeout_ms",
        "default_api_timeout_ms",
        "retry_backoff_ms",
        "retry_backoff_max_ms",
        "connection_setup_timeout_ms",
        "retries",
        "max_frame_bytes",
        "tls",
        "login",
        "unknown_settings",
    )
}


def build_tuple(**fields):
    return namedtuple("Fields", fields)(**fields)  # noqa: PYI024 - the fields vary


class OwnType(enum.IntEnum):
    TOPIC = 2


class OwnResource(Resource):
    def __init__(self, name):
        super().__init__(TOPIC_TYPE, name)


class OwnChange(ConfigChange):
    def __init__(self, value):
        super().__init__("retention.ms", value, SET_OPERATION)


class OwnUpdate(FeatureUpdate):
    def __init__(self, level):
        super().__init__("metadata.version", level, UPGRADE_TYPE)


class OwnConfig(ClientConfig):
    def __init__(self):
        super().__init__(client_id="own")


class AttributeDict(dict):
    def __getattr__(self, name):
        if name not in self:
            raise AttributeError(name)
        return self[name]


class MinimalSchemaSet:
    """Has only the methods of `SchemaSet` that the released client called."""

    encode_request = SchemaSet.bundled().encode_request

    def decode_response(self, frame, api_key, version):
        return SchemaSet.bundled().decode_response(frame, int(api_key), version)


@pytest.fixture(scope="module")
def mock():
    with running(node_id=CONTROLLER_ID, topic="orders", metadata_version="4.3") as mock:
        yield mock


@pytest.fixture
async def admin(mock):
    async with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
        yield admin


async def list_node_ids(**arguments):
    async with AdminClient(**arguments) as admin:
        return [node.id for node in (await admin.describe_cluster()).nodes]


@pytest.mark.parametrize(
    "wrap",
    [
        lambda address: {address: "east"},
        lambda address: build_tuple(first=address, second=address),
        lambda address: iter([address]),
        lambda address: enum.Enum("Hosts", {"FIRST": address}, type=str),
    ],
    ids=["dict", "namedtuple", "iterator", "enum"],
)
async def test_any_iterable_of_addresses_is_accepted(mock, wrap):
    assert await list_node_ids(bootstrap_controllers=wrap(mock.bootstrap)) == [CONTROLLER_ID]


@pytest.mark.parametrize(
    ("name", "value"),
    [
        pytest.param("on_retry", False, id="false callback"),
        pytest.param("config", "", id="empty string as config"),
        pytest.param("config", False, id="false as config"),
        pytest.param("config", {}, id="empty dict as config"),
        pytest.param("config", ClientConfig(retries=False), id="boolean retries"),
        pytest.param("config", ClientConfig(request_timeout_ms=5000.0, client_id=None), id="float timeout"),
        pytest.param("config", OwnConfig(), id="config subclass"),
        pytest.param("config", SimpleNamespace(**RELEASED_SETTINGS), id="namespace as config"),
        pytest.param("config", build_tuple(**RELEASED_SETTINGS), id="namedtuple as config"),
        pytest.param("config", AttributeDict(RELEASED_SETTINGS), id="attribute dict as config"),
        pytest.param("config", Mock(wraps=ClientConfig(), **RELEASED_SETTINGS), id="mock config"),
        pytest.param("schema_set", Mock(wraps=SchemaSet.bundled()), id="mock schema set"),
        pytest.param("schema_set", MinimalSchemaSet(), id="minimal schema set"),
    ],
)
async def test_constructor_accepts_any_value_that_works(mock, name, value):
    assert await list_node_ids(bootstrap_controllers=mock.bootstrap, **{name: value}) == [CONTROLLER_ID]


@pytest.mark.parametrize(
    "resource",
    [
        pytest.param(SimpleNamespace(type=ConfigResourceType.TOPIC, name="orders"), id="namespace"),
        pytest.param(build_tuple(type=ConfigResourceType.TOPIC, name="orders"), id="namedtuple"),
        pytest.param(Resource(OwnType.TOPIC, "orders"), id="custom enum"),
        pytest.param(OwnResource("orders"), id="subclass"),
    ],
)
async def test_resource_is_anything_with_its_attributes(admin, resource):
    assert await admin.describe_configs(resource) == await admin.describe_configs(TOPIC)


@pytest.mark.parametrize(
    ("changes", "value"),
    [
        pytest.param(
            [build_tuple(name="retention.ms", value="1", operation=ConfigOperation.SET)], "1", id="namedtuple"
        ),
        pytest.param([OwnChange("2")], "2", id="subclass"),
        pytest.param({"key": ConfigChange("retention.ms", "3")}.values(), "3", id="dict values"),
        pytest.param({ConfigChange("retention.ms", "4"): "a remark"}, "4", id="dict keys"),
    ],
)
async def test_changes_are_any_iterable_of_objects_with_their_attributes(admin, changes, value):
    await admin.alter_configs(TOPIC, changes)
    configs = {entry.name: entry.value for entry in await admin.describe_configs(TOPIC)}
    assert configs["retention.ms"] == value


async def test_feature_update_may_have_its_own_constructor(admin):
    errors = await admin.update_features([OwnUpdate(LEVEL_4_4_IV0)], validate_only=True)
    assert errors == {"metadata.version": None}


async def test_node_is_anything_with_its_attributes(mock, admin):
    (address,) = parse_addresses(mock.bootstrap)
    lookalike = SimpleNamespace(id=CONTROLLER_ID, address=address, host=address.host, port=address.port)
    assert await admin.api_versions(lookalike) == await admin.api_versions(Node(CONTROLLER_ID, *address))


async def test_password_may_be_like_a_string(mock, admin):
    assert await admin.set_scram_credential("alice", "SCRAM-SHA-256", UserString("wonderland")) is None


async def test_decommission_flags_may_be_any_true_value(admin, monkeypatch):
    async def return_dry_run(self, controller_id, *, dry_run, **_):
        return dry_run

    monkeypatch.setattr("kafkaproto.client.decommission.Decommissioner.run", return_dry_run)
    assert await admin.decommission_controller(controller_id=9990, reregister="yes", dry_run="1") == "1"


@pytest.mark.parametrize("response_class", [object, Struct, DescribeClusterResponse | MetadataResponse])
async def test_response_class_is_anything_that_isinstance_accepts(admin, response_class):
    assert type(await admin.request(DESCRIBE, response_class)) is DescribeClusterResponse


@pytest.mark.parametrize("final", [None, {NOT_CONTROLLER: "NOT_CONTROLLER"}, frozenset({NOT_CONTROLLER})])
async def test_final_codes_are_not_read_without_an_error(admin, final):
    response = await admin.request(DESCRIBE, DescribeClusterResponse, final=final)
    assert response.controller_id == CONTROLLER_ID


async def test_patch_of_a_connections_request_sees_the_request(admin, monkeypatch):
    request = Connection.request
    sent = []

    async def record(self, message, answer, deadline=float("inf")):
        sent.append(message)
        return await request(self, message, answer, deadline)

    monkeypatch.setattr(Connection, "request", record)
    await admin.request(DESCRIBE, DescribeClusterResponse)
    assert sent[-1] is DESCRIBE
