"""Executes two upgrade plans on real clusters, and reads a third. ``make long NAME=upgrade-test`` runs all cases."""

import pytest

from tests.upgrade.real_clusters.cases import CASES
from tests.upgrade.real_clusters.cluster import Cluster
from tests.upgrade.real_clusters.node import VERSIONS
from tests.upgrade.real_clusters.tickets import check_quickstart


@pytest.mark.timeout(600)
@pytest.mark.parametrize("name", ["secured", "min_isr_dynamic"])
def test_the_plan_upgrades_a_real_cluster(name, kafka_tools, tmp_path):
    kafka_tools(VERSIONS["3.9"])
    with Cluster(tmp_path) as cluster:
        CASES[name](cluster)


@pytest.mark.timeout(600)
def test_the_quickstart_gets_the_recorded_plan(kafka_tools, tmp_path):
    kafka_tools(VERSIONS["3.9"])
    with Cluster(tmp_path) as cluster:
        check_quickstart(cluster)
