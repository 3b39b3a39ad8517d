"""The starting point of each scenario: Kafka 3.9 on Kubernetes, under a producer."""

from __future__ import annotations

from contextlib import contextmanager
from typing import NamedTuple

from tests.upgrade.real_clusters.topics import Topics
from tests.upgrade.real_clusters.traffic import Traffic

from .cluster import Kubernetes
from .guide import Guide
from .release import Release


class Deployment(NamedTuple):
    kubernetes: Kubernetes
    release: Release
    guide: Guide
    topics: Topics
    traffic: Traffic

    def wait_for_writes(self):
        """Wait until each topic acknowledges a new record, since an idle producer could lose nothing."""
        present_round = self.traffic.round
        self.kubernetes.wait_until(
            lambda: self.traffic.list_written_after(present_round) == set(self.topics), "each topic accepts a record"
        )


@contextmanager
def running_deployment(log_directory, pod_management_policy="Parallel"):
    """Yield a deployment whose reader has the Role and the forwards. Afterwards, require each acknowledged record."""
    kubernetes = Kubernetes(log_directory)
    kubernetes.start()
    release = Release(kubernetes)
    try:
        release.install(pod_management_policy)
        topics = _create_topics(release)
        guide = Guide(kubernetes)
        guide.follow("Stop automatic restarts")
        guide.follow("Grant the permissions")
        guide.follow("Forward the ports")
        with Traffic(topics) as traffic:
            deployment = Deployment(kubernetes, release, guide, topics, traffic)
            deployment.wait_for_writes()
            yield deployment
            deployment.wait_for_writes()
        guide.interrupt_forwards()
        assert topics.find_lost_records() == {}
        acknowledged_count = sum(map(len, topics.acknowledged.values()))
        print(f"{acknowledged_count} records were acknowledged, and none is lost.")
    finally:
        release.save_diagnostics()


def _create_topics(release):
    """Create one topic for each pod to lead, with a replica on every pod."""
    topics = Topics(release)
    node_ids = list(release.nodes)
    for index, node_id in enumerate(node_ids):
        topics.create(f"led-by-{node_id}", replicas=node_ids[index:] + node_ids[:index])
    return topics
