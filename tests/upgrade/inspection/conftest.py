"""Fixtures for the planner's tests."""

import pytest

from tests.upgrade.inspection.live_cluster import LiveCluster


@pytest.fixture
async def cluster(nursery):
    return LiveCluster(nursery)
