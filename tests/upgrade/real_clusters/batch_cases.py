"""Upgrades six real brokers in three racks with ``apply --batch``, under a producer with acks=all."""

from __future__ import annotations

from itertools import product

from tests.support.releases import NEWEST_RELEASE

from .levels import LEVEL_3_9_IV0
from .node import BROKER, CONTROLLER, MIN_ISR
from .upgrade import under_load

_RACKS = {"a": (4, 7), "b": (5, 8), "c": (6, 9)}


def check_batches(cluster):
    """A paused run tries the first nodes. The next has two brokers down at once, and every topic accepts writes."""
    racks = {node_id: {"broker.rack": rack} for rack, node_ids in _RACKS.items() for node_id in node_ids}
    cluster.settings["replica.lag.time.max.ms"] = "10000"
    cluster.boot("3.9", {1: CONTROLLER, **dict.fromkeys(sorted(racks), BROKER)}, settings=racks)
    for number, replicas in enumerate(product(*_RACKS.values())):
        shift = number % len(replicas)
        cluster.topics.create(f"orders-{number}", {MIN_ISR: "2"}, [*replicas[shift:], *replicas[:shift]])
    source = ["--bootstrap-controller", cluster.nodes[1].bootstrap]
    options = ["--release-version", NEWEST_RELEASE, *source, "--batch", "4", "--leaders", "restore"]
    stopped = []
    batches = []

    with under_load(cluster, final_roll=False) as executor:

        def stop_node(restart):
            # This also checks that each topic accepts writes while all nodes so far are down.
            node = cluster.nodes[restart["nodeId"]]
            executor.manual_steps.stop(node, outages=[])
            node.change_as_planned(restart)
            stopped.append(node)

        def start_batch(event):
            executor.check_recovery(event)
            if event["event"] == "gate" and stopped:
                # The COMMANDs of a batch call back in any order.
                batches.append(sorted(node.node_id for node in stopped))
                cluster.launch(*stopped)
                stopped.clear()

        ending = executor.apply(*options, "--max-nodes", "1")
        assert (ending["event"], ending["exitCode"], ending["doneNodeIds"]) == ("paused", 0, [1]), ending
        ending = executor.apply(*options, command=stop_node, on_event=start_batch)
        assert ending["event"] == "held", ending
        assert executor.apply(*options, "--finalize")["event"] == "completed"

    assert batches == [[4], [5, 8], [6, 9], [7]]
    assert all("leadership" in event["verified"] for event in executor.list_events("restarted")[1:])
    assert cluster.probe.read_level("metadata.version") > LEVEL_3_9_IV0


BATCH_CHECKS = {"apply-batches": check_batches}
