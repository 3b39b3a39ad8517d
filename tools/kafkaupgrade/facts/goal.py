"""The operator's goal: the target release, the options of the plan, and the nodes that are declared gone."""

from __future__ import annotations

from collections.abc import Mapping
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field
from functools import cached_property
from typing import TYPE_CHECKING

from kafkaproto.errors import KafkaProtoError
from kafkaproto.kraft.controller_rules.features import Update
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION, RELEASES, known_metadata_versions
from kafkaproto.tools.kafka.feature_levels import metadata_version, upgrade_levels
from kafkaproto.tools.runner import ToolError

if TYPE_CHECKING:
    from kafkaproto.kraft.controller_rules.configs.rules import ConfigRules
    from kafkaupgrade.facts.client_evidence import ClientEvidence


class GoalError(KafkaProtoError):
    """The goal is invalid, or does not fit the cluster. The message names the option."""


@dataclass(frozen=True, kw_only=True)
class Goal:
    """The target of a check or plan. Raises ``GoalError`` for an invalid ``release_version``."""

    release_version: str | None = None
    """The target, as for Kafka's ``upgrade --release-version``. If ``None``, the cluster is checked as it is."""
    gone: AbstractSet[int] = frozenset()
    """The ids of the nodes that are permanently gone. A plan removes no other voter or broker."""
    dynamic_quorum: bool = False
    """Whether to convert a static quorum to a dynamic quorum."""
    downgrade: bool = False
    """Whether to plan the command for a lower ``release_version``."""
    config_rules: ConfigRules | None = None
    """The constraints that config validation applies when metadata.version changes."""
    predicts_kafka: bool = False
    """Whether the verdict only predicts that ``upgrade --release-version`` succeeds now and every node survives it."""
    restart_all: bool = False
    """Whether each node restarts even if the target does not need that, as for a patch release or a certificate."""
    restarted: AbstractSet[int] = frozenset()
    """The nodes that the rollout has restarted, so that ``restart_all`` no longer applies to them."""
    client_evidence: ClientEvidence | None = None
    """The clients that the target will reject, as `read_client_evidence` has found them."""
    batch_size: int = 1
    """How many brokers may restart at once, if they share no partition."""
    largest_batches: Mapping[str | None, int] = field(default_factory=dict, compare=False)
    """The most brokers that have restarted at once so far, by the release that they got, if any."""
    is_for_apply: bool = False
    """Whether ``apply`` carries out the plan, with the admin client instead of the printed commands."""

    def __post_init__(self) -> None:
        # The sets are copied, so that a later change to the caller's sets does not change the goal.
        object.__setattr__(self, "gone", frozenset(self.gone))
        object.__setattr__(self, "restarted", frozenset(self.restarted))
        if type(self.batch_size) is not int or self.batch_size < 1:
            raise GoalError(f"batch_size: expected a positive integer, not {self.batch_size!r}")
        if self.release_version is not None:
            _validate_version(self.release_version)
        if self.client_evidence is not None and self.client_evidence.release != self.release:
            raise GoalError(f"client_evidence: it was read for Kafka {self.client_evidence.release}, not the target")

    def demands_restart(self, node_id: int) -> bool:
        """Return whether ``restart_all`` still applies to the node."""
        return self.restart_all and node_id not in self.restarted

    @cached_property
    def updates(self) -> tuple[Update, ...]:
        """All feature levels of the target, including the levels that a plan leaves out."""
        levels = {}
        if self.release_version is not None:
            levels = upgrade_levels(self.release_version)
        if self.dynamic_quorum:
            levels.setdefault(KRAFT_VERSION, 1)
        return tuple(Update(name, level) for name, level in levels.items())

    @cached_property
    def level(self) -> int | None:
        """The target metadata.version, or ``None`` if the goal has no target."""
        for update in self.updates:
            if update.feature == METADATA_VERSION:
                return update.level
        return None

    @cached_property
    def release(self) -> str | None:
        """The release that introduced the target level, or ``None`` if the goal has no target."""
        return None if self.level is None else known_metadata_versions()[self.level].release


def _validate_version(release_version: str) -> None:
    try:
        version = metadata_version(release_version)
    except ToolError as error:
        raise GoalError(f"--release-version: {error}") from None
    if not version.production:
        raise GoalError(
            f"--release-version {release_version}: this metadata.version is not production-ready; "
            f"the newest supported release is {RELEASES[-1]}"
        )
