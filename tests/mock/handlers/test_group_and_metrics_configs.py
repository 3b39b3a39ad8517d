"""Altering and describing the configs of groups and of client metrics subscriptions.

The expected results are those of a real 4.4.0 controller for the same requests.
"""

import pytest

from kafkaproto.common.constants import ConfigSource
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.messages import (
    ConfigRecord,
)
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.config_requests import (
    APPEND,
    BROKER,
    BROKER_DEFAULTS_NAME,
    DELETE,
    GROUP,
    INT_TYPE,
    LIST_TYPE,
    METRICS,
    SUBTRACT,
    alter_configs,
    describe_by_name,
    describe_configs,
    get_configs,
    list_synonyms,
    replace_configs,
    set_config,
)
from tests.support.mocks.controller_harness import running_controller


@pytest.mark.parametrize(
    ("resource_type", "key", "value"),
    [
        pytest.param(METRICS, "interval.ms", "100", id="lowest interval"),
        pytest.param(METRICS, "metrics", "a,a", id="repeated metric"),
        pytest.param(METRICS, "match", " client_id = a.* ,client_id=b", id="spaces and a repeated selector"),
        pytest.param(METRICS, "match", "client_id=x=", id="trailing equals sign"),
        pytest.param(GROUP, "consumer.heartbeat.interval.ms", "5000", id="lowest heartbeat interval"),
        pytest.param(GROUP, "share.auto.offset.reset", "by_duration:PT1H", id="ISO duration"),
        pytest.param(GROUP, "streams.assignor.name", "sticky", id="configured assignor"),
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
        pytest.param(METRICS, "interval.ms", "99", ErrorCode.INVALID_REQUEST, id="interval below 100 ms"),
        pytest.param(METRICS, "interval.ms", "3600001", ErrorCode.INVALID_REQUEST, id="interval above an hour"),
        pytest.param(METRICS, "interval.ms", "abc", ErrorCode.INVALID_CONFIG, id="non-numeric interval"),
        pytest.param(METRICS, "metrics", ",", ErrorCode.INVALID_CONFIG, id="empty list entries"),
        pytest.param(METRICS, "match", "client_id=a=b", ErrorCode.INVALID_CONFIG, id="two equals signs"),
        pytest.param(METRICS, "match", "client_id=[", ErrorCode.INVALID_CONFIG, id="invalid regular expression"),
        pytest.param(METRICS, "match", "foo=1", ErrorCode.INVALID_CONFIG, id="unknown selector"),
        pytest.param(METRICS, "no.such", "1", ErrorCode.INVALID_REQUEST, id="unknown metrics key"),
        pytest.param(
            GROUP, "consumer.heartbeat.interval.ms", "4999", ErrorCode.INVALID_CONFIG, id="heartbeat below 5 s"
        ),
        pytest.param(
            GROUP, "consumer.heartbeat.interval.ms", "15001", ErrorCode.INVALID_CONFIG, id="heartbeat above 15 s"
        ),
        pytest.param(
            GROUP, "share.auto.offset.reset", "by_duration:-PT1H", ErrorCode.INVALID_CONFIG, id="negative duration"
        ),
        pytest.param(GROUP, "streams.assignor.name", "x", ErrorCode.INVALID_CONFIG, id="unknown assignor"),
        pytest.param(GROUP, "streams.rack.aware.assignment.tags", "a,a", ErrorCode.INVALID_CONFIG, id="repeated tag"),
        pytest.param(
            GROUP, "errors.deadletterqueue.topic.name", "__x", ErrorCode.INVALID_CONFIG, id="internal topic name"
        ),
        pytest.param(GROUP, "no.such", "1", ErrorCode.INVALID_CONFIG, id="unknown group key"),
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


@pytest.mark.parametrize(("release", "error"), [("4.1", ErrorCode.INVALID_REQUEST), ("4.2", ErrorCode.INVALID_CONFIG)])
async def test_empty_selector_is_rejected_before_the_interval_only_from_4_2_on(release, error):
    async with running_controller(release=release) as peer:
        assert await replace_configs(peer, METRICS, "g", [("match", "client_id=a,"), ("interval.ms", "1")]) == error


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
        "interval.ms": ("300000", ConfigSource.DEFAULT_CONFIG, INT_TYPE, 0),
        "match": ("", ConfigSource.DEFAULT_CONFIG, LIST_TYPE, 0),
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
                ("group.streams.num.warmup.replicas", "2", ConfigSource.DEFAULT_CONFIG),
            ],
        ),
        (
            "consumer.assignment.interval.ms",
            [
                ("group.consumer.assignment.interval.ms", "2000", ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG),
                ("group.consumer.assignment.interval.ms", "1000", ConfigSource.DEFAULT_CONFIG),
            ],
        ),
        ("share.isolation.level", [("share.isolation.level", "read_uncommitted", ConfigSource.DEFAULT_CONFIG)]),
        ("streams.assignor.name", [("group.streams.assignors", "sticky", ConfigSource.DEFAULT_CONFIG)]),
    ],
)
async def test_group_config_has_the_value_and_source_of_its_first_synonym(key, expected_synonyms):
    async with running_controller() as peer:
        assert (
            await set_config(peer, BROKER, BROKER_DEFAULTS_NAME, "group.consumer.assignment.interval.ms", "2000")
            == ErrorCode.NONE
        )
        assert await set_config(peer, GROUP, "g", "streams.num.warmup.replicas", "3") == ErrorCode.NONE

        entries = await describe_by_name(peer, GROUP, "g")

    _, expected_value, expected_source = expected_synonyms[0]
    assert list_synonyms(entries[key]) == expected_synonyms
    assert entries[key].value == expected_value
    assert entries[key].config_source == expected_source
