"""Kills ``apply`` on random clusters, and resumes it.

``make soak`` covers every point of each rollout.
"""

import random
from functools import partial

import pytest

from tests.support.seeding import IS_SOAK
from tests.upgrade.property.resumption_property import (
    Scenario,
    generate_cluster_for,
    verify_kill_after_last_launch,
    verify_resumption,
)
from tests.upgrade.property.runner import list_cluster_numbers, verify_clusters

pytestmark = pytest.mark.extended


SCENARIOS = list(Scenario)
SAMPLE_SIZE = None if IS_SOAK else 2


@pytest.mark.parametrize("number", list_cluster_numbers(1, soak_count=5))
def test_killed_apply_resumes_and_completes(number, seed):
    scenario = SCENARIOS[number % len(SCENARIOS)]
    verify = partial(verify_resumption, scenario, SAMPLE_SIZE)
    generate = partial(generate_cluster_for, scenario)
    verify_clusters(verify, seed, [number], generate=generate)


def test_apply_resumes_if_only_the_dry_run_shows_the_release_of_its_pending_controller():
    rng = random.Random("2558935352/3")
    spec = generate_cluster_for(Scenario.ONLY_BROKERS, rng)
    assert [node.roles for node in spec.nodes] == ["controller", "broker,controller"], "choose another seed"

    verify_kill_after_last_launch(Scenario.ONLY_BROKERS, spec, rng)
