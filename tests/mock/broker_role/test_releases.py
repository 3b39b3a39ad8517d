"""Tests a broker's responses in each release. The expected values were measured on real nodes."""

import pytest

from kafkaproto.common.constants import ConfigOperation, ConfigResourceType
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import RELEASES, is_since
from mockcontroller import running
from tests.support.mocks.requests import create_assigned_topic, send

CONFIG_TYPE_LONG = 5
NO_GENERATION = -1
CLUSTER_DEFAULT = ""
"""The resource name of the configs that apply to all brokers."""
THROTTLE_RATE = "leader.replication.throttled.rate"
IO_THREADS = "num.io.threads"

THROTTLE_RATE_IS_READ_ONLY = {release: not is_since(release, "4.3") for release in RELEASES}


@pytest.fixture(scope="module", params=RELEASES)
def release(request):
    return request.param


@pytest.fixture(scope="module")
def server(release):
    """The address of broker 1, which all tests of a release share."""
    with running(release=release, node_id=1, broker_listen="127.0.0.1:0") as mock:
        yield mock.bootstrap_server


@pytest.fixture(scope="module")
def topic(server):
    create_assigned_topic(server, replicas=[1])
    return "t"


@pytest.fixture
def server_with_30_io_threads(server):
    """Raise the thread count from its default of 8 in permitted steps, and lower it again afterwards."""
    for count in ("15", "30"):
        assert alter(server, IO_THREADS, count) == ErrorCode.NONE
    yield server
    assert alter(server, IO_THREADS, None, name=CLUSTER_DEFAULT) == ErrorCode.NONE
    for count in ("15", None):
        assert alter(server, IO_THREADS, count) == ErrorCode.NONE


def alter(server, key, value, resource_type=ConfigResourceType.BROKER, name="1"):
    """Set a config, or delete it if ``value`` is None, and return the error code."""
    operation = ConfigOperation.DELETE if value is None else ConfigOperation.SET
    config = {"name": key, "value": value, "config_operation": operation}
    resources = [{"resource_type": resource_type, "resource_name": name, "configs": [config]}]
    return send(server, "IncrementalAlterConfigs", version=1, resources=resources).responses[0].error_code


def describe(server, key, resource_type=ConfigResourceType.BROKER):
    resources = [{"resource_type": resource_type, "resource_name": "1", "configuration_keys": [key]}]
    return send(server, "DescribeConfigs", version=4, resources=resources).results[0].configs


def commit_offset(server, topic, group_id, *, generation):
    """Commit an offset of partition 0, and return the error code."""
    topics = [{"name": topic, "partitions": [{}]}]
    response = send(
        server, "OffsetCommit", version=9, group_id=group_id, generation_id_or_member_epoch=generation, topics=topics
    )
    return response.topics[0].partitions[0].error_code


@pytest.mark.parametrize("rate", ["abc", "-1"])
def test_invalid_throttle_rate_is_rejected(server, rate):
    assert alter(server, THROTTLE_RATE, rate) == ErrorCode.INVALID_REQUEST


def test_throttle_rate_is_a_long_that_is_listed_while_set(server, release):
    assert describe(server, THROTTLE_RATE) == []
    assert alter(server, THROTTLE_RATE, "0") == ErrorCode.NONE
    assert alter(server, THROTTLE_RATE, "1000") == ErrorCode.NONE

    (entry,) = describe(server, THROTTLE_RATE)
    assert entry.value == "1000"
    assert entry.is_sensitive is False
    assert entry.config_type == CONFIG_TYPE_LONG
    assert entry.read_only is THROTTLE_RATE_IS_READ_ONLY[release]


@pytest.mark.parametrize("count", ["3", "17"])
def test_thread_count_may_at_most_halve_or_double_its_default_of_8(server, count):
    assert alter(server, IO_THREADS, count) == ErrorCode.INVALID_REQUEST


def test_thread_count_is_limited_by_its_current_value(server_with_30_io_threads):
    assert alter(server_with_30_io_threads, IO_THREADS, "15") == ErrorCode.NONE
    assert alter(server_with_30_io_threads, IO_THREADS, "6") == ErrorCode.INVALID_REQUEST


