"""Configs of loggers, client metrics and groups, and the sources and synonyms of described values (C4, C8, F1).

The expected results are those of a real 4.4.0 controller for the same requests.
"""

import logging

import pytest

from kafkaproto.constants import ConfigSource
from kafkaproto.messages import (
    ConfigRecord,
    DescribeConfigsRequest,
    DescribeConfigsResponse,
)
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.configs.loggers import LEVELS
from mockcontroller.metadata.configs import Resource
from tests.unit.controller.harness import running_controller
from tests.unit.handlers.config_requests import (
    APPEND,
    BROKER,
    CANARY,
    DELETE,
    GROUP,
    INT_TYPE,
    LIST_TYPE,
    LOGGER,
    METRICS,
    SET,
    SUBTRACT,
    TOPIC,
    alter_configs,
    alter_resources,
    build_resource,
    describe_by_name,
    describe_configs,
    get_configs,
    list_synonyms,
    replace_configs,
    set_config,
    store_unchecked,
)

NODE_ID = "3000"
UNKNOWN_RESOURCE_TYPE = 1
UNKNOWN_OPERATION = 9
MIN_LAG = "min.compaction.lag.ms"
MAX_LAG = "max.compaction.lag.ms"

DEFAULT = ConfigSource.DEFAULT_CONFIG
OF_BROKER = ConfigSource.DYNAMIC_BROKER_CONFIG
OF_ALL_BROKERS = ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG


@pytest.mark.parametrize(
    ("resource_type", "key", "value"),
    [
        (METRICS, "interval.ms", "100"),
        (METRICS, "metrics", "a,a"),
        (METRICS, "match", " client_id = a.* ,client_id=b"),
        (METRICS, "match", "client_id=x="),
        (GROUP, "consumer.heartbeat.interval.ms", "5000"),
        (GROUP, "share.auto.offset.reset", "by_duration:PT1H"),
        (GROUP, "streams.assignor.name", "sticky"),
    ],
)
async def test_both_alter_apis_store_a_valid_group_or_metrics_value_until_it_is_deleted(resource_type, key, value):
    resource = Resource(resource_type, "g")
    async with running_controller() as peer:
        assert await set_config(peer, resource_type, "g", key, value) == ErrorCode.NONE
        assert await replace_configs(peer, resource_type, "g", [(key, value)]) == ErrorCode.NONE
        assert get_configs(peer, resource) == {key: value}

        assert await alter_configs(peer, resource_type, "g", (key, None, DELETE)) == ErrorCode.NONE
        assert get_configs(peer, resource) == {}


@pytest.mark.parametrize(
    ("resource_type", "key", "value", "expected_error"),
    [
        (METRICS, "interval.ms", "99", ErrorCode.INVALID_REQUEST),
        (METRICS, "interval.ms", "3600001", ErrorCode.INVALID_REQUEST),
        (METRICS, "interval.ms", "abc", ErrorCode.INVALID_CONFIG),
        (METRICS, "metrics", ",", ErrorCode.INVALID_CONFIG),
        (METRICS, "match", "client_id=a=b", ErrorCode.INVALID_CONFIG),
        (METRICS, "match", "client_id=[", ErrorCode.INVALID_CONFIG),
        (METRICS, "match", "foo=1", ErrorCode.INVALID_CONFIG),
        (METRICS, "no.such", "1", ErrorCode.INVALID_REQUEST),
        (GROUP, "consumer.heartbeat.interval.ms", "4999", ErrorCode.INVALID_CONFIG),
        (GROUP, "consumer.heartbeat.interval.ms", "15001", ErrorCode.INVALID_CONFIG),
        (GROUP, "share.auto.offset.reset", "by_duration:-PT1H", ErrorCode.INVALID_CONFIG),
        (GROUP, "streams.assignor.name", "x", ErrorCode.INVALID_CONFIG),
        (GROUP, "streams.rack.aware.assignment.tags", "a,a", ErrorCode.INVALID_CONFIG),
        (GROUP, "errors.deadletterqueue.topic.name", "__x", ErrorCode.INVALID_CONFIG),
        (GROUP, "no.such", "1", ErrorCode.INVALID_CONFIG),
    ],
)
async def test_invalid_group_or_metrics_value_is_rejected_but_its_key_can_be_deleted(
    resource_type, key, value, expected_error
):
    resource = Resource(resource_type, "g")
    async with running_controller() as peer:
        assert await set_config(peer, resource_type, "g", key, value) == expected_error
        assert await replace_configs(peer, resource_type, "g", [(key, value)]) == expected_error
        assert get_configs(peer, resource) == {}

        assert await alter_configs(peer, resource_type, "g", (key, None, DELETE)) == ErrorCode.NONE
        assert get_configs(peer, resource) == {}


