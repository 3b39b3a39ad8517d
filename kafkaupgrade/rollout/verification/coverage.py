"""What the checks after one restart have verified, and what they could not."""

from __future__ import annotations

from dataclasses import dataclass, field


@dataclass
class Coverage:
    """The subjects of one node's checks. They name no node, so that an ending can group equal gaps."""

    verified: list[str] = field(default_factory=list)
    gaps: list[str] = field(default_factory=list)

    def add(self, subject: str) -> None:
        """Note a subject that has passed."""
        if subject not in self.verified:
            self.verified.append(subject)

    def add_gap(self, subject: str, reason: str) -> None:
        """Note a subject that stops nothing, since it could not be checked or had its defect before."""
        gap = f"{subject}: {reason.rstrip('.')}"
        if gap not in self.gaps:
            self.gaps.append(gap)

    def describe(self) -> str:
        """Return a sentence on what has passed."""
        return f"Verified: {'; '.join(self.verified)}."
