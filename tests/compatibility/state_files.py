"""Print the state files that a crash of ``apply`` could leave at each stage, with the result of resuming from each."""

import tempfile

from tests.compatibility.record import format_recording
from tests.support.upgrade.modelled_rollouts import ROLLOUTS, open_cluster


def list_stages(rollout):
    """Complete a rollout, and return each distinct pair of its state file and the cluster's changes."""
    stages = []
    with tempfile.TemporaryDirectory() as directory, open_cluster(rollout, directory) as cluster:

        def record_stage(*_):
            if not cluster.state_file.exists():
                return
            stage = {"rollout": rollout, "changes": list(cluster.changes), "file": cluster.state_file.read_text()}
            if stage not in stages:
                stages.append(stage)

        cluster.on_event = cluster.on_change = record_stage
        cluster.complete()
    return stages


def resume(stage, directory):
    """Complete the rollout from a stage without further failures, and return what that did and reported."""
    with open_cluster(stage["rollout"], directory) as cluster:
        for change in stage["changes"]:
            cluster.change(*change)
        cluster.failures.clear()
        cluster.state_file.write_text(stage["file"])
        endings = cluster.complete()
        return {
            "resumed": [event.fields for event in cluster.list_events("resumed")[:1]],
            "changes": cluster.changes[len(stage["changes"]) :],
            "endings": list(map(_summarize, endings)),
            "file_remains": cluster.state_file.exists(),
        }


def _summarize(ending):
    event = ending.as_json()
    summary = {key: event[key] for key in ("event", "hold", "doneNodeIds", "pendingNodeIds") if key in event}
    summary["goBackRestarts"] = [[restart["nodeId"], restart["release"]] for restart in event["goBackRestarts"]]
    return summary


def record_state_files():
    """Return the stages of all rollouts, by name."""
    cases = {}
    for rollout in ROLLOUTS:
        for number, stage in enumerate(list_stages(rollout), start=1):
            with tempfile.TemporaryDirectory() as directory:
                cases[f"{rollout} {number}"] = {**stage, "result": resume(stage, directory)}
    return cases


if __name__ == "__main__":
    print(format_recording(record_state_files()), end="")