@pytest.mark.parametrize(
    ("configs", "expected_error"),
    [
        pytest.param([("interval.ms", "x"), ("no.such", "1")], ErrorCode.INVALID_REQUEST, id="unknown key before type"),
        pytest.param([("interval.ms", "1"), ("metrics", ",")], ErrorCode.INVALID_CONFIG, id="type before interval"),
        pytest.param([("interval.ms", "1"), ("match", "x")], ErrorCode.INVALID_REQUEST, id="interval before match"),
    ],
)
async def test_client_metrics_errors_are_checked_in_kafkas_order(configs, expected_error):
    async with running_controller() as peer:
        assert await replace_configs(peer, METRICS, "g", configs) == expected_error


@pytest.mark.parametrize("operation", [APPEND, SUBTRACT])
@pytest.mark.parametrize(
    ("resource_type", "key"),
    [
        (METRICS, "metrics"),
        (METRICS, "log.cleanup.policy"),
        (GROUP, "streams.rack.aware.assignment.tags"),
        (GROUP, "no.such"),
    ],
)
async def test_list_operation_on_a_group_or_client_metrics_is_rejected_unless_a_later_change_replaces_it(
    resource_type, key, operation
):
    """A controller knows the types of topic and broker configs only."""
    change = (key, "x", operation)
    async with running_controller() as peer:
        assert await alter_configs(peer, resource_type, "g", change) == ErrorCode.INVALID_CONFIG

        assert await alter_configs(peer, resource_type, "g", change, (key, None, DELETE)) == ErrorCode.NONE


async def test_minimum_compaction_lag_must_not_exceed_the_topics_own_maximum():
    async with running_controller(topic="t") as peer:
        # The brokers' default does not count.
        assert await set_config(peer, BROKER, "", "log.cleaner.max.compaction.lag.ms", "5") == ErrorCode.NONE
        assert await set_config(peer, TOPIC, "t", MIN_LAG, "500") == ErrorCode.NONE

        assert await set_config(peer, TOPIC, "t", MAX_LAG, "499") == ErrorCode.INVALID_CONFIG
        assert await set_config(peer, TOPIC, "t", MAX_LAG, "500") == ErrorCode.NONE
        assert await set_config(peer, TOPIC, "t", MIN_LAG, "501") == ErrorCode.INVALID_CONFIG


async def test_compaction_lag_is_compared_after_trimming_control_characters():
    async with running_controller(topic="t") as peer:
        assert await set_config(peer, TOPIC, "t", MIN_LAG, "\x015") == ErrorCode.NONE

        assert await set_config(peer, TOPIC, "t", MAX_LAG, "4\x01") == ErrorCode.INVALID_CONFIG


async def test_topic_cannot_enable_remote_storage_that_the_node_lacks():
    async with running_controller(topic="t") as peer:
        assert await set_config(peer, TOPIC, "t", "remote.storage.enable", "TRUE") == ErrorCode.INVALID_CONFIG
        assert await set_config(peer, TOPIC, "t", "remote.storage.enable", "false") == ErrorCode.NONE


async def test_stored_conflict_blocks_only_changes_of_the_conflicting_configs():
    """Requirement C4."""
    async with running_controller(config_validation="on", topic="t") as peer:
        for key, value in {MIN_LAG: "9", MAX_LAG: "1", "remote.storage.enable": "true"}.items():
            await store_unchecked(peer, TOPIC, "t", key, value)

        assert await set_config(peer, TOPIC, "t", "retention.ms", "5") == ErrorCode.NONE
        assert await set_config(peer, TOPIC, "t", MIN_LAG, "2") == ErrorCode.INVALID_CONFIG
        assert await set_config(peer, TOPIC, "t", MIN_LAG, "1") == ErrorCode.NONE