def test_deletion_may_not_more_than_halve_the_thread_count(server_with_30_io_threads):
    assert alter(server_with_30_io_threads, IO_THREADS, None) == ErrorCode.INVALID_REQUEST


def test_omission_from_alter_configs_may_not_more_than_halve_the_thread_count(server_with_30_io_threads):
    resources = [{"resource_type": ConfigResourceType.BROKER, "resource_name": "1"}]
    response = send(server_with_30_io_threads, "AlterConfigs", version=2, resources=resources)
    assert response.responses[0].error_code == ErrorCode.INVALID_REQUEST


def test_cluster_default_is_not_limited_if_the_broker_overrides_it(server_with_30_io_threads):
    assert alter(server_with_30_io_threads, IO_THREADS, "100", name=CLUSTER_DEFAULT) == ErrorCode.NONE


def test_thread_count_of_zero_is_rejected(server):
    assert alter(server, "log.cleaner.threads", "0") == ErrorCode.INVALID_REQUEST


def test_network_thread_count_is_limited_only_for_an_existing_listener(server):
    """The broker's listener is named PLAINTEXT, and 7 is more than twice the default of 3."""
    assert alter(server, "listener.name.plaintext.num.network.threads", "7") == ErrorCode.INVALID_REQUEST
    assert alter(server, "listener.name.other.num.network.threads", "7") == ErrorCode.NONE


def test_group_configs_are_accepted_from_4_0_on(server, release):
    expected_code = ErrorCode.NONE if is_since(release, "4.0") else ErrorCode.INVALID_REQUEST
    assert alter(server, "consumer.session.timeout.ms", "50000", ConfigResourceType.GROUP) == expected_code


def test_client_metrics_description_honours_the_requested_keys_from_4_1_on(server, release):
    assert alter(server, "interval.ms", "5000", ConfigResourceType.CLIENT_METRICS) == ErrorCode.NONE
    (entry,) = describe(server, "match", ConfigResourceType.CLIENT_METRICS)
    assert entry.name == ("match" if is_since(release, "4.1") else "interval.ms")


def test_commit_with_a_generation_is_rejected_for_an_unknown_group(server, topic, release):
    expected_code = ErrorCode.GROUP_ID_NOT_FOUND if is_since(release, "4.0") else ErrorCode.ILLEGAL_GENERATION
    assert commit_offset(server, topic, group_id="unknown", generation=3) == expected_code


def test_group_state_filter_ignores_case_and_spaces_from_4_0_on(server, topic, release):
    assert commit_offset(server, topic, group_id="empty", generation=NO_GENERATION) == ErrorCode.NONE
    response = send(server, "ListGroups", version=5, states_filter=[" EMPTY "])
    assert len(response.groups) == (1 if is_since(release, "4.0") else 0)


@pytest.mark.parametrize(
    ("release", "describe_code", "delete_codes_by_group"),
    [
        ("4.1", ErrorCode.UNSUPPORTED_VERSION, {"g": ErrorCode.UNSUPPORTED_VERSION, "": ErrorCode.UNSUPPORTED_VERSION}),
        ("4.2", ErrorCode.NONE, {"g": ErrorCode.GROUP_ID_NOT_FOUND, "": ErrorCode.INVALID_GROUP_ID}),
        ("4.4", ErrorCode.NONE, {"g": ErrorCode.GROUP_ID_NOT_FOUND, "": ErrorCode.INVALID_GROUP_ID}),
    ],
    indirect=["release"],
    scope="module",
)
def test_unknown_share_group_has_no_offsets(server, describe_code, delete_codes_by_group):
    (group,) = send(server, "DescribeShareGroupOffsets", version=0, groups=[{"group_id": "g", "topics": None}]).groups
    assert group.error_code == describe_code
    assert group.topics == []
    for group_id, code in delete_codes_by_group.items():
        assert send(server, "DeleteShareGroupOffsets", version=0, group_id=group_id).error_code == code
