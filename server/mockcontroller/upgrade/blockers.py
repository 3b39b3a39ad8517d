"""Finds everything that blocks a feature update: each node with its role, range and remedy, and each invalid config.

An UpdateFeatures response names only the first blocker. The mock's log, a dry run and ``explain-upgrade`` name all.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from itertools import islice
from typing import TYPE_CHECKING, Any

from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION, METADATA_VERSION
from mockcontroller.decisions.features.validation import Cause, FeatureContext, Rejection, Update, find_rejections
from mockcontroller.metadata.bootstrap import MIN_INSYNC_REPLICAS
from mockcontroller.metadata.image import Image
from mockcontroller.options.behaviour import Behaviour
from mockcontroller.upgrade import remedies
from mockcontroller.upgrade.advice import Action, Advice, Clause
from mockcontroller.upgrade.document import escape_markdown

if TYPE_CHECKING:
    from mockcontroller.decisions.configs.audit import Audit, Omission
    from mockcontroller.decisions.configs.findings import Finding
    from mockcontroller.decisions.configs.rules import ConfigRules
    from mockcontroller.options.configs import ConfigSettings
    from mockcontroller.state.node import NodeState


class Role(StrEnum):
    """A node's role in the cluster."""

    ACTIVE = "active controller"
    VOTER = "voter"
    GONE_VOTER = "voter that is gone"
    OBSERVER = "observer"
    STALE = "stale registration"
    NO_VOTER = "registration without a voter"
    """An observer, or a stale registration. The log alone does not show whether the process runs."""
    STATIC = "static-list id"
    BROKER = "broker"
    FENCED_BROKER = "fenced broker"


@dataclass(frozen=True, slots=True)
class UpgradeContext:
    """The inputs besides the image.

    * ``voters`` are the live voters.
    * ``behaviour`` is how API key 94 is handled.
    * ``is_connected`` returns whether a controller is running. It is ``None`` if that is unknown.
    * ``rules`` are those of configs. They are ``None`` if a change of metadata.version does not look at configs.
    * ``topic_names`` replace those of the image.
    """

    voters: frozenset[int]
    behaviour: Behaviour = field(default_factory=Behaviour)
    is_connected: Callable[[int], bool | None] | None = None
    rules: ConfigRules | None = None
    connection: remedies.Connection = field(default_factory=remedies.Connection)
    topic_names: Sequence[str] | None = None

    def is_running(self, controller_id: int) -> bool | None:
        return None if self.is_connected is None else self.is_connected(controller_id)

    def role_of(self, controller_id: int) -> Role:
        running = self.is_running(controller_id)
        if controller_id in self.voters:
            return Role.GONE_VOTER if running is False else Role.VOTER
        return Role.NO_VOTER if running is None else Role.OBSERVER if running else Role.STALE

    @classmethod
    def of(cls, node: NodeState) -> UpgradeContext:
        """What a running node knows of them."""
        voters = frozenset(voter.voter_id for voter in node.live_voters())
        return cls(voters, node.config.behaviour, node.is_connected, rules_if_checked(node.config.configs))


def rules_if_checked(settings: ConfigSettings) -> ConfigRules | None:
    """The rules that configs are checked by when metadata.version changes. ``None`` without validation."""
    if not settings.validation:
        return None
    # Imported only here, because most nodes have no validation, and need no definitions of configs.
    from mockcontroller.decisions.configs.rules import rules_of

    return rules_of(settings)


OBSTACLES_MAX = 1_000
"""The most rejections that a report names. A request may have thousands of features."""

_UPGRADE = "start it with a release that supports the level"
_UNLIST = "remove its id from controller.quorum.voters on every node and restart them"

CONFIG = "config"
"""The cause of an obstacle that the audit of configs found."""


@dataclass(frozen=True, slots=True)
class Blocker:
    """One thing that blocks ``update``: a rejection by feature validation, or a config that the audit found.

    ``role`` is ``None`` if the obstacle is not a node of the cluster. ``remedy`` is the ``advice`` as one line.
    """

    update: Update
    found: Rejection | Finding
    role: Role | None
    remedy: str
    advice: Advice | None = None

    @classmethod
    def of(cls, update: Update, found: Rejection | Finding, role: Role | None, advice: Advice | None) -> Blocker:
        return cls(update, found, role, "" if advice is None else str(advice), advice)

    @property
    def is_config(self) -> bool:
        """Whether the audit found it."""
        return not isinstance(self.found, Rejection)

    @property
    def node_id(self) -> int | None:
        """``None`` if the obstacle is a rule, or a config that belongs to no single node."""
        if isinstance(self.found, Rejection):
            return self.found.node_id if self.role is not None else None
        return self.found.broker_id

    @property
    def text(self) -> str:
        """A one-line description."""
        return _text([self])

    @property
    def in_the_way(self) -> object:
        """A node, which is the same one whatever features it lacks, or else a single rule or config."""
        if self.is_config or self.node_id is None:
            return self.update, self.found.reason
        return self.role, self.node_id

    @property
    def solution(self) -> object:
        """Equal for what the same remedy helps against, be it at one node or at several."""
        if not self.remedy or self.node_id is None:
            return self.in_the_way
        if self.advice is None:
            return self.update, self.role, self.remedy
        if isinstance(self.found, Rejection):
            return self.update, self.role, self.advice.action, self.advice.text
        return self.update, self.role, self.found.static or self.found.violation.config

    def as_json(self) -> dict[str, object]:
        found = self.found
        supported = found.supported if isinstance(found, Rejection) else None
        shown: dict[str, object] = {
            "feature": self.update.feature, "level": self.update.level,
            "cause": str(found.cause) if isinstance(found, Rejection) else CONFIG, "nodeId": self.node_id,
            "role": None if self.role is None else str(self.role),
            "supported": None if supported is None else {"min": supported[0], "max": supported[1]},
            "config": None if isinstance(found, Rejection) else found.as_json(),
            "reason": found.reason, "remedy": self.remedy or None,
        }  # fmt: skip
        return shown


