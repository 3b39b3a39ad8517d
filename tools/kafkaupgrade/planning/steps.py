"""The steps of a plan, as data."""

from __future__ import annotations

import uuid
from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import NamedTuple

from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.kraft.controller_rules.features import Update
from kafkaproto.kraft.diagnosis.blocker_report import Blocker
from kafkaproto.kraft.diagnosis.remedies import list_arguments
from kafkaproto.kraft.metadata.configs import Resource
from kafkaupgrade.checks.findings import Finding, Outage, Severity, list_topics_json
from kafkaupgrade.text.document import Detail


class Phase(StrEnum):
    """The part of an upgrade that a step belongs to."""

    PREPARE = "prepare"
    RESTART = "restart"
    STALE_NODES = "stale-nodes"
    FINALIZE = "finalize"
    CLEANUP = "cleanup"


@dataclass(frozen=True, slots=True)
class Restart:
    """The restart of one node.

    ``release`` is the release to install, or ``None`` to keep the binaries. ``properties`` are the changes to the
    node's server.properties, where ``None`` removes a line. ``drop_voters`` are the ids to remove from its
    ``controller.quorum.voters``.
    """

    node_id: int
    release: str | None = None
    properties: Mapping[str, str | None] = field(default_factory=dict)
    drop_voters: tuple[int, ...] = ()
    minimum_version: str | None = None
    """The lowest suitable patch release of ``release``."""
    ok_to_stop: str | None = None
    """The command to run before stopping the node, or ``None`` if the node is down."""
    awaits_snapshot: bool = False
    """Whether the plan continues only once the node has written a new metadata snapshot."""
    health: str | None = None
    """The command that must pass after the node has started."""
    recommended_version: str | None = None
    """The last patch release of ``release`` that this project has run."""
    reason: str = field(default="", compare=False)
    """Sentences on why the plan has this restart."""

    @property
    def changes_node(self) -> bool:
        """Whether the restart changes the node's binaries or configs."""
        return bool(self.release or self.properties or self.drop_voters)

    def as_json(self) -> dict[str, object]:
        """Return the restart as a JSON object."""
        return {
            "nodeId": self.node_id,
            "release": self.release,
            "minimumVersion": self.minimum_version,
            "recommendedVersion": self.recommended_version,
            "properties": dict(self.properties),
            "dropVoters": list(self.drop_voters),
            **_describe_command("okToStop", self.ok_to_stop),
            **_describe_command("health", self.health),
            "waitForSnapshot": self.awaits_snapshot,
        }


class Batch(NamedTuple):
    """Two or more brokers that restart at once, and the commands that replace the gates of their restarts."""

    node_ids: tuple[int, ...]
    ok_to_stop: str | None = None
    health: str | None = None

    def as_json(self) -> dict[str, object]:
        """Return the batch as a JSON object."""
        return {
            "nodeIds": list(self.node_ids),
            **_describe_command("okToStop", self.ok_to_stop),
            **_describe_command("health", self.health),
        }


class VoterRepair(NamedTuple):
    """The replacement of a voter's old directory by the new directory that its node runs with."""

    node_id: int
    old_directory_id: uuid.UUID
    new_directory_id: uuid.UUID

    def as_json(self) -> dict[str, object]:
        """Return the repair as a JSON object."""
        return {
            "nodeId": self.node_id,
            "oldDirectoryId": uuid_to_text(self.old_directory_id),
            "newDirectoryId": uuid_to_text(self.new_directory_id),
        }


class Reassignment(NamedTuple):
    """The move of every replica on the brokers ``sources`` to one of the ``targets`` that lacks that partition."""

    sources: tuple[int, ...]
    targets: tuple[int, ...]
    topics: tuple[str, ...]

    def as_json(self) -> dict[str, object]:
        """Return the reassignment as a JSON object."""
        return {"from": list(self.sources), "to": list(self.targets), **list_topics_json(self.topics)}


class ConfigChange(NamedTuple):
    """The same change to the dynamic configs of resources of one type. A value of ``None`` deletes the config."""

    resources: tuple[Resource, ...]
    values: Mapping[str, str | None]


class RemovalKind(StrEnum):
    """The ways in which a step removes a node."""

    REMOVE_VOTER = "remove-voter"
    UNREGISTER_BROKER = "unregister-broker"
    DECOMMISSION_CONTROLLER = "decommission-controller"
    UNREGISTER_CONTROLLER = "unregister-controller"


class Removal(NamedTuple):
    """The removal of a node from the voter set or from the registrations."""

    kind: RemovalKind
    node_id: int


