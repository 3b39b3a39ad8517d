"""What the checks after one restart have verified, and what they could not."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import Enum


class Limit(Enum):
    """What no run can verify: its name in an ending's one line on those, and the reason of its gaps.

    State files have the reason's words, so `find_limit` must still recognize any that a release has written.
    """

    HIDDEN_VALUES = ("hidden values", "Kafka hides them")
    CHAINS = ("TLS chains", "its clients have their own trust stores")
    CREDENTIALS = ("other credentials", "the run has only its own")
    GROUP_LOADING = ("state loading", "Kafka shows a failure only from 4.0 on")
    TRANSACTION_LOADING = ("state loading", "Kafka does not show a failure")
    CONTROLLER_VOLUMES = ("controller disks", "a controller shows neither its free space nor each loss of its log")

    def __init__(self, label: str, reason: str) -> None:
        self.label = label
        self.reason = reason


def find_limit(gap: str) -> Limit | None:
    """Return the limit that a gap is due to, if any. State files have only the text of a gap."""
    return next((limit for limit in Limit if gap.endswith(f": {limit.reason}")), None)


@dataclass
class Coverage:
    """The subjects of one node's checks. They name no node, so that an ending can group equal gaps."""

    verified: list[str] = field(default_factory=list)
    gaps: list[str] = field(default_factory=list)
    lasting_gaps: list[str] = field(default_factory=list)
    """Those of ``gaps`` that a further restart cannot close, since it is compared only with this process."""

    def add(self, subject: str) -> None:
        """Note a subject that has passed."""
        if subject not in self.verified:
            self.verified.append(subject)

    def withdraw(self, subject: str) -> None:
        """Take back a pass, since a later comparison of the subject has a gap."""
        if subject in self.verified:
            self.verified.remove(subject)

    def add_gap(self, subject: str, reason: str, *, is_lasting: bool = False) -> None:
        """Note a subject that stops nothing, since it could not be checked or had its defect before."""
        gap = f"{subject}: {reason.rstrip('.')}"
        if gap not in self.gaps:
            self.gaps.append(gap)
            if is_lasting:
                self.lasting_gaps.append(gap)

    def describe(self) -> str:
        """Return a sentence on what has passed."""
        return f"Verified: {'; '.join(self.verified)}."
