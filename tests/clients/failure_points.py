"""Runs ``mock-controller every-fault`` with commands of many clients, and writes ``docs/client-fault-results.md``.

Only the page's two tables are generated.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import shlex
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from tests.clients.clients import CLIENTS, RELEASES, Target, install

PAGE = Path(__file__).parents[2] / "docs/client-fault-results.md"
PROGRAMS = Path(sys.executable).parent
CONTROLLERS = "--bootstrap-controller {bootstrap_controller}"
BROKERS = "--bootstrap-server {bootstrap_server}"
FOUR_NODES = "3000={0}/{1},3001={0}/{1},3002={0}/{1},3003={0}/{1}"
FIVE_NODES = FOUR_NODES + ",3004={0}/{1}"
"""Five nodes keep their majority when one is already down and a fault kills another."""
SETUP_ERROR = 2

ALTER_CONFIG = (
    f"kafka-configs {CONTROLLERS} --alter --entity-type brokers --entity-default --add-config log.cleaner.threads=2"
)
REMOVE_CONTROLLER = (
    f"kafka-metadata-quorum {CONTROLLERS} remove-controller --controller-id 3002 "
    "--controller-directory-id {directory:3002}"
)

_SUMMARY_HEADER = "| client | command | cases | wrong |\n"
_FAILURES_HEADER = "| client | command | what happens | where |\n"
_MEANINGS = {
    "clean-failure": "fails and changes nothing, though the fault passes",
    "false-failure": "fails, though the change was made",
    "false-success": "says that all is well, though it isn't",
    "half-done": "fails half way",
    "hung": "doesn't end",
}


class Trial(NamedTuple):
    """A client command to run under every fault, with its label on the page and the mock's options."""

    client: str
    label: str
    command: Sequence[str]
    options: str = ""


def _list_kafka_trials() -> Iterator[Trial]:
    for version in RELEASES:
        release = version[:3]
        mock = f"--release {release} --behaviour vanilla"
        commands = {
            f"kafka-topics {BROKERS} --create --topic orders": mock,
            ALTER_CONFIG: mock,
            REMOVE_CONTROLLER: f"--nodes {FOUR_NODES.format(release, 'vanilla')}",
        }
        if version == RELEASES[-1]:
            commands |= _list_4_4_commands("vanilla")
        for command, options in commands.items():
            yield Trial(f"Kafka {version}", command, ["real-kafka", version, *shlex.split(command)], options)


def _list_4_4_commands(behaviour: str) -> Mapping[str, str]:
    """Return the mock's options for each command that is only run with 4.4."""
    mock = f"--behaviour {behaviour}"
    with_dead_node = f"--nodes {FIVE_NODES.format('4.4', behaviour)} --killed 3002"
    return {
        f"kafka-features {CONTROLLERS} upgrade --feature metadata.version=32": f"{mock} --metadata-version 31",
        f"kafka-cluster unregister-controller {CONTROLLERS} --id 9990": f"{mock} --register 9990=4.4",
        f"kafka-cluster unregister {CONTROLLERS} --id 3002": f"{with_dead_node} --broker-listen 127.0.0.1:0",
        f"{REMOVE_CONTROLLER} --unregister": with_dead_node,
    }


def _list_own_trials() -> Iterator[Trial]:
    commands = {ALTER_CONFIG: "", **_list_4_4_commands("patched")}
    for command, options in commands.items():
        yield Trial("this project", command, shlex.split(command), options)


def _list_library_trials(directory: Path) -> Iterator[Trial]:
    for client in CLIENTS:
        if client.listener == "brokers" and not client.name.startswith("Kafka's"):
            (command,) = client.commands(Target("{bootstrap_server}", directory), ["create"]).values()
            yield Trial(client.name, "creates a topic", command)


def run_trial(trial: Trial, environment: Mapping[str, str]) -> dict[str, Any]:
    """Return the JSON report of ``every-fault`` for one command."""
    path = f"{PROGRAMS}{os.pathsep}{os.environ['PATH']}"
    result = subprocess.run(
        ["mock-controller", "every-fault", "--format", "json", *shlex.split(trial.options), "--", *trial.command],
        env={**os.environ, **environment, "PATH": path},
        stdout=subprocess.PIPE,
        text=True,
        check=False,
    )
    if result.returncode == SETUP_ERROR:
        raise SystemExit(f"{trial.client}: {trial.label}: every-fault could not run the command")
    report: dict[str, Any] = json.loads(result.stdout)
    return report


def write(results: Sequence[tuple[Trial, Mapping[str, Any]]]) -> None:
    """Replace the rows of the page's tables."""
    page = PAGE.read_text("utf-8")
    all_rows = [
        f"| {trial.client} | {_format_command(trial)} | {len(report['cases'])} | {report['wrong']} |"
        for trial, report in results
    ]
    failure_rows = [row for trial, report in results for row in _format_failure_rows(trial, report)]
    for header, rows in ((_SUMMARY_HEADER, all_rows), (_FAILURES_HEADER, failure_rows)):
        begin = page.index(header)
        end = page.index("\n\n", begin)
        rule = "| --- | --- | --- | --- |"
        page = page[:begin] + header + "\n".join([rule, *rows]) + page[end:]
    PAGE.write_text(page, "utf-8")


def _format_command(trial: Trial, *, short: bool = False) -> str:
    """Format a command for a table cell. ``short`` omits the options that have a value."""
    label = re.sub(r" --(?!create|alter|unregister)\S+ (?!--)\S+", "", trial.label) if short else trial.label
    return f"`{label}`" if label.startswith("kafka-") else label


def _format_failure_rows(trial: Trial, report: Mapping[str, Any]) -> Iterator[str]:
    by_outcome: dict[str, list[str]] = {}
    for case in report["cases"]:
        if not case["right"]:
            rerun_note = "" if case["rerun"] == "done" else ", and running it again doesn't help"
            point = f"`{case['fault']}@{case['api']}#{case['nth']}`"
            frequency = "" if case["wrong"] == case["tries"] else f" ({case['wrong']} of {case['tries']})"
            by_outcome.setdefault(f"{_MEANINGS[case['outcome']]}{rerun_note}", []).append(point + frequency)
    for outcome, points in by_outcome.items():
        yield f"| {trial.client} | {_format_command(trial, short=True)} | {outcome} | {', '.join(points)} |"


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.clients.failure_points", description=__doc__)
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
        write(results)


if __name__ == "__main__":
    main()
