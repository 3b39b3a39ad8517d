"""Exit codes and JSON events of ``kafka-upgrade apply``, and the events of ``kafkaupgrade``."""

import json
import shlex
import sys
from pathlib import Path

from kafkaupgrade import Interruption
from tests.compatibility.commands import CLUSTER_ID, Transcript
from tests.compatibility.upgrade_reports import UNSTABLE_KEYS, parse_report
from tests.support.mocks.control_port import control_port
from tests.support.upgrade.modelled_rollouts import ROLLOUTS, open_cluster

# The recording of kafka-upgrade has the content of a report.
EVENT_PROSE = {
    "message",
    "time",
    "report",
    "seen",
    "goOn",
    "goBack",
    "changes",
    "goBackScript",
    "verified",
    "notVerified",
    "newDefaults",
    "elapsedSeconds",
    "remainingSeconds",
}

# COMMAND keeps its input, and restarts a node through the control port.
RESTART_SCRIPT = """\
import sys, urllib.request
cluster, node_id = sys.argv[1:3]
with open("stdin.json", "w") as copy:
    copy.write(sys.stdin.read())
for action in ("kill", "start"):
    urllib.request.urlopen(urllib.request.Request(f"{cluster}/nodes/{node_id}/{action}", method="POST"))
"""


def index_events(events):
    """Return the first event of each kind, since a run may gain events and its waits depend on timing."""
    by_kind = {}
    for event in events:
        # Here this key holds the program of the operator's own COMMAND, whose path depends on the machine.
        command = event.pop("command", None)
        stable = parse_report(json.dumps(event), UNSTABLE_KEYS | EVENT_PROSE)
        if command is not None:
            stable["command"] = ["python" if word == sys.executable else word for word in command]
        by_kind.setdefault(event["event"], stable)
    return by_kind


def record_run(transcript, arguments):
    line = f"kafka-upgrade apply -C $MOCK --format json --stable-for 0 {arguments}"
    events = index_events(map(json.loads, transcript.run(line).splitlines()))
    events.pop("waiting", None)
    transcript.results[line]["stdout"] = events


def record_command_line():
    """Restart three mock controllers with a COMMAND, and finalize."""
    Path("restart.py").write_text(RESTART_SCRIPT)
    with control_port() as control:
        cluster = control.start_cluster(
            nodes="1=4.2,2=4.2,3=4.2", cluster_id=CLUSTER_ID, metadata_version="4.1", seed=1
        )
        url = f"{control.url}/clusters/{cluster['id']}"
        command = f"-- {shlex.quote(sys.executable)} -S restart.py {url} {{node_id}} {{roles}} {{release}}"
        transcript = Transcript(MOCK=cluster["bootstrap_controller"], COMMAND=command)

        record_run(transcript, "--restart-all --yes")
        record_run(transcript, "--restart-all --dry-run $COMMAND")
        record_run(transcript, "--restart-all --yes -- false {node_id}")
        record_run(transcript, "--release-version 4.2 --yes")
        record_run(transcript, "--restart-all --yes $COMMAND")
        record_run(transcript, "--release-version 4.2 --yes --state-file other.json")
        record_run(transcript, "--release-version 4.2 --yes --state-file other.json --finalize")
        record_run(transcript, "--unknown")
    return {**transcript.results, "stdin of COMMAND": parse_report(Path("stdin.json").read_text())}


def record_rollouts():
    """Return the events that no mock node causes."""
    results = {}
    for name in ROLLOUTS:
        with open_cluster(name, ".") as cluster:
            cluster.complete()
            results[name] = index_events(event.as_json() for event in cluster.events)

    interruption = Interruption()
    with open_cluster("upgrade", ".") as cluster:
        cluster.on_event = lambda event: event.kind == "restarting" and interruption.request()
        results["interruption"] = index_events([cluster.apply(interruption=interruption).as_json()])
    return results


def record_apply():
    """Return the results by command line or rollout."""
    return record_command_line() | record_rollouts()
