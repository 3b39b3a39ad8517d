"""A permission on one topic can replace that on the cluster, and only a decisive denial is logged.

``combined_node`` is the only broker and controller. It has the topic "orders", with two partitions.
"""

import pytest

from kafkaproto.common.constants import AclOperation
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of


async def test_create_on_the_topic_suffices_to_create_it(combined_node, list_denials):
    combined_node.permit_only((AclOperation.CREATE, "new"))
    topic = {"name": "new", "num_partitions": 1, "replication_factor": 1}

    response = await combined_node.send_to_controller("CreateTopics", version=7, topics=[topic])

    assert response.topics[0].error_code == ErrorCode.NONE
    assert list_denials() == []


async def test_delete_on_the_topic_suffices_to_delete_it(combined_node, list_denials):
    combined_node.permit_only((AclOperation.DELETE, "orders"))

    response = await combined_node.send_to_controller(
        "DeleteTopics", version=5, topic_names=["orders"], timeout_ms=1000
    )

    assert response.responses[0].error_code == ErrorCode.NONE
    assert list_denials() == []


@pytest.mark.parametrize(("described_topic", "name"), [("orders", "orders"), ("other", None)])
async def test_denied_deletion_by_id_reveals_the_name_only_with_describe(
    combined_node, list_denials, described_topic, name
):
    combined_node.permit_only((AclOperation.DESCRIBE, described_topic))
    topic = {"name": None, "topic_id": combined_node.state.committed.topics.id_of("orders")}

    response = await combined_node.send_to_controller("DeleteTopics", version=6, topics=[topic], timeout_ms=1000)

    (result,) = response.responses
    assert result.error_code == ErrorCode.TOPIC_AUTHORIZATION_FAILED
    assert result.name == name
    assert len(list_denials()) == 1


async def test_adding_partitions_needs_a_permission(combined_node):
    combined_node.permit_only()  # Denies every operation.
    topic = {"name": "orders", "count": 3, "assignments": None}

    response = await combined_node.send_to_controller("CreatePartitions", version=3, topics=[topic], timeout_ms=1000)

    assert errors_of(response) == [ErrorCode.TOPIC_AUTHORIZATION_FAILED]


@pytest.mark.parametrize(("api", "version", "all_topics"), [("Metadata", 12, None), ("DescribeTopicPartitions", 0, [])])
async def test_listing_silently_omits_denied_topics(combined_node, list_denials, api, version, all_topics):
    combined_node.permit_only()  # Denies every operation.

    response = await combined_node.send(api, version=version, topics=all_topics)

    assert response.topics == []
    assert list_denials() == []


async def test_denied_topic_is_described_without_partitions(combined_node):
    combined_node.permit_only()  # Denies every operation.

    response = await combined_node.send("DescribeTopicPartitions", version=0, topics=[{"name": "orders"}])

    (topic,) = response.topics
    assert topic.error_code == ErrorCode.TOPIC_AUTHORIZATION_FAILED
    assert topic.partitions == []


async def test_automatic_creation_needs_create(combined_node, list_denials):
    combined_node.permit_only((AclOperation.DESCRIBE, "new"))

    response = await combined_node.send(
        "Metadata", version=12, topics=[{"name": "new"}], allow_auto_topic_creation=True
    )

    assert errors_of(response) == [ErrorCode.TOPIC_AUTHORIZATION_FAILED]
    assert len(list_denials()) == 1


async def test_metadata_reports_the_operations_on_each_topic(combined_node):
    combined_node.permit_only((AclOperation.DESCRIBE, "orders"))

    response = await combined_node.send("Metadata", version=12, topics=None, include_topic_authorized_operations=True)

    assert response.topics[0].topic_authorized_operations == 1 << AclOperation.DESCRIBE


async def test_describe_on_the_topic_suffices_for_epoch_offsets(combined_node, list_denials):
    combined_node.permit_only((AclOperation.DESCRIBE, "orders"))
    topic = {"topic": "orders", "partitions": [{"partition": 0}]}

    response = await combined_node.send("OffsetForLeaderEpoch", version=4, topics=[topic])

    assert errors_of(response) == []
    assert list_denials() == []
