"""Tests the planner on random clusters.

``make plan-test`` is the long form, and prints how often each case occurred.
"""

import logging
import math
import os
import random
from collections import Counter

import pytest

from tests.property.upgrades.properties import verify_hidden_facts, verify_plan, verify_stop_check
from tests.property.upgrades.simulation import run_virtually
from tests.property.upgrades.specs import generate_cluster

CLUSTER_COUNT = int(os.environ.get("KAFKAPROTO_CLUSTERS") or 0)
"""The number of clusters per test. If it is 0, each test uses a small default."""
FIRST_CLUSTER = int(os.environ.get("KAFKAPROTO_FIRST_CLUSTER") or 0)
MAX_FAILURES = 25


@pytest.fixture(autouse=True)
def _no_mock_errors(caplog):
    """An error in the mock would otherwise look like a node that does not respond."""
    caplog.set_level(logging.ERROR, "mockcontroller")
    yield
    assert not caplog.get_records("call")


def verify_clusters(verify, seed, count):
    """Verify a property on ``count`` clusters. Each has its own generator, so that it can be repeated alone."""
    counts = Counter()
    failures = {}
    for number in range(FIRST_CLUSTER, FIRST_CLUSTER + count):
        rng = random.Random(f"{seed}/{number}")
        spec = generate_cluster(rng)
        counts["clusters"] += 1
        counts.update(f"cluster: {kind}" for kind in spec.list_kinds())
        try:
            run_virtually(verify, spec, rng, counts)
        except Exception as error:
            error.add_note(f"{spec}\nRepeat: make plan-test KAFKAPROTO_SEED={seed} FIRST={number} CLUSTERS=1")
            failures[number] = error
            print(f"cluster {number} failed", flush=True)
        if len(failures) == MAX_FAILURES:
            break
    print(f"\n{verify.__name__}: {counts.pop('clusters'):,} clusters, {len(failures)} failed")
    for label, occurrences in sorted(counts.items()):
        print(f"{occurrences:>9,}  {label}")
    if failures:
        raise failures[min(failures)]


def test_plan_causes_no_unannounced_outage(seed):
    verify_clusters(verify_plan, seed, CLUSTER_COUNT or 16)


def test_check_stop_predicts_the_stop(seed):
    verify_clusters(verify_stop_check, seed, CLUSTER_COUNT or 32)


def test_hiding_a_fact_never_passes_a_blocked_report(seed):
    # Each cluster takes hundreds of reports.
    verify_clusters(verify_hidden_facts, seed, math.ceil(CLUSTER_COUNT / 50) or 1)
