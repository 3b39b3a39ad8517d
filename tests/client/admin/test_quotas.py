"""Tests the requests that the client quota calls send."""

import pytest

from kafkaproto.messages import AlterClientQuotasResponse, DescribeClientQuotasResponse
from kafkaproto.messages.alter_client_quotas_request import OpData
from kafkaproto.messages.describe_client_quotas_request import ComponentData
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.client.scripted_cluster import BROKER_ADDRESS, LEADER

MATCH_NAME = 0
MATCH_DEFAULT = 1
MATCH_ANY = 2


@pytest.mark.parametrize(
    ("entity", "any_name", "match_type", "name"),
    [
        ({"user": "alice"}, (), MATCH_NAME, "alice"),
        ({"user": None}, [], MATCH_DEFAULT, None),
        ({}, "user", MATCH_ANY, None),
        ({}, ["user"], MATCH_ANY, None),
    ],
)
async def test_description_sends_a_strict_filter(cluster, entity, any_name, match_type, name):
    cluster.script(BROKER_ADDRESS, ApiKey.DESCRIBE_CLIENT_QUOTAS, DescribeClientQuotasResponse())
    await cluster.make_client(BROKER_ADDRESS).describe_client_quotas(entity, any_name=any_name)
    (request,) = cluster.list_requests(BROKER_ADDRESS, ApiKey.DESCRIBE_CLIENT_QUOTAS)
    assert request.components == [ComponentData(entity_type="user", match_type=match_type, match=name)]
    assert request.strict


@pytest.mark.parametrize(("value", "remove"), [(0, False), (None, True)])
async def test_none_removes_a_quota_but_zero_does_not(cluster, value, remove):
    cluster.script(LEADER, ApiKey.ALTER_CLIENT_QUOTAS, AlterClientQuotasResponse())
    await cluster.make_client(LEADER).alter_client_quotas({"user": "alice"}, {"producer_byte_rate": value})
    (request,) = cluster.list_requests(LEADER, ApiKey.ALTER_CLIENT_QUOTAS)
    assert request.entries[0].ops == [OpData(key="producer_byte_rate", value=0, remove=remove)]
