"""The values, sources and synonyms that DescribeConfigs returns (C8).

The expected results are those of a real 4.4.0 controller for the same requests.
At metadata.version 3.9 there are no eligible leader replicas, so the broker defaults start empty.
Ids such as C8 refer to docs/dev/requirements.md.
"""

import pytest

from kafkaproto.common.constants import ConfigSource
from kafkaproto.messages import (
    DescribeConfigsRequest,
    DescribeConfigsResponse,
)
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.config_requests import (
    BROKER,
    BROKER_DEFAULTS_NAME,
    CANARY,
    GROUP,
    INT_TYPE,
    METRICS,
    NODE_NAME,
    TOPIC,
    UNKNOWN_NODE_NAME,
    describe_by_name,
    describe_configs,
    list_synonyms,
    set_config,
)
from tests.support.mocks.controller_harness import running_controller

CUSTOM_DEFINITIONS = """
from kafkaproto.config.definitions import ConfigType


def broker(configs):
    configs.define("acme.tier", ConfigType.STRING, "gold", documentation="Which tier.")


def topic(configs):
    configs.define("acme.colour", ConfigType.STRING, "red")
"""


async def test_default_resource_lists_what_is_set_and_hides_unknown_values():
    async with running_controller(metadata_version="3.9") as peer:
        assert await set_config(peer, BROKER, BROKER_DEFAULTS_NAME, "log.segment.bytes", "2000000") == ErrorCode.NONE
        assert await set_config(peer, BROKER, BROKER_DEFAULTS_NAME, "no.such", CANARY) == ErrorCode.NONE

        entries = await describe_by_name(peer, BROKER, BROKER_DEFAULTS_NAME)

    assert {key: entry.value for key, entry in entries.items()} == {"log.segment.bytes": "2000000", "no.such": None}
    for entry in entries.values():
        assert entry.config_source == ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG
        assert CANARY not in [synonym.value for synonym in entry.synonyms]


async def test_nodes_own_value_overrides_the_default_for_the_node_and_its_topics():
    key = "log.segment.bytes"
    async with running_controller(topic="t", metadata_version="3.9") as peer:
        assert await set_config(peer, BROKER, BROKER_DEFAULTS_NAME, key, "2000000") == ErrorCode.NONE
        assert await set_config(peer, BROKER, NODE_NAME, key, "3000000") == ErrorCode.NONE

        (node_entry,) = (await describe_by_name(peer, BROKER, NODE_NAME, [key])).values()
        (topic_entry,) = (await describe_by_name(peer, TOPIC, "t", ["segment.bytes"])).values()

    assert list_synonyms(node_entry) == [
        (key, "3000000", ConfigSource.DYNAMIC_BROKER_CONFIG),
        (key, "2000000", ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG),
        (key, "1073741824", ConfigSource.DEFAULT_CONFIG),
    ]
    assert node_entry.read_only is False
    assert node_entry.config_type == INT_TYPE
    for entry in (node_entry, topic_entry):
        assert entry.value == "3000000"
        assert entry.config_source == ConfigSource.DYNAMIC_BROKER_CONFIG
    assert topic_entry.synonyms[0].name == key


async def test_description_has_as_many_configs_as_a_real_controllers():
    async with running_controller(topic="t", metadata_version="3.9") as peer:
        await set_config(peer, BROKER, BROKER_DEFAULTS_NAME, "no.such", "1")

        node_result = await describe_configs(peer, BROKER, NODE_NAME)
        topic_result = await describe_configs(peer, TOPIC, "t")

    # A real 4.4.0 controller lists 350 configs, and the unknown one that is set.
    assert len(node_result.configs) == 350 + 1
    assert len(topic_result.configs) == 37


