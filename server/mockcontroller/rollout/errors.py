"""The exceptions of a run."""

from __future__ import annotations

from collections.abc import Collection, Iterable

from kafkaproto.errors import KafkaProtoError

RESUME = "run the same command again"
REPAIR = f"Repair the cause, and {RESUME}."
UNSUPPORTED_PLATFORM = "apply needs the file locks and process groups of Linux or macOS"


class RolloutError(KafkaProtoError):
    """An option or the state file is invalid, or another run is active. The message names the option or the file."""


class StepError(Exception):
    """A run cannot go on. It becomes the run's last event, and never reaches the caller."""

    def __init__(
        self,
        message: str,
        seen: Iterable[str] = (),
        *,
        node_id: int | None = None,
        remedy: str = REPAIR,
        accept: Iterable[str] = (),
    ) -> None:
        super().__init__(message)
        self.seen = list(seen)
        self.node_id = node_id
        self.remedy = remedy
        self.accept = list(accept)
        """The values of ``--accept`` with which a run would go on."""


class RefusalError(StepError):
    """A run does not begin."""

    def __init__(self, reasons: Iterable[str], accept: Collection[str] = ()) -> None:
        remedy = "Remove the causes, or accept them with these options:" if accept else ""
        super().__init__("The run cannot begin.", reasons, remedy=remedy, accept=accept)
