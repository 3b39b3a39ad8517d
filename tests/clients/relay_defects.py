"""The defects of ``programs/delivery/switchable_relay.py``, each with a default case that finds it."""

from __future__ import annotations

import sys
from collections.abc import Mapping
from typing import Any, NamedTuple

from mockcontroller.failure_points.cases.outcomes import Outcome
from tests.clients.installation import DRIVERS_DIRECTORY

SPEEDS = ("fast", "slow")
_PROGRAM = DRIVERS_DIRECTORY / "delivery" / "switchable_relay.py"


class Mode(NamedTuple):
    """A way to run the relay, and the options of ``every_fault`` that judge it."""

    name: str
    options: Mapping[str, Any]
    is_transactional: bool = False

    def as_service(self) -> Mode:
        """Return this mode for a relay that runs until it is stopped."""
        return self._replace(name=f"{self.name}-service", options={**self.options, "service": True})

    def build_command(self, *, switch: str | None = None, speed: str = "fast") -> list[str]:
        """Return the command with its placeholders. Without a ``switch``, the relay is correct."""
        command = [sys.executable, str(_PROGRAM), "{bootstrap_server}", "{input_topic}", "{output_topic}", "{group}"]
        command.append(f"--speed={speed}")
        if self.is_transactional:
            command.append("--transactional")
        if self.options.get("service"):
            command.append("--service")
        if switch is not None:
            command.append(f"--defect={switch}")
        return command


PLAIN = Mode("plain", {})
ORDERED = Mode("ordered", {"keys": 4, "ordered": True})
IDEMPOTENT = Mode("idempotent", {"exactly_once": True})
"""Even the correct relay passes this only in the cases that its producer overcomes by a retry."""
TRANSACTIONAL = Mode("transactional", {"exactly_once": True}, is_transactional=True)
MODES = (PLAIN, ORDERED, IDEMPOTENT, TRANSACTIONAL)


class Defect(NamedTuple):
    """A value of the relay's ``--defect``, and the verdict on it."""

    switch: str
    mode: Mode
    case: str
    outcome: Outcome


DEFECTS = (
    Defect("commit-first", PLAIN, "crash=before@Produce#1", Outcome.LOST),
    # At the slow speed, writes follow the first commit, as in a correct relay.
    Defect("auto-commit", PLAIN, "crash=before@Produce#1", Outcome.LOST),
    Defect("hidden-auto-commit", PLAIN, "crash=before@Produce#1", Outcome.LOST),
    # The relay gives up its last write and commits, so it can exit with 0 before the crash.
    Defect("unchecked-flush", PLAIN, "crash=before@Produce#20", Outcome.LOST),
    # The client overcomes every other error by itself.
    Defect("ignored-errors", PLAIN, "rejected-write@Produce#1", Outcome.LOST),
    # The relay handles the failure of any earlier write.
    Defect("unchecked-last-write", PLAIN, "rejected-write@Produce#20", Outcome.LOST),
    # No record is lost or duplicated.
    Defect("retry-at-end", ORDERED, "drop=before@Produce#1", Outcome.REORDERED),
    Defect("no-acks", PLAIN, "drop=before@Produce#1", Outcome.LOST),
    Defect("no-idempotence", IDEMPOTENT, "drop=after@Produce#1", Outcome.DUPLICATED),
    # A restart or a rebalance would reset the position.
    Defect("abort-without-rewind", TRANSACTIONAL, "error=GROUP_AUTHORIZATION_FAILED@TxnOffsetCommit#1", Outcome.LOST),
    # The transaction commits, and the group then rejects the offsets.
    Defect("offsets-outside-transaction", TRANSACTIONAL, "rebalance@Produce#1", Outcome.DUPLICATED),
)
