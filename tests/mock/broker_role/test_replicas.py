"""Tests that requests for a mock broker's replicas need a permission on the topic."""

import pytest

from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running
from tests.support.mocks.requests import create_assigned_topic, send

BROKER_ID = 3000
CONSUMER_REPLICA_ID = -1
LATEST_TIMESTAMP = -1


def fetch(server):
    response = send(server, "Fetch", version=12, topics=[{"topic": "t", "partitions": [{}]}])
    return response.responses[0].partitions[0].error_code


def list_offsets(server):
    topics = [{"name": "t", "partitions": [{"timestamp": LATEST_TIMESTAMP}]}]
    response = send(server, "ListOffsets", version=7, replica_id=CONSUMER_REPLICA_ID, topics=topics)
    return response.topics[0].partitions[0].error_code


def delete_records(server):
    response = send(server, "DeleteRecords", version=2, topics=[{"name": "t", "partitions": [{}]}])
    return response.topics[0].partitions[0].error_code


def add_acl(server, operation, permission):
    acl = {
        "resource_type": AclResourceType.TOPIC,
        "resource_name": "t",
        "resource_pattern_type": PatternType.LITERAL,
        "principal": "User:ANONYMOUS",
        "host": "*",
        "operation": operation,
        "permission_type": permission,
    }
    response = send(server, "CreateAcls", version=3, creations=[acl])
    assert response.results[0].error_code == ErrorCode.NONE


@pytest.mark.parametrize(
    ("request_partition", "operation"),
    [(fetch, AclOperation.READ), (list_offsets, AclOperation.DESCRIBE), (delete_records, AclOperation.DELETE)],
)
def test_denied_topic_operation_is_rejected(request_partition, operation):
    with running(
        node_id=BROKER_ID, broker_listen="127.0.0.1:0", authorizer="standard", allow_everyone_if_no_acl_found=True
    ) as mock:
        server = mock.bootstrap_server
        create_assigned_topic(server, replicas=[BROKER_ID])  # creates the topic "t"
        add_acl(server, AclOperation.ALL, AclPermission.ALLOW)
        assert request_partition(server) == ErrorCode.NONE
        add_acl(server, operation, AclPermission.DENY)
        assert request_partition(server) == ErrorCode.TOPIC_AUTHORIZATION_FAILED
