"""Runs ``every-fault`` with many clients, and writes ``docs/dev/client-fault-results.md``.

``every-fault`` repeats a command with each fault at each of its requests. It fills in placeholders such as
``{bootstrap_server}`` and ``{directory:ID}`` from the mock. The mock's behaviour is "vanilla" (Apache Kafka) for
Kafka's tools, and "patched" (the fork, and the default) for all other clients.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import shlex
import subprocess
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path

from tests.everyfault.long_forms.fault_page import Report, Trial, update_page
from tests.support.clients.clients import CLIENTS, RELEASES, STALE_CONTROLLER_ID, Target
from tests.support.clients.installation import install
from tests.support.releases import NEWEST_RELEASE

SCRIPTS_DIRECTORY = Path(sys.executable).parent
BOOTSTRAP_CONTROLLER = "--bootstrap-controller {bootstrap_controller}"
BOOTSTRAP_SERVER = "--bootstrap-server {bootstrap_server}"
FIRST_NODE_ID = 3000
REMOVED_NODE_ID = FIRST_NODE_ID + 2
INITIAL_METADATA_VERSION = 31
"""Below the highest level of 4.4, so that it can be upgraded by one."""
SETUP_ERROR_EXIT_CODE = 2

ALTER_CONFIG = (
    f"kafka-configs {BOOTSTRAP_CONTROLLER} --alter --entity-type brokers --entity-default "
    "--add-config log.cleaner.threads=2"
)
REMOVE_CONTROLLER = (
    f"kafka-metadata-quorum {BOOTSTRAP_CONTROLLER} remove-controller --controller-id {REMOVED_NODE_ID} "
    f"--controller-directory-id {{directory:{REMOVED_NODE_ID}}}"
)


def _format_nodes_option(*, node_count: int, release: str, behaviour: str) -> str:
    nodes = [f"{FIRST_NODE_ID + index}={release}/{behaviour}" for index in range(node_count)]
    return f"--nodes {','.join(nodes)}"


def _list_kafka_trials() -> Iterator[Trial]:
    for version in RELEASES:
        release, _, _patch = version.rpartition(".")
        mock_options = f"--release {release} --behaviour vanilla"
        options_by_command = {
            f"kafka-topics {BOOTSTRAP_SERVER} --create --topic orders": mock_options,
            ALTER_CONFIG: mock_options,
            # The three remaining voters keep their majority when a fault kills one.
            REMOVE_CONTROLLER: _format_nodes_option(node_count=4, release=release, behaviour="vanilla"),
        }
        if version == RELEASES[-1]:
            options_by_command |= _list_4_4_commands("vanilla")
        for command, options in options_by_command.items():
            yield Trial(
                client=f"Kafka {version}",
                label=command,
                command=["real-kafka", version, *shlex.split(command)],
                options=options,
            )


def _list_4_4_commands(behaviour: str) -> Mapping[str, str]:
    """Return the mock's options for each command that is only run with 4.4."""
    mock_options = f"--behaviour {behaviour}"
    # Five nodes keep their majority when one is already down and a fault kills another.
    five_nodes = _format_nodes_option(node_count=5, release=NEWEST_RELEASE, behaviour=behaviour)
    with_dead_node = f"{five_nodes} --killed {REMOVED_NODE_ID}"
    upgrade = f"kafka-features {BOOTSTRAP_CONTROLLER} upgrade --feature metadata.version={INITIAL_METADATA_VERSION + 1}"
    unregister_controller = f"kafka-cluster unregister-controller {BOOTSTRAP_CONTROLLER} --id {STALE_CONTROLLER_ID}"
    unregister_broker = f"kafka-cluster unregister {BOOTSTRAP_CONTROLLER} --id {REMOVED_NODE_ID}"
    return {
        upgrade: f"{mock_options} --metadata-version {INITIAL_METADATA_VERSION}",
        unregister_controller: f"{mock_options} --register {STALE_CONTROLLER_ID}=4.4",
        # With a broker listener, each node also registers as a broker.
        unregister_broker: f"{with_dead_node} --broker-listen 127.0.0.1:0",
        f"{REMOVE_CONTROLLER} --unregister": with_dead_node,
    }


def _list_own_trials() -> Iterator[Trial]:
    options_by_command = {ALTER_CONFIG: "", **_list_4_4_commands("patched")}
    # Only a write through a broker travels in an Envelope.
    for client, bootstrap in (("this project", BOOTSTRAP_CONTROLLER), ("this project at a broker", BOOTSTRAP_SERVER)):
        for controller_command, options in options_by_command.items():
            command = controller_command.replace(BOOTSTRAP_CONTROLLER, bootstrap)
            yield Trial(client=client, label=command, command=shlex.split(command), options=options)


def _list_library_trials(directory: Path) -> Iterator[Trial]:
    for client in CLIENTS:
        if client.listener == "brokers" and client.has_driver:
            (command,) = client.build_commands(Target("{bootstrap_server}", directory), ["create"]).values()
            yield Trial(client=client.name, label="creates a topic", command=command)


def run_trial(trial: Trial, environment: Mapping[str, str]) -> Report:
    """Return the JSON report of ``every-fault`` for one command."""
    path = f"{SCRIPTS_DIRECTORY}{os.pathsep}{os.environ['PATH']}"
    result = subprocess.run(
        ["every-fault", "--format", "json", *shlex.split(trial.options), "--", *trial.command],
        env={**os.environ, **environment, "PATH": path},
        stdout=subprocess.PIPE,
        text=True,
        check=False,
    )
    if result.returncode == SETUP_ERROR_EXIT_CODE:
        raise SystemExit(f"{trial.client}: {trial.label}: every-fault could not run the command")
    report: Report = json.loads(result.stdout)
    return report


def main() -> None:
    """Install the clients and run the selected trials. Only a full run updates the page."""
    parser = argparse.ArgumentParser(prog="python -m tests.everyfault.long_forms.failure_points", description=__doc__)
    parser.add_argument("--folder", type=Path, default=Path("build/clients"), help="where the clients are installed")
    parser.add_argument("--only", metavar="REGEX", default="", help="run only the clients and commands that match")
    options = parser.parse_args()
    directory = options.folder.resolve()
    environment = install(directory)
    results = []
    for trial in (*_list_kafka_trials(), *_list_own_trials(), *_list_library_trials(directory)):
        if re.search(options.only, f"{trial.client} {trial.label}"):
            report = run_trial(trial, environment)
            results.append((trial, report))
            print(trial.client, trial.label, report, file=sys.stderr, flush=True)
    if not options.only:
        update_page(results)


if __name__ == "__main__":
    main()
