"""Print the state files that ``apply`` leaves after a broker has lost its oldest records, and how each resumes.

The mock nodes of these rollouts get the same ids and epochs each time. So a test can repeat a history, and then put
the released file in the place of its own.
"""

import tempfile
from pathlib import Path

from tests.compatibility.record import format_recording
from tests.upgrade.property.simulation import run_virtually
from tests.upgrade.rollout.serving_cluster import FIRST, QUICK
from tests.upgrade.rollout.trimmed_cluster import LED, LOSS, LOST, serve_logs, trim_at_start

# A stored loss expires by the wall clock.
_UNLIMITED_RETENTION = {"retention.ms": "-1"}


async def _lose_in_restart(cluster, logs):
    trim_at_start(cluster, logs)
    await cluster.apply()


async def _lose_on_follower(cluster, logs):
    logs.trim(3, LOST)
    await cluster.apply()


async def _accept_loss(cluster, logs):
    trim_at_start(cluster, logs)
    await cluster.apply(accept=[LOSS], max_nodes=1)


HISTORIES = {"restarted broker": _lose_in_restart, "follower": _lose_on_follower, "accepted": _accept_loss}


async def _resume(history, directory, released_file):
    async with serve_logs(Path(directory), LED, configs=_UNLIMITED_RETENTION) as (cluster, logs):
        await HISTORIES[history](cluster, logs)
        if released_file is not None:
            cluster.state_file.write_text(released_file)
        file = cluster.state_file.read_text()
        endings = [await cluster.apply(**QUICK)]
        if endings[0].kind == "failed":
            endings.append(await cluster.apply(accept=[f"data-loss={FIRST},3"], **QUICK))
    keys = ("event", "accept", "doneNodeIds", "pendingNodeIds")
    events = [ending.as_json() for ending in endings]
    return {"file": file, "endings": [{key: event[key] for key in keys if key in event} for event in events]}


def resume(history, released_file=None):
    """Return the state file after a history, and the endings of runs without and with the acceptance."""
    with tempfile.TemporaryDirectory() as directory:
        return run_virtually(_resume, history, directory, released_file)


if __name__ == "__main__":
    print(format_recording({history: resume(history) for history in HISTORIES}), end="")
