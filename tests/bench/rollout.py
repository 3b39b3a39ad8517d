"""The wall time that ``kafka-upgrade apply`` adds to the restarts of three real controllers and three real brokers.

A node needs the time from its stop until an observer, which uses no gate, sees it started, caught up and in each ISR.
The rest of the run counts as added, from the start of its process to its hold, with ``--stable-for 0``.
Only the watch of each broker's probe is left out. So this is an upper bound for any part of the checks.
"""

import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from mockcontroller.real_kafka.tools import KafkaTools
from tests.bench.rows import Row
from tests.bench.targets import Target
from tests.support.releases import NEWEST_RELEASE
from tests.upgrade.real_clusters.apply_process import ApplyProcess
from tests.upgrade.real_clusters.cluster import Cluster
from tests.upgrade.real_clusters.node import MIN_ISR, VERSIONS
from tests.upgrade.real_clusters.planner import add_connection
from tests.upgrade.real_clusters.rollouts import SEPARATE_ROLES
from tests.upgrade.real_clusters.traffic import Traffic

PART = "apply"
_OLD = "3.9"
_NEW = NEWEST_RELEASE
_LIMIT_S = 5
_LAG_TIME_MS = 4000
_WATCH_S = 11
"""The watch of a probe at that lag time."""
_LIMIT = f"{_LIMIT_S} s"
_ADDED = "the time that apply adds per node"
TARGETS = (Target.limit_ratio(PART, _ADDED, against=_LIMIT, must=1),)


def measure_rows():
    """Upgrade the binaries of one cluster under load, and yield the whole time and the added time."""
    try:
        for release in (_OLD, _NEW):
            KafkaTools(VERSIONS[release])
    except KafkaUnavailable as error:
        print(f"skipping the rows that need Kafka: {error}")
        return
    with tempfile.TemporaryDirectory() as directory, Cluster(Path(directory)) as cluster:
        cluster.settings["replica.lag.time.max.ms"] = str(_LAG_TIME_MS)
        cluster.boot(_OLD, SEPARATE_ROLES)
        for number, replicas in enumerate([[4, 5, 6], [5, 6, 4], [6, 4, 5]] * 2):
            cluster.topics.create(f"orders-{number}", {MIN_ISR: "2"}, replicas)
        with Traffic(cluster.topics):
            total_s, needed_s = _time_run(cluster)
    added_s = (total_s - needed_s) / len(SEPARATE_ROLES)
    yield Row(f"apply, six nodes from {_OLD} to {_NEW}", "s", total_s, needed_s, against="the nodes' own time")
    yield Row(_ADDED, "s", added_s, _LIMIT_S, against=_LIMIT, case=_ADDED, operation=PART)


def _time_run(cluster):
    """Return the seconds that the run takes, and those that its nodes and their watches need."""
    stop_times = {}
    recoveries = {}
    needed_s = 0
    arguments = add_connection(cluster, ["--release-version", _NEW, "--stable-for", "0", "--leaders", "restore"])
    start = time.monotonic()
    with ThreadPoolExecutor(1) as observer, ApplyProcess(cluster, arguments) as process:

        def restart_node(restart):
            node = cluster.nodes[restart["nodeId"]]
            stop_times[node.node_id] = time.monotonic()
            node.stop()
            node.change_as_planned(restart)
            cluster.launch(node)
            recoveries[node.node_id] = observer.submit(_observe_recovery, cluster, node)

        for event in process.iter_events(restart_node):
            if event["event"] == "restarted":
                # An observer that is slower than the run must not count in the run's favour.
                recovery_time = min(time.monotonic(), recoveries[event["nodeId"]].result())
                needed_s += recovery_time - stop_times[event["nodeId"]]
                needed_s += _WATCH_S if "leadership" in event["verified"] else 0
    assert event["event"] == "held", event
    assert recoveries.keys() == cluster.nodes.keys()
    return time.monotonic() - start, needed_s


def _observe_recovery(cluster, node):
    """Return the time at which the node has caught up."""
    node.wait_until_ready()
    cluster.probe.wait_until_caught_up()
    cluster.probe.wait_until_in_sync()
    return time.monotonic()