async def test_stored_non_numeric_maximum_lag_does_not_block_the_minimum():
    async with running_controller(config_validation="on", topic="t") as peer:
        await store_unchecked(peer, TOPIC, "t", MAX_LAG, "x")

        assert await set_config(peer, TOPIC, "t", MIN_LAG, "2") == ErrorCode.NONE


@pytest.mark.parametrize(("resource_type", "key"), [(METRICS, "metrics"), (GROUP, "share.isolation.level")])
async def test_setting_the_same_group_or_metrics_value_twice_writes_one_record(resource_type, key):
    async with running_controller() as peer:
        record_count = len(peer.records)

        for _ in range(2):
            assert await set_config(peer, resource_type, "g", key, "read_committed") == ErrorCode.NONE

        record = ConfigRecord(resource_type=resource_type, resource_name="g", name=key, value="read_committed")
        assert peer.records[record_count:] == [record]


@pytest.mark.parametrize(("resource_type", "key"), [(METRICS, "metrics"), (GROUP, "share.isolation.level")])
async def test_groups_and_client_metrics_have_no_default_resource(resource_type, key):
    async with running_controller() as peer:
        assert await set_config(peer, resource_type, "", key, "read_committed") == ErrorCode.INVALID_REQUEST

        result = await describe_configs(peer, resource_type, "")
        assert result.error_code == ErrorCode.INVALID_REQUEST


async def test_client_metrics_are_described_with_defaults_and_a_normalized_list():
    async with running_controller() as peer:
        assert await set_config(peer, METRICS, "s", "metrics", " b , a,b") == ErrorCode.NONE

        entries = await describe_by_name(peer, METRICS, "s")

    summaries = {
        key: (entry.value, entry.config_source, entry.config_type, len(entry.synonyms))
        for key, entry in entries.items()
    }
    assert summaries == {
        "interval.ms": ("300000", DEFAULT, INT_TYPE, 0),
        "match": ("", DEFAULT, LIST_TYPE, 0),
        "metrics": ("b,a", ConfigSource.DYNAMIC_CLIENT_METRICS_CONFIG, LIST_TYPE, 1),
    }


async def test_internal_group_config_is_described_only_where_it_is_set():
    internal_key = "streams.num.warmup.replicas"
    async with running_controller() as peer:
        assert await set_config(peer, GROUP, "g", internal_key, "3") == ErrorCode.NONE

        configured_entries = await describe_by_name(peer, GROUP, "g")
        default_entries = await describe_by_name(peer, GROUP, "h")

    # Six of the 27 group configs are internal.
    assert len(default_entries) == 21
    assert configured_entries.keys() == default_entries.keys() | {internal_key}
    assert internal_key not in default_entries


@pytest.mark.parametrize(
    ("key", "expected_synonyms"),
    [
        (
            "streams.num.warmup.replicas",
            [
                ("streams.num.warmup.replicas", "3", ConfigSource.DYNAMIC_GROUP_CONFIG),
                ("group.streams.num.warmup.replicas", "2", DEFAULT),
            ],
        ),
        (
            "consumer.assignment.interval.ms",
            [
                ("group.consumer.assignment.interval.ms", "2000", OF_ALL_BROKERS),
                ("group.consumer.assignment.interval.ms", "1000", DEFAULT),
            ],
        ),
        ("share.isolation.level", [("share.isolation.level", "read_uncommitted", DEFAULT)]),
        ("streams.assignor.name", [("group.streams.assignors", "sticky", DEFAULT)]),
    ],
)
async def test_group_config_has_the_value_and_source_of_its_first_synonym(key, expected_synonyms):
    async with running_controller() as peer:
        assert await set_config(peer, BROKER, "", "group.consumer.assignment.interval.ms", "2000") == ErrorCode.NONE
        assert await set_config(peer, GROUP, "g", "streams.num.warmup.replicas", "3") == ErrorCode.NONE

        entries = await describe_by_name(peer, GROUP, "g")

    _, expected_value, expected_source = expected_synonyms[0]
    assert list_synonyms(entries[key]) == expected_synonyms
    assert entries[key].value == expected_value
    assert entries[key].config_source == expected_source


