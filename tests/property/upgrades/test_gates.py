"""Tests the gates of plans on random clusters in which one node fails.

``make gate-test`` is the long form, and prints how the plans ended for each failure.
"""

from functools import partial

import pytest

from tests.property.upgrades.failures import Failure
from tests.property.upgrades.gate_property import generate_cluster_for, verify_gates
from tests.property.upgrades.runner import list_cluster_numbers, verify_clusters

FAILURES = list(Failure)


def assign_clusters():
    """Return the cluster numbers by failure. The failures take turns, so that even the short form has each."""
    numbers_by_failure = {}
    for number in list_cluster_numbers(default_count=len(FAILURES)):
        failure = FAILURES[number % len(FAILURES)]
        numbers_by_failure.setdefault(failure, []).append(number)
    return numbers_by_failure


CLUSTERS = assign_clusters()


@pytest.mark.parametrize("failure", list(CLUSTERS), ids=lambda failure: failure.name.lower())
def test_plan_stops_at_a_failed_node_and_completes_without_one(failure, seed):
    verify = partial(verify_gates, failure)
    generate = partial(generate_cluster_for, failure)
    verify_clusters(verify, seed, CLUSTERS[failure], generate=generate, make_target="gate-test")
