"""Fixtures for the client's tests."""

import pytest

from tests.unit.client.scripted_cluster import ScriptedCluster


@pytest.fixture
async def cluster(nursery):
    return ScriptedCluster(nursery)