@pytest.mark.parametrize(
    ("resource_type", "name", "expected_error"),
    [
        (GROUP, "g", ErrorCode.GROUP_AUTHORIZATION_FAILED),
        (METRICS, "g", ErrorCode.CLUSTER_AUTHORIZATION_FAILED),
        (LOGGER, NODE_ID, ErrorCode.CLUSTER_AUTHORIZATION_FAILED),
    ],
)
async def test_principal_without_permission_can_neither_alter_nor_describe(resource_type, name, expected_error):
    async with running_controller(authorizer=lambda principal, _: principal == "User:admin") as peer:
        assert await set_config(peer, resource_type, name, "x", "5") == expected_error

        result = await describe_configs(peer, resource_type, name)
        assert result.error_code == expected_error


@pytest.mark.parametrize(
    ("resources", "expected_errors"),
    [
        pytest.param(
            [(TOPIC, "t"), (TOPIC, "t")],
            [ErrorCode.INVALID_REQUEST, ErrorCode.UNSUPPORTED_VERSION],
            id="only invalid resources",
        ),
        pytest.param([(TOPIC, "t"), (LOGGER, "7")], [ErrorCode.NOT_CONTROLLER] * 3, id="a valid topic"),
        pytest.param(
            [(LOGGER, NODE_ID), (LOGGER, NODE_ID)],
            [ErrorCode.NONE, ErrorCode.NONE, ErrorCode.UNSUPPORTED_VERSION],
            id="its own loggers",
        ),
    ],
)
async def test_follower_returns_not_controller_only_if_a_resource_needs_the_leader(resources, expected_errors):
    """Each request ends with a resource of an unknown type. A duplicate topic is invalid, and gets a single result."""
    requested = [build_resource(resource_type, name) for resource_type, name in resources]
    requested.append(build_resource(UNKNOWN_RESOURCE_TYPE, "x"))
    async with running_controller(topic="t") as peer:
        peer.controller.resign()

        results = await alter_resources(peer, *requested)

    assert [error_code for error_code, _ in results] == expected_errors


@pytest.fixture
def root_logger():
    """The logger that the mock calls ``root``. The levels that a test sets are restored afterwards."""
    loggers = [logging.getLogger("mockcontroller"), logging.getLogger("mockcontroller.server")]
    original_levels = [logger.level for logger in loggers]
    yield logging.getLogger("mockcontroller")
    for logger, level in zip(loggers, original_levels, strict=True):
        logger.setLevel(level)


@pytest.mark.parametrize("level", LEVELS)
async def test_root_level_applies_to_the_process_and_writes_no_record(root_logger, level):
    """KIP-412."""
    async with running_controller() as peer:
        record_count = len(peer.records)

        assert await set_config(peer, LOGGER, NODE_ID, "root", level) == ErrorCode.NONE

        entries = await describe_by_name(peer, LOGGER, NODE_ID)
        assert len(peer.records) == record_count
    assert root_logger.level == LEVELS[level]
    assert entries["root"].value == level
    assert entries["mockcontroller.server"].value == level
    assert entries["root"].config_source == ConfigSource.DYNAMIC_BROKER_LOGGER_CONFIG
    assert entries["root"].read_only is False
    assert entries["root"].documentation == ""


async def test_child_logger_level_can_be_set_and_deleted_without_a_record(root_logger):
    logger = root_logger.getChild("server")
    async with running_controller() as peer:
        record_count = len(peer.records)

        # The resource name is parsed as a number, so it may have a sign.
        assert await set_config(peer, LOGGER, f"+{NODE_ID}", logger.name, "WARN") == ErrorCode.NONE
        assert logger.level == logging.WARNING

        assert await alter_configs(peer, LOGGER, NODE_ID, (logger.name, None, DELETE)) == ErrorCode.NONE
        assert logger.level == logging.NOTSET
        assert len(peer.records) == record_count


