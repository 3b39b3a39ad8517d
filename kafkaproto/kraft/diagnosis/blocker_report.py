"""The report of what blocks a feature update, as text, Markdown or JSON.

Reports and their JSON call a `Blocker` an obstacle.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import TYPE_CHECKING, Any

from kafkaproto.kraft.controller_rules.features import Rejection, Update
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaproto.protocol.releases import METADATA_VERSION

if TYPE_CHECKING:
    from kafkaproto.kraft.controller_rules.configs.audit import NotAudited
    from kafkaproto.kraft.controller_rules.configs.findings import Finding


OBSTACLES_MAX = 1_000
"""The maximum number of rejections in a report. A request may have thousands of features."""

CONFIG = "config"
"""The ``cause`` in the JSON of a blocker that the config audit found."""


class Role(StrEnum):
    """A node's role in the cluster."""

    ACTIVE = "active controller"
    VOTER = "voter"
    GONE_VOTER = "voter that is gone"
    OBSERVER = "observer"
    STALE = "stale registration"
    """A registered controller that is neither a voter nor running."""
    NO_VOTER = "registration without a voter"
    """An observer, or a stale registration. The log alone does not show whether the process runs."""
    STATIC = "static-list id"
    """An id in ``controller.quorum.voters`` whose registration is missing or decommissioned."""
    BROKER = "broker"
    FENCED_BROKER = "fenced broker"


@dataclass(frozen=True, slots=True)
class Blocker:
    """A single reason why ``update`` is blocked.

    ``found`` is the rejection by feature validation, or the invalid config that the audit found. ``role`` is ``None``
    if the blocker is not a node of the cluster. ``remedy`` is the ``advice`` as one line.
    """

    update: Update
    found: Rejection | Finding
    role: Role | None
    remedy: str
    advice: Advice | None = None

    @classmethod
    def of(cls, update: Update, found: Rejection | Finding, role: Role | None, advice: Advice | None) -> Blocker:
        """Build a blocker whose ``remedy`` is derived from the advice."""
        remedy = "" if advice is None else str(advice)
        return cls(update=update, found=found, role=role, remedy=remedy, advice=advice)

    @property
    def is_config(self) -> bool:
        """Whether the blocker is an invalid config rather than a rejection."""
        return not isinstance(self.found, Rejection)

    @property
    def node_id(self) -> int | None:
        """The id of the blocking node, or ``None`` for a rule or for a config that belongs to no single node."""
        if isinstance(self.found, Rejection):
            return self.found.node_id if self.role is not None else None
        return self.found.broker_id

    @property
    def text(self) -> str:
        """A one-line description."""
        return _describe_group([self])

    @property
    def in_the_way(self) -> Hashable:
        """A key that identifies the blocking node, rule or config.

        All blockers of one node have the same key, whichever features the node lacks.
        """
        if self.is_config or self.node_id is None:
            return self.update, self.found.reason
        return self.role, self.node_id

    @property
    def solution(self) -> Hashable:
        """A key that is equal for blockers with the same remedy, even if they concern different nodes."""
        if not self.remedy or self.node_id is None:
            return self.in_the_way
        if self.advice is None:
            return self.update, self.role, self.remedy
        if isinstance(self.found, Rejection):
            return self.update, self.role, self.advice.action, self.advice.text
        if self.found.static:
            # The remedies for static configs differ only in whether they offer to unregister the broker.
            return self.update, self.role, bool(self.advice.commands)
        # The command for a dynamic config names that config, and the text names the value after a deletion.
        return self.update, self.role, self.found.violation.config, self.advice.text

    def as_json(self) -> dict[str, object]:
        """Return the blocker as a JSON object."""
        supported = None
        config = None
        if isinstance(self.found, Rejection):
            cause = str(self.found.cause)
            if self.found.supported is not None:
                lowest, highest = self.found.supported
                supported = {"min": lowest, "max": highest}
        else:
            cause = CONFIG
            config = self.found.as_json()

        role = None if self.role is None else str(self.role)
        return {
            "feature": self.update.feature,
            "level": self.update.level,
            "cause": cause,
            "nodeId": self.node_id,
            "role": role,
            "supported": supported,
            "config": config,
            "reason": self.found.reason,
            "remedy": self.remedy or None,
        }


