"""Executes two upgrade plans on real clusters. ``make upgrade-test`` runs all cases."""

import pytest

from tests.upgrade.cases import CASES
from tests.upgrade.cluster import Cluster


@pytest.mark.timeout(600)
@pytest.mark.parametrize("name", ["secured", "min_isr_dynamic"])
def test_the_plan_upgrades_a_real_cluster(name, kafka_tools, tmp_path):
    kafka_tools("3.9.1")
    with Cluster(tmp_path) as cluster:
        CASES[name](cluster)
