"""Fixtures for the client's tests."""

import pytest

from tests.support.client.scripted_cluster import ScriptedCluster


@pytest.fixture
async def cluster(nursery):
    return ScriptedCluster(nursery)
