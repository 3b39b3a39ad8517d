"""Exercises a real broker with the Java clients of a Kafka release, and collects the warnings that a node logs.

``Clients.java`` defines the clients' commands.
"""

from __future__ import annotations

import re
import subprocess
import tempfile
from pathlib import Path
from types import TracebackType
from typing import IO, Self

from mockcontroller.real_kafka.process import RealNode
from mockcontroller.real_kafka.tools import KafkaTools

PROGRAM = Path(__file__).with_name("java") / "Clients.java"


class BrokerClients:
    """One process with an admin client, producers and consumers. A context manager."""

    # Both exist only inside the ``with`` block.
    _errors: IO[str]
    _process: subprocess.Popen[str]

    def __init__(self, version: str, bootstrap: str) -> None:
        self._command = KafkaTools(version).command(str(PROGRAM), bootstrap, log_level="error")

    def __enter__(self) -> Self:
        self._errors = tempfile.TemporaryFile("w+", encoding="utf-8")
        self._process = subprocess.Popen(
            self._command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self._errors, text=True
        )
        return self

    def run(self, *command: object) -> list[str]:
        """Run one command and return the values that it read. Raises ``AssertionError`` if the command fails."""
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        self._process.stdin.write(" ".join(map(str, command)) + "\n")
        self._process.stdin.flush()
        output = self._process.stdout.readline().split()
        if output[:1] != ["done"]:
            self._errors.seek(0)
            raise AssertionError(f"{command}: {self._errors.read()}")
        return output[1:]

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._process.kill()
        self._process.communicate()
        self._errors.close()


def use_broker(clients: BrokerClients, broker_id: int, *, share: bool) -> None:
    """Exercise a topic, a producer, a transaction, a consumer and, with ``share``, a share group."""
    topic = "t"
    clients.run("create", topic, broker_id)
    clients.run("produce", topic, "plain")
    # This command first aborts a transaction with the value "aborted".
    clients.run("transact", topic, "committed")
    committed_values = ["plain", "committed"]
    assert clients.run("consume", topic, len(committed_values)) == committed_values
    if share:
        # By default, share groups also read aborted records.
        all_values = ["plain", "aborted", "committed"]
        assert clients.run("share", topic, len(all_values)) == all_values


def collect_log_warnings(node: RealNode) -> set[str]:
    """Return the warnings and errors in a node's log, without numbers and bracketed text, which vary between runs.

    TOPIC_ALREADY_EXISTS is ignored, because the race also occurs with real controllers: a client uses a new topic
    before the broker has its metadata, so the broker tries to create it again.
    """
    warnings = set()
    for line in node.complaints():
        if "TOPIC_ALREADY_EXISTS" not in line:
            _prefix, text = re.split(r"(?= WARN | ERROR )", line, maxsplit=1)
            stable_text = re.sub(r"\[[^]]*\]|\d+", "", text)
            message, _, _details = stable_text.partition("(")
            warnings.add(message.strip())
    return warnings
