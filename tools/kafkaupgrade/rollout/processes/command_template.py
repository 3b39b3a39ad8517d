"""A command line of the operator with placeholders, which runs for one node without a shell."""

from __future__ import annotations

import errno
import json
import os
import re
import shutil
import sys
import tempfile
from collections.abc import Sequence
from dataclasses import dataclass
from difflib import get_close_matches
from typing import IO

import trio

from kafkaupgrade.facts.run_options import COMMAND_PLACEHOLDERS
from kafkaupgrade.planning.steps import Restart
from kafkaupgrade.rollout.command_line import OMITTED_ARGUMENTS
from kafkaupgrade.rollout.errors import UNSUPPORTED_PLATFORM, RolloutError

KEEP = "keep"
_SYNONYMS = {"id": "node_id", "broker_id": "node_id", "version": "release"}
_PLACEHOLDER_PATTERN = re.compile(r"(?<!\$)\{([\w-]+)\}")
"""A word in braces, unless it is a shell's variable."""
_AFTER_PROGRAM = re.compile(r"(?<=[\s=]).+", re.DOTALL)
"""The arguments of a command that was quoted as a whole, or the value of an assignment. Either may be a secret."""


@dataclass(frozen=True)
class NodeRestart:
    """The request to stop, change and start one node, which may be down already."""

    node_id: int
    host: str | None
    """``None`` if no host is known to lead to this node alone."""
    roles: str
    """As in ``process.roles``."""
    release: str
    """The version to install, such as ``4.4.0``, or ``keep``."""
    planned: Restart
    """The entry of the plan, with the ``properties`` to change and the ``drop_voters``."""

    def as_json(self) -> dict[str, object]:
        """Return the object that COMMAND gets on stdin."""
        return {**self.planned.as_json(), "host": self.host, "roles": self.roles}


class CommandTemplate:
    """Raises ``RolloutError`` if a placeholder is misspelled or the program is missing. Errors begin with ``label``."""

    def __init__(self, arguments: Sequence[str], label: str) -> None:
        self._arguments = arguments
        self._label = label
        if OMITTED_ARGUMENTS in arguments:
            raise RolloutError(f"{label}: replace {OMITTED_ARGUMENTS} with the arguments, which apply does not print")
        self.has_arguments = len(arguments) > 1
        names = [name for argument in arguments for name in _PLACEHOLDER_PATTERN.findall(argument)]
        self._used_placeholders = [name for name in COMMAND_PLACEHOLDERS if name in names]
        self.uses_host = "host" in names
        self._uses_roles = "roles" in names
        for name in names:
            # Other words in braces may belong to a script.
            similar = get_close_matches(_SYNONYMS.get(name, name.lower()), COMMAND_PLACEHOLDERS, n=1, cutoff=0.65)
            if similar and name not in COMMAND_PLACEHOLDERS:
                raise RolloutError(f"{label}: unknown placeholder {{{name}}} (did you mean {{{similar[0]}}}?)")
        if not _PLACEHOLDER_PATTERN.search(arguments[0]):
            self._require_program(arguments[0])

    def can_expand(self, node: NodeRestart) -> bool:
        """Return whether the value of each placeholder is known."""
        return (node.host is not None or not self.uses_host) and (bool(node.roles) or not self._uses_roles)

    def list_values(self, node: NodeRestart) -> dict[str, str]:
        """Return the node's value for each placeholder that the arguments have."""
        return {name: str(getattr(node, name)) for name in self._used_placeholders}

    def expand(self, node: NodeRestart) -> list[str]:
        """Return the arguments with the node's values."""
        values = self.list_values(node)

        def substitute(placeholder: re.Match[str]) -> str:
            return values.get(placeholder[1], placeholder[0])

        return [_PLACEHOLDER_PATTERN.sub(substitute, argument) for argument in self._arguments]

    def list_arguments(self, node: NodeRestart) -> list[str]:
        """Return the result of `expand`. Raises ``RolloutError`` if its program cannot be found."""
        arguments = self.expand(node)
        self._require_program(arguments[0])
        return arguments

    async def start(self, node: NodeRestart, output: IO[bytes], descriptors: Sequence[int] = ()) -> trio.Process:
        """Start the program, which inherits these descriptors. Raises ``OSError`` or ``RolloutError``."""
        if sys.platform == "win32":
            # The lock of the run has rejected Windows, which mypy cannot know.
            raise RolloutError(UNSUPPORTED_PLATFORM)
        # With pipes in place of files, the program would die half-way if this process or its reader did.
        with tempfile.TemporaryFile(buffering=0) as request:
            data = f"{json.dumps(node.as_json())}\n".encode()
            if request.write(data) < len(data):
                raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC), tempfile.gettempdir())
            request.seek(0)
            # Its own session keeps the terminal's Ctrl-C away from it.
            return await trio.lowlevel.open_process(
                self.list_arguments(node),
                stdin=request,
                stdout=output,
                stderr=output,
                # The process's own environment may have the client's krb5.conf, which must not affect SSH.
                env=dict(os.environ),
                pass_fds=descriptors,
                start_new_session=True,
            )

    def _require_program(self, program: str) -> None:
        if shutil.which(program) is None:
            name = _AFTER_PROGRAM.sub("...", program)
            raise RolloutError(
                f"{self._label}: {name!r} is not an executable program; no shell interprets {self._label}"
            )


def has_placeholder(argument: str) -> bool:
    """Return whether a run fills a value into this argument."""
    return any(name in COMMAND_PLACEHOLDERS for name in _PLACEHOLDER_PATTERN.findall(argument))


def describe_exit(subject: str, exit_code: int) -> str:
    """Return a sentence on a program that has failed."""
    return f"{subject} was ended by signal {-exit_code}." if exit_code < 0 else f"{subject} exited with {exit_code}."
