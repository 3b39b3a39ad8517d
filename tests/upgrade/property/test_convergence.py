"""Tests that planning again after each step ends, on random clusters.

``make long NAME=replan-test`` is the long form.
"""

from functools import partial

import pytest

from tests.upgrade.property.convergence_property import Access, generate_cluster_for, verify_convergence
from tests.upgrade.property.runner import list_cluster_numbers, verify_clusters

CLUSTERS = list_cluster_numbers(default_count=1)


@pytest.mark.parametrize("access", list(Access), ids=lambda access: access.name.lower())
def test_planning_again_after_each_step_converges(access, seed):
    verify = partial(verify_convergence, access)
    generate = partial(generate_cluster_for, access)
    verify_clusters(verify, seed, CLUSTERS, generate=generate, long_form="replan-test")
