"""Runs every operation of every client against the mock under each security protocol, and reports the outcomes.

An outcome is ``done``, ``lacks`` if the client has no such operation, or ``failed`` followed by the error.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from mockcontroller import running
from tests.mock.clients.page import Row, update_page
from tests.support.clients.clients import CLIENTS, OPERATIONS, RELEASES, STALE_CONTROLLER_ID, Client, Target
from tests.support.clients.installation import install
from tests.support.real_kafka.nodes import RealBroker, RealController

SECURITY_OPTIONS: Mapping[str, Mapping[str, str]] = {
    "PLAINTEXT": {},
    "SSL": {"tls": "auto"},
    "SASL_SSL": {"tls": "auto", "sasl_user": "alice=wonderland"},
}
TIMEOUT_S = 120
MAX_ERROR_LENGTH = 400


def read_tool_outcome(result: subprocess.CompletedProcess[str]) -> str:
    """Return the outcome of one of Kafka's tools, which reports it by its exit code."""
    if result.returncode == 0:
        return "done"
    output = " ".join((result.stdout + result.stderr).split())
    return f"failed {output[-MAX_ERROR_LENGTH:]}"


def read_driver_outcomes(result: subprocess.CompletedProcess[str], operations: Sequence[str]) -> dict[str, str]:
    """Return the outcomes that a driver printed, one per line. If it crashed, the remaining operations have failed."""
    lines = result.stdout.splitlines()
    failure = f"failed without output: {result.stderr[-MAX_ERROR_LENGTH:]}"
    missing_lines = [failure] * (len(operations) - len(lines))
    return dict(zip(operations, [*lines, *missing_lines], strict=True))


def has_failure(outcomes_by_security: Mapping[str, Mapping[str, str]]) -> bool:
    all_outcomes = [outcome for outcomes in outcomes_by_security.values() for outcome in outcomes.values()]
    return any(outcome.startswith("failed") for outcome in all_outcomes)


def run_operations(client: Client, target: Target, environment: Mapping[str, str]) -> dict[str, str]:
    """Run a client's commands, and return each operation's outcome."""
    outcomes = dict.fromkeys(OPERATIONS, "lacks")
    for operations, command in client.build_commands(target, OPERATIONS).items():
        result = subprocess.run(
            command,
            env={**os.environ, **dict(client.environment), **environment},
            capture_output=True,
            text=True,
            timeout=TIMEOUT_S,
            check=False,
        )
        if client.has_driver:
            outcomes |= read_driver_outcomes(result, operations)
        else:
            (operation,) = operations
            outcomes[operation] = read_tool_outcome(result)
    return outcomes


def run_against_mock(client: Client, security: str, directory: Path, environment: Mapping[str, str]) -> dict[str, str]:
    """Run a client's operations against a new mock with this security protocol."""
    options = SECURITY_OPTIONS[security]
    uses_tls = "tls" in options
    with running(broker_listen="127.0.0.1:0", register=[f"{STALE_CONTROLLER_ID}=4.4"], **options) as mock:
        bootstrap = mock.bootstrap_server if client.listener == "brokers" else mock.bootstrap
        client_environment = dict(environment)
        if uses_tls:
            client_environment["CA_FILE"] = mock.ca_file
        if "sasl_user" in options:
            user, password = options["sasl_user"].split("=")
            client_environment |= {"SASL_USER": user, "SASL_PASSWORD": password}
        properties = mock.client_properties if uses_tls else None
        return run_operations(client, Target(bootstrap, directory, properties), client_environment)


def run_against_kafka(
    clients: Sequence[Client], directory: Path, environment: Mapping[str, str]
) -> Mapping[Client, Mapping[str, str]]:
    """Run these clients one after another against a real controller and broker."""
    with tempfile.TemporaryDirectory() as data:
        controller = RealController(RELEASES[-1], folder=Path(data, "controller"))
        with controller, RealBroker(controller, folder=Path(data, "broker")) as broker:
            addresses = {"brokers": broker.bootstrap, "controllers": controller.bootstrap}
            return {
                client: run_operations(client, Target(addresses[client.listener], directory), environment)
                for client in clients
            }


def main() -> None:
    """Install and run the selected clients, and write their outcomes. Only a full run updates the page."""
    parser = argparse.ArgumentParser(prog="python -m tests.mock.clients", description=__doc__)
    parser.add_argument("--folder", type=Path, default=Path("build/clients"), help="where the clients are installed")
    parser.add_argument("--only", metavar="REGEX", default="", help="run only the clients whose names match")
    parser.add_argument("--json", type=Path, default=Path("build/clients.json"), help="where to write the outcomes")
    options = parser.parse_args()
    directory = options.folder.resolve()
    environment = install(directory)
    clients = [client for client in CLIENTS if re.search(options.only, client.name)]

    def run_client(client: Client) -> dict[str, dict[str, str]]:
        by_security = {
            security: run_against_mock(client, security, directory, environment) for security in SECURITY_OPTIONS
        }
        print(client.name, client.listener, by_security, file=sys.stderr, flush=True)
        return by_security

    with ThreadPoolExecutor(os.cpu_count()) as threads:
        results = dict(zip(clients, threads.map(run_client, clients), strict=True))

    # A failure only counts against the mock if the client succeeds with real Kafka.
    failed_clients = [client for client in clients if has_failure(results[client])]
    kafka_results = run_against_kafka(failed_clients, directory, environment) if failed_clients else {}
    rows = [Row(client.name, client.listener, results[client], kafka_results.get(client, {})) for client in clients]
    options.json.parent.mkdir(exist_ok=True)
    options.json.write_text(json.dumps([row._asdict() for row in rows], indent=1) + "\n")
    if not options.only:
        update_page(rows)


if __name__ == "__main__":
    main()
