"""Tests the audit of a cluster's configs against a brute-force search (C5 and C8 in docs/dev/requirements.md).

A broken rule is labelled "type" if the text does not parse, "base" if the rule applies at every metadata.version level,
and "rule N" if it applies from level N.
"""

from __future__ import annotations

import random
from collections.abc import Iterator
from typing import NamedTuple

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.controller_rules.configs.audit import Audit, audit
from kafkaproto.kraft.metadata.image import Image

from .random_configs import LEVELS, RandomRules, draw_image, find_sample


class AuditedValue(NamedTuple):
    owner: str
    static: bool
    scope: str
    name: str
    text: str


def iter_audited_values(image: Image) -> Iterator[AuditedValue]:
    """Yield each static and dynamic value that the audit must check."""
    for broker_id, broker in image.brokers.items():
        for name, text in broker.static_configs:
            if text is not None:
                yield AuditedValue(owner=f"broker {broker_id}", static=True, scope="broker", name=name, text=text)
    for (kind, owner), configs in image.configs.items():
        if kind in (ConfigResourceType.BROKER, ConfigResourceType.TOPIC):
            scope = "topic" if kind == ConfigResourceType.TOPIC else "broker"
            label = f"{scope} {owner}" if owner else "the default of all brokers"
            for name, text in configs.items():
                yield AuditedValue(owner=label, static=False, scope=scope, name=name, text=text)


class Finding(NamedTuple):
    """A value that breaks rules. If it is secret, ``value`` is a placeholder."""

    owner: str
    static: bool
    name: str
    value: str
    broken: tuple[str, ...]


def find_by_brute_force(image: Image, rules: RandomRules, level: int) -> list[Finding]:
    findings = []
    for owner, static, scope, name, text in iter_audited_values(image):
        broken = rules.find_broken(scope, name, text, level)
        if broken:
            is_secret = "password" in name or "secret" in name
            findings.append(Finding(owner, static, name, "[hidden]" if is_secret else text, broken))
    return sorted(findings)


def label_rule(rule: str, has_valid_type: bool) -> str:
    """Translate a rule of the audit into the labels of `RandomRules.find_broken`."""
    rule = rule.removeprefix("overrides log.segment.bytes, which ")
    if rule.startswith("rule "):
        return rule
    return "base" if has_valid_type else "type"


def list_findings(result: Audit) -> list[Finding]:
    findings = []
    for finding in result.findings:
        violation = finding.violation
        scope = "topic" if finding.resource.type == ConfigResourceType.TOPIC else "broker"
        _, sample = find_sample(scope, violation.config)
        # A hidden value cannot be looked up, but any text is a valid password.
        has_valid_type = sample.sensitive or sample.texts[violation.value] is not None
        broken = tuple(label_rule(rule, has_valid_type) for rule in violation.rules)
        findings.append(Finding(finding.owner, finding.static, violation.config, violation.value, broken))
    return sorted(findings)


def find_omissions(image: Image) -> set[tuple[int, tuple[str, ...]]]:
    """Return the brokers that reported no configs or withheld values, each with the withheld names."""
    omissions = set()
    for broker_id, broker in image.brokers.items():
        withheld = tuple(name for name, text in broker.static_configs if text is None)
        if withheld or not broker.static_configs:
            omissions.add((broker_id, withheld))
    return omissions


def iter_audit_cases(seed: int) -> Iterator[tuple[Image, RandomRules, list[int]]]:
    """Yield an image, rules, and the levels at which to audit. Several images share each set of rules."""
    rng = random.Random(seed)
    for _ in range(60):
        rules = RandomRules(rng)
        for _ in range(4):
            yield draw_image(rng), rules, rng.sample(LEVELS, k=8)


def check_each_kind_of_violation_occurred(findings: list[Finding]) -> None:
    violations = {finding.broken for finding in findings}
    assert {("type",), ("base",)} <= violations
    assert any(("base", f"rule {level}") in violations for level in LEVELS)


@pytest.mark.extended
def test_audit_finds_exactly_what_a_brute_force_check_finds(seed: int) -> None:
    all_findings = []
    for image, rules, levels in iter_audit_cases(seed):
        for level in levels:
            findings = list_findings(audit(image, rules.audit_rules, level))
            assert findings == find_by_brute_force(image, rules, level)
            all_findings += findings

    check_each_kind_of_violation_occurred([finding for finding in all_findings if finding.static])
    check_each_kind_of_violation_occurred([finding for finding in all_findings if not finding.static])


def test_audit_names_the_static_configs_that_brokers_did_not_report(seed: int) -> None:
    for image, rules, _ in iter_audit_cases(seed):
        omissions = audit(image, rules.audit_rules, level=0).omissions
        assert {(omission.broker_id, omission.names) for omission in omissions} == find_omissions(image)
