"""Exit codes and JSON of ``explain-upgrade`` and ``every-fault``."""

import shlex
import sys
from pathlib import Path

from mockcontroller import running
from tests.compatibility.commands import CLUSTER_ID, FRAME, Transcript, reserve_address

UPGRADE_PROSE = (
    "command",
    "dryRun",
    "okToStop",
    "health",
    "commandArgs",
    "dryRunArgs",
    "okToStopArgs",
    "healthArgs",
    "warningCount",
    "recommendedVersion",
    "instructions",
    "blockers",
    "remedy",
    "reason",
    "verdict",
    "about",
    "effects",
    "rules",
    "assumptions",
    "warnings",
    "notChecked",
    "lines",
    "sections",
)
"""The JSON keys whose values may change between releases: text for people, warnings, and what we suggest."""

EXPLAIN = "mock-controller explain-upgrade --release-version 4.2"
CLUSTER_OPTIONS = {"release": "4.2", "metadata_version": "4.0", "cluster_id": CLUSTER_ID, "seed": 1}

CONSTRAINTS = '[[constraint]]\nresource = "topic"\nconfig = "retention.ms"\nfrom = "4.1"\nat_least = 5000\n'

# The client unregisters controller 9990. Unlike our tools it never retries, so faults make it fail.
# The response's error code is at bytes 13 and 14, after the length, header and throttle time.
CLIENT_SCRIPT = f"""\
import socket, sys
host, port = sys.argv[1].split(",")[0].split(":")
with socket.create_connection((host, int(port))) as connection:
    connection.sendall(bytes.fromhex("{FRAME}"))
    error_code = connection.makefile("rb").read(15)[13:]
sys.exit(error_code != bytes(2))
"""
CLIENT_COMMAND = f"{shlex.quote(sys.executable)} -S client.py {{bootstrap_controller}}"
EVERY_FAULT = "mock-controller every-fault --seed 1 --jobs 1 --format json"


def record_explain_upgrade():
    """Explain the upgrade of running clusters and of their directories, and return the results by command line."""
    transcript = Transcript()
    explain_clusters(transcript)
    explain_violated_constraint(transcript)
    record_explain_exit_codes(transcript)
    return transcript.results


def explain_clusters(transcript):
    """Explain each cluster while it runs, and then from the directory that it leaves under its name."""
    with reserve_address() as stale_address:
        clusters = {
            "ready": {},
            "current": {"metadata_version": "4.2"},
            "static": {"quorum": "static"},
            "old_release": {"release": "4.0"},
            "stale_patched": {"register": [f"9990=4.0@{stale_address}"]},
            "stale_vanilla": {"register": [f"9990=4.0@{stale_address}"], "behaviour": "vanilla"},
        }
        for name, options in clusters.items():
            with running(data_dir=name, **CLUSTER_OPTIONS | options) as mock:
                transcript.variables[name] = mock.bootstrap
                transcript.run_json(f"{EXPLAIN} -C ${name} --plan --format json", UPGRADE_PROSE)
            transcript.run_json(f"{EXPLAIN} --from {name} --format json", UPGRADE_PROSE)


def explain_violated_constraint(transcript):
    """Explain a cluster with a topic whose retention is below the minimum in ``CONSTRAINTS``."""
    with running(data_dir="configured", broker_listen="127.0.0.1:0", topic=["orders"], **CLUSTER_OPTIONS) as mock:
        transcript.variables["broker"] = mock.bootstrap_server
        transcript.run("kafka-configs --bootstrap-server $broker --topic orders --alter --add-config retention.ms=1")
    Path("constraints.toml").write_text(CONSTRAINTS)
    transcript.run_json(
        f"{EXPLAIN} --from configured --config-constraints constraints.toml --format json", UPGRADE_PROSE
    )


def record_explain_exit_codes(transcript):
    """Run the commands that print no JSON. They need the directories of `explain_clusters`."""
    for arguments in (
        "--from ready",
        "--from stale_vanilla --format markdown",
        "--from missing",
        "--unknown",
        "--help",
    ):
        transcript.run(f"{EXPLAIN} {arguments}")


def record_every_fault():
    """Run a client under several faults, and return the results by command line."""
    Path("client.py").write_text(CLIENT_SCRIPT)
    transcript = Transcript(CLIENT=CLIENT_COMMAND)
    for faults in ("delay=0.001", "drop=before,drop=after,error=NOT_CONTROLLER"):
        transcript.run_json(f"{EVERY_FAULT} --register 9990=4.0 --faults {faults} -- $CLIENT")
    # Without the registration, the client fails before any fault is injected.
    transcript.run(f"{EVERY_FAULT} -- $CLIENT")
    transcript.run(f"{EVERY_FAULT} --faults unknown -- $CLIENT")
    transcript.run(EVERY_FAULT)
    return transcript.results


def record_output_comparison() -> dict[str, object]:
    """Run a client that prints its error code. The setup has already made its change, so only that output differs."""
    Path("client.py").write_text(CLIENT_SCRIPT.replace("sys.exit(error_code != bytes(2))", "print(error_code)"))
    transcript = Transcript(CLIENT=CLIENT_COMMAND, SETUP=shlex.quote(CLIENT_COMMAND))
    options = "--register 9990=4.0 --faults error=NOT_CONTROLLER --setup $SETUP --compare-output"
    transcript.run_json(f"{EVERY_FAULT} {options} -- $CLIENT")
    return transcript.results
