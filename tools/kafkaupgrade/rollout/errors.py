"""The exceptions of a run."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence

from kafkaproto.errors import KafkaProtoError
from kafkaupgrade.text.document import Item
from kafkaupgrade.text.phrases import format_all_nodes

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
        preparation: Item | None = None,
        remedy: str = REPAIR,
        condition: str = "To go on nevertheless",
        accept: Iterable[str] = (),
        options: Sequence[str] = (),
        suspect_ids: Iterable[int] = (),
        advises_stop: bool = False,
        is_urgent: bool = False,
    ) -> None:
        super().__init__(message)
        self.seen = list(seen)
        self.node_id = node_id
        self.preparation = preparation
        """What the operator must do before the ``remedy``, with its own command."""
        self.remedy = remedy
        """The repair after which the same command goes on, if there is one."""
        self.remedy_flag: str | None = None
        """A flag that the command needs even after the repair."""
        self.condition = condition
        """When to go on with ``accept`` and ``options`` instead. It begins a sentence."""
        self.options = options
        self.accept = list(accept)
        """The values of ``--accept`` with which a run would go on."""
        self.suspect_ids = list(suspect_ids)
        """The nodes to look at, if those may be others than ``node_id``."""
        self.advises_stop = advises_stop
        """Whether the advice stops or restarts ``node_id`` without a gate, so that an ending must name the cost."""
        self.is_urgent = is_urgent
        """Whether records may be deleted until the operator follows the advice."""
        self.others: list[StepError] = []
        """The further failures of the same batch."""

    def offer_removal(self, node_ids: Sequence[int]) -> None:
        """Offer to go on without these nodes, which may have left for good."""
        self.condition = f"To declare {format_all_nodes(node_ids)} permanently gone"
        self.options = ["--gone", ",".join(map(str, node_ids)), "--replan"]

    @property
    def blamed_ids(self) -> list[int]:
        """The suspects, or else the node of the failure."""
        return self.suspect_ids or ([] if self.node_id is None else [self.node_id])


def merge_failures(failures: Sequence[StepError]) -> StepError:
    """Add the other failures of a batch and their reasons to the first, and return that."""
    # A failure of the whole cluster reaches each node's check.
    first, *others = {(str(failure), *failure.seen): failure for failure in failures}.values()
    if not others:
        return first
    first.suspect_ids = list(dict.fromkeys(node_id for failure in (first, *others) for node_id in failure.blamed_ids))
    for failure in others:
        first.seen.append(" ".join([str(failure), *failure.seen]))
        first.others += [failure, *failure.others]
    failed_ids = {failure.node_id for failure in others if failure.node_id is not None}
    if other_ids := sorted(node_id for node_id in failed_ids if node_id != first.node_id):
        first.args = (f"{first} Also failed: {format_all_nodes(other_ids)}.",)
    return first


class PauseError(Exception):
    """A run has reached the ``limit`` of ``--max-nodes`` or ``--max-time``. It becomes the run's last event."""

    def __init__(self, limit: str) -> None:
        super().__init__(limit)
        self.limit = limit


class CommandError(StepError):
    """COMMAND or the restart function has failed. ``last_lines`` end its output."""

    def __init__(self, node_id: int, reason: str, last_lines: Sequence[str] = ()) -> None:
        remedy = f"{REPAIR} That repeats the restart, unless the node shows the new release by then."
        super().__init__(f"The restart of node {node_id} failed.", [reason], node_id=node_id, remedy=remedy)
        self.last_lines = last_lines


class LaunchError(StepError):
    """COMMAND could not be started, so it has changed nothing."""


class SplitError(StepError):
    """The sources show several quorums, so the ending must advise neither a restart nor a rollback."""

    def __init__(self, reasons: Iterable[str]) -> None:
        super().__init__("The run cannot go on.", reasons, remedy=f"Once one quorum remains, {RESUME}.")


class RefusalError(StepError):
    """A run does not begin."""

    def __init__(self, reasons: Iterable[str], accept: Collection[str] = (), options: Sequence[str] = ()) -> None:
        super().__init__(
            "The run cannot begin.",
            reasons,
            remedy=f"Remove the causes, and {RESUME}." if accept else "",
            condition="To accept them instead" if accept else "To confirm that",
            accept=accept,
            options=options,
        )
