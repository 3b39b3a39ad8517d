"""Checks all configs before metadata.version changes: is every value allowed at the new level?

It covers the static configs that brokers registered, fenced or not, and all dynamic ones, even if overridden.
A constraint also reaches the synonyms of its config, and the values that topics inherit.

It also lists the brokers and values that were not reported, and so could not be checked.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from functools import cache
from typing import NamedTuple

from kafkaproto.config.definitions import Violation
from kafkaproto.config.effective import find_synonym_violations
from kafkaproto.constants import ConfigResourceType
from kafkaproto.protocol.releases import METADATA_VERSION
from mockcontroller.decisions.configs.findings import Finding
from mockcontroller.decisions.configs.inheritance import audit_inherited, audit_overrides
from mockcontroller.decisions.configs.rules import ConfigRules
from mockcontroller.decisions.features.validation import FeatureContext, Update, sort_updates
from mockcontroller.metadata.configs import Resource
from mockcontroller.metadata.image import Image


class Omission(NamedTuple):
    """Configs of a broker that can't be checked.

    ``names`` are those whose values the broker withheld as sensitive. If there are none, the broker reported
    no configs at all.
    """

    broker_id: int
    level: int
    names: tuple[str, ...] = ()

    @property
    def text(self) -> str:
        """One line."""
        return f"broker {self.broker_id} {self.reason}: they are not audited for level {self.level}"

    @property
    def reason(self) -> str:
        if not self.names:
            return "reported no static configs"
        return f"did not report the values of {', '.join(self.names)}, which are sensitive"

    def as_json(self) -> dict[str, object]:
        return {"nodeId": self.broker_id, "names": list(self.names) or None, "reason": self.reason}


class Audit(NamedTuple):
    """The violations that block a metadata.version change, and what could not be checked."""

    findings: tuple[Finding, ...]
    omissions: tuple[Omission, ...]


def audit(image: Image, rules: ConfigRules, level: int, topic_names: Collection[str] | None = None) -> Audit:
    """Check every config: those of each broker in the order of their ids, those in the log, and the inherited ones.

    ``topic_names`` replace those of the image.
    """
    findings: list[Finding] = []
    omissions: list[Omission] = []

    @cache
    def violations(kind: int, name: str, value: str) -> list[Violation]:
        # Most brokers have the same value for most configs.
        return rules.violations(kind, name, value, level)

    for broker_id, broker in image.brokers.items():
        owner = Resource(ConfigResourceType.BROKER, str(broker_id))
        untold = tuple(name for name, value in broker.static_configs if value is None)
        if untold or not broker.static_configs:
            omissions.append(Omission(broker_id, level, untold))
        for name, value in broker.static_configs:
            if value is not None:
                findings += [
                    Finding(owner, True, violation) for violation in violations(ConfigResourceType.BROKER, name, value)
                ]
        standing_in = find_synonym_violations(dict(broker.static_configs), rules.broker, level)
        findings += [Finding(owner, True, violation) for violation in standing_in]
    for resource, configs in image.configs.items():
        if resource.type not in (ConfigResourceType.BROKER, ConfigResourceType.TOPIC):
            continue
        for name, value in sorted(configs.items()):
            findings += [Finding(resource, False, violation) for violation in violations(resource.type, name, value)]
        if resource.type == ConfigResourceType.TOPIC:
            findings += audit_overrides(resource, configs, rules, level)
    if topic_names is None:
        topic_names = [topic.name for topic in image.topics.all()]
    findings += audit_inherited(image, topic_names, rules, level)
    # One change corrects a value, however many brokers and rules it concerns.
    first_findings: dict[object, Finding] = {}
    for finding in findings:
        first_findings.setdefault((finding.resource, finding.static, finding.violation.config), finding)
    return Audit(tuple(first_findings.values()), tuple(omissions))


def find_version_update(situation: FeatureContext, updates: Sequence[Update]) -> Update | None:
    """The update that gives the cluster another metadata.version. ``None`` if there is none."""
    found = next((update for update in sort_updates(updates) if update.feature == METADATA_VERSION), None)
    return None if found is None or found.level == situation.level(METADATA_VERSION) else found
