"""Tests the planner on random clusters.

``make plan-test`` is the long form, and prints how often each case occurred.
"""

import logging
import math
import os
import random
from collections import Counter

import pytest

from tests.property.upgrades.generator import generate_cluster
from tests.property.upgrades.hidden_fact_property import verify_hidden_facts
from tests.property.upgrades.plan_property import verify_plan
from tests.property.upgrades.simulation import run_virtually
from tests.property.upgrades.stop_property import verify_stop_check

# The long form requests a number of clusters. The defaults keep an ordinary test run short.
REQUESTED_CLUSTERS = os.environ.get("KAFKAPROTO_CLUSTERS")
PLAN_CLUSTERS = int(REQUESTED_CLUSTERS or 16)
STOP_CLUSTERS = int(REQUESTED_CLUSTERS or 32)
# Hiding each fact takes hundreds of reports per cluster, so that test gets one cluster in fifty.
HIDDEN_FACT_CLUSTERS = math.ceil(PLAN_CLUSTERS / 50)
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
    verified_count = 0
    failures = {}
    for number in range(FIRST_CLUSTER, FIRST_CLUSTER + count):
        rng = random.Random(f"{seed}/{number}")
        spec = generate_cluster(rng)
        verified_count += 1
        counts.update(f"cluster: {kind}" for kind in spec.list_kinds())
        try:
            run_virtually(verify, spec, rng, counts)
        except Exception as error:
            error.add_note(f"{spec}\nRepeat: make plan-test KAFKAPROTO_SEED={seed} FIRST={number} CLUSTERS=1")
            failures[number] = error
            print(f"cluster {number} failed", flush=True)
        if len(failures) == MAX_FAILURES:
            break
    print(f"\n{verify.__name__}: {verified_count:,} clusters, {len(failures)} failed")
    for label, occurrences in sorted(counts.items()):
        print(f"{occurrences:>9,}  {label}")
    if failures:
        raise failures[min(failures)]


def test_plan_causes_no_unannounced_outage(seed):
    verify_clusters(verify_plan, seed, count=PLAN_CLUSTERS)


def test_check_stop_predicts_the_stop(seed):
    verify_clusters(verify_stop_check, seed, count=STOP_CLUSTERS)


def test_hiding_a_fact_never_passes_a_blocked_report(seed):
    verify_clusters(verify_hidden_facts, seed, count=HIDDEN_FACT_CLUSTERS)
