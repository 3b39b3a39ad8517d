"""A mock broker as the coordinator of empty groups, and of no transactions.

``combined_node`` is the only broker and controller. It has the topic "orders", with two partitions.
A request that the mock cannot simulate gets a retriable error, and the log recommends ``--real-brokers``.
"""

import pytest

from kafkaproto.common.constants import AclOperation
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of
from tests.mock.handlers.combined_node import NODE_ID

GROUP = "billing"
SHARE_KEY_TYPE = 2


@pytest.fixture
async def coordinator(combined_node):
    """A node with one group, which a commit has created."""
    topics = [{"name": "orders", "partitions": [{"partition_index": 0}]}]
    await combined_node.send("OffsetCommit", version=8, group_id=GROUP, topics=topics)
    return combined_node


async def list_group_ids(node, **filters):
    response = await node.send("ListGroups", version=5, **filters)
    return [group.group_id for group in response.groups]


async def test_single_broker_coordinates_every_group(coordinator):
    response = await coordinator.send("FindCoordinator", version=4, coordinator_keys=[GROUP, "other"])

    assert [result.node_id for result in response.coordinators] == [NODE_ID, NODE_ID]


async def test_share_key_has_a_coordinator(coordinator):
    response = await coordinator.send("FindCoordinator", version=6, key_type=SHARE_KEY_TYPE, coordinator_keys=["key"])

    assert response.coordinators[0].node_id == NODE_ID


async def test_denied_group_has_no_coordinator_address(coordinator):
    coordinator.permit_only()  # Denies every operation.

    response = await coordinator.send("FindCoordinator", version=3, key=GROUP)

    assert response.error_code == ErrorCode.GROUP_AUTHORIZATION_FAILED
    assert response.port == -1


@pytest.mark.parametrize(
    ("version", "group_id", "state", "code"),
    [
        pytest.param(6, GROUP, "Empty", ErrorCode.NONE, id="existing group"),
        pytest.param(5, "missing", "Dead", ErrorCode.NONE, id="unknown group is no error up to version 5"),
        pytest.param(6, "missing", "Dead", ErrorCode.GROUP_ID_NOT_FOUND, id="unknown group is an error from version 6"),
    ],
)
async def test_description_distinguishes_an_existing_group_from_an_unknown_one(
    coordinator, version, group_id, state, code
):
    response = await coordinator.send("DescribeGroups", version=version, groups=[group_id])

    (group,) = response.groups
    assert group.group_state == state
    assert group.error_code == code


async def test_authorized_operations_are_listed_without_logging_denials(coordinator, list_denials):
    coordinator.permit_only((AclOperation.DESCRIBE, GROUP), (AclOperation.ALTER_CONFIGS, GROUP))

    response = await coordinator.send("DescribeGroups", version=5, groups=[GROUP], include_authorized_operations=True)

    assert response.groups[0].authorized_operations == 1 << AclOperation.DESCRIBE | 1 << AclOperation.ALTER_CONFIGS
    assert list_denials() == []


@pytest.mark.parametrize(("resource", "group_ids"), [("kafka-cluster", [GROUP]), (GROUP, [GROUP]), ("other", [])])
async def test_listing_needs_describe_on_the_cluster_or_the_group(coordinator, list_denials, resource, group_ids):
    coordinator.permit_only((AclOperation.DESCRIBE, resource))

    assert await list_group_ids(coordinator) == group_ids
    assert list_denials() == []


@pytest.mark.parametrize(("group_type", "group_ids"), [("Classic", [GROUP]), ("consumer", [])])
async def test_groups_are_listed_as_classic(coordinator, group_type, group_ids):
    assert await list_group_ids(coordinator, types_filter=[group_type]) == group_ids


async def test_delete_removes_a_group_and_rejects_an_unknown_one(coordinator):
    response = await coordinator.send("DeleteGroups", version=2, groups_names=[GROUP, "missing"])

    assert [result.error_code for result in response.results] == [ErrorCode.NONE, ErrorCode.GROUP_ID_NOT_FOUND]
    assert await list_group_ids(coordinator) == []


async def test_each_leaving_member_is_unknown(coordinator):
    response = await coordinator.send("LeaveGroup", version=3, group_id=GROUP, members=[{"member_id": "a"}])

    assert [member.error_code for member in response.members] == [ErrorCode.UNKNOWN_MEMBER_ID]


async def test_share_offsets_of_named_partitions_need_real_brokers(coordinator, caplog):
    group = {"group_id": "shared", "topics": [{"topic_name": "orders", "partitions": [0]}]}

    response = await coordinator.send("DescribeShareGroupOffsets", version=0, groups=[group])

    assert errors_of(response) == [ErrorCode.NOT_COORDINATOR]
    assert "--real-brokers" in caplog.text


async def test_producer_id_needs_real_brokers(coordinator, caplog):
    response = await coordinator.send("InitProducerId", version=4, transactional_id=None)

    assert response.error_code == ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
    assert "--real-brokers" in caplog.text


async def test_every_transactional_id_is_unknown(coordinator):
    response = await coordinator.send("DescribeTransactions", version=0, transactional_ids=["payments"])

    assert errors_of(response) == [ErrorCode.TRANSACTIONAL_ID_NOT_FOUND]


async def test_transaction_listing_reports_unknown_states(coordinator):
    response = await coordinator.send("ListTransactions", version=0, state_filters=["Ongoing", "Paused"])

    assert response.unknown_state_filters == ["Paused"]