@pytest.mark.parametrize(
    ("resource_type", "name", "expected_error"),
    [
        (TOPIC, "missing", ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
        (BROKER, UNKNOWN_NODE_NAME, ErrorCode.INVALID_REQUEST),
        pytest.param(1, NODE_NAME, ErrorCode.INVALID_REQUEST, id="undefined resource type"),
    ],
)
async def test_describing_an_unknown_resource_fails(resource_type, name, expected_error):
    async with running_controller() as peer:
        result = await describe_configs(peer, resource_type, name)

    assert result.error_code == expected_error


async def test_default_topic_retention_has_no_synonyms():
    async with running_controller(topic="t", metadata_version="3.9") as peer:
        entries = await describe_by_name(peer, TOPIC, "t")

    assert entries["retention.ms"].value == "604800000"
    assert entries["retention.ms"].synonyms == []


async def test_synonyms_list_a_config_and_its_alternatives_of_lower_precedence():
    async with running_controller(topic="t", metadata_version="3.9") as peer:
        assert await set_config(peer, BROKER, BROKER_DEFAULTS_NAME, "log.retention.ms", " 3000 ") == ErrorCode.NONE
        assert await set_config(peer, BROKER, BROKER_DEFAULTS_NAME, "log.roll.ms", "77") == ErrorCode.NONE
        assert await set_config(peer, BROKER, NODE_NAME, "log.retention.ms", "2000") == ErrorCode.NONE

        broker_keys = ["log.retention.ms", "log.retention.hours", "log.roll.ms"]
        broker_entries = await describe_by_name(peer, BROKER, NODE_NAME, broker_keys)
        topic_entries = await describe_by_name(peer, TOPIC, "t", ["retention.ms"])

    assert {key: list_synonyms(entry) for key, entry in broker_entries.items()} == {
        "log.retention.ms": [
            ("log.retention.ms", "2000", ConfigSource.DYNAMIC_BROKER_CONFIG),
            ("log.retention.ms", " 3000 ", ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG),
            ("log.retention.hours", "168", ConfigSource.DEFAULT_CONFIG),
        ],
        "log.retention.hours": [("log.retention.hours", "168", ConfigSource.DEFAULT_CONFIG)],
        "log.roll.ms": [
            ("log.roll.ms", "77", ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG),
            ("log.roll.hours", "168", ConfigSource.DEFAULT_CONFIG),
        ],
    }
    (retention,) = topic_entries.values()
    assert retention.value == "2000"
    assert retention.config_source == ConfigSource.DYNAMIC_BROKER_CONFIG
    assert len(retention.synonyms) == 3


@pytest.mark.parametrize(
    ("key", "value"),
    [
        pytest.param("node.id", "8", id="read-only id"),
        pytest.param("log.roll.hours", "7", id="read-only synonym"),
        pytest.param("log.cleaner.threads", "abc", id="invalid type"),
        pytest.param("ssl.key.password", "x", id="SSL config without a listener"),
        pytest.param("sasl.jaas.config", "x", id="SASL config without a listener"),
        pytest.param("listener.name.x.ssl.keystore.type", "JKS", id="config of a single broker"),
    ],
)
async def test_stored_default_that_a_node_cannot_apply_is_not_described(key, value):
    async with running_controller(metadata_version="3.9") as peer:
        assert await set_config(peer, BROKER, BROKER_DEFAULTS_NAME, key, value) == ErrorCode.NONE

        assert await describe_by_name(peer, BROKER, BROKER_DEFAULTS_NAME) == {}
        node_entries = await describe_by_name(peer, BROKER, NODE_NAME)
        assert node_entries["node.id"].value == NODE_NAME


@pytest.mark.parametrize(
    ("key", "value", "described_value", "read_only"),
    [
        pytest.param("no.such", "1", None, True, id="unknown config"),
        pytest.param("listener.name.x.max.connections", "5", "5", True, id="listener config"),
        pytest.param("log.cleaner.threads", " 3 ", " 3 ", False, id="untrimmed value"),
    ],
)
async def test_applicable_default_is_described_as_stored_unless_it_is_unknown(key, value, described_value, read_only):
    """An unknown config may be a secret, so its value is hidden."""
    async with running_controller(metadata_version="3.9") as peer:
        # Defaults that the node cannot apply must not hide the others.
        assert await set_config(peer, BROKER, BROKER_DEFAULTS_NAME, "node.id", "8") == ErrorCode.NONE
        assert await set_config(peer, BROKER, BROKER_DEFAULTS_NAME, "ssl.key.password", "x") == ErrorCode.NONE
        assert await set_config(peer, BROKER, BROKER_DEFAULTS_NAME, key, value) == ErrorCode.NONE

        (entry,) = (await describe_by_name(peer, BROKER, BROKER_DEFAULTS_NAME)).values()

    assert entry.name == key
    assert entry.value == described_value
    assert entry.read_only is read_only


async def test_node_describes_an_inherited_value_in_normalized_form():
    async with running_controller(metadata_version="3.9") as peer:
        await set_config(peer, BROKER, BROKER_DEFAULTS_NAME, "log.cleaner.threads", " 3 ")

        entries = await describe_by_name(peer, BROKER, NODE_NAME)

    assert entries["log.cleaner.threads"].value == "3"


async def test_listener_config_has_the_type_and_synonym_of_its_base_config():
    key = "listener.name.x.max.connections"
    async with running_controller(metadata_version="3.9") as peer:
        await set_config(peer, BROKER, BROKER_DEFAULTS_NAME, key, "5")

        entries = await describe_by_name(peer, BROKER, NODE_NAME)

    assert list_synonyms(entries[key]) == [
        (key, "5", ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG),
        ("max.connections", "2147483647", ConfigSource.DEFAULT_CONFIG),
    ]
    assert entries[key].config_type == INT_TYPE
    assert entries[key].is_sensitive is False


async def test_listener_password_is_described_without_its_value():
    key = "listener.name.x.ssl.key.password"
    async with running_controller(metadata_version="3.9") as peer:
        assert await set_config(peer, BROKER, NODE_NAME, key, CANARY) == ErrorCode.NONE

        (entry,) = (await describe_by_name(peer, BROKER, NODE_NAME, [key])).values()

    assert entry.value is None
    assert entry.is_sensitive is True
    assert [synonym.value for synonym in entry.synonyms] == [None]


@pytest.mark.parametrize(
    ("resource_type", "name", "config_count"), [(TOPIC, "t", 37), (METRICS, "s", 3), (GROUP, "g", 21)]
)
async def test_empty_key_list_describes_every_config_and_an_unknown_key_none(resource_type, name, config_count):
    async with running_controller(topic="t") as peer:
        assert len(await describe_by_name(peer, resource_type, name, keys=[])) == config_count
        assert await describe_by_name(peer, resource_type, name, keys=["no.such"]) == {}


@pytest.mark.parametrize(("include_documentation", "documentation"), [(True, "Which tier."), (False, None)])
async def test_only_custom_configs_have_documentation_and_only_on_request(
    tmp_path, include_documentation, documentation
):
    constraints_file = tmp_path / "rules.py"
    constraints_file.write_text(CUSTOM_DEFINITIONS)
    resources = [
        DescribeConfigsResource(
            resource_type=BROKER, resource_name=NODE_NAME, configuration_keys=["acme.tier", "node.id"]
        ),
        DescribeConfigsResource(resource_type=TOPIC, resource_name="t", configuration_keys=["acme.colour"]),
    ]
    request = DescribeConfigsRequest(resources=resources, include_documentation=include_documentation)
    async with running_controller(config_constraints=constraints_file, topic="t") as peer:
        assert await set_config(peer, BROKER, BROKER_DEFAULTS_NAME, "acme.tier", "silver") == ErrorCode.NONE
        assert await set_config(peer, TOPIC, "t", "acme.colour", "blue") == ErrorCode.NONE

        response = await peer.send(DescribeConfigsResponse, request, version=4)

    broker_result, topic_result = response.results
    assert [(entry.name, entry.value, entry.documentation, entry.read_only) for entry in broker_result.configs] == [
        ("acme.tier", "silver", documentation, False),
        ("node.id", NODE_NAME, None, True),
    ]
    (colour,) = topic_result.configs
    assert colour.value == "blue"
    assert colour.config_source == ConfigSource.DYNAMIC_TOPIC_CONFIG
    assert colour.documentation is None
