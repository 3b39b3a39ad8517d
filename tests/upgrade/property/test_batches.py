"""Rolls random clusters in batches."""

import pytest

from tests.upgrade.property.batch_property import generate_racked_cluster, verify_batches
from tests.upgrade.property.runner import list_cluster_numbers, verify_clusters

pytestmark = pytest.mark.extended


@pytest.mark.parametrize("number", list_cluster_numbers(2, soak_count=50))
def test_batch_shares_no_partition_and_follows_only_verified_nodes(number, seed):
    verify_clusters(verify_batches, seed, [number], generate=generate_racked_cluster)
