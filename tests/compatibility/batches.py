"""The JSON of a plan with batches, and the events of a run that restarts batches and pauses."""

from pathlib import Path
from typing import Any

import pytest

from kafkaupgrade import Goal, plan_upgrade
from tests.compatibility.apply_events import index_events
from tests.compatibility.upgrade_reports import render_assessment
from tests.support.upgrade.clusters import Topic, build_cluster, with_topics
from tests.support.upgrade.modelled_rollouts import LoggedCluster, Rollout


def record_batches() -> dict[str, Any]:
    """Return the results by case."""
    facts = build_cluster("4.1", brokers=(4, 5, 6, 7, 8, 9))
    facts = with_topics(facts, orders=Topic((4, 5, 6), 2), payments=Topic((7, 8, 9), 2))
    goal = Goal(release_version="4.2", batch_size=2)
    with pytest.MonkeyPatch.context() as monkeypatch:
        cluster = LoggedCluster(monkeypatch, Path("state.json"), Rollout(facts, goal))
        node_limit = cluster.apply(goal, max_nodes=1)
        time_limit = cluster.apply(goal, max_time_s=1, stable_for_s=2)
        cluster.complete()
    return {
        "plan": render_assessment(plan_upgrade(facts, goal)),
        "max-nodes": index_events([node_limit.as_json()]),
        "max-time": index_events([time_limit.as_json()]),
        "batch": index_events(event.as_json() for event in cluster.list_events("gate") if "nodeIds" in event.fields),
    }
