"""The steps of an upgrade plan."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum

from mockcontroller.decisions.features.validation import Update
from mockcontroller.upgrade.blockers import Blocker
from mockcontroller.upgrade.document import Item, Section


class Phase(StrEnum):
    PREPARE = "prepare"
    RESTART = "restart"
    STALE_NODES = "stale-nodes"
    FINALIZE = "finalize"
    CLEANUP = "cleanup"


@dataclass(frozen=True, slots=True)
class Restart:
    """One node's restart. Without ``release`` it keeps its binaries.

    ``properties`` are the changes to its server.properties, where ``None`` removes a line. ``drop_voters`` are the ids
    to remove from its ``controller.quorum.voters``.
    """

    node_id: int
    release: str | None = None
    properties: Mapping[str, str | None] = field(default_factory=dict)
    drop_voters: tuple[int, ...] = ()

    def as_json(self) -> dict[str, object]:
        return {
            "nodeId": self.node_id, "release": self.release, "properties": dict(self.properties),
            "dropVoters": list(self.drop_voters),
        }  # fmt: skip


@dataclass(frozen=True, slots=True)
class Step:
    """A command, or manual work if ``command`` is empty. ``obstacles`` still block it after the earlier steps.

    ``updates`` are the levels that it finalizes. ``update`` is the first of them, and ``before`` that feature's level
    until then. ``has_way_back`` is whether the step can be undone.
    """

    command: str
    about: str
    update: Update | None = None
    before: int | None = None
    obstacles: tuple[Blocker, ...] = ()
    has_way_back: bool = True
    phase: Phase = Phase.PREPARE
    updates: tuple[Update, ...] = ()
    restarts: tuple[Restart, ...] = ()
    effects: tuple[str, ...] = ()

    def as_json(self) -> dict[str, object]:
        update = self.update
        return {
            "phase": str(self.phase), "command": self.command or None, "about": self.about or None,
            "feature": None if update is None else update.feature, "from": self.before,
            "to": None if update is None else update.level,
            "updates": [{"feature": each.feature, "level": each.level} for each in self.updates],
            "restarts": [restart.as_json() for restart in self.restarts], "done": not self.obstacles,
            "effects": list(self.effects),
            "wayBack": self.has_way_back, "obstacles": [blocker.as_json() for blocker in self.obstacles],
        }  # fmt: skip


def format_steps(steps: Sequence[Step]) -> Section:
    """The steps as a section of a report."""
    items = []
    for step in steps:
        text = step.about if step.has_way_back else f"IRREVERSIBLE: {step.about}"
        if step.obstacles:
            text += f" STILL BLOCKED: {'; '.join(dict.fromkeys(blocker.found.reason for blocker in step.obstacles))}."
        items.append(Item(text, [step.command] if step.command else [], step.effects))
    return Section("Steps", items or [Item("There is no step to take.")], numbered=bool(items))