async def test_validate_only_leaves_the_logger_level(root_logger):
    root_logger.setLevel(logging.INFO)
    async with running_controller() as peer:
        assert await set_config(peer, LOGGER, NODE_ID, "root", "FATAL", validate_only=True) == ErrorCode.NONE

    assert root_logger.level == logging.INFO


@pytest.mark.parametrize(
    ("changes", "expected_error"),
    [
        ([("root", CANARY, SET)], ErrorCode.INVALID_CONFIG),
        ([("root", "WARN", SET), ("no.such", "WARN", SET)], ErrorCode.INVALID_CONFIG),
        ([("no.such", "WARN", APPEND)], ErrorCode.INVALID_REQUEST),
        ([("root", "WARN", SUBTRACT)], ErrorCode.INVALID_REQUEST),
        ([("root", "WARN", UNKNOWN_OPERATION)], ErrorCode.INVALID_REQUEST),
        ([("root", None, DELETE)], ErrorCode.INVALID_REQUEST),
        ([("root", None, SET)], ErrorCode.UNKNOWN_SERVER_ERROR),
    ],
)
async def test_invalid_logger_change_applies_nothing_and_quotes_no_value(root_logger, changes, expected_error):
    root_logger.setLevel(logging.INFO)
    async with running_controller() as peer:
        (result,) = await alter_resources(peer, build_resource(LOGGER, NODE_ID, *changes))

    error_code, message = result
    assert error_code == expected_error
    assert CANARY not in (message or "")
    assert root_logger.level == logging.INFO


@pytest.mark.usefixtures("root_logger")
@pytest.mark.parametrize("name", ["", "7", " 3000", "x"])
async def test_logger_resource_must_name_this_node(name):
    async with running_controller() as peer:
        assert await set_config(peer, LOGGER, name, "root", "WARN") == ErrorCode.INVALID_REQUEST

        result = await describe_configs(peer, LOGGER, name)
        assert result.error_code == ErrorCode.INVALID_REQUEST


@pytest.mark.usefixtures("root_logger")
async def test_legacy_alter_configs_rejects_loggers():
    async with running_controller() as peer:
        assert await replace_configs(peer, LOGGER, NODE_ID, [("root", "WARN")]) == ErrorCode.INVALID_REQUEST


async def test_default_topic_retention_has_no_synonyms():
    async with running_controller(topic="t", metadata_version="3.9") as peer:
        entries = await describe_by_name(peer, TOPIC, "t")

    assert entries["retention.ms"].value == "604800000"
    assert entries["retention.ms"].synonyms == []


async def test_synonyms_list_a_config_and_its_alternatives_of_lower_precedence():
    async with running_controller(topic="t", metadata_version="3.9") as peer:
        assert await set_config(peer, BROKER, "", "log.retention.ms", " 3000 ") == ErrorCode.NONE
        assert await set_config(peer, BROKER, "", "log.roll.ms", "77") == ErrorCode.NONE
        assert await set_config(peer, BROKER, NODE_ID, "log.retention.ms", "2000") == ErrorCode.NONE

        broker_keys = ["log.retention.ms", "log.retention.hours", "log.roll.ms"]
        broker_entries = await describe_by_name(peer, BROKER, NODE_ID, broker_keys)
        topic_entries = await describe_by_name(peer, TOPIC, "t", ["retention.ms"])

    assert {key: list_synonyms(entry) for key, entry in broker_entries.items()} == {
        "log.retention.ms": [
            ("log.retention.ms", "2000", OF_BROKER),
            ("log.retention.ms", " 3000 ", OF_ALL_BROKERS),
            ("log.retention.hours", "168", DEFAULT),
        ],
        "log.retention.hours": [("log.retention.hours", "168", DEFAULT)],
        "log.roll.ms": [("log.roll.ms", "77", OF_ALL_BROKERS), ("log.roll.hours", "168", DEFAULT)],
    }
    (retention,) = topic_entries.values()
    assert retention.value == "2000"
    assert retention.config_source == OF_BROKER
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
        assert await set_config(peer, BROKER, "", key, value) == ErrorCode.NONE

        assert await describe_by_name(peer, BROKER, "") == {}
        node_entries = await describe_by_name(peer, BROKER, NODE_ID)
        assert node_entries["node.id"].value == NODE_ID


