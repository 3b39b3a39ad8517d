"""The planner's fallback on real Kafka. ``make long NAME=upgrade-test`` runs it on every release."""

import pytest

from tests.support.releases import NEWEST_RELEASE
from tests.upgrade.real_clusters.cluster import Cluster
from tests.upgrade.real_clusters.fallback import check_fallback_writes_nothing
from tests.upgrade.real_clusters.node import VERSIONS


@pytest.mark.parametrize("release", ["3.9", NEWEST_RELEASE])
def test_a_validate_only_update_writes_nothing(release, kafka_tools, tmp_path):
    kafka_tools(VERSIONS[release])
    with Cluster(tmp_path) as cluster:
        check_fallback_writes_nothing(release, cluster)
