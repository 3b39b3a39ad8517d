"""Finds everything that blocks a feature update: each node with its role, range and remedy, and each invalid config.

An UpdateFeatures response names only the first blocker. The mock's log, a dry run and ``kafka-upgrade`` name all.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from itertools import islice
from typing import TYPE_CHECKING, Protocol

from kafkaproto.common.constants import MIN_INSYNC_REPLICAS
from kafkaproto.kraft.controller_rules.behaviour import Behaviour
from kafkaproto.kraft.controller_rules.features import Cause, FeatureContext, Rejection, Update, find_rejections
from kafkaproto.kraft.diagnosis import remedies
from kafkaproto.kraft.diagnosis.advice import Action, Advice, Clause
from kafkaproto.kraft.diagnosis.blocker_report import OBSTACLES_MAX, Blocker, Report, Role
from kafkaproto.kraft.diagnosis.config_advice import advise_config_change
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION, METADATA_VERSION

if TYPE_CHECKING:
    from kafkaproto.kraft.controller_rules.configs.audit import NotAudited
    from kafkaproto.kraft.controller_rules.configs.findings import Finding
    from kafkaproto.kraft.controller_rules.configs.rules import ConfigRules
    from kafkaproto.kraft.controller_rules.options import ValidationSettings
    from kafkaproto.kraft.diagnosis.config_deletion import FindStaticConfigs, Replacements
    from kafkaproto.kraft.metadata.quorum import Voter


_UPGRADE_NODE = "start it with a release that supports the level"
_REMOVE_FROM_LISTS = "remove its id from controller.quorum.voters on every node and restart them"


class _NodeSettings(Protocol):
    @property
    def behaviour(self) -> Behaviour: ...
    @property
    def configs(self) -> ValidationSettings: ...


class RunningNode(Protocol):
    """What a simulated controller knows besides its image."""

    @property
    def config(self) -> _NodeSettings: ...
    def live_voters(self) -> Sequence[Voter]: ...
    @property
    def is_connected(self) -> Callable[[int], bool] | None: ...


@dataclass(frozen=True, slots=True)
class UpgradeContext:
    """The inputs of `find_blockers` that the metadata image does not contain.

    * ``voters`` are the ids of the current voters.
    * ``behaviour`` says whether the leader deletes a controller's registration, or marks it as decommissioned.
    * ``is_connected`` returns whether a controller is running. It is ``None`` if that is unknown.
    * ``rules`` are the config validation rules. They are ``None`` if a metadata.version change does not audit configs.
    * ``connection`` has the options for the suggested command lines.
    * ``topic_names``, if set, replace the topic names of the image.
    * ``may_hold_only_copy`` returns whether a broker may have a partition's only complete copy. The mock does not set
      it, because scanning all partitions for one request would delay its other clients.
    * ``find_static_configs`` returns the static configs of a node whose registration lacks them.
    """

    voters: frozenset[int]
    behaviour: Behaviour = field(default_factory=Behaviour)
    is_connected: Callable[[int], bool | None] | None = None
    rules: ConfigRules | None = None
    connection: remedies.Connection = field(default_factory=remedies.Connection)
    topic_names: Sequence[str] | None = None
    may_hold_only_copy: Callable[[int], bool] | None = None
    find_static_configs: FindStaticConfigs | None = None

    def is_running(self, controller_id: int) -> bool | None:
        """Return whether the controller is running, or ``None`` if that is unknown."""
        return None if self.is_connected is None else self.is_connected(controller_id)

    def role_of(self, controller_id: int) -> Role:
        """Return a controller's role, according to whether it is a voter and whether it is running."""
        running = self.is_running(controller_id)
        if controller_id in self.voters:
            return Role.GONE_VOTER if running is False else Role.VOTER
        if running is None:
            return Role.NO_VOTER
        return Role.OBSERVER if running else Role.STALE

    @classmethod
    def of(cls, node: RunningNode) -> UpgradeContext:
        """Build the context from the state of a running node."""
        return cls(
            voters=frozenset(voter.voter_id for voter in node.live_voters()),
            behaviour=node.config.behaviour,
            is_connected=node.is_connected,
            rules=rules_if_checked(node.config.configs),
        )


