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
from typing import NamedTuple, TypedDict

from tests.clients.clients import CLIENTS, RELEASES, Target, install

PAGE_PATH = Path(__file__).parents[2] / "docs/client-fault-results.md"
SCRIPTS_DIRECTORY = Path(sys.executable).parent
BOOTSTRAP_CONTROLLER = "--bootstrap-controller {bootstrap_controller}"
BOOTSTRAP_SERVER = "--bootstrap-server {bootstrap_server}"
FIRST_NODE_ID = 3000
SETUP_ERROR_EXIT_CODE = 2

ALTER_CONFIG = (
    f"kafka-configs {BOOTSTRAP_CONTROLLER} --alter --entity-type brokers --entity-default "
    "--add-config log.cleaner.threads=2"
)
REMOVE_CONTROLLER = (
    f"kafka-metadata-quorum {BOOTSTRAP_CONTROLLER} remove-controller --controller-id 3002 "
    "--controller-directory-id {directory:3002}"
)

_SUMMARY_HEADER = "| client | command | cases | wrong |\n"
_FAILURES_HEADER = "| client | command | what happens | where |\n"
_TABLE_RULE = "| --- | --- | --- | --- |"
_OUTCOME_DESCRIPTIONS = {
    "clean-failure": "fails and changes nothing, though the fault is transient",
    "false-failure": "fails, though the change was made",
    "false-success": "wrongly reports success",
    "half-done": "fails after a partial change",
    "hung": "hangs",
}
_OPTION_WITH_VALUE = re.compile(r" --(?!create|alter|unregister)\S+ (?!--)\S+")
"""Matches `` --name value``, except for the flags that name a command's action."""


class FaultCase(TypedDict):
    """The result of injecting a fault at the ``nth`` request of an API, in the JSON of ``every-fault``."""

    fault: str
    api: str
    nth: int
    outcome: str
    rerun: str | None
    right: bool
    wrong: int
    tries: int


class Report(TypedDict):
    """The JSON of ``every-fault``. ``wrong`` counts the cases that the client mishandled."""

    cases: list[FaultCase]
    wrong: int


class Trial(NamedTuple):
    """A client command to run under every fault, with its label on the page and the mock's options."""

    client: str
    label: str
    command: Sequence[str]
    options: str = ""


def _format_nodes_option(*, node_count: int, release: str, behaviour: str) -> str:
    nodes = [f"{FIRST_NODE_ID + index}={release}/{behaviour}" for index in range(node_count)]
    return f"--nodes {','.join(nodes)}"


def _list_kafka_trials() -> Iterator[Trial]:
    for version in RELEASES:
        release, _, _patch = version.rpartition(".")
        mock_options = f"--release {release} --behaviour vanilla"
        commands = {
            f"kafka-topics {BOOTSTRAP_SERVER} --create --topic orders": mock_options,
            ALTER_CONFIG: mock_options,
            REMOVE_CONTROLLER: _format_nodes_option(node_count=4, release=release, behaviour="vanilla"),
        }
        if version == RELEASES[-1]:
            commands |= _list_4_4_commands("vanilla")
        for command, options in commands.items():
            yield Trial(f"Kafka {version}", command, ["real-kafka", version, *shlex.split(command)], options)


def _list_4_4_commands(behaviour: str) -> Mapping[str, str]:
    """Return the mock's options for each command that is only run with 4.4."""
    mock_options = f"--behaviour {behaviour}"
    # Five nodes keep their majority when one is already down and a fault kills another.
    five_nodes = _format_nodes_option(node_count=5, release="4.4", behaviour=behaviour)
    with_dead_node = f"{five_nodes} --killed 3002"
    upgrade = f"kafka-features {BOOTSTRAP_CONTROLLER} upgrade --feature metadata.version=32"
    unregister_controller = f"kafka-cluster unregister-controller {BOOTSTRAP_CONTROLLER} --id 9990"
    unregister_broker = f"kafka-cluster unregister {BOOTSTRAP_CONTROLLER} --id 3002"
    return {
        upgrade: f"{mock_options} --metadata-version 31",
        unregister_controller: f"{mock_options} --register 9990=4.4",
        unregister_broker: f"{with_dead_node} --broker-listen 127.0.0.1:0",
        f"{REMOVE_CONTROLLER} --unregister": with_dead_node,
    }


