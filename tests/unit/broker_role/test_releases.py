"""Tests a broker's responses in each release. The expected values were measured on real nodes."""

import pytest

from kafkaproto.constants import ConfigOperation, ConfigResourceType
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running
from tests.unit.broker_role.requests import create_assigned_topic, send

CONFIG_TYPE_LONG = 5

THROTTLE_RATE_IS_READ_ONLY = {"3.9": True, "4.0": True, "4.1": True, "4.2": True, "4.3": False, "4.4": False}


@pytest.fixture(scope="module", params=["3.9", "4.0", "4.1", "4.2", "4.3", "4.4"])
def release(request):
    return request.param


@pytest.fixture(scope="module")
def server(release):
    """A broker that all tests of a release share, so each test uses its own configs and groups."""
    with running(release=release, node_id=1, broker_listen="127.0.0.1:0") as mock:
        yield mock.bootstrap_server


def alter(server, key, value, resource_type=ConfigResourceType.BROKER, name="1"):
    """Set a config, or delete it if ``value`` is None, and return the error code."""
    operation = ConfigOperation.DELETE if value is None else ConfigOperation.SET
    config = {"name": key, "value": value, "config_operation": operation}
    resources = [{"resource_type": resource_type, "resource_name": name, "configs": [config]}]
    return send(server, "IncrementalAlterConfigs", version=1, resources=resources).responses[0].error_code


def describe(server, key, resource_type=ConfigResourceType.BROKER):
    resources = [{"resource_type": resource_type, "resource_name": "1", "configuration_keys": [key]}]
    return send(server, "DescribeConfigs", version=4, resources=resources).results[0].configs


def test_throttle_rate_is_a_long_that_is_listed_while_set(server, release):
    key = "leader.replication.throttled.rate"
    assert describe(server, key) == []
    assert alter(server, key, "abc") == ErrorCode.INVALID_REQUEST
    assert alter(server, key, "-1") == ErrorCode.INVALID_REQUEST
    assert alter(server, key, "0") == ErrorCode.NONE
    assert alter(server, key, "1000") == ErrorCode.NONE

    (entry,) = describe(server, key)
    assert entry.value == "1000"
    assert entry.is_sensitive is False
    assert entry.config_type == CONFIG_TYPE_LONG
    assert entry.read_only is THROTTLE_RATE_IS_READ_ONLY[release]


def test_thread_count_may_at_most_double_or_halve(server):
    key = "num.io.threads"
    # The default is 8.
    assert alter(server, key, "3") == ErrorCode.INVALID_REQUEST
    assert alter(server, key, "17") == ErrorCode.INVALID_REQUEST
    assert alter(server, key, "15") == ErrorCode.NONE
    assert alter(server, key, "6") == ErrorCode.INVALID_REQUEST
    assert alter(server, key, "30") == ErrorCode.NONE

    # Deleting the value would go from 30 back to 8. AlterConfigs without configs deletes it too.
    assert alter(server, key, None) == ErrorCode.INVALID_REQUEST
    resources = [{"resource_type": ConfigResourceType.BROKER, "resource_name": "1"}]
    response = send(server, "AlterConfigs", version=2, resources=resources)
    assert response.responses[0].error_code == ErrorCode.INVALID_REQUEST

    # The broker's own value overrides the cluster default, so its thread count does not change.
    assert alter(server, key, "100", name="") == ErrorCode.NONE


def test_thread_count_of_zero_is_rejected(server):
    assert alter(server, "log.cleaner.threads", "0") == ErrorCode.INVALID_REQUEST


def test_network_thread_count_is_limited_only_for_an_existing_listener(server):
    assert alter(server, "listener.name.plaintext.num.network.threads", "7") == ErrorCode.INVALID_REQUEST
    assert alter(server, "listener.name.other.num.network.threads", "7") == ErrorCode.NONE


def test_group_configs_are_accepted_from_4_0_on(server, release):
    expected_codes = {
        "3.9": ErrorCode.INVALID_REQUEST,
        "4.0": ErrorCode.NONE,
        "4.1": ErrorCode.NONE,
        "4.2": ErrorCode.NONE,
        "4.3": ErrorCode.NONE,
        "4.4": ErrorCode.NONE,
    }
    assert alter(server, "consumer.session.timeout.ms", "50000", ConfigResourceType.GROUP) == expected_codes[release]


def test_client_metrics_description_honours_the_requested_keys_from_4_1_on(server, release):
    assert alter(server, "interval.ms", "5000", ConfigResourceType.CLIENT_METRICS) == ErrorCode.NONE
    (entry,) = describe(server, "match", ConfigResourceType.CLIENT_METRICS)
    expected_names = {
        "3.9": "interval.ms",
        "4.0": "interval.ms",
        "4.1": "match",
        "4.2": "match",
        "4.3": "match",
        "4.4": "match",
    }
    assert entry.name == expected_names[release]


@pytest.fixture(scope="module")
def commit_offset(server):
    """A function that commits an offset of an existing topic, and returns the error code."""
    create_assigned_topic(server, [1])

    def commit(group_id, *, generation):
        topics = [{"name": "t", "partitions": [{}]}]
        response = send(
            server,
            "OffsetCommit",
            version=9,
            group_id=group_id,
            generation_id_or_member_epoch=generation,
            topics=topics,
        )
        return response.topics[0].partitions[0].error_code

    return commit


def test_commit_with_a_generation_is_rejected_for_an_unknown_group(commit_offset, release):
    expected_codes = {
        "3.9": ErrorCode.ILLEGAL_GENERATION,
        "4.0": ErrorCode.GROUP_ID_NOT_FOUND,
        "4.1": ErrorCode.GROUP_ID_NOT_FOUND,
        "4.2": ErrorCode.GROUP_ID_NOT_FOUND,
        "4.3": ErrorCode.GROUP_ID_NOT_FOUND,
        "4.4": ErrorCode.GROUP_ID_NOT_FOUND,
    }
    assert commit_offset("unknown", generation=3) == expected_codes[release]


def test_group_state_filter_ignores_case_and_spaces_from_4_0_on(server, commit_offset, release):
    assert commit_offset("empty", generation=-1) == ErrorCode.NONE
    response = send(server, "ListGroups", version=5, states_filter=[" EMPTY "])
    expected_counts = {"3.9": 0, "4.0": 1, "4.1": 1, "4.2": 1, "4.3": 1, "4.4": 1}
    assert len(response.groups) == expected_counts[release]


@pytest.mark.parametrize(
    ("release", "describe_code", "delete_codes"),
    [
        ("4.1", ErrorCode.UNSUPPORTED_VERSION, [ErrorCode.UNSUPPORTED_VERSION, ErrorCode.UNSUPPORTED_VERSION]),
        ("4.2", ErrorCode.NONE, [ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.INVALID_GROUP_ID]),
        ("4.4", ErrorCode.NONE, [ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.INVALID_GROUP_ID]),
    ],
    indirect=["release"],
    scope="module",
)
def test_unknown_share_group_has_no_offsets(server, describe_code, delete_codes):
    (group,) = send(server, "DescribeShareGroupOffsets", version=0, groups=[{"group_id": "g", "topics": None}]).groups
    deletions = [send(server, "DeleteShareGroupOffsets", version=0, group_id=name) for name in ("g", "")]
    assert [response.error_code for response in deletions] == delete_codes
    assert group.error_code == describe_code
    assert group.topics == []
