"""The property that ``check_stop`` predicts what the stop of a node does."""

from __future__ import annotations

import random
from collections import Counter

from kafkaupgrade import check_stop
from tests.upgrade.property.observer import observe
from tests.upgrade.property.reports import inspect
from tests.upgrade.property.specs import ClusterSpec
from tests.upgrade.property.startup import simulate
from tests.upgrade.property.stops import Stop


async def verify_stop_check(spec: ClusterSpec, rng: random.Random, counts: Counter[str]) -> None:
    """Stop a random node of a cluster that no plan has repaired, and compare the outages with the prediction."""
    async with simulate(spec) as cluster:
        node_id = rng.choice(sorted(cluster.processes))
        facts = await inspect(cluster)
        stop = Stop(cluster, node_id)
        before = await observe(cluster)
        if not before.commits:
            assert check_stop(facts, node_id).outcome != "passed", "check_stop passed without a leader"
            return
        await stop.perform(before)
        outcome = await stop.verify_check_stop_prediction(facts)
        if spec.is_healthy:
            assert outcome != "incomplete", "check_stop is incomplete on a healthy cluster"
        counts[f"check_stop: {outcome}"] += 1
        counts.update(f"hazard: {cause}" for cause, is_present in stop.hazards.items() if is_present)
