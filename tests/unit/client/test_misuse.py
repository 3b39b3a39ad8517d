"""Tests the errors for calls that a program gets wrong."""

import asyncio
import json
from unittest.mock import AsyncMock

import pytest

import kafkaproto.client
from kafkaproto.client import AdminClient, SaslCredentials
from kafkaproto.client.arguments import diagnose_failure, require_type
from kafkaproto.messages import DescribeClusterRequest, DescribeClusterResponse
from tests.unit.client.scripted_cluster import LEADER, LOGIN, UNREACHABLE


def test_unknown_name_of_the_package_is_an_attribute_error():
    assert not hasattr(kafkaproto.client, "KafkaAdminClient")


async def test_missing_argument_names_the_call(cluster):
    with pytest.raises(TypeError, match=r"create_topics\(\): missing"):
        await cluster.make_client(LEADER).create_topics()


async def test_items_of_a_generator_are_checked_before_connecting(cluster):
    with pytest.raises(TypeError, match="names"):
        await cluster.make_client(UNREACHABLE).delete_topics(iter(["orders", 7]))


async def test_version_must_be_an_integer(cluster):
    with pytest.raises(TypeError, match="version"):
        await cluster.make_client(LEADER).request(DescribeClusterRequest(), DescribeClusterResponse, version=True)


def test_object_without_the_members_of_a_protocol_is_rejected():
    with pytest.raises(TypeError, match="login"):
        require_type("login", "alice", SaslCredentials)


def test_object_with_the_members_of_a_protocol_is_accepted():
    require_type("login", LOGIN, SaslCredentials)


def test_type_error_without_a_suspect_argument_is_unchanged():
    with pytest.raises(TypeError, match="not JSON serializable"), diagnose_failure(lambda error: []):
        json.dumps(object())


@pytest.mark.parametrize("method", [AdminClient.__aenter__, AdminClient.describe_cluster])
def test_trio_client_under_asyncio_names_the_asyncio_client(method):
    admin = AdminClient(bootstrap_controllers=LEADER, connect=AsyncMock())
    with pytest.raises(RuntimeError, match=r"use kafkaproto\.client\.asyncio\.AdminClient"):
        asyncio.run(method(admin))
