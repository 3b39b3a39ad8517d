"""The rule about features that a restart turns off while the cluster still uses them.

``kafkaupgrade`` defines the terms *situation* and *member*.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.common.wording import format_count, format_names
from kafkaproto.config.node_listeners import split_list
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaproto.kraft.metadata.configs import Resource
from kafkaupgrade.checks import feature_switches as switches
from kafkaupgrade.checks.findings import Finding, Severity, report_unknown, rule
from kafkaupgrade.checks.patch_conditions import TIERED_TOPIC, may_have_groups
from kafkaupgrade.checks.static_validation import is_whole_file
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown, UnknownFactError, require

_MAX_NAMED = 10


class _Feature(NamedTuple):
    name: str
    switch: switches.Switch
    name_users: Callable[[Situation], str]
    """Returns a phrase for what uses the feature, which is empty if nothing does. Raises ``UnknownFactError``."""
    effect: str
    retirement: str
    """How to stop using the feature."""
    is_blocking: bool = False
    on_controllers: bool = False
    always_matters: bool = False


def _name_all(noun: str, names: list[str]) -> str:
    return format_names(noun, sorted(names), _MAX_NAMED) if names else ""


def _name_topics_with(situation: Situation, config: str, entry: str, default: str = "") -> str:
    configs = require("the dynamic configs", situation.facts.dynamic_configs)
    topics = {owner for owner in configs.find_owners(config) if owner.type == ConfigResourceType.TOPIC}
    if default:
        topics.update(Resource(ConfigResourceType.TOPIC, name) for name in situation.facts.topic_names)
    values = {topic.name: configs.get(topic, {}).get(config, default) for topic in topics}
    return _name_all("topic", [name for name, text in values.items() if entry in split_list(text.lower())])


def _name_compacted_topics(situation: Situation) -> str:
    compacts_by_default = any(_compacts_by_default(situation, member) for member in situation.broker_members)
    return _name_topics_with(situation, switches.CLEANUP_POLICY, "compact", "compact" if compacts_by_default else "")


def _compacts_by_default(situation: Situation, member: Member) -> bool:
    if isinstance(member.config.current, Unknown):
        return False
    process = switches.build_process(situation, member, member.config.current, member.release)
    return process.has(f"log.{switches.CLEANUP_POLICY}", "compact")


def _name_groups(situation: Situation, group_type: str) -> str:
    if not may_have_groups(situation):
        return ""
    types = require("the groups", situation.facts.group_types)
    return _name_all("group", [group for group, found_type in types.items() if found_type == group_type])


def _count(number: int, noun: str) -> str:
    return format_count(number, noun) if number else ""


_GROUP_RETIREMENTS = {
    "consumer": "give those consumers group.protocol=classic",
    "share": "stop those consumers and delete their groups",
    "streams": "give those applications group.protocol=classic",
}
_FEATURES = (
    _Feature(
        "tiered storage",
        switches.check_tiered_storage,
        partial(_name_topics_with, config=TIERED_TOPIC, entry="true"),
        effect="Such a broker starts, but serves no remote records, and rejects the configs of those topics.",
        retirement="end the tiering of those topics, which deletes their remote records",
        is_blocking=True,
    ),
    _Feature(
        "the log cleaner",
        switches.check_log_cleaner,
        _name_compacted_topics,
        effect="Compacted logs then grow without limit.",
        retirement="make sure that the disks have room for that",
    ),
    _Feature(
        "delegation tokens",
        switches.check_delegation_tokens,
        lambda situation: _count(situation.log.token_count, "token"),
        effect="Clients then cannot use or renew their tokens.",
        retirement="give those clients other credentials, and expire the tokens",
        on_controllers=True,
    ),
    _Feature(
        "the authorizer",
        switches.check_authorizer,
        lambda situation: _count(situation.log.acl_count, "ACL"),
        effect="Such a node allows every request.",
        retirement="make sure that only trusted clients can connect",
        # Without ACLs it denies all but super users, and a custom one may keep its rules elsewhere.
        always_matters=True,
        on_controllers=True,
    ),
    *(
        _Feature(
            f"the {group_type} group protocol",
            switch,
            partial(_name_groups, group_type=group_type),
            effect="Clients of that protocol then fail.",
            retirement=_GROUP_RETIREMENTS[group_type],
        )
        for group_type, switch in switches.GROUP_SWITCHES.items()
    ),
)
_PREVIEW_CONFIGS: Mapping[str, str] = {
    switches.GROUP_VERSION: switches.REBALANCE_PROTOCOLS,
    switches.SHARE_VERSION: f"{switches.SHARE_ENABLE} or {switches.REBALANCE_PROTOCOLS}",
}
"""The configs that have enabled a feature before it had a level."""


@rule(source="Kafka's source from 3.9 on; partly measured on real nodes")
def used_features_stay_enabled(situation: Situation) -> Iterator[Finding]:
    """A file or a new release can turn off a feature that topics, groups or clients still use."""
    for feature in _FEATURES:
        ids_by_cause: dict[tuple[str, bool], list[int]] = {}
        for member in situation.members.values() if feature.on_controllers else situation.broker_members:
            # Without the running configs, only its users show that the feature is on.
            is_inferred = _has_only_file(member) and _is_used(situation, feature) is True
            try:
                cause = switches.find_cause(situation, member, feature.switch, only_if_on=not is_inferred)
            except UnknownFactError as error:
                if _is_used(situation, feature) is not False:
                    yield report_unknown(error.subject, error.unknown, member.node_id)
                continue
            if cause is not None:
                ids_by_cause.setdefault((cause, is_inferred), []).append(member.node_id)
        for (cause, is_inferred), node_ids in ids_by_cause.items():
            for finding in _report(situation, feature, cause, tuple(node_ids)):
                yield _soften(finding) if is_inferred and finding.is_choice else finding


def _has_only_file(member: Member) -> bool:
    file = member.config.next
    return member.config.is_from_file and not isinstance(file, Unknown) and is_whole_file(file)


def _is_used(situation: Situation, feature: _Feature) -> bool | Unknown:
    try:
        return bool(feature.name_users(situation))
    except UnknownFactError as error:
        return error.unknown


def _soften(finding: Finding) -> Finding:
    """Ask for no decision, which would arise anew whenever a node is down during a roll."""
    return replace(
        finding, text=f"{finding.text} It may be off already, since the running configs are unknown.", is_choice=False
    )


def _report(situation: Situation, feature: _Feature, cause: str, node_ids: tuple[int, ...]) -> Iterator[Finding]:
    change = f"The next start of {format_names('node', node_ids)} turns off {feature.name}"
    if cause in _PREVIEW_CONFIGS:
        change += f" until {cause} is finalized. So far, {_PREVIEW_CONFIGS[cause]} enables it."
        advice = Advice.of(f"before the first restart, {feature.retirement}")
    else:
        change += f", by the file's {cause}."
        advice = Advice.of(f"restore that config, or first {feature.retirement}")

    try:
        users = feature.name_users(situation)
    except UnknownFactError as error:
        text = f"{change} {feature.effect} Could not read {error.subject}: {error.unknown.reason}."
        yield Finding(Severity.WARNING, text, advice, node_ids, is_choice=True)
        return

    text = f"{change} It is in use by {users}. {feature.effect}"
    if users and feature.is_blocking:
        yield Finding(Severity.HAZARD, text, advice, node_ids, needs_operator=True)
    elif users:
        yield Finding(Severity.WARNING, text, advice, node_ids, is_choice=True)
    elif feature.always_matters:
        yield Finding(Severity.WARNING, f"{change} {feature.effect}", advice, node_ids, is_choice=True)
    elif cause in _PREVIEW_CONFIGS:
        # Unlike an edit, this was nobody's intent.
        yield Finding(Severity.WARNING, f"{change} No group uses it now.", node_ids=node_ids)
