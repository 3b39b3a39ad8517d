"""A broker's responses in each release. The expected values were measured on real nodes."""

import pytest

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running
from tests.unit.broker_role.requests import create, send


@pytest.fixture(params=["3.9", "4.0", "4.1", "4.2", "4.3", "4.4"])
def release(request):
    return request.param


@pytest.fixture
def server(release):
    with running(release=release, node_id=1, broker_listen="127.0.0.1:0") as mock:
        yield mock.bootstrap_server


def alter(server, key, value, kind=4, name="1"):
    config = {"name": key, "value": value, "config_operation": int(value is None)}
    resources = [{"resource_type": kind, "resource_name": name, "configs": [config]}]
    return send(server, "IncrementalAlterConfigs", 1, resources=resources).responses[0].error_code


def describe(server, key, kind=4):
    resources = [{"resource_type": kind, "resource_name": "1", "configuration_keys": [key]}]
    return send(server, "DescribeConfigs", 4, resources=resources).results[0].configs


def test_a_throttle_rate_is_a_long_that_is_listed_while_set(server, release):
    key = "leader.replication.throttled.rate"
    assert describe(server, key) == []
    assert [alter(server, key, value) for value in ("abc", "-1", "0", "1000")] == [42, 42, 0, 0]
    (entry,) = describe(server, key)
    assert entry.value == "1000"
    assert entry.is_sensitive is False
    assert entry.config_type == 5
    assert entry.read_only == (release < "4.3")


def test_a_thread_count_may_at_most_double_or_halve(server):
    key = "num.io.threads"
    assert [alter(server, key, value) for value in ("3", "17", "15", "6", "30", None)] == [42, 42, 0, 42, 0, 42]
    assert alter(server, key, "100", name="") == 0
    assert alter(server, "log.cleaner.threads", "0") == 42
    assert (
        send(server, "AlterConfigs", 2, resources=[{"resource_type": 4, "resource_name": "1"}]).responses[0].error_code
        == ErrorCode.INVALID_REQUEST
    )
    for listener, code in (("plaintext", 42), ("other", 0)):
        assert alter(server, f"listener.name.{listener}.num.network.threads", "7") == code


def test_group_and_metrics_configs_follow_the_release(server, release):
    assert alter(server, "consumer.session.timeout.ms", "50000", 32) == (42 if release == "3.9" else 0)
    assert alter(server, "interval.ms", "5000", 16) == 0
    assert [entry.name for entry in describe(server, "match", 16)] == ["interval.ms" if release < "4.1" else "match"]


def test_the_coordinator_follows_the_release(server, release):
    create(server, [1])
    topics = [{"name": "t", "partitions": [{}]}]
    for generation, code in ((3, 22 if release == "3.9" else 69), (-1, 0)):
        response = send(
            server, "OffsetCommit", 9, group_id="g", generation_id_or_member_epoch=generation, topics=topics
        )
        assert response.topics[0].partitions[0].error_code == code
    assert len(send(server, "ListGroups", 5, states_filter=[" EMPTY "]).groups) == (0 if release == "3.9" else 1)


@pytest.mark.parametrize(("release", "codes"), [("4.1", (35, 35, 35)), ("4.2", (0, 69, 24)), ("4.4", (0, 69, 24))])
def test_an_unknown_share_group_has_no_offsets(server, codes):
    (group,) = send(server, "DescribeShareGroupOffsets", 0, groups=[{"group_id": "g", "topics": None}]).groups
    deleted = [send(server, "DeleteShareGroupOffsets", 0, group_id=name).error_code for name in ("g", "")]
    assert (group.error_code, *deleted) == codes
    assert group.topics == []
