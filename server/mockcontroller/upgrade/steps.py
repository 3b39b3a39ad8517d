"""The steps of a plan, as data."""

from __future__ import annotations

import uuid
from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import NamedTuple

from kafkaproto.uuids import uuid_to_text
from mockcontroller.decisions.features.validation import Update
from mockcontroller.upgrade.blockers import Blocker
from mockcontroller.upgrade.findings import Finding, Outage, Severity, list_topics_json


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
    minimum_version: str | None = None
    """The lowest suitable patch release of ``release``."""
    ok_to_stop: str | None = None
    """The command to run before stopping the node. ``None`` if it is down."""
    awaits_snapshot: bool = False
    """Whether the plan goes on only once the node has written a new metadata snapshot."""

    @property
    def changes_node(self) -> bool:
        return bool(self.release or self.properties or self.drop_voters)

    def as_json(self) -> dict[str, object]:
        return {
            "nodeId": self.node_id,
            "release": self.release,
            "minimumVersion": self.minimum_version,
            "properties": dict(self.properties),
            "dropVoters": list(self.drop_voters),
            "okToStop": self.ok_to_stop,
            "waitForSnapshot": self.awaits_snapshot,
        }


class VoterRepair(NamedTuple):
    """Replaces the voter of an old directory by the node that runs with a new one."""

    node_id: int
    old_directory_id: uuid.UUID
    new_directory_id: uuid.UUID

    def as_json(self) -> dict[str, object]:
        return {
            "nodeId": self.node_id,
            "oldDirectoryId": uuid_to_text(self.old_directory_id),
            "newDirectoryId": uuid_to_text(self.new_directory_id),
        }


class Reassignment(NamedTuple):
    """Moves every replica of the ``sources`` to any of the ``targets`` that has none of that partition."""

    sources: tuple[int, ...]
    targets: tuple[int, ...]
    topics: tuple[str, ...]

    def as_json(self) -> dict[str, object]:
        return {"from": list(self.sources), "to": list(self.targets), **list_topics_json(self.topics)}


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
    repair: VoterRepair | None = None
    reassignment: Reassignment | None = None
    instructions: tuple[str, ...] = ()
    """Command lines that help with manual work, and that a script should not run unattended."""
    findings: tuple[Finding, ...] = ()
    """What the invariants report during and after the step."""
    needs_decision: bool = False
    """Whether the plan cannot go on until the operator has resolved something."""
    pause_s: int = 0
    """How long to wait after it, for something that no request shows."""
    dry_run: str | None = None
    """A command that changes nothing, to repeat until it succeeds before ``command`` is run."""

    @property
    def kind(self) -> str:
        if self.command:
            return "command"
        if self.restarts:
            return "restart"
        if self.repair is not None:
            return "repair-voter"
        return "operator" if self.reassignment is None else "reassign"

    @property
    def is_safe(self) -> bool | None:
        """Whether the invariants hold, apart from unavoidable outages. ``None`` if some were not checked."""
        if self.obstacles or any(finding.is_violation for finding in self.findings):
            return False
        if any(finding.severity is Severity.NOT_CHECKED for finding in self.findings):
            return None
        return True

    @property
    def outages(self) -> list[Outage]:
        return [finding.outage for finding in self.findings if finding.outage is not None]

    def as_json(self) -> dict[str, object]:
        update = self.update
        return {
            "phase": str(self.phase),
            "kind": self.kind,
            "command": self.command or None,
            "dryRun": self.dry_run,
            "about": self.about or None,
            "feature": None if update is None else update.feature,
            "from": self.before,
            "to": None if update is None else update.level,
            "updates": [{"feature": each.feature, "level": each.level} for each in self.updates],
            "restarts": [restart.as_json() for restart in self.restarts],
            "repair": None if self.repair is None else self.repair.as_json(),
            "reassignment": None if self.reassignment is None else self.reassignment.as_json(),
            "instructions": list(self.instructions),
            "pauseSeconds": self.pause_s,
            "done": not self.obstacles and not self.needs_decision,
            "safe": self.is_safe,
            "outages": [outage.as_json() for outage in self.outages],
            "effects": list(self.effects),
            "wayBack": self.has_way_back,
            "obstacles": [blocker.as_json() for blocker in self.obstacles],
        }