@dataclass(frozen=True, slots=True)
class Report:
    """``obstacles`` are in the order of a controller's checks.

    ``skipped`` are the decommissioned controllers, and ``omissions`` the configs that could not be checked.
    """

    updates: tuple[Update, ...]
    obstacles: tuple[Blocker, ...]
    skipped: tuple[int, ...]
    omissions: tuple[Omission, ...] = ()

    @property
    def blocked(self) -> bool:
        return bool(self.obstacles)

    def texts(self) -> list[str]:
        """One description per group of blockers."""
        return [_text(alike) for alike in self.groups()]

    def groups(self) -> list[list[Blocker]]:
        """The blockers, grouped by remedy. Each node appears once, for metadata.version if it blocks that."""
        once: dict[object, Blocker] = {}
        for obstacle in sorted(self.obstacles, key=lambda it: (it.is_config, it.update.feature != METADATA_VERSION)):
            once.setdefault(obstacle.in_the_way, obstacle)
        together: dict[object, list[Blocker]] = {}
        for obstacle in once.values():
            together.setdefault(obstacle.solution, []).append(obstacle)
        return list(together.values())

    @property
    def or_more(self) -> str:
        """The suffix for the obstacle count if the list may be incomplete."""
        return "" if len(self.obstacles) < OBSTACLES_MAX else " or more"

    def lines(self) -> Iterator[str]:
        """A heading, then a line for each of the texts and of the notes."""
        texts = self.texts()
        yield self._heading(len(texts))
        for number, text in enumerate(texts, 1):
            yield f"obstacle {number} of {len(texts)}: {text}"
        yield from self._notes()

    def markdown(self) -> Iterator[str]:
        """The same as Markdown, with the obstacles as a numbered list."""
        texts = self.texts()
        yield f"**{escape_markdown(self._heading(len(texts)))}**"
        for lines in (
            [f"{number}. {escape_markdown(text)}" for number, text in enumerate(texts, 1)],
            [f"- {escape_markdown(note)}" for note in self._notes()],
        ):
            if lines:
                yield ""
                yield from lines

    def _heading(self, count: int) -> str:
        wanted = ", ".join(f"{update.feature}={update.level}" for update in self.updates)
        plural = "" if count == 1 and not self.or_more else "s"
        verdict = f"blocked by {count}{self.or_more} obstacle{plural}" if count else "not blocked"
        return f"update of {wanted}: {verdict}"

    def _notes(self) -> Iterator[str]:
        """Each controller that was skipped, and each broker that was not audited."""
        for controller_id in self.skipped:
            yield f"controller {controller_id} is decommissioned and was not asked"
        for omission in self.omissions:
            yield omission.text

    def as_json(self) -> dict[str, Any]:
        return {
            "blocked": self.blocked,
            "updates": [{"feature": update.feature, "level": update.level} for update in self.updates],
            "obstacles": [obstacle.as_json() for obstacle in self.obstacles],
            "skipped": [{"nodeId": controller_id, "reason": "decommissioned"} for controller_id in self.skipped],
            "notAudited": [omission.as_json() for omission in self.omissions],
        }


def _text(alike: Sequence[Blocker]) -> str:
    """One line for obstacles with the same remedy."""
    first = alike[0]
    text = first.update.refused("; ".join(obstacle.found.reason for obstacle in alike))
    node_ids = dict.fromkeys(blocker.node_id for blocker in alike)
    others = [str(node_id) for node_id in node_ids if node_id != first.node_id]
    if first.role is not None:
        text += f" [each: {first.role}]" if others else f" [{first.role}]"
    if first.remedy:
        text += f"; {first.remedy}"
    return f"{text}; the same for {', '.join(others)}" if others else text


