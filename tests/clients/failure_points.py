"""Runs ``mock-controller every-fault`` with commands of many clients, and writes ``docs/client-fault-results.md``.

What the page says above and below its tables is written by hand.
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

from tests.clients.clients import CLIENTS, RELEASES, Place, install

PAGE = Path(__file__).parents[2] / "docs/client-fault-results.md"
PROGRAMS = Path(sys.executable).parent
CONTROLLERS = "--bootstrap-controller {bootstrap_controller}"
BROKERS = "--bootstrap-server {bootstrap_server}"
FOUR = "3000={0}/{1},3001={0}/{1},3002={0}/{1},3003={0}/{1}"
FIVE = FOUR + ",3004={0}/{1}"
"""When one is gone already and another one is killed, there is still a majority."""

_TRIED = "| client | command | cases | wrong |\n"
_WRONG = "| client | command | what happens | where |\n"
_MEANINGS = {
    "clean-failure": "fails and changes nothing, though the fault passes",
    "false-failure": "fails, though the change was made",
    "false-success": "says that all is well, though it isn't",
    "half-done": "fails half way",
    "hung": "doesn't end",
}


class Try(NamedTuple):
    """A command of a client. ``shown`` is how people would write it, and ``options`` are those of the mock."""

    client: str
    shown: str
    command: Sequence[str]
    options: str = ""


def _of_kafka() -> Iterator[Try]:
    for version in RELEASES:
        short = version[:3]
        mock = f"--release {short} --behaviour vanilla"
        commands = {
            f"kafka-topics {BROKERS} --create --topic orders": mock,
            f"kafka-configs {CONTROLLERS} --alter --entity-type brokers --entity-default --add-config "
            "log.cleaner.threads=2": mock,
            f"kafka-metadata-quorum {CONTROLLERS} remove-controller --controller-id 3002 --controller-directory-id "
            "{directory:3002}": f"--nodes {FOUR.format(short, 'vanilla')}",
        }
        if version == RELEASES[-1]:
            commands |= _commands_of_the_newest("vanilla")
        for command, options in commands.items():
            yield Try(f"Kafka {version}", command, ["real-kafka", version, *shlex.split(command)], options)


def _commands_of_the_newest(behaviour: str) -> Mapping[str, str]:
    return {
        f"kafka-features {CONTROLLERS} upgrade --feature metadata.version=32": f"--behaviour {behaviour} "
        "--metadata-version 31",
        f"kafka-cluster unregister-controller {CONTROLLERS} --id 9990": f"--behaviour {behaviour} --register 9990=4.4",
        f"kafka-cluster unregister {CONTROLLERS} --id 3002": f"--nodes {FIVE.format('4.4', behaviour)} --killed 3002 "
        "--broker-listen 127.0.0.1:0",
        f"kafka-metadata-quorum {CONTROLLERS} remove-controller --controller-id 3002 --controller-directory-id "
        "{directory:3002} --unregister": f"--nodes {FIVE.format('4.4', behaviour)} --killed 3002",
    }


def _of_this_project() -> Iterator[Try]:
    commands = {
        f"kafka-configs {CONTROLLERS} --alter --entity-type brokers --entity-default --add-config "
        "log.cleaner.threads=2": "",
        **_commands_of_the_newest("patched"),
    }
    for command, options in commands.items():
        yield Try("this project", command, shlex.split(command), options)


def _of_others(folder: Path) -> Iterator[Try]:
    for client in CLIENTS:
        if client.listener == "brokers" and not client.name.startswith("Kafka's"):
            (command,) = client.commands(Place("{bootstrap_server}", folder), ["create"]).values()
            yield Try(client.name, "creates a topic", command)


def tried(one: Try, environment: Mapping[str, str]) -> dict[str, Any]:
    """The report of one command."""
    path = f"{PROGRAMS}{os.pathsep}{os.environ['PATH']}"
    done = subprocess.run(
        ["mock-controller", "every-fault", "--format", "json", *shlex.split(one.options), "--", *one.command],
        env={**os.environ, **environment, "PATH": path}, stdout=subprocess.PIPE, text=True, check=False,
    )  # fmt: skip
    if done.returncode == 2:
        raise SystemExit(f"{one.client}: {one.shown}: can't be tried")
    report: dict[str, Any] = json.loads(done.stdout)
    return report


def write(found: Sequence[tuple[Try, Mapping[str, Any]]]) -> None:
    """Put what was found in the place of the rows that the page has."""
    page = PAGE.read_text("utf-8")
    all_rows = [
        f"| {one.client} | {_code(one)} | {len(report['cases'])} | {report['wrong']} |" for one, report in found
    ]
    wrong_rows = [row for one, report in found for row in _wrong_rows(one, report)]
    for heads, rows in ((_TRIED, all_rows), (_WRONG, wrong_rows)):
        begin = page.index(heads)
        end = page.index("\n\n", begin)
        rule = "| --- | --- | --- | --- |"
        page = page[:begin] + heads + "\n".join([rule, *rows]) + page[end:]
    PAGE.write_text(page, "utf-8")


def _code(one: Try, *, short: bool = False) -> str:
    """The command, or what it is about: without options that have a value."""
    shown = re.sub(r" --(?!create|alter|unregister)\S+ (?!--)\S+", "", one.shown) if short else one.shown
    return f"`{shown}`" if shown.startswith("kafka-") else shown


def _wrong_rows(one: Try, report: Mapping[str, Any]) -> Iterator[str]:
    by_outcome: dict[str, list[str]] = {}
    for case in report["cases"]:
        if not case["right"]:
            again = "" if case["rerun"] == "done" else ", and running it again doesn't help"
            where = f"`{case['fault']}@{case['api']}#{case['nth']}`"
            often = "" if case["wrong"] == case["tries"] else f" ({case['wrong']} of {case['tries']})"
            by_outcome.setdefault(f"{_MEANINGS[case['outcome']]}{again}", []).append(where + often)
    for what, places in by_outcome.items():
        yield f"| {one.client} | {_code(one, short=True)} | {what} | {', '.join(places)} |"


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.clients.failure_points", description=__doc__)
    parser.add_argument("--folder", type=Path, default=Path("build/clients"), help="where the clients are installed")
    parser.add_argument("--only", metavar="REGEX", default="", help="only clients and commands that have this")
    options = parser.parse_args()
    folder = options.folder.resolve()
    environment = install(folder)
    found = []
    for one in (*_of_kafka(), *_of_this_project(), *_of_others(folder)):
        if re.search(options.only, f"{one.client} {one.shown}"):
            found.append((one, tried(one, environment)))
            print(one.client, one.shown, found[-1][1], file=sys.stderr, flush=True)
    if not options.only:
        write(found)


if __name__ == "__main__":
    main()
