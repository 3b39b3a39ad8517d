"""Invalid and borderline requests at a broker's listener.

``combined_node`` is the only broker and controller. It has the topic "orders", with two partitions.
"""

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of
from tests.mock.handlers.combined_node import NODE_ID


async def test_broker_rejects_logger_levels_in_the_legacy_api(combined_node):
    resource = {"resource_type": ConfigResourceType.BROKER_LOGGER, "resource_name": str(NODE_ID)}

    response = await combined_node.send("AlterConfigs", version=2, resources=[resource])

    assert errors_of(response) == [ErrorCode.INVALID_REQUEST]
    assert "logger levels" in response.responses[0].error_message


@pytest.mark.parametrize(("version", "names"), [(0, ["orders"]), (1, [])])
async def test_empty_topic_list_means_all_topics_only_in_version_0(combined_node, version, names):
    response = await combined_node.send("Metadata", version=version, topics=[])

    assert [topic.name for topic in response.topics] == names


async def test_metadata_request_version_10_rejects_topic_ids(combined_node):
    """The request has the field from version 10 on, but Kafka implements it only from version 12 on."""
    topic_id = combined_node.state.committed.topics.id_of("orders")

    response = await combined_node.send("Metadata", version=10, topics=[{"topic_id": topic_id}])

    assert errors_of(response) == [ErrorCode.INVALID_REQUEST]


async def test_empty_topic_name_fails_a_partition_description(combined_node):
    response = await combined_node.send("DescribeTopicPartitions", version=0, topics=[{"name": ""}])

    assert errors_of(response) == [ErrorCode.UNKNOWN_SERVER_ERROR]


async def test_rejected_token_request_echoes_its_owner(combined_node):
    response = await combined_node.send(
        "CreateDelegationToken", version=3, owner_principal_type="User", owner_principal_name="bob"
    )

    assert response.principal_type == "User"
    assert response.principal_name == "bob"