@pytest.mark.parametrize(
    ("key", "value", "described_value", "read_only"),
    [
        ("no.such", "1", None, True),
        ("listener.name.x.max.connections", "5", "5", True),
        ("log.cleaner.threads", " 3 ", " 3 ", False),
    ],
)
async def test_applicable_default_is_described_as_stored_unless_it_is_unknown(key, value, described_value, read_only):
    """An unknown config may be a secret, so its value is hidden."""
    async with running_controller(metadata_version="3.9") as peer:
        # Defaults that the node cannot apply must not hide the others.
        assert await set_config(peer, BROKER, "", "node.id", "8") == ErrorCode.NONE
        assert await set_config(peer, BROKER, "", "ssl.key.password", "x") == ErrorCode.NONE
        assert await set_config(peer, BROKER, "", key, value) == ErrorCode.NONE

        (entry,) = (await describe_by_name(peer, BROKER, "")).values()

    assert entry.name == key
    assert entry.value == described_value
    assert entry.read_only is read_only


async def test_node_describes_an_inherited_value_in_normalized_form():
    async with running_controller(metadata_version="3.9") as peer:
        await set_config(peer, BROKER, "", "log.cleaner.threads", " 3 ")

        entries = await describe_by_name(peer, BROKER, NODE_ID)

    assert entries["log.cleaner.threads"].value == "3"


async def test_listener_config_has_the_type_and_synonym_of_its_base_config():
    key = "listener.name.x.max.connections"
    async with running_controller(metadata_version="3.9") as peer:
        await set_config(peer, BROKER, "", key, "5")

        entries = await describe_by_name(peer, BROKER, NODE_ID)

    assert list_synonyms(entries[key]) == [(key, "5", OF_ALL_BROKERS), ("max.connections", "2147483647", DEFAULT)]
    assert entries[key].config_type == INT_TYPE
    assert entries[key].is_sensitive is False


async def test_listener_password_is_described_without_its_value():
    key = "listener.name.x.ssl.key.password"
    async with running_controller(metadata_version="3.9") as peer:
        assert await set_config(peer, BROKER, NODE_ID, key, CANARY) == ErrorCode.NONE

        (entry,) = (await describe_by_name(peer, BROKER, NODE_ID, [key])).values()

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


CUSTOM_DEFINITIONS = """
from kafkaproto.config.definitions import ConfigType


def broker(configs):
    configs.define("acme.tier", ConfigType.STRING, "gold", documentation="Which tier.")


def topic(configs):
    configs.define("acme.colour", ConfigType.STRING, "red")
"""


@pytest.mark.parametrize(("include_documentation", "documentation"), [(True, "Which tier."), (False, None)])
async def test_only_custom_configs_have_documentation_and_only_on_request(
    tmp_path, include_documentation, documentation
):
    constraints_file = tmp_path / "rules.py"
    constraints_file.write_text(CUSTOM_DEFINITIONS)
    resources = [
        DescribeConfigsResource(
            resource_type=BROKER, resource_name=NODE_ID, configuration_keys=["acme.tier", "node.id"]
        ),
        DescribeConfigsResource(resource_type=TOPIC, resource_name="t", configuration_keys=["acme.colour"]),
    ]
    request = DescribeConfigsRequest(resources=resources, include_documentation=include_documentation)
    async with running_controller(config_constraints=constraints_file, topic="t") as peer:
        assert await set_config(peer, BROKER, "", "acme.tier", "silver") == ErrorCode.NONE
        assert await set_config(peer, TOPIC, "t", "acme.colour", "blue") == ErrorCode.NONE

        response = await peer.send(DescribeConfigsResponse, request, version=4)

    broker_result, topic_result = response.results
    assert [(entry.name, entry.value, entry.documentation, entry.read_only) for entry in broker_result.configs] == [
        ("acme.tier", "silver", documentation, False),
        ("node.id", NODE_ID, None, True),
    ]
    (colour,) = topic_result.configs
    assert colour.value == "blue"
    assert colour.config_source == ConfigSource.DYNAMIC_TOPIC_CONFIG
    assert colour.documentation is None
