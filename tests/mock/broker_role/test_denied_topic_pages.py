"""Tests the pages of DescribeTopicPartitions with denied topics. The results were measured on 3.9.1 and 4.4.0."""

import pytest

from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.messages.describe_topic_partitions_request import Cursor
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running
from tests.support.mocks.blocking_client import Client
from tests.support.mocks.requests import build_request, send


@pytest.fixture(scope="module")
def port():
    """The broker port of a mock with the topics a to f, of two partitions each. It denies a, c, f and z."""
    with running(
        broker_listen="127.0.0.1:0",
        topic=[f"{name}:2" for name in "abcdef"],
        authorizer="standard",
        allow_everyone_if_no_acl_found=True,
    ) as mock:
        denial = {
            "resource_type": AclResourceType.TOPIC,
            "resource_pattern_type": PatternType.LITERAL,
            "principal": "User:ANONYMOUS",
            "host": "*",
            "operation": AclOperation.ALL,
            "permission_type": AclPermission.DENY,
        }
        send(mock.bootstrap, "CreateAcls", version=3, creations=[{**denial, "resource_name": name} for name in "acfz"])
        yield int(mock.bootstrap_server.rpartition(":")[2])


@pytest.mark.parametrize(
    ("names", "limit", "cursor", "permitted", "denied", "next_cursor"),
    [
        ("abcdef", 1, None, "b", "acf", ("b", 1)),
        ("abcdef", 2, None, "b", "acf", ("d", 0)),
        ("abcdef", 6, None, "bde", "acf", None),
        ("abcdef", 2, ("d", 0), "d", "f", ("e", 0)),
        ("abcdef", 2, ("c", 1), "d", "cf", ("e", 0)),
        ("acfz", 1, None, "", "acfz", None),
        ("bcxz", 2, None, "b", "cz", ("x", 0)),
        ("", 2, None, "b", "", ("d", 0)),
    ],
)
def test_denied_topics_follow_each_page_beyond_its_limit(port, names, limit, cursor, permitted, denied, next_cursor):
    topics = [{"name": name} for name in names]
    request = build_request("DescribeTopicPartitions", topics=topics, response_partition_limit=limit)
    request.cursor = cursor and Cursor(topic_name=cursor[0], partition_index=cursor[1])
    with Client(port) as client:
        response = client.send(request, version=0)

    expected = [(name, ErrorCode.NONE) for name in permitted]
    expected += [(name, ErrorCode.TOPIC_AUTHORIZATION_FAILED) for name in denied]
    assert [(topic.name, topic.error_code) for topic in response.topics] == expected
    returned = response.next_cursor
    assert (returned and (returned.topic_name, returned.partition_index)) == next_cursor
