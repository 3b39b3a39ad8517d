"""Lets the binaries of one Kafka release validate configs and metadata records, in a Java process that is no node.

Requests go to its standard input, so no secret is in a file or an argument. Each begins with a letter:

* ``N`` and ``T``: a length and a JSON object with the configs of a node or a topic
* ``B``: a length and a JSON object with the ``directory`` of a ``bootstrap.checkpoint``
* ``R``: a record's position, a length and its value. It has no response.
* ``E``: the end of the records

A response is a line with a JSON list of rejections. The first line of all has the release.
"""

from __future__ import annotations

import json
import os
import struct
import subprocess
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple, Self

from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from kafkaproto.kraft.binaries.java import find_java, java_environment

_PROGRAM = Path(__file__).with_name("InputValidator.java")

_NODE_CONFIGS = b"N"
_TOPIC_CONFIGS = b"T"
_BOOTSTRAP = b"B"
_RECORD = b"R"
_END_OF_RECORDS = b"E"

_CONFIGS_HEADER = struct.Struct(">ci")
"""The request's letter, and the int32 length of its JSON."""
_RECORD_HEADER = struct.Struct(">cqi")
"""The request's letter, the record's int64 position, and the int32 length of its value."""
_RESPONSE_PREFIXES = (b'{"', b"[{", b"[]")
"""How a line of JSON begins. A bracket alone would also match the JVM's log lines."""


class Rejection(NamedTuple):
    """Kafka's reason for rejecting a part of the input."""

    subject: str | int | None
    """A config's name, a record's position, or ``None`` for the input as a whole."""
    reason: str
    missing_plugin: bool = False
    """Whether only a class is missing that is not Kafka's own, and that the node may have."""


class InputValidator:
    """The running Java process. Calls block, and raise ``KafkaUnavailable`` if Java is missing or fails."""

    def __init__(self, jars: Sequence[Path]) -> None:
        command = [
            str(find_java()),
            "-XX:+UseSerialGC",
            "-XX:MaxRAMPercentage=50",
            # Kafka resolves the voters' host names while it parses them.
            f"-Djdk.net.hosts.file={os.devnull}",
            "-Duser.language=en",
            "-cp",
            os.pathsep.join(map(str, jars)),
            str(_PROGRAM),
        ]
        self._process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=java_environment()
        )
        try:
            greeting = self._read_response()
        except BaseException:
            self.close()
            raise
        self.release: str = greeting["release"]
        """The release of the latest metadata.version, such as ``4.2``. A vendor may number the jars differently."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def close(self) -> None:
        """Kill the process."""
        self._process.kill()
        # Leaving this block closes the pipes, and waits for the process.
        with suppress(OSError), self._process:
            pass

    def validate_node(self, configs: Mapping[str, str]) -> list[Rejection]:
        """Return a rejection for each invalid node config, or else for the first contradiction between values."""
        return self._validate_configs(_NODE_CONFIGS, configs)

    def validate_topic(self, configs: Mapping[str, str]) -> list[Rejection]:
        """Return the rejections of a topic's configs."""
        return self._validate_configs(_TOPIC_CONFIGS, configs)

    def read_bootstrap(self, directory: Path) -> list[Rejection]:
        """Read the ``bootstrap.checkpoint`` in a log directory. Returns its rejection, if there is one."""
        return self._validate_configs(_BOOTSTRAP, {"directory": str(directory)})

    def replay(self, records: Iterable[tuple[int, bytes]]) -> list[Rejection]:
        """Replay records, each a position and a value. Returns the first rejection, if there is one."""
        for position, value in records:
            self._write(_RECORD_HEADER.pack(_RECORD, position, len(value)) + value)
        return self._request(_END_OF_RECORDS)

    def _validate_configs(self, kind: bytes, configs: Mapping[str, str]) -> list[Rejection]:
        body = json.dumps(dict(configs)).encode()
        return self._request(_CONFIGS_HEADER.pack(kind, len(body)) + body)

    def _request(self, request: bytes) -> list[Rejection]:
        self._write(request, flush=True)
        return [Rejection(entry["subject"], entry["reason"], entry["missingPlugin"]) for entry in self._read_response()]

    def _write(self, data: bytes, *, flush: bool = False) -> None:
        assert self._process.stdin is not None
        try:
            self._process.stdin.write(data)
            if flush:
                self._process.stdin.flush()
        except OSError:
            raise self._explain_exit(lines=[]) from None

    def _read_response(self) -> Any:
        """Return the next line of JSON. Other lines are the JVM's own output."""
        assert self._process.stdout is not None
        other_lines = []
        for line in self._process.stdout:
            if line.startswith(_RESPONSE_PREFIXES):
                return json.loads(line)
            other_lines.append(line.decode(errors="replace").strip())
        raise self._explain_exit(other_lines)

    def _explain_exit(self, lines: Sequence[str]) -> KafkaUnavailable:
        """Build the error for an early exit. Java prints only until the program starts, so ``lines`` has no input."""
        if any("jdk.compiler" in line for line in lines):
            return KafkaUnavailable("java", "this is a runtime without a compiler; set JAVA_HOME to a JDK")
        errors = [line.partition("error: ")[2] for line in lines if "error: " in line]
        if errors:
            return KafkaUnavailable("kafka", f"the jars are incomplete, or older than 3.7: {errors[0]}")
        detail = lines[0] if lines else "it may have run out of memory"
        return KafkaUnavailable("java", f"exited with {self._process.wait()}: {detail}")
