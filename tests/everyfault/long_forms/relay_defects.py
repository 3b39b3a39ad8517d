"""The defects of ``programs/delivery/switchable_relay.py``, each with a default case that finds it."""

from __future__ import annotations

import sys
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from everyfault.cases.outcomes import Outcome
from everyfault.cases.risks import RiskCode
from tests.support.clients.installation import DRIVERS_DIRECTORY

SPEEDS = ("fast", "slow")
_PROGRAM = DRIVERS_DIRECTORY / "delivery" / "switchable_relay.py"


class Mode(NamedTuple):
    """A way to run the relay, and the options of ``every_fault`` that judge it."""

    name: str
    options: Mapping[str, Any]
    is_transactional: bool = False

    def as_service(self) -> Mode:
        """Return this mode for a relay that runs until it is stopped."""
        options = {**self.options, "service": True, "invent_records": True}
        return self._replace(name=f"{self.name}-service", options=options)

    def with_two_instances(self) -> Mode:
        """Return this mode for a service of which two processes run."""
        return self._replace(name=f"{self.name}-pair", options={**self.options, "instances": 2})

    def build_command(self, *, switch: str | None = None, speed: str = "fast") -> list[str]:
        """Return the command with its placeholders. Without a ``switch``, the relay is correct."""
        command = [sys.executable, str(_PROGRAM), "{bootstrap_server}", "{input_topic}", "{output_topic}", "{group}"]
        command.append(f"--speed={speed}")
        if self.is_transactional:
            command.append("--transactional")
        if self.options.get("service"):
            command.append("--service")
        if "instances" in self.options:
            command += ["--instance={instance}", "--work-dir={work_dir}"]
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


def name_case(situation: str) -> str:
    """Return the name of a situation's case, for an input of 20 records."""
    return f"{situation}@Input#11"


class SituationDefect(NamedTuple):
    """A value of the relay's ``--defect`` that no fault at a request finds, and the verdict on it."""

    switch: str
    mode: Mode
    situation: str
    outcome: Outcome = Outcome.LOST
    risk: RiskCode | None = None
    """The risk that reports it, if its case is right."""
    other_situations: Sequence[str] = ()
    """Those that may find it too."""

    @property
    def case(self) -> str:
        """The default case that finds it."""
        return name_case(self.situation)


STALL_TIMEOUT_S = 15
"""A short ``--timeout``, since each run of a stalled service waits for it twice."""
_SERVICE = PLAIN.as_service()
_STALLING_SERVICE = _SERVICE._replace(options={**_SERVICE.options, "timeout": STALL_TIMEOUT_S})

SITUATION_DEFECTS = (
    SituationDefect("skip-at-resume", _SERVICE, "resume"),
    SituationDefect("reset-to-end", _STALLING_SERVICE, "expired-offset"),
    SituationDefect("consecutive-offsets", _STALLING_SERVICE, "gaps", Outcome.HUNG),
    SituationDefect("skip-failed-batch", _SERVICE, "bad-record"),
    SituationDefect("uncommitted-start", _SERVICE, "no-offset", risk=RiskCode.LATEST),
    # auto.offset.reset applies to a missing offset and to an expired one alike.
    SituationDefect(
        "start-at-latest", _SERVICE, "no-offset", risk=RiskCode.LATEST, other_situations=["expired-offset"]
    ),
)
INSTANCE_DEFECTS = (
    SituationDefect("shared-cleanup", _SERVICE.with_two_instances(), "handover", other_situations=["group-churn"]),
    # The rebalance after a crash can also reach the remaining instance while it has queued records.
    SituationDefect(
        "commit-at-revocation", _SERVICE.with_two_instances(), "handover", other_situations=["takeover", "group-churn"]
    ),
    SituationDefect("permanent-claims", _SERVICE.with_two_instances(), "takeover"),
)
