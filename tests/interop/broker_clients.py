"""Kafka's own clients of a release, at the brokers that a test runs: ``Clients.java`` says what they can do."""

from __future__ import annotations

import re
import subprocess
import tempfile
from pathlib import Path
from types import TracebackType
from typing import Self

from mockcontroller.real_kafka.process import RealNode
from mockcontroller.real_kafka.tools import KafkaTools

PROGRAM = Path(__file__).with_name("Clients.java")


class BrokerClients:
    """One process with an admin client, producers and consumers. A context manager."""

    def __init__(self, version: str, bootstrap: str) -> None:
        self._command = KafkaTools(version).command(str(PROGRAM), bootstrap, log_level="error")

    def __enter__(self) -> Self:
        self._errors = tempfile.TemporaryFile("w+", encoding="utf-8")
        self._process = subprocess.Popen(
            self._command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self._errors, text=True
        )
        return self

    def ask(self, *words: object) -> list[str]:
        """Have one thing done, and return what was read. ``AssertionError`` with the program's error if it fails."""
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        self._process.stdin.write(" ".join(map(str, words)) + "\n")
        self._process.stdin.flush()
        answer = self._process.stdout.readline().split()
        if answer[:1] != ["done"]:
            self._errors.seek(0)
            raise AssertionError(f"{words}: {self._errors.read()}")
        return answer[1:]

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._process.kill()
        self._process.communicate()
        self._errors.close()


def use_broker(clients: BrokerClients, broker_id: int, *, share: bool) -> None:
    """A topic, a producer, a transaction, a consumer and, where the release has them, a share group."""
    clients.ask("create", "t", broker_id)
    clients.ask("produce", "t", "plain")
    clients.ask("transact", "t", "committed")
    assert clients.ask("consume", "t", 2) == ["plain", "committed"]
    if share:
        # Such groups read what was aborted too, unless they are told otherwise.
        assert clients.ask("share", "t", 3) == ["plain", "aborted", "committed"]


def kinds_of_complaints(node: RealNode) -> set[str]:
    """The warnings and errors in a node's log without what differs from run to run: numbers, and what is in brackets.

    Left out is a race that brokers lose at real controllers too: a client uses a new topic before the broker has read
    of it, so the broker asks for that topic once more.
    """
    found = set()
    for line in node.complaints():
        if "TOPIC_ALREADY_EXISTS" not in line:
            text = re.split(r"(?= WARN | ERROR )", line, maxsplit=1)[1]
            found.add(re.sub(r"\[[^]]*\]|\d+", "", text).partition("(")[0].strip())
    return found