def _list_own_trials() -> Iterator[Trial]:
    commands = {ALTER_CONFIG: "", **_list_4_4_commands("patched")}
    for command, options in commands.items():
        yield Trial("this project", command, shlex.split(command), options)


def _list_library_trials(directory: Path) -> Iterator[Trial]:
    for client in CLIENTS:
        if client.listener == "brokers" and client.has_driver:
            (command,) = client.commands(Target("{bootstrap_server}", directory), ["create"]).values()
            yield Trial(client.name, "creates a topic", command)


def run_trial(trial: Trial, environment: Mapping[str, str]) -> Report:
    """Return the JSON report of ``every-fault`` for one command."""
    path = f"{SCRIPTS_DIRECTORY}{os.pathsep}{os.environ['PATH']}"
    result = subprocess.run(
        ["mock-controller", "every-fault", "--format", "json", *shlex.split(trial.options), "--", *trial.command],
        env={**os.environ, **environment, "PATH": path},
        stdout=subprocess.PIPE,
        text=True,
        check=False,
    )
    if result.returncode == SETUP_ERROR_EXIT_CODE:
        raise SystemExit(f"{trial.client}: {trial.label}: every-fault could not run the command")
    report: Report = json.loads(result.stdout)
    return report


def update_page(results: Sequence[tuple[Trial, Report]]) -> None:
    """Replace the rows of the page's tables."""
    page = PAGE_PATH.read_text("utf-8")
    all_rows = [
        f"| {trial.client} | {_format_command(trial)} | {len(report['cases'])} | {report['wrong']} |"
        for trial, report in results
    ]
    failure_rows = [row for trial, report in results for row in _format_failure_rows(trial, report)]
    for header, rows in ((_SUMMARY_HEADER, all_rows), (_FAILURES_HEADER, failure_rows)):
        begin = page.index(header)
        end = page.index("\n\n", begin)
        table = header + "\n".join([_TABLE_RULE, *rows])
        page = page[:begin] + table + page[end:]
    PAGE_PATH.write_text(page, "utf-8")


def _format_command(trial: Trial, *, short: bool = False) -> str:
    """Format a command for a table cell. ``short`` omits the options that have a value."""
    label = _OPTION_WITH_VALUE.sub("", trial.label) if short else trial.label
    return f"`{label}`" if label.startswith("kafka-") else label


def _describe_outcome(case: FaultCase) -> str:
    description = _OUTCOME_DESCRIPTIONS[case["outcome"]]
    if case["rerun"] == "done":
        return description
    return f"{description}, and running it again doesn't help"


def _format_failure_point(case: FaultCase) -> str:
    """Format where the fault was injected, with the frequency if only some tries failed."""
    point = f"`{case['fault']}@{case['api']}#{case['nth']}`"
    if case["wrong"] == case["tries"]:
        return point
    return f"{point} ({case['wrong']} of {case['tries']})"


def _format_failure_rows(trial: Trial, report: Report) -> Iterator[str]:
    """Yield a row for each wrong outcome, with the failure points that cause it."""
    cases_by_outcome: dict[str, list[FaultCase]] = {}
    for case in report["cases"]:
        if not case["right"]:
            outcome = _describe_outcome(case)
            cases_by_outcome.setdefault(outcome, []).append(case)
    for outcome, cases in cases_by_outcome.items():
        points = map(_format_failure_point, cases)
        yield f"| {trial.client} | {_format_command(trial, short=True)} | {outcome} | {', '.join(points)} |"


def main() -> None:
    """Install the clients and run the selected trials. Only a full run updates the page."""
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
        update_page(results)


if __name__ == "__main__":
    main()