@dataclass(frozen=True, slots=True)
class Report:
    """Everything that blocks a set of feature updates.

    ``obstacles`` are in the order of a controller's checks. ``skipped`` has the ids of the decommissioned controllers,
    and ``omissions`` the configs that could not be checked.
    """

    updates: tuple[Update, ...]
    obstacles: tuple[Blocker, ...]
    skipped: tuple[int, ...]
    omissions: tuple[NotAudited, ...] = ()

    @property
    def blocked(self) -> bool:
        """Whether there is any obstacle."""
        return bool(self.obstacles)

    def texts(self) -> list[str]:
        """Return one description for each group of blockers."""
        return [_describe_group(group) for group in self.groups()]

    def groups(self) -> list[list[Blocker]]:
        """Group the blockers by remedy.

        A node appears once for each role. If it blocks several features, its metadata.version blocker is kept.
        """
        unique_blockers: dict[Hashable, Blocker] = {}
        for blocker in sorted(self.obstacles, key=_rank_blocker):
            unique_blockers.setdefault(blocker.in_the_way, blocker)

        blockers_by_remedy: dict[Hashable, list[Blocker]] = {}
        for blocker in unique_blockers.values():
            blockers_by_remedy.setdefault(blocker.solution, []).append(blocker)
        return list(blockers_by_remedy.values())

    @property
    def or_more(self) -> str:
        """The suffix for the obstacle count if the list may be incomplete."""
        return "" if len(self.obstacles) < OBSTACLES_MAX else " or more"

    def lines(self) -> Iterator[str]:
        """Yield the report as text: a heading, a line for each group of blockers, and the notes."""
        texts = self.texts()
        yield self._format_heading(len(texts))
        for number, text in enumerate(texts, start=1):
            yield f"obstacle {number} of {len(texts)}: {text}"
        yield from self._iter_notes()

    def _format_heading(self, group_count: int) -> str:
        levels = ", ".join(f"{update.feature}={update.level}" for update in self.updates)
        if not group_count:
            return f"update of {levels}: not blocked"
        noun = "obstacle" if group_count == 1 and not self.or_more else "obstacles"
        return f"update of {levels}: blocked by {group_count}{self.or_more} {noun}"

    def _iter_notes(self) -> Iterator[str]:
        """Yield a line for each controller that was skipped and for each broker that was not audited."""
        for controller_id in self.skipped:
            yield f"controller {controller_id} is decommissioned and was not asked"
        for omission in self.omissions:
            yield omission.text

    def as_json(self) -> dict[str, Any]:
        """Return the report as a JSON object, in which the obstacles are not grouped."""
        return {
            "blocked": self.blocked,
            "updates": [{"feature": update.feature, "level": update.level} for update in self.updates],
            "obstacles": [obstacle.as_json() for obstacle in self.obstacles],
            "skipped": [{"nodeId": controller_id, "reason": "decommissioned"} for controller_id in self.skipped],
            "notAudited": [omission.as_json() for omission in self.omissions],
        }


def _rank_blocker(blocker: Blocker) -> tuple[bool, bool]:
    """Return a sort key that puts rejections before configs, and metadata.version before other features."""
    return blocker.is_config, blocker.update.feature != METADATA_VERSION


def _describe_group(group: Sequence[Blocker]) -> str:
    """Describe blockers that have the same remedy in one line."""
    first = group[0]
    reasons = "; ".join(blocker.found.reason for blocker in group)
    node_ids = dict.fromkeys(blocker.node_id for blocker in group)
    other_ids = [str(node_id) for node_id in node_ids if node_id != first.node_id]

    text = first.update.format_rejection(reasons)
    if first.role is not None:
        text += f" [each: {first.role}]" if other_ids else f" [{first.role}]"
    if first.remedy:
        text += f"; {first.remedy}"
    if other_ids:
        text += f"; the same for {', '.join(other_ids)}"
    return text
