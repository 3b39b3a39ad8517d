"""Timeouts, duplicates and boundary values in the writes that a controller receives.

``combined_node`` is the only broker and controller. It has the topic "orders", with two partitions.
"""

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of
from tests.mock.handlers.combined_node import NODE_ID, OTHER_NODE_ID, CombinedNode

EXTENDED_TOPIC = {"name": "orders", "count": 3, "assignments": None}
ORDERS = {"resource_type": ConfigResourceType.TOPIC, "resource_name": "orders"}
RETENTION = {"name": "retention.ms", "value": "1"}
USER = [{"entity_type": "user", "entity_name": "alice"}]
RATE = {"key": "producer_byte_rate", "value": 1.0}
UNREGISTERED_ID = 7

each_timed_write = pytest.mark.parametrize(
    ("api", "version", "fields"),
    [
        ("CreateTopics", 7, {"topics": [{"name": "new", "num_partitions": 1, "replication_factor": 1}]}),
        ("CreatePartitions", 3, {"topics": [EXTENDED_TOPIC]}),
        ("DeleteTopics", 5, {"topic_names": ["orders"]}),
        ("ElectLeaders", 2, {"topic_partitions": None}),
        ("AlterPartitionReassignments", 0, {"topics": [{"name": "orders", "partitions": [{"replicas": [NODE_ID]}]}]}),
    ],
)


@each_timed_write
async def test_write_with_timeout_0_times_out(combined_node, api, version, fields):
    response = await combined_node.send_to_controller(api, version=version, timeout_ms=0, **fields)

    assert errors_of(response) == [ErrorCode.REQUEST_TIMED_OUT]


@each_timed_write
async def test_write_with_any_positive_timeout_succeeds(combined_node, api, version, fields):
    response = await combined_node.send_to_controller(api, version=version, timeout_ms=1, **fields)

    assert errors_of(response) == []


@pytest.mark.parametrize(
    ("api", "fields"),
    [
        ("CreatePartitions", {"topics": [EXTENDED_TOPIC, EXTENDED_TOPIC], "timeout_ms": 1000}),
        ("AlterClientQuotas", {"entries": [{"entity": USER, "ops": [RATE, RATE]}]}),
        ("AlterClientQuotas", {"entries": [{"entity": USER, "ops": [RATE]}, {"entity": USER, "ops": [RATE]}]}),
    ],
)
async def test_duplicate_item_is_rejected(combined_node, api, fields):
    response = await combined_node.send_to_controller(api, version=1, **fields)

    assert errors_of(response) == [ErrorCode.INVALID_REQUEST]


@pytest.mark.parametrize("api", ["AlterConfigs", "IncrementalAlterConfigs"])
@pytest.mark.parametrize(
    ("second_name", "errors"), [("retention.bytes", []), ("retention.ms", [ErrorCode.INVALID_REQUEST])]
)
async def test_validating_controller_rejects_a_duplicate_config(make_mock_cluster, api, second_name, errors):
    cluster = await make_mock_cluster(nodes=f"{NODE_ID}=4.4", topic=["orders"], config_validation="on")
    resource = {**ORDERS, "configs": [RETENTION, {"name": second_name, "value": "1"}]}

    response = await CombinedNode(cluster).send_to_controller(api, version=1, resources=[resource])

    assert errors_of(response) == errors


async def test_topic_named_by_both_name_and_id_is_a_duplicate(combined_node):
    topic_id = combined_node.state.committed.topics.id_of("orders")
    topics = [{"name": "orders"}, {"name": None, "topic_id": topic_id}]

    response = await combined_node.send_to_controller("DeleteTopics", version=6, topics=topics, timeout_ms=1000)

    assert errors_of(response) == [ErrorCode.INVALID_REQUEST]


async def test_partitions_of_a_new_topic_need_equally_many_replicas(node_with_peer):
    assignments = [
        {"partition_index": 0, "broker_ids": [NODE_ID]},
        {"partition_index": 1, "broker_ids": [NODE_ID, OTHER_NODE_ID]},
    ]
    topic = {"name": "new", "num_partitions": -1, "replication_factor": -1, "assignments": assignments}

    response = await node_with_peer.send_to_controller("CreateTopics", version=7, topics=[topic])

    assert errors_of(response) == [ErrorCode.INVALID_REPLICA_ASSIGNMENT]


async def test_added_partition_needs_registered_brokers(combined_node):
    topic = {**EXTENDED_TOPIC, "assignments": [{"broker_ids": [UNREGISTERED_ID]}]}

    response = await combined_node.send_to_controller("CreatePartitions", version=3, topics=[topic], timeout_ms=1000)

    assert errors_of(response) == [ErrorCode.INVALID_REPLICA_ASSIGNMENT]


async def test_integer_quota_may_have_its_maximum(combined_node):
    entry = {
        "entity": [{"entity_type": "ip", "entity_name": None}],
        "ops": [{"key": "connection_creation_rate", "value": 2.0**31 - 1}],
    }

    response = await combined_node.send_to_controller("AlterClientQuotas", version=1, entries=[entry])

    assert errors_of(response) == []


async def test_invalid_quota_entity_is_named(combined_node):
    entry = {"entity": [{"entity_type": "team", "entity_name": None}], "ops": [RATE]}

    response = await combined_node.send_to_controller("AlterClientQuotas", version=1, entries=[entry])

    assert response.entries[0].error_message == "invalid quota entity: team"
