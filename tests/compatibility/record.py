"""Record the results of this checkout: ``python -m tests.compatibility.record RELEASE [KIND ...]``."""

import contextlib
import json
import sys
import tempfile
from pkgutil import resolve_name

from tests.compatibility.recordings import RECORDINGS

RECORDERS = {
    "admin_tools": "admin_tools:record_admin_tools",
    "apply": "apply_events:record_apply",
    "batches": "batches:record_batches",
    "check_fork": "fork_checks:record_check_fork",
    "clients": "client_reports:record_clients",
    "constraints": "constraints_files:record_constraints",
    "control_port": "control_port:record_control_port",
    "delivery": "delivery_reports:record_delivery",
    "every_fault": "admin_client_reports:record_every_fault",
    "every_fault_output": "admin_client_reports:record_output_comparison",
    "fixtures": "fixture_files:record_fixtures",
    "inspection_tools": "inspection_tools:record_inspection_tools",
    "kafka_upgrade": "upgrade_reports:record_kafka_upgrade",
    "listener_gates": "listener_gates:record_listener_gates",
    "ordering": "delivery_reports:record_ordering",
    "producer_state": "inspection_tools:record_producer_state",
    "risks": "delivery_reports:record_risks",
    "scenarios": "scenario_files:record_scenarios",
    "servers": "servers:record_servers",
    "stale_reads": "stale_reads:record_stale_reads",
}
STORED_DATA = ("constraints", "fixtures", "scenarios")
"""The kinds whose recordings are kept for every release. A release replaces those of any other kind."""


def record(kind):
    """Run a recorder in an empty directory, so that the paths in its results are relative."""
    recorder = resolve_name(f"tests.compatibility.{RECORDERS[kind]}")
    with tempfile.TemporaryDirectory() as directory, contextlib.chdir(directory):
        return recorder()


def format_recording(cases):
    """JSON with one case per line."""
    lines = [f"{json.dumps(name)}: {json.dumps(result)}" for name, result in cases.items()]
    return "{\n" + ",\n".join(lines) + "\n}\n"


if __name__ == "__main__":
    release, *kinds = sys.argv[1:]
    for kind in kinds or RECORDERS:
        target = RECORDINGS / (release if kind in STORED_DATA else "latest")
        target.mkdir(exist_ok=True)
        (target / f"{kind}.json").write_text(format_recording(record(kind)))
