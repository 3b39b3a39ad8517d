"""Tests the planner on random clusters.

``make soak`` prints how often each case occurred.
"""

import pytest

from tests.upgrade.property.hidden_fact_property import verify_hidden_facts
from tests.upgrade.property.plan_property import verify_plan
from tests.upgrade.property.runner import list_cluster_numbers, verify_clusters
from tests.upgrade.property.stop_property import verify_stop_check

pytestmark = pytest.mark.extended

# The defaults keep an ordinary test run short.
PLAN_CLUSTERS = list_cluster_numbers(8, soak_count=2000)
STOP_CLUSTERS = list_cluster_numbers(32, soak_count=2000)
# Hiding each fact takes hundreds of reports per cluster, so that test gets one cluster in fifty.
HIDDEN_FACT_CLUSTERS = PLAN_CLUSTERS[::50]


@pytest.mark.core
def test_plan_causes_no_unannounced_outage(seed):
    verify_clusters(verify_plan, seed, PLAN_CLUSTERS)


def test_check_stop_predicts_the_stop(seed):
    verify_clusters(verify_stop_check, seed, STOP_CLUSTERS)


def test_hiding_a_fact_never_passes_a_blocked_report(seed):
    verify_clusters(verify_hidden_facts, seed, HIDDEN_FACT_CLUSTERS)