def find_blockers(situation: FeatureContext, updates: Sequence[Update], around: UpgradeContext) -> Report:
    """Make the whole report. It has no obstacles if the updates can be made."""
    obstacles = []
    for rejection in islice(find_rejections(situation, updates), OBSTACLES_MAX):
        role = _role(situation, rejection, around)
        obstacles.append(Blocker.of(rejection.update, rejection, role, _advise(situation, rejection, role, around)))
    change, found = _audited(situation, updates, around)
    if change is None or found is None:
        return Report(tuple(updates), tuple(obstacles), situation.skipped())
    image = situation.image
    for finding in found.findings:
        role = _broker_role(image, finding.broker_id)
        obstacles.append(Blocker.of(change, finding, role, _advise_on_config(image, finding, around.connection)))
    return Report(tuple(updates), tuple(obstacles), situation.skipped(), found.omissions)


def _audited(
    situation: FeatureContext, updates: Sequence[Update], around: UpgradeContext
) -> tuple[Update | None, Audit | None]:
    """The change of metadata.version, if one is wanted, and the audit of configs for it."""
    if around.rules is None:
        return None, None
    from mockcontroller.decisions.configs.audit import audit, find_version_update

    change = find_version_update(situation, updates)
    return change, None if change is None else audit(situation.image, around.rules, change.level, around.topic_names)


def _role(situation: FeatureContext, rejection: Rejection, around: UpgradeContext) -> Role | None:
    node_id = rejection.node_id
    if node_id is None or rejection.cause is Cause.UNKNOWN_FEATURE:
        return None
    if rejection.cause is Cause.LOCAL:
        return Role.ACTIVE
    if rejection.cause is Cause.BROKER:
        return _broker_role(situation.image, node_id)
    if rejection.cause is Cause.NOT_REGISTERED:
        return Role.STATIC
    return around.role_of(node_id)


def _broker_role(image: Image, broker_id: int | None) -> Role | None:
    broker = None if broker_id is None else image.brokers.get(broker_id)
    if broker is None:
        return None
    return Role.FENCED_BROKER if broker.fenced else Role.BROKER


def _advise(
    features: FeatureContext, rejection: Rejection, role: Role | None, context: UpgradeContext
) -> Advice | None:
    """Choose the remedy for a rejection."""
    node_id, at = rejection.node_id, context.connection
    if role is None:
        if rejection.needs is None:
            return None
        return Advice.of("first, or with it", remedies.upgrade_feature(*rejection.needs, at))
    if role is Role.ACTIVE:
        return Advice.of("run a release that supports the level on the controllers", action=Action.UPGRADE_CONTROLLERS)
    if role in (Role.BROKER, Role.FENCED_BROKER):
        unregister = remedies.unregister_broker(node_id, at)
        return Advice.of(f"{_UPGRADE}, or if it is gone", unregister, action=Action.UPGRADE_OR_UNREGISTER)
    if role is Role.STATIC:
        text = f"start it, so that it registers, or {_UNLIST}"
        if node_id in features.image.registrations:
            text += "; it is decommissioned"
        return Advice.of(text, action=Action.START_OR_UNLIST)
    retire = remedies.retire(context.behaviour, features.level(METADATA_VERSION), node_id, at)
    if role is Role.OBSERVER:
        return Advice.of(f"{_UPGRADE}, or stop it and then", retire, action=Action.UPGRADE_OR_STOP)
    if role is Role.STALE:
        return Advice.of("", retire, action=Action.DECOMMISSION)
    if role is Role.NO_VOTER:
        clauses = Clause("if it is gone", retire), Clause(f"; if it runs, {_UPGRADE}")
        return Advice(clauses, Action.DECOMMISSION_IF_GONE)
    removal = Clause(f"{_UPGRADE}, or if it is gone: {_UNLIST}")
    if features.image.quorum.kraft_version > 0:
        removal = Clause(f"{_UPGRADE}, or if it is gone", remedies.remove_voter(features.image.quorum, node_id, at))
    return Advice((removal, Clause(", then", retire)), Action.UPGRADE_OR_REMOVE_VOTER)


def _advise_on_config(image: Image, finding: Finding, at: remedies.Connection) -> Advice:
    resource, config, broker_id = finding.resource, finding.violation.config, finding.broker_id
    if finding.static:
        text = f"change it in server.properties of broker {broker_id} and restart the broker, or if it is gone"
        return Advice.of(text, remedies.unregister_broker(broker_id, at))
    has_eligible_replicas = image.features.get(ELIGIBLE_LEADER_REPLICAS_VERSION)
    is_pinned = not resource.name and config == MIN_INSYNC_REPLICAS and has_eligible_replicas
    if is_pinned or config not in image.configs.get(resource, {}):
        # Neither a default can be deleted, nor the cluster-wide value while the feature is enabled.
        return Advice.of("", remedies.alter_configs(resource, {config: "VALUE"}, at))
    delete = remedies.alter_configs(resource, {config: None}, at)
    if broker_id is not None and broker_id not in image.brokers and broker_id not in image.registrations:
        # Configs outlive a registration, but can be altered only while the node is registered.
        return Advice.of(f"start a broker with the id {broker_id}, as no such node is registered, then", delete)
    return Advice.of("give it another value, or", delete)
