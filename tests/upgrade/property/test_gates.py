"""Tests ``apply`` and its gates on random clusters in which one node fails.

``make soak`` prints how the rollouts ended for each failure.
"""

import math
from functools import partial
from itertools import groupby

import pytest

from tests.upgrade.property.failures import Failure
from tests.upgrade.property.gate_property import generate_cluster_for, verify_gates
from tests.upgrade.property.runner import list_cluster_numbers, verify_clusters

FAILURES = list(Failure)
FIRST_MAX_NODES = 3
"""The limit for the first cluster of each failure, which keeps a run of few clusters quick."""


def assign_clusters():
    """Return the cluster numbers by failure. The failures take turns, so that even a run of few clusters has each."""
    numbers_by_failure = {}
    for number in list_cluster_numbers(len(FAILURES), soak_count=200):
        failure = FAILURES[number % len(FAILURES)]
        numbers_by_failure.setdefault(failure, []).append(number)
    return numbers_by_failure


CLUSTERS = assign_clusters()


@pytest.mark.core
@pytest.mark.extended
@pytest.mark.parametrize("failure", list(CLUSTERS), ids=lambda failure: failure.name.lower())
def test_apply_stops_at_a_failed_node_and_completes_without_one(failure, seed):
    verify = partial(verify_gates, failure)
    for is_first, numbers in groupby(CLUSTERS[failure], key=lambda number: number < len(FAILURES)):
        generate = partial(generate_cluster_for, failure, FIRST_MAX_NODES if is_first else math.inf)
        verify_clusters(verify, seed, numbers, generate=generate)
