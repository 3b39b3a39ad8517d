"""Tests a broker's responses in each release. The expected values were measured on real nodes."""

import pytest

from kafkaproto.constants import ConfigOperation, ConfigResourceType
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running
from tests.unit.broker_role.requests import create_assigned_topic, send

CONFIG_TYPE_LONG = 5


@pytest.fixture(params=["3.9", "4.0", "4.1", "4.2", "4.3", "4.4"])
def release(request):
    return request.param


@pytest.fixture
def server(release):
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
    assert entry.read_only == (release < "4.3")


def test_thread_count_may_at_most_double_or_halve(server):
    key = "num.io.threads"
    # The default is 8.
    assert alter(server, key, "3") == ErrorCode.INVALID_REQUEST
    assert alter(server, key, "17") == ErrorCode.INVALID_REQUEST
    assert alter(server, key, "15") == ErrorCode.NONE
    assert alter(server, key, "6") == ErrorCode.INVALID_REQUEST
    assert alter(server, key, "30") == ErrorCode.NONE
    assert alter(server, key, None) == ErrorCode.INVALID_REQUEST
    assert alter(server, key, "100", name="") == ErrorCode.NONE
    assert alter(server, "log.cleaner.threads", "0") == ErrorCode.INVALID_REQUEST

    # AlterConfigs without configs deletes the value too.
    resources = [{"resource_type": ConfigResourceType.BROKER, "resource_name": "1"}]
    response = send(server, "AlterConfigs", version=2, resources=resources)
    assert response.responses[0].error_code == ErrorCode.INVALID_REQUEST

    for listener, code in (("plaintext", ErrorCode.INVALID_REQUEST), ("other", ErrorCode.NONE)):
        assert alter(server, f"listener.name.{listener}.num.network.threads", "7") == code


def test_group_and_metrics_configs_follow_the_release(server, release):
    expected_code = ErrorCode.INVALID_REQUEST if release == "3.9" else ErrorCode.NONE
    assert alter(server, "consumer.session.timeout.ms", "50000", ConfigResourceType.GROUP) == expected_code

    assert alter(server, "interval.ms", "5000", ConfigResourceType.CLIENT_METRICS) == ErrorCode.NONE
    (entry,) = describe(server, "match", ConfigResourceType.CLIENT_METRICS)
    expected_name = "interval.ms" if release < "4.1" else "match"
    assert entry.name == expected_name


def test_coordinator_follows_the_release(server, release):
    create_assigned_topic(server, [1])
    topics = [{"name": "t", "partitions": [{}]}]
    unknown_group_code = ErrorCode.ILLEGAL_GENERATION if release == "3.9" else ErrorCode.GROUP_ID_NOT_FOUND
    for generation, code in ((3, unknown_group_code), (-1, ErrorCode.NONE)):
        response = send(
            server, "OffsetCommit", version=9, group_id="g", generation_id_or_member_epoch=generation, topics=topics
        )
        assert response.topics[0].partitions[0].error_code == code

    response = send(server, "ListGroups", version=5, states_filter=[" EMPTY "])
    expected_count = 0 if release == "3.9" else 1
    assert len(response.groups) == expected_count


@pytest.mark.parametrize(
    ("release", "describe_code", "delete_codes"),
    [
        ("4.1", ErrorCode.UNSUPPORTED_VERSION, [ErrorCode.UNSUPPORTED_VERSION, ErrorCode.UNSUPPORTED_VERSION]),
        ("4.2", ErrorCode.NONE, [ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.INVALID_GROUP_ID]),
        ("4.4", ErrorCode.NONE, [ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.INVALID_GROUP_ID]),
    ],
)
def test_unknown_share_group_has_no_offsets(server, describe_code, delete_codes):
    (group,) = send(server, "DescribeShareGroupOffsets", version=0, groups=[{"group_id": "g", "topics": None}]).groups
    deletions = [send(server, "DeleteShareGroupOffsets", version=0, group_id=name) for name in ("g", "")]
    assert [response.error_code for response in deletions] == delete_codes
    assert group.error_code == describe_code
    assert group.topics == []
