"""Tests that planning again after each step ends, on random clusters."""

from functools import partial

import pytest

from tests.upgrade.property.convergence_property import Access, generate_cluster_for, verify_convergence
from tests.upgrade.property.runner import list_cluster_numbers, verify_clusters

CLUSTERS = list_cluster_numbers(1, soak_count=200)


@pytest.mark.parametrize("access", list(Access), ids=lambda access: access.name.lower())
def test_planning_again_after_each_step_converges(access, seed):
    verify = partial(verify_convergence, access)
    generate = partial(generate_cluster_for, access)
    verify_clusters(verify, seed, CLUSTERS, generate=generate)
