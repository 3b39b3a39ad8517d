"""The wall time of ``apply`` with and without ``--batch``, on three mock voters and 60 mock brokers in three racks.

Each restart takes a fixed time, which stands for the start and the catching up of a real node.
"""

import tempfile
import time
from pathlib import Path

from kafkaproto.client import NewTopic
from kafkaproto.client.blocking import AdminClient
from kafkaupgrade import Goal, RunOptions, apply_plan
from mockcontroller import running_cluster
from tests.bench.rows import Row
from tests.bench.targets import Target

PART = "apply-batches"
_VOTER_IDS = (1, 2, 3)
_BROKER_IDS = range(100, 160)
_RESTART_S = 2
_BATCH_SIZE = 10
_CASE = f"--batch {_BATCH_SIZE}"
_BASELINE = "--batch 1"
TARGETS = (Target.limit_ratio(PART, _CASE, against=_BASELINE, must=0.25),)


def measure_rows():
    single_s = _time_roll(batch_size=1)
    batched_s = _time_roll(_BATCH_SIZE)
    what = f"apply {_CASE}, {len(_BROKER_IDS)} mock brokers"
    yield Row(what, "s", batched_s, single_s, against=_BASELINE, case=_CASE, operation=PART)


def _time_roll(batch_size):
    node_ids = [*_VOTER_IDS, *_BROKER_IDS]
    nodes = [f"{node_id}=4.3/broker-rack=rack-{node_id % 3}" for node_id in node_ids]

    def restart(node):
        # The mock starts one node at a time, unlike real hosts. So its work counts towards the fixed time.
        deadline = time.monotonic() + _RESTART_S
        cluster.kill(node.node_id)
        cluster.start(node.node_id, release=node.release)
        time.sleep(max(0, deadline - time.monotonic()))

    with (
        tempfile.TemporaryDirectory() as directory,
        running_cluster(nodes=nodes, voters=_VOTER_IDS, broker_listen="127.0.0.1:0") as cluster,
    ):
        cluster.limit_request_history(1)
        with AdminClient(bootstrap_servers=cluster.bootstrap_server) as admin:
            configs = {"min.insync.replicas": 2}
            admin.create_topics([NewTopic(f"topic-{number}", 60, 3, configs=configs) for number in range(20)])
        goal = Goal(release_version="4.4", batch_size=batch_size)
        options = RunOptions(state_file=Path(directory, "state.json"), stable_for_s=0)
        start = time.monotonic()
        ending = apply_plan(goal, restart, options, bootstrap_controllers=cluster.bootstrap)
        seconds = time.monotonic() - start
    assert (ending.kind, sorted(ending.fields["doneNodeIds"])) == ("held", node_ids), ending
    return seconds
