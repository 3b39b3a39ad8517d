"""Checks, before metadata.version changes, that every config value is allowed at the new level.

The audit covers the static configs that brokers registered, whether they are fenced or not, and all dynamic configs,
even overridden ones. A constraint also applies to the synonyms of its config, and to the values that topics inherit.

The audit also lists what it could not check: the brokers and values that were not reported, and the rules that have no
meaning for the type of their config.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from functools import cache
from typing import NamedTuple, TypeAlias

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.config.definitions import Violation
from kafkaproto.config.effective import find_synonym_violations
from kafkaproto.config.meaningless_rules import MeaninglessRule, find_meaningless_rules
from kafkaproto.kraft.controller_rules.configs.findings import Finding
from kafkaproto.kraft.controller_rules.configs.inheritance import audit_inherited, audit_overrides
from kafkaproto.kraft.controller_rules.configs.rules import ConfigRules
from kafkaproto.kraft.controller_rules.features import FeatureContext, Update, sort_updates
from kafkaproto.kraft.metadata.brokers import BrokerRegistration
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaproto.schema.secrets import HIDDEN

_FindViolations = Callable[[int, str, str], list[Violation]]
"""Returns the violations for a resource type, a config name and a value."""


class Omission(NamedTuple):
    """Configs of a broker that can't be checked.

    ``names`` lists the configs whose values the broker withheld as sensitive. It is empty if the broker reported no
    configs at all.
    """

    broker_id: int
    level: int
    names: tuple[str, ...] = ()

    @property
    def text(self) -> str:
        """A one-line description with the broker, the reason and the level."""
        return f"broker {self.broker_id} {self.reason}: they are not audited for level {self.level}"

    @property
    def reason(self) -> str:
        """Why the configs can't be checked, as a phrase that follows the broker's name."""
        if not self.names:
            return "reported no static configs"
        return f"did not report the values of {', '.join(self.names)}, which are sensitive"

    def as_json(self) -> dict[str, object]:
        """Return the omission as a JSON object."""
        return {"nodeId": self.broker_id, "names": list(self.names) or None, "reason": self.reason}


class ReplacedValues(NamedTuple):
    """Dynamic configs that can't be checked, since the copy of a cluster has replaced their values."""

    level: int
    names: tuple[str, ...]

    @property
    def text(self) -> str:
        """A one-line description with the configs and the level."""
        return f"{self.reason}: they are not audited for level {self.level}"

    @property
    def reason(self) -> str:
        """Why the configs can't be checked."""
        return f"the copy of the cluster lacks the dynamic values of {', '.join(self.names)}"

    def as_json(self) -> dict[str, object]:
        """Return the configs as a JSON object with the keys of an `Omission`."""
        return {"nodeId": None, "names": list(self.names), "reason": self.reason}


NotAudited: TypeAlias = Omission | ReplacedValues | MeaninglessRule


class Audit(NamedTuple):
    """The violations that block a metadata.version change, and what could not be checked."""

    findings: tuple[Finding, ...]
    omissions: tuple[NotAudited, ...]


def audit(image: Image, rules: ConfigRules, level: int, topic_names: Collection[str] | None = None) -> Audit:
    """Check every config against the rules for metadata.version ``level``.

    The findings list static configs first, in the order of the broker ids, then dynamic configs, and then the values
    that topics inherit. ``topic_names`` replaces the topics of the image. Raises ``PatternTimeoutError``.
    """
    findings: list[Finding] = []
    omissions: list[NotAudited] = []

    # Cached, because most brokers have the same value for most configs.
    @cache
    def find_violations(resource_type: int, name: str, value: str) -> list[Violation]:
        return rules.violations(resource_type, name, value, level)

    for broker_id, broker in image.brokers.items():
        withheld_names = tuple(name for name, value in broker.static_configs if value is None)
        if withheld_names or not broker.static_configs:
            omissions.append(Omission(broker_id, level, withheld_names))
        findings += _audit_static_configs(broker, rules, level, find_violations)

    findings += _audit_dynamic_configs(image, rules, level, find_violations)
    if replaced_names := _list_replaced_names(image, rules, level):
        omissions.append(ReplacedValues(level, replaced_names))
    omissions += find_meaningless_rules("broker", rules.broker, level)
    omissions += find_meaningless_rules("topic", rules.topic, level)

    if topic_names is None:
        topic_names = [topic.name for topic in image.topics.all()]
    findings += audit_inherited(image, topic_names, rules, level)
    return Audit(_deduplicate(findings), tuple(omissions))


def _audit_static_configs(
    broker: BrokerRegistration, rules: ConfigRules, level: int, find_violations: _FindViolations
) -> list[Finding]:
    violations: list[Violation] = []
    for name, value in broker.static_configs:
        if value is not None:
            violations += find_violations(ConfigResourceType.BROKER, name, value)
    violations += find_synonym_violations(dict(broker.static_configs), rules.broker, level)

    owner = Resource(ConfigResourceType.BROKER, str(broker.broker_id))
    return [Finding(owner, static=True, violation=violation) for violation in violations]


def _audit_dynamic_configs(
    image: Image, rules: ConfigRules, level: int, find_violations: _FindViolations
) -> Iterator[Finding]:
    for resource, configs in image.configs.items():
        if resource.type not in (ConfigResourceType.BROKER, ConfigResourceType.TOPIC):
            continue
        for name, value in sorted(configs.items()):
            if value == HIDDEN:
                # `_list_replaced_names` reports the config as not audited.
                continue
            for violation in find_violations(resource.type, name, value):
                yield Finding(resource, static=False, violation=violation)
        if resource.type == ConfigResourceType.TOPIC:
            yield from audit_overrides(resource, configs, rules, level)


def _list_replaced_names(image: Image, rules: ConfigRules, level: int) -> tuple[str, ...]:
    """Return the dynamic configs whose values a copy has replaced, if the rules could reject such a value."""
    names = set()
    for resource, configs in image.configs.items():
        for name, value in configs.items():
            key = rules.of(resource.type).key_of(name) if value == HIDDEN else None
            # Kafka's own sensitive configs accept any text.
            if key is not None and (not key.is_sensitive or key.mv_validator_at(level) is not None):
                names.add(name)
    return tuple(sorted(names))


def _deduplicate(findings: Iterable[Finding]) -> tuple[Finding, ...]:
    """Keep the first finding for each value, since one change corrects it for all brokers and rules."""
    first_findings: dict[tuple[Resource, bool, str], Finding] = {}
    for finding in findings:
        first_findings.setdefault((finding.resource, finding.static, finding.violation.config), finding)
    return tuple(first_findings.values())


def find_version_update(situation: FeatureContext, updates: Sequence[Update]) -> Update | None:
    """Return the update that changes metadata.version, or ``None`` if no update does."""
    for update in sort_updates(updates):
        if update.feature == METADATA_VERSION and update.level != situation.level(METADATA_VERSION):
            return update
    return None
