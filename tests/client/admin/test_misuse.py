"""Tests the errors for calls that a program gets wrong."""

import asyncio
from unittest.mock import AsyncMock

import pytest

import kafkaproto.client
from kafkaproto.client import AdminClient
from tests.support.client.scripted_cluster import LEADER


def test_unknown_name_of_the_package_is_an_attribute_error():
    assert not hasattr(kafkaproto.client, "KafkaAdminClient")


@pytest.mark.parametrize("method", [AdminClient.__aenter__, AdminClient.describe_cluster])
def test_trio_client_under_asyncio_names_the_asyncio_client(method):
    admin = AdminClient(bootstrap_controllers=LEADER, connect=AsyncMock())
    with pytest.raises(RuntimeError, match=r"use kafkaproto\.client\.asyncio\.AdminClient"):
        asyncio.run(method(admin))
