"""Runs the commands of a page's console blocks in order, and compares their output with the page.

On the page, a line of ``…`` matches any lines, and ``…`` within a line any text. Runs of spaces count as one. An id of
22 characters, or a port of 127.0.0.1, stands for the value that was first printed in its place. A session's ``masks``
match further text that varies between runs, so that the page can show one real output.

Servers listen on any free port, and run until they are killed or the session ends. One that the page does not put into
the background is taken to run in another terminal.
"""

from __future__ import annotations

import contextlib
import io
import os
import re
import shlex
import subprocess
import sys
import sysconfig
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Self
from unittest import mock

from everyfault.command import main as every_fault
from kafkaproto.tools.inspect import kafkaproto_command
from kafkaproto.tools.kafka import kafka_cluster, kafka_configs, kafka_features, kafka_metadata_quorum, kafka_storage
from kafkaupgrade.commands import kafka_upgrade
from mockcontroller.command import main as mock_controller
from tests.support.paths import ROOT

PATH = os.pathsep.join([sysconfig.get_path("scripts"), os.environ["PATH"]])
"""The search path with this project's programs, as in an activated environment."""


_ELLIPSIS = "…"
_TIMEOUT_S = 60.0
_PORT = r"(?<=\b127\.0\.0\.1[: ])\d{4,5}\b"
# A UUID in base64. Requiring a capital and a digit excludes option names of the same length.
_ID = r"(?<![\w-])(?=[\w-]*[A-Z])(?=[\w-]*[0-9])[\w-]{22}(?![\w-])"
_VARIABLE = re.compile(f"({_PORT}|{_ID})")
"""A value that differs in each run, for which the page shows an example."""

_MAINS: dict[str, Callable[[Sequence[str]], int]] = {
    "every-fault": every_fault.main,
    "kafka-cluster": kafka_cluster.main,
    "kafka-configs": kafka_configs.main,
    "kafka-features": kafka_features.main,
    "kafka-metadata-quorum": kafka_metadata_quorum.main,
    "kafka-storage": kafka_storage.main,
    "kafka-upgrade": kafka_upgrade.main,
    "kafkaproto": kafkaproto_command.main,
    "mock-controller": mock_controller.main,
}
_REAL_KAFKA = "mockcontroller.command.real_kafka"
_READY_PREFIXES = ('{"event": "ready"', "listening on ")
_SERVERS = {
    "kafkaproto": ("kafkaproto.tools.inspect.kafkaproto_command", "--listen", "127.0.0.1:0"),
    "mock-controller": ("mockcontroller", "--listen", "127.0.0.1:0"),
    "mock-broker": ("mockcontroller.mock_broker",),
    "real-kafka": (_REAL_KAFKA,),
}
"""For each server, its module, and the options that are appended to override those of the page."""
_SYSTEM_PROGRAMS = {"cat", "cp", "grep", "rm", "sed"}


@dataclass(frozen=True, slots=True)
class Step:
    """A command of the page, and the lines below it."""

    command: str
    shown: tuple[str, ...]

    @property
    def ports(self) -> set[str]:
        """The ports that the page shows for the server that this step starts, if any."""
        return {*re.findall(_PORT, self.shown[0])} if self.starts_a_server else set()

    @property
    def starts_a_server(self) -> bool:
        return bool(self.shown) and self.shown[0].startswith(_READY_PREFIXES)


def parse_steps(block: str) -> Iterator[Step]:
    """Yield the steps of a console block, in order. A backslash continues a command on the next line."""
    preamble, *step_texts = re.split(r"^\$ ", block, flags=re.MULTILINE)
    assert not preamble, preamble
    for text in step_texts:
        command, *shown = re.sub(r" \\\n +", " ", text).splitlines()
        yield Step(command, tuple(shown))


@dataclass(frozen=True, slots=True)
class _Server:
    process: subprocess.Popen[str]
    ports: set[str]