def rules_if_checked(settings: ValidationSettings) -> ConfigRules | None:
    """Return the rules by which a metadata.version change audits configs, or ``None`` if validation is off."""
    if not settings.validation:
        return None
    # Imported here because most nodes run without validation, and so need not load the config definitions.
    from kafkaproto.kraft.controller_rules.configs.rules import rules_of

    return rules_of(settings)


def find_blockers(situation: FeatureContext, updates: Sequence[Update], around: UpgradeContext) -> Report:
    """Report everything that blocks the updates, each with its remedy.

    ``situation`` is the input of feature validation, and ``around`` has the inputs that the image lacks. The report has
    no obstacles if the updates can be made. Raises ``PatternTimeoutError``.
    """
    blockers = []
    for rejection in islice(find_rejections(situation, updates), OBSTACLES_MAX):
        role = _find_role(situation, rejection, around)
        advice = _advise_on_rejection(situation, rejection, role, around)
        blockers.append(Blocker.of(rejection.update, rejection, role, advice))

    config_blockers, omissions = _audit_configs(situation, updates, around)
    return Report(
        updates=tuple(updates),
        obstacles=(*blockers, *config_blockers),
        skipped=situation.skipped(),
        omissions=omissions,
    )


def _audit_configs(
    features: FeatureContext, updates: Sequence[Update], context: UpgradeContext
) -> tuple[list[Blocker], tuple[NotAudited, ...]]:
    """Return the configs that block a change of metadata.version, and the configs that could not be checked."""
    if context.rules is None:
        return [], ()
    # Imported here for the same reason as in `rules_if_checked`.
    from kafkaproto.kraft.controller_rules.configs.audit import audit, find_version_update
    from kafkaproto.kraft.diagnosis.config_deletion import Replacements

    version_update = find_version_update(features, updates)
    if version_update is None:
        return [], ()

    image = features.image
    result = audit(image, context.rules, version_update.level, context.topic_names)
    replacements = Replacements(image, context.rules, version_update.level, context.find_static_configs)
    blockers = []
    for finding in result.findings:
        role = _find_broker_role(image, finding.broker_id)
        advice = _advise_on_config(image, finding, replacements, context)
        blockers.append(Blocker.of(version_update, finding, role, advice))
    return blockers, result.omissions


def _find_role(features: FeatureContext, rejection: Rejection, context: UpgradeContext) -> Role | None:
    """Return the role of the node that causes the rejection, or ``None`` if no node causes it."""
    node_id = rejection.node_id
    if node_id is None or rejection.cause is Cause.UNKNOWN_FEATURE:
        return None
    if rejection.cause is Cause.LOCAL:
        return Role.ACTIVE
    if rejection.cause is Cause.BROKER:
        return _find_broker_role(features.image, node_id)
    if rejection.cause is Cause.NOT_REGISTERED:
        return Role.STATIC
    return context.role_of(node_id)


def _find_broker_role(image: Image, broker_id: int | None) -> Role | None:
    broker = None if broker_id is None else image.brokers.get(broker_id)
    if broker is None:
        return None
    return Role.FENCED_BROKER if broker.fenced else Role.BROKER


def _advise_on_rejection(
    features: FeatureContext, rejection: Rejection, role: Role | None, context: UpgradeContext
) -> Advice | None:
    """Choose the remedy for a rejection, or return ``None`` if there is no remedy."""
    node_id = rejection.node_id
    if role is None:
        if rejection.needs is None:
            return None
        feature, level = rejection.needs
        return Advice.of("first, or with it", remedies.upgrade_feature(feature, level, context.connection))

    if role is Role.ACTIVE:
        return Advice.of("run a release that supports the level on the controllers", action=Action.UPGRADE_CONTROLLERS)

    if role in (Role.BROKER, Role.FENCED_BROKER):
        advice = _advise_on_broker(node_id, _UPGRADE_NODE, context)
        return advice._replace(action=Action.UPGRADE_OR_UNREGISTER)

    if role is Role.STATIC:
        text = f"start it, so that it registers, or {_REMOVE_FROM_LISTS}"
        if node_id in features.image.registrations:
            text += "; it is decommissioned"
        return Advice.of(text, action=Action.START_OR_UNLIST)

    if rejection.cause is Cause.UNREGISTERED_VOTER:
        remove_command = remedies.remove_voter(features.image.quorum, node_id, context.connection)
        return Advice.of("start it, so that it registers, or if it is gone", remove_command)

    return _advise_on_registered_controller(features, node_id, role, context)


