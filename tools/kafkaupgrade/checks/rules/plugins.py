"""The rule about configs that name a class of Kafka's own, with which a node cannot start.

``kafkaupgrade`` defines the terms *situation* and *member*.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.common.constants import PROCESS_ROLES
from kafkaproto.kraft.controller_rules.release_changes import REMOVED_CLASSES
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaupgrade.checks.builtin_plugins import PLUGINS, STANDARD_AUTHORIZER
from kafkaupgrade.checks.class_references import ClassReference, iter_references
from kafkaupgrade.checks.findings import Finding, Severity, merge_by_node, rule
from kafkaupgrade.checks.rules.stored_configs import is_restarted
from kafkaupgrade.checks.start_replay import StoredConfigs, choose_known_release, select_applied
from kafkaupgrade.checks.static_validation import complete_next_file
from kafkaupgrade.facts.cluster import Properties
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import read_setting
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

_ZOOKEEPER_ADDRESSES = ("zookeeper.connect", "authorizer.zookeeper.url")
_KAFKA_PACKAGES = ("kafka.", "org.apache.kafka.")
_SWITCH_AUTHORIZER = (
    f"put the nodes' principals into super.users, and name {STANDARD_AUTHORIZER} instead, on brokers and controllers; "
    "it reads no ACLs from ZooKeeper, and denies clients that have none in KRaft"
)


@rule(source="The jars of each release; measured on 3.9.2 and 4.4.0")
def configured_classes_can_load(situation: Situation) -> Iterator[Finding]:
    """A node does not start with a class of Kafka that its release lacks, or that needs an absent ZooKeeper."""
    members = situation.members.values()
    yield from merge_by_node((member.node_id, found) for member in members for found in _judge_node(situation, member))


def _judge_node(situation: Situation, member: Member) -> Iterator[Finding]:
    file = complete_next_file(member)
    release = situation.get_next_release(member)
    if isinstance(file, Unknown) or isinstance(release, Unknown):
        # static_configs_are_accepted reports that.
        return
    if _has_zookeeper(file) and file.get(PROCESS_ROLES, "") == "":
        # A broker in ZooKeeper mode must keep its authorizer until it is migrated, which the plan asks for first.
        return

    known_release = choose_known_release(release)
    is_broker = member.broker is not None
    severity = Severity.BLOCKER if situation.is_outdated(member) else Severity.HAZARD
    for reference in iter_references(file, known_release, is_broker=is_broker):
        runs_with_it = _runs_with(member, reference)
        if runs_with_it and release == member.release:
            continue
        subject = f"{reference.config} names {reference.class_name}"
        # A template from before a migration has the address of a ZooKeeper that is gone.
        keeps_zookeeper = _has_zookeeper(file) and (runs_with_it or member.config.is_from_file)
        if problem := _find_problem(reference.class_name, release, keeps_zookeeper=keeps_zookeeper):
            text = f"{subject}, which {problem}. The node will not start."
            yield Finding(severity, text, _advise(reference, release, "in the file"), needs_operator=True)
        elif not runs_with_it and (namesake := _find_namesake(reference.class_name, release)):
            text = f"{subject}, but Kafka has that class in another package. The node may not start."
            advice = Advice.of(f"unless it is a plugin of yours, name {namesake} instead")
            yield Finding(Severity.WARNING, text, advice, is_choice=is_restarted(situation, member))

    dynamic = _read_dynamic_configs(situation, member, known_release)
    for reference in iter_references({**file, **dynamic}, known_release, is_broker=is_broker):
        if reference.config in dynamic and (problem := _find_problem(reference.class_name, release)):
            text = (
                f"the dynamic {reference.config} names {reference.class_name}, which {problem}. "
                "A start can then fail, or drop dynamic configs."
            )
            yield Finding(severity, text, _advise(reference, release, "with kafka-configs"), needs_operator=True)


def _read_dynamic_configs(situation: Situation, member: Member, release: str) -> Properties:
    configs = situation.facts.dynamic_configs
    if isinstance(configs, Unknown):
        # topic_configs_are_accepted reports that.
        return {}
    return select_applied(StoredConfigs.of(configs, member.node_id), release).effective


def _has_zookeeper(file: Properties) -> bool:
    """Return whether the configs have an address of ZooKeeper."""
    return any(file.get(name, "") != "" for name in _ZOOKEEPER_ADDRESSES)


def _runs_with(member: Member, reference: ClassReference) -> bool:
    """Return whether the node has started with the class, and keeps any ZooKeeper that it had then."""
    running, file = member.config.current, complete_next_file(member)
    if member.config.is_from_file or isinstance(running, Unknown) or isinstance(file, Unknown):
        return False
    loses_zookeeper = _has_zookeeper(running) and not _has_zookeeper(file)
    text = read_setting(running, reference.config)
    return isinstance(text, str) and reference.class_name in text and not loses_zookeeper


def _find_problem(class_name: str, release: str, *, keeps_zookeeper: bool = False) -> str | None:
    plugin = PLUGINS.get(class_name)
    # The plan itself replaces a class that was only moved.
    if plugin is None or class_name in REMOVED_CLASSES:
        return None
    if not plugin.exists_in(release):
        return f"Kafka {release} lacks"
    return "needs ZooKeeper" if plugin.needs_zookeeper and not keeps_zookeeper else None


def _find_namesake(class_name: str, release: str) -> str | None:
    """Return the class of Kafka that was probably meant, as after an edit that has kept the old package."""
    if class_name in PLUGINS or not class_name.startswith(_KAFKA_PACKAGES):
        return None
    suffix = class_name[class_name.rindex(".") :]
    usable = (name for name, plugin in PLUGINS.items() if plugin.exists_in(release) and not plugin.needs_zookeeper)
    return next((name for name in usable if name.endswith(suffix)), None)


def _advise(reference: ClassReference, release: str, place: str) -> Advice:
    successor = PLUGINS[reference.class_name].successor
    if successor == STANDARD_AUTHORIZER:
        return Advice.of(_SWITCH_AUTHORIZER)
    if successor is not None and PLUGINS[successor].exists_in(release):
        return Advice.of(f"name {successor} instead, {place}")
    return Advice.of(f"remove or replace that class {place}")