@dataclass(frozen=True, slots=True)
class Step:
    """One step of a plan: a command to run, or manual work."""

    command: str
    """The command line, which is empty for manual work."""
    about: str
    """The whole text for the operator, with a line for each paragraph and for each setting."""
    update: Update | None = None
    """The first of ``updates``."""
    before: int | None = None
    """The level that the feature of ``update`` has before this step."""
    obstacles: tuple[Blocker, ...] = ()
    """The blockers that remain after the earlier steps."""
    has_way_back: bool = True
    """Whether the step can be undone."""
    phase: Phase = Phase.PREPARE
    updates: tuple[Update, ...] = ()
    """The feature levels that the step finalizes."""
    restarts: tuple[Restart, ...] = ()
    """The nodes to start or restart, in order."""
    effects: tuple[str, ...] = ()
    """One line for each of ``updates``, which says what the update changes."""
    repair: VoterRepair | None = None
    """The voter to add again with its new directory, if the step repairs a voter."""
    reassignment: Reassignment | None = None
    """The replicas to move, if the step is a reassignment."""
    instructions: tuple[str, ...] = ()
    """Command lines that help with manual work, and that a script should not run unattended."""
    findings: tuple[Finding, ...] = ()
    """The findings of the invariants during and after the step."""
    needs_decision: bool = False
    """Whether the plan cannot continue until the operator has resolved a finding."""
    pause_s: int = 0
    """The seconds to wait after the step, for a condition that no request can show."""
    dry_run: str | None = None
    """A command that changes nothing, to be repeated until it succeeds before ``command`` is run."""
    health: str | None = None
    """The command that must pass before the step, if the step ends the chance to roll back."""
    details: tuple[Detail, ...] = ()
    """The further paragraphs of the description, such as the settings to change."""
    config_change: ConfigChange | None = None
    """The dynamic configs that the step changes."""
    open_question: str = ""
    """What the operator must settle before the step, although the plan can continue past it."""
    is_managed: bool = False
    """Whether Strimzi or ``apply`` carries the step out. Only its details then have commands for a reader."""
    headline: str = ""
    """The first paragraph, if ``about`` has more than that."""
    removal: Removal | None = None
    """The node that the command removes."""
    reason: str = field(default="", compare=False)
    """A sentence on why the plan has this step, unless ``about`` or its restarts say that."""
    batches: tuple[Batch, ...] = ()
    """The consecutive ``restarts`` that are expected to happen at once."""

    def __post_init__(self) -> None:
        # Programs show only ``about``, so it must also have the edits and cautions that a report lays out separately.
        if self.headline or self.open_question or self.details:
            object.__setattr__(self, "headline", self.headline or self.about)
            paragraphs = [self.headline, self.open_question, *map(str, self.details)]
            object.__setattr__(self, "about", "\n".join(filter(None, paragraphs)))

    @property
    def kind(self) -> str:
        """The type of the step, as the JSON report names it."""
        if self.command:
            return "command"
        if self.restarts:
            return "restart"
        if self.repair is not None:
            return "repair-voter"
        if self.reassignment is not None:
            return "reassign"
        return "operator"

    @property
    def is_safe(self) -> bool | None:
        """Whether the invariants hold apart from unavoidable outages, or ``None`` if some were not checked."""
        if self.obstacles or any(finding.is_violation for finding in self.findings):
            return False
        if any(finding.severity is Severity.NOT_CHECKED for finding in self.findings):
            return None
        return True

    def find_batch(self, node_id: int) -> Batch | None:
        """Return the batch of this node, unless it goes alone."""
        return next((batch for batch in self.batches if node_id in batch.node_ids), None)

    @property
    def outages(self) -> list[Outage]:
        """The outages that the step's findings report."""
        return [finding.outage for finding in self.findings if finding.outage is not None]

    def as_json(self) -> dict[str, object]:
        """Return the step as a JSON object, in which ``done`` says whether it can succeed after the earlier steps."""
        can_succeed = not self.obstacles and not self.needs_decision
        feature = None if self.update is None else self.update.feature
        target_level = None if self.update is None else self.update.level
        repair = None if self.repair is None else self.repair.as_json()
        reassignment = None if self.reassignment is None else self.reassignment.as_json()
        return {
            "phase": str(self.phase),
            "kind": self.kind,
            **_describe_command("command", self.command or None),
            **_describe_command("health", self.health),
            **_describe_command("dryRun", self.dry_run),
            "about": self.about or None,
            "feature": feature,
            "from": self.before,
            "to": target_level,
            "updates": [{"feature": update.feature, "level": update.level} for update in self.updates],
            "restarts": [restart.as_json() for restart in self.restarts],
            "batches": [batch.as_json() for batch in self.batches],
            "repair": repair,
            "reassignment": reassignment,
            "instructions": list(self.instructions),
            "instructionsArgs": list(map(list_arguments, self.instructions)),
            "pauseSeconds": self.pause_s,
            "done": can_succeed,
            "safe": self.is_safe,
            "outages": [outage.as_json() for outage in self.outages],
            "effects": list(self.effects),
            "wayBack": self.has_way_back,
            "obstacles": [blocker.as_json() for blocker in self.obstacles],
        }


def _describe_command(key: str, command: str | None) -> dict[str, object]:
    """Return the JSON fields of a command: its line for a shell, and its argument list."""
    return {key: command, f"{key}Args": None if command is None else list_arguments(command)}
