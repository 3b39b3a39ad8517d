"""Tests the calls that list or describe topics, groups and ACLs."""

import pytest

from kafkaproto.client import AclBindingFilter, AdminError, ConfigError, ConfigResourceType, ErrorCode
from kafkaproto.client.topic_views import convert_topic
from kafkaproto.messages import (
    DescribeAclsResponse,
    ListConfigResourcesResponse,
    ListGroupsResponse,
    MetadataRequest,
    MetadataResponse,
)
from kafkaproto.messages.metadata_response import MetadataResponsePartition, MetadataResponseTopic
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.client.scripted_cluster import BROKER_ADDRESS, DENIED, LEADER


@pytest.mark.parametrize(
    ("response_class", "send"),
    [
        (MetadataResponse, lambda admin: admin.list_topics()),
        (MetadataResponse, lambda admin: admin.describe_topics("orders")),
        (ListGroupsResponse, lambda admin: admin.list_groups()),
        (ListConfigResourcesResponse, lambda admin: admin.list_config_resources(ConfigResourceType.GROUP)),
        (DescribeAclsResponse, lambda admin: admin.describe_acls()),
    ],
)
async def test_top_level_error_is_raised(cluster, response_class, send):
    cluster.script(BROKER_ADDRESS, response_class.schema().api_key, response_class(error_code=DENIED))
    with pytest.raises(AdminError, match=DENIED.name):
        await send(cluster.make_client(BROKER_ADDRESS))


async def test_topic_with_an_error_is_not_listed(cluster):
    topics = [
        MetadataResponseTopic(name="orders"),
        MetadataResponseTopic(name="payroll", error_code=ErrorCode.TOPIC_AUTHORIZATION_FAILED),
    ]
    cluster.script(BROKER_ADDRESS, ApiKey.METADATA, MetadataResponse(topics=topics))
    assert await cluster.make_client(BROKER_ADDRESS).list_topics() == ["orders"]


async def test_listing_topics_does_not_allow_their_creation(cluster):
    cluster.script(BROKER_ADDRESS, ApiKey.METADATA, MetadataResponse())
    await cluster.make_client(BROKER_ADDRESS).list_topics()
    assert cluster.list_requests(BROKER_ADDRESS, ApiKey.METADATA) == [
        MetadataRequest(topics=None, allow_auto_topic_creation=False)
    ]


@pytest.mark.parametrize(("leader_id", "leader"), [(0, 0), (-1, None)])
def test_only_a_negative_id_means_that_a_partition_has_no_leader(leader_id, leader):
    topic = MetadataResponseTopic(partitions=[MetadataResponsePartition(leader_id=leader_id)])
    (partition,) = convert_topic("orders", topic).partitions
    assert partition.leader == leader


async def test_acl_filter_with_an_unknown_operation_is_rejected(cluster):
    with pytest.raises(ConfigError, match="can't be UNKNOWN"):
        await cluster.make_client(LEADER).describe_acls(AclBindingFilter(operation="UNKNOWN"))