class Session:
    """A working directory, and the servers that run in it. As a context manager, it kills them at the end."""

    def __init__(self, directory: Path, masks: Sequence[str] = ()) -> None:
        self._directory = directory
        self._masks = masks
        self._servers: list[_Server] = []
        self._jobs: dict[int, _Server] = {}
        self._exit_code = 0
        self._actual_values: dict[str, str] = {}
        """The actual value of each example port or id on the page."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for server in self._servers:
            with server.process:
                server.process.kill()

    def check(self, step: Step) -> None:
        """Run the command, and raise AssertionError if its output differs from the page."""
        printed = self._run(step)
        if not self._match_and_bind_variables([*map(self._mask, step.shown)], self._mask(printed)):
            shown = "\n".join(step.shown)
            raise AssertionError(f"$ {step.command}\non the page:\n{shown}\nprinted:\n{printed}")

    def _mask(self, text: str) -> str:
        for mask in self._masks:
            text = re.sub(mask, "<varies>", text)
        return text

    def _expand_pattern(self, word: str) -> list[str]:
        """Expand the pattern for a log and its rotated files, as a shell does."""
        return sorted(path.name for path in self._directory.glob(word)) if word.endswith(".log*") else [word]

    def _run(self, step: Step) -> str:
        command = _VARIABLE.sub(lambda match: self._actual_values.get(match[0], match[0]), step.command)
        arguments = [name for word in shlex.split(command) for name in self._expand_pattern(word)]
        if arguments[0] == "make":
            arguments = _read_make_recipe(arguments[1])
        if step.starts_a_server:
            return self._start_server(arguments, step.ports)
        match arguments:
            case [".", ".venv/bin/activate"]:
                return ""
            case ["kill", "$!"]:
                return self._stop_job(max(self._jobs))
            case ["kill", job]:
                return self._stop_job(int(job.removeprefix("%")))
            case ["echo", "$?"]:
                return f"{self._exit_code}\n"
            case ["real-kafka", *_]:
                return self._run_real_tool(arguments[1:], shows_error="Exception: " in "".join(step.shown))
            case [program, *_] if program in _SYSTEM_PROGRAMS:
                return self._run_process(arguments)
        return self._call_main(arguments)

    def _run_real_tool(self, arguments: list[str], *, shows_error: bool) -> str:
        """The stderr of Kafka's tools differs between releases, so it counts only for a failure that the page shows."""
        try:
            return self._run_process([sys.executable, "-m", _REAL_KAFKA, *arguments])
        except subprocess.CalledProcessError as error:
            if not shows_error:
                raise
            return error.stderr

    def _run_process(self, arguments: list[str]) -> str:
        arguments, _ = _split_redirection(arguments)
        return subprocess.run(arguments, cwd=self._directory, check=True, capture_output=True, text=True).stdout

    def _call_main(self, arguments: list[str]) -> str:
        """Run one of this project's programs in this process, which is faster. Return its stdout and stderr."""
        printed = io.StringIO()
        with (
            contextlib.chdir(self._directory),
            mock.patch.dict(os.environ, PATH=PATH),
            contextlib.redirect_stdout(printed),
            contextlib.redirect_stderr(printed),
        ):
            try:
                self._exit_code = _MAINS[arguments[0]](arguments[1:])
            except SystemExit as exit_request:
                self._exit_code = int(str(exit_request.code))
        return printed.getvalue()

    def _start_server(self, arguments: list[str], ports: set[str]) -> str:
        """Start a server, and return its ready line, or its stderr if it exits without one."""
        busy_ports = ports & self._actual_values.keys()
        assert not busy_ports, f"another server of the page listens on {busy_ports}"
        in_background = arguments[-1] == "&"
        if in_background:
            arguments = arguments[:-1]
        arguments, log_name = _split_redirection(arguments)
        log = self._directory / (log_name or "terminal.log")
        with log.open("w") as errors:
            process = subprocess.Popen(
                _build_server_command(*arguments),
                cwd=self._directory,
                stdout=subprocess.PIPE,
                stderr=errors,
                text=True,
            )
        server = _Server(process, ports)
        self._servers.append(server)
        if in_background:
            job_number = max(self._jobs, default=0) + 1
            self._jobs[job_number] = server
        assert process.stdout is not None
        return process.stdout.readline() or log.read_text("utf-8")

    def _stop_job(self, job: int) -> str:
        server = self._jobs.pop(job)
        server.process.terminate()
        assert server.process.wait(_TIMEOUT_S) == 0
        self._actual_values = {name: value for name, value in self._actual_values.items() if name not in server.ports}
        return ""

    def _match_and_bind_variables(self, shown: Sequence[str], printed: str) -> bool:
        """Whether the output matches the page. If so, remember the actual values of its new ports and ids."""
        new_groups: dict[str, str] = {}

        def build_variable_pattern(example: str) -> str:
            if example in self._actual_values:
                return re.escape(self._actual_values[example])
            if example in new_groups:
                return f"(?P={new_groups[example]})"
            new_groups[example] = f"name_{len(new_groups)}"
            return f"(?P<{new_groups[example]}>[\\w-]+)"

        def build_line_pattern(line: str) -> str:
            if line == _ELLIPSIS:
                return r"(?:.*\n)*"
            pattern = ""
            for position, part in enumerate(_VARIABLE.split(line)):
                is_variable = position % 2 == 1
                pattern += build_variable_pattern(part) if is_variable else _build_text_pattern(part)
            return pattern + r"\n"

        expected = "".join(build_line_pattern(_collapse_spaces(line)) for line in shown)
        actual = "".join(f"{_collapse_spaces(line)}\n" for line in printed.splitlines())
        match = re.fullmatch(expected, actual)
        if match is None:
            return False
        self._actual_values |= {example: match[group] for example, group in new_groups.items()}
        return True


def _split_redirection(arguments: list[str]) -> tuple[list[str], str | None]:
    """Return the arguments without a trailing ``2>FILE``, and that file's name if there is one."""
    *leading, last = arguments
    if last.startswith("2>"):
        return leading, last.removeprefix("2>")
    return arguments, None


def _build_server_command(program: str, *arguments: str) -> list[str]:
    """Return the command that runs a server on free ports instead of those of the page."""
    module, *overrides = _SERVERS[program]
    if "--broker-listen" in arguments:
        overrides += ["--broker-listen", "127.0.0.1:0"]
    if "--control" in arguments:
        overrides += ["--control", "127.0.0.1:0"]
    return [sys.executable, "-m", module, *arguments, *overrides]


def _build_text_pattern(shown: str) -> str:
    return ".*".join(map(re.escape, shown.split(_ELLIPSIS)))


def _collapse_spaces(line: str) -> str:
    return " ".join(line.split())


def _read_make_recipe(target: str) -> list[str]:
    """Return the command that ``make`` would run for a target once everything is set up."""
    result = subprocess.run(
        ["make", "--no-print-directory", "--dry-run", target], cwd=ROOT, check=True, capture_output=True, text=True
    )
    arguments = shlex.split(result.stdout.splitlines()[-1].removeprefix("exec "))
    return [Path(arguments[0]).name, *arguments[1:]]