def _advise_on_broker(broker_id: int | None, repair: str, context: UpgradeContext) -> Advice:
    """Advise the ``repair`` of a broker, or else its removal."""
    assert broker_id is not None
    may_hold_only_copy = context.may_hold_only_copy is not None and context.may_hold_only_copy(broker_id)
    return advise_unregistering(
        f"{repair}, or if it is gone", broker_id, context.connection, may_hold_only_copy=may_hold_only_copy
    )


def advise_unregistering(
    text: str, broker_id: int, connection: remedies.Connection, *, may_hold_only_copy: bool
) -> Advice:
    """Build the advice to unregister a broker, in which ``text`` introduces the command.

    If data may be at stake, a precondition replaces the command, because scripts run the commands of a report.
    """
    if may_hold_only_copy:
        precondition = "first verify that another running broker has a complete copy of each of its partitions"
        return Advice.of(f"{text}: {precondition}, and only then unregister it")
    return Advice.of(text, remedies.unregister_broker(broker_id, connection))


def _advise_on_registered_controller(
    features: FeatureContext, node_id: int | None, role: Role, context: UpgradeContext
) -> Advice:
    """Choose the remedy for a controller whose registration does not support the level."""
    retire_command = remedies.retire(context.behaviour, features.level(METADATA_VERSION), node_id, context.connection)
    if role is Role.OBSERVER:
        return Advice.of(f"{_UPGRADE_NODE}, or stop it and then", retire_command, action=Action.UPGRADE_OR_STOP)
    if role is Role.STALE:
        return Advice.of("", retire_command, action=Action.DECOMMISSION)
    if role is Role.NO_VOTER:
        clauses = (Clause("if it is gone", retire_command), Clause(f"; if it runs, {_UPGRADE_NODE}"))
        return Advice(clauses, Action.DECOMMISSION_IF_GONE)

    # A voter has to leave the quorum before its registration is retired.
    quorum = features.image.quorum
    if quorum.kraft_version > 0:
        remove_command = remedies.remove_voter(quorum, node_id, context.connection)
        removal = Clause(f"{_UPGRADE_NODE}, or if it is gone", remove_command)
    else:
        removal = Clause(f"{_UPGRADE_NODE}, or if it is gone: {_REMOVE_FROM_LISTS}")
    return Advice((removal, Clause(", then", retire_command)), Action.UPGRADE_OR_REMOVE_VOTER)


def _advise_on_config(image: Image, finding: Finding, replacements: Replacements, context: UpgradeContext) -> Advice:
    """Choose the remedy for an invalid config."""
    broker_id = finding.broker_id
    if finding.static:
        repair = f"change it in server.properties of broker {broker_id} and restart the broker"
        return _advise_on_broker(broker_id, repair, context)

    resource = finding.resource
    config_name = finding.violation.config
    is_cluster_wide_min_isr = not resource.name and config_name == MIN_INSYNC_REPLICAS
    is_elr_enabled = bool(image.features.get(ELIGIBLE_LEADER_REPLICAS_VERSION))
    is_required_by_elr = is_cluster_wide_min_isr and is_elr_enabled
    is_default = config_name not in image.configs.get(resource, {})
    replacement = None if is_required_by_elr or is_default else replacements.find(finding)

    text = "give it another value"
    if replacement is not None:
        text += f", or delete it, after which {replacement}"
    if broker_id is not None and not _is_registered(image, broker_id):
        # Configs outlive a registration, but can be altered only while the node is registered.
        text = f"start a broker with the id {broker_id}, as no such node is registered, then {text}"
    change = {config_name: "VALUE" if replacement is None else None}
    return advise_config_change(text, resource, change, context.connection)


def _is_registered(image: Image, node_id: int) -> bool:
    """Return whether a broker or a controller is registered with this id."""
    return node_id in image.brokers or node_id in image.registrations
