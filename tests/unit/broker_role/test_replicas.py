"""Requests for a mock broker's replicas need a permission on the topic."""

import pytest

from kafkaproto.constants import AclOperation, AclResourceType
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running
from tests.unit.broker_role.requests import create, send

LITERAL = 3
DENY = 2
ALLOW = 3


def fetch(server):
    response = send(server, "Fetch", 12, topics=[{"topic": "t", "partitions": [{}]}])
    return response.responses[0].partitions[0].error_code


def list_offsets(server):
    response = send(server, "ListOffsets", 7, replica_id=-1, topics=[{"name": "t", "partitions": [{"timestamp": -1}]}])
    return response.topics[0].partitions[0].error_code


def delete_records(server):
    response = send(server, "DeleteRecords", 2, topics=[{"name": "t", "partitions": [{}]}])
    return response.topics[0].partitions[0].error_code


def add_acl(server, operation, permission):
    acl = {
        "resource_type": AclResourceType.TOPIC,
        "resource_name": "t",
        "resource_pattern_type": LITERAL,
        "principal": "User:ANONYMOUS",
        "host": "*",
        "operation": operation,
        "permission_type": permission,
    }
    assert send(server, "CreateAcls", 3, creations=[acl]).results[0].error_code == ErrorCode.NONE


@pytest.mark.parametrize(
    ("request_partition", "operation"),
    [(fetch, AclOperation.READ), (list_offsets, AclOperation.DESCRIBE), (delete_records, AclOperation.DELETE)],
)
def test_a_denied_topic_operation_is_rejected(request_partition, operation):
    with running(broker_listen="127.0.0.1:0", authorizer="standard", allow_everyone_if_no_acl_found=True) as mock:
        server = mock.bootstrap_server
        create(server, [3000])
        add_acl(server, AclOperation.ALL, ALLOW)
        assert request_partition(server) == 0
        add_acl(server, operation, DENY)
        assert request_partition(server) == ErrorCode.TOPIC_AUTHORIZATION_FAILED
