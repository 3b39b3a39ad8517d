"""A page's console blocks as a session: its commands run in order, and what they print is compared with the page.

On the page ``…`` alone is any lines, and within a line any text; runs of blanks count as one.  An id of 22 characters,
and a port of 127.0.0.1, is whatever was printed in its place first.

Servers listen on any free port, and run until they are killed or the session ends.  One that the page doesn't put into
the background runs in another terminal of the reader's.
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

from kafkaproto.tools.inspect import kafkaproto_command
from kafkaproto.tools.kafka import kafka_cluster, kafka_configs, kafka_features, kafka_metadata_quorum, kafka_storage
from mockcontroller.command import kafka_upgrade
from mockcontroller.command import main as mock_controller

PATH = os.pathsep.join([sysconfig.get_path("scripts"), os.environ["PATH"]])
"""With the programs of this project, as in an activated environment."""

ROOT = Path(__file__).resolve().parents[3]

_ELSE = "…"
_TIMEOUT_S = 60.0
_PORT = r"(?<=\b127\.0\.0\.1[: ])\d{4,5}\b"
_ID = r"(?<![\w-])(?=[\w-]*[A-Z])(?=[\w-]*[0-9])[\w-]{22}(?![\w-])"
_NAME = re.compile(f"({_PORT}|{_ID})")
"""What is another at each run; the page has a name for it."""

_MAINS: dict[str, Callable[[Sequence[str]], int]] = {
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
_READY = ('{"event": "ready"', "listening on ")
_SERVERS = {
    "kafkaproto": ("kafkaproto.tools.inspect.kafkaproto_command", "--listen", "127.0.0.1:0"),
    "mock-controller": ("mockcontroller", "--listen", "127.0.0.1:0"),
    "mock-broker": ("mockcontroller.broker",),
    "real-kafka": (_REAL_KAFKA,),
}
"""Module, and options that go behind those of the page, and so count."""
_PROGRAMS = {"cp", "grep", "rm", "sed"}


@dataclass(frozen=True, slots=True)
class Step:
    """A command of the page, and the lines below it."""

    command: str
    shown: tuple[str, ...]

    @property
    def ports(self) -> set[str]:
        """Where the server listens that this starts, as the page has it; none for other commands."""
        return {*re.findall(_PORT, self.shown[0])} if self.starts_a_server else set()

    @property
    def starts_a_server(self) -> bool:
        return self.shown[:1] != () and self.shown[0].startswith(_READY)


def steps(block: str) -> Iterator[Step]:
    """All of a block, in order."""
    command, *lines = block.splitlines()
    assert command.startswith("$ "), command
    for line in [*lines, "$ "]:
        if line.startswith("$ "):
            first, *shown = command.split("\n")
            yield Step(first[2:], tuple(shown))
            command = line
        else:
            command += f"\n{line}"


@dataclass(frozen=True, slots=True)
class _Server:
    process: subprocess.Popen[str]
    ports: set[str]


class Session:
    """A folder, and the servers that run in it; a context manager that ends them."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._servers: list[_Server] = []
        self._jobs: dict[int, _Server] = {}
        self._code = 0
        self._named: dict[str, str] = {}

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for server in self._servers:
            with server.process:
                server.process.kill()

    def check(self, step: Step) -> None:
        """Run the command; AssertionError where it prints something else than the page has."""
        printed = self._run(step)
        if not self._same([_words(line) for line in step.shown], [_words(line) for line in printed.splitlines()]):
            shown = "\n".join(step.shown)
            raise AssertionError(f"$ {step.command}\non the page:\n{shown}\nprinted:\n{printed}")

    def _run(self, step: Step) -> str:
        words = shlex.split(_NAME.sub(lambda found: self._named.get(found[0], found[0]), step.command))
        if words[0] == "make":
            words = _recipe(words[1])
        if step.starts_a_server:
            return self._start(words, step.ports)
        match words:
            case [".", ".venv/bin/activate"]:
                return ""
            case ["kill", job]:
                return self._end(int(job.removeprefix("%")))
            case ["echo", "$?"]:
                return f"{self._code}\n"
            case ["real-kafka", *_]:
                # What Kafka's tools write there besides differs from release to release, so pages send it to a file.
                return self._output([sys.executable, "-m", _REAL_KAFKA, *words[1:]])
            case [program, *_] if program in _PROGRAMS:
                return self._output(words)
        return self._call(words)

    def _output(self, words: list[str]) -> str:
        if words[-1].startswith("2>"):
            words = words[:-1]
        return subprocess.run(words, cwd=self._folder, check=True, capture_output=True, text=True).stdout

    def _call(self, words: list[str]) -> str:
        printed = io.StringIO()
        with (
            contextlib.chdir(self._folder),
            mock.patch.dict(os.environ, PATH=PATH),
            contextlib.redirect_stdout(printed),
            contextlib.redirect_stderr(printed),
        ):
            try:
                self._code = _MAINS[words[0]](words[1:])
            except SystemExit as end:
                self._code = int(str(end.code))
        return printed.getvalue()

    def _start(self, words: list[str], ports: set[str]) -> str:
        taken = ports & self._named.keys()
        assert not taken, f"another server of the page listens on {taken}"
        in_background = words[-1] == "&"
        if in_background:
            words.pop()
        log = self._folder / (words.pop().removeprefix("2>") if words[-1].startswith("2>") else "terminal.log")
        module, *options = _SERVERS[words[0]]
        if "--broker-listen" in words:
            options += ["--broker-listen", "127.0.0.1:0"]
        with log.open("w") as errors:
            process = subprocess.Popen(
                [sys.executable, "-m", module, *words[1:], *options],
                cwd=self._folder, stdout=subprocess.PIPE, stderr=errors, text=True,
            )  # fmt: skip
        server = _Server(process, ports)
        self._servers.append(server)
        if in_background:
            self._jobs[max(self._jobs, default=0) + 1] = server
        assert process.stdout is not None
        return process.stdout.readline() or log.read_text("utf-8")

    def _end(self, job: int) -> str:
        server = self._jobs.pop(job)
        server.process.terminate()
        assert server.process.wait(_TIMEOUT_S) == 0
        self._named = {name: value for name, value in self._named.items() if name not in server.ports}
        return ""

    def _same(self, shown: list[str], printed: list[str]) -> bool:
        new: dict[str, str] = {}

        def named(name: str) -> str:
            if name in self._named:
                return re.escape(self._named[name])
            if name in new:
                return f"(?P={new[name]})"
            new[name] = f"name_{len(new)}"
            return f"(?P<{new[name]}>[\\w-]+)"

        def line(text: str) -> str:
            if text == _ELSE:
                return r"(?:.*\n)*"
            # Every second part is a name.
            parts = [named(one) if number % 2 else _text(one) for number, one in enumerate(_NAME.split(text))]
            return "".join(parts) + r"\n"

        found = re.fullmatch("".join(map(line, shown)), "".join(f"{one}\n" for one in printed))
        if found is None:
            return False
        self._named |= {name: found[group] for name, group in new.items()}
        return True


def _text(shown: str) -> str:
    return ".*".join(map(re.escape, shown.split(_ELSE)))


def _words(line: str) -> str:
    return " ".join(line.split())


def _recipe(target: str) -> list[str]:
    """The command that ``make`` would run for a target once everything is set up."""
    done = subprocess.run(
        ["make", "--no-print-directory", "--dry-run", target], cwd=ROOT, check=True, capture_output=True, text=True
    )
    words = shlex.split(done.stdout.splitlines()[-1].removeprefix("exec "))
    return [Path(words[0]).name, *words[1:]]
