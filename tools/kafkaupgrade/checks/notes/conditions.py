"""The conditions under which a notice applies.

Some find the affected nodes and topics, some test a config's value, and some test the whole cluster.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from functools import cache

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.config.node_listeners import split_list
from kafkaproto.config.values import TRIMMED
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Resource
from kafkaupgrade.checks.config_hazards import list_prefixes
from kafkaupgrade.checks.notes.notice import NODE, TOPIC, Evidence, Role, Scope, Subject
from kafkaupgrade.checks.static_validation import is_whole_file
from kafkaupgrade.facts.cluster import Properties
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

ValueTest = Callable[[str], bool]
ClusterTest = Callable[[Scope], bool]

_ALLOWED_PATHS = re.compile(r"config\.providers\..+\.param\.allowed\.paths")
_UNREAD_DYNAMIC_CONFIGS = Subject("the dynamic broker configs", evidence=Evidence.UNREAD)


@dataclass(frozen=True, slots=True)
class NodeConfig:
    """Finds where a node's config is set, for any listener, to a value that passes ``test`` if there is one.

    As in Kafka, a node's dynamic value overrides the cluster-wide default, which overrides the node's file.
    """

    name: str
    test: ValueTest | None = None

    def __call__(self, scope: Scope) -> Iterator[Subject]:
        """Yield the nodes and the cluster-wide default that have such a value, or may have."""
        for member in scope.members:
            evidence = self._examine_node(scope, member)
            if evidence is not None:
                yield Subject(NODE, str(member.node_id), evidence)

        if isinstance(scope.situation.facts.dynamic_configs, Unknown):
            yield _UNREAD_DYNAMIC_CONFIGS
        elif self._examine_values(_get_dynamic_values(scope.situation, ALL_BROKERS)) is not None:
            yield Subject("the cluster-wide default")

    def examine_file(self, properties: Properties | Unknown) -> Evidence | None:
        """Return the evidence that static configs have such a value, or ``None`` if they do not."""
        if isinstance(properties, Unknown):
            return Evidence.UNREAD
        evidence = self._examine_values(properties)
        if evidence is None and self.name not in properties and not is_whole_file(properties):
            return Evidence.UNREAD
        return evidence

    def _examine_node(self, scope: Scope, member: Member) -> Evidence | None:
        situation = scope.situation
        own_values = _get_dynamic_values(situation, Resource(ConfigResourceType.BROKER, str(member.node_id)))
        evidence = self._examine_values(own_values)
        is_file_overridden = self.name in own_values or self.name in _get_dynamic_values(situation, ALL_BROKERS)
        if evidence is None and not is_file_overridden:
            evidence = self.examine_file(member.config.next)

        # Only the metadata log shows the dynamic configs of a node that is not a broker.
        hides_own_values = member.broker is None and isinstance(situation.facts.log, Unknown)
        if evidence is None and hides_own_values and scope.role is Role.CONTROLLER:
            return Evidence.UNREAD
        return evidence

    def _examine_values(self, properties: Properties) -> Evidence | None:
        if properties.get(self.name) == "" and self.test is not None and self.test(""):
            # An empty value has no prefix below, but it still replaces the default.
            return Evidence.CERTAIN
        evidence = None
        for prefix in list_prefixes(properties, self.name):
            value = properties[prefix + self.name]
            if self.test is None:
                return Evidence.CERTAIN
            if isinstance(value, Unknown):
                evidence = Evidence.POSSIBLE
            elif self.test(value):
                return Evidence.CERTAIN
        return evidence


def _get_dynamic_values(situation: Situation, owner: Resource) -> Mapping[str, str]:
    configs = situation.facts.dynamic_configs
    return {} if isinstance(configs, Unknown) else configs.get(owner, {})


@dataclass(frozen=True, slots=True)
class TopicConfig:
    """Finds the topics that set a config to a value that passes ``test``."""

    name: str
    test: ValueTest

    def __call__(self, scope: Scope) -> Iterator[Subject]:
        """Yield the topics in the order of their names, and one more subject if some could not be read."""
        configs = scope.situation.facts.dynamic_configs
        if isinstance(configs, Unknown):
            yield Subject("the topics", evidence=Evidence.UNREAD)
            return

        # Many topics share a value.
        passes = cache(self.test)
        topics = (owner for owner in configs.find_owners(self.name) if owner.type == ConfigResourceType.TOPIC)
        for name in sorted(topic.name for topic in topics if passes(configs[topic][self.name])):
            yield Subject(TOPIC, name)
        if _may_lack_topic_configs(scope.situation):
            yield Subject("some topics", evidence=Evidence.UNREAD)


def _may_lack_topic_configs(situation: Situation) -> bool:
    """Return whether the configs came from brokers that may have withheld a topic or its configs."""
    if not isinstance(situation.facts.log, Unknown):
        return False
    if situation.partition_gap is not None:
        return True
    return any(isinstance(layout.min_isr, Unknown) for layout in situation.partitions.layouts)


def find_metrics_subscriptions(scope: Scope) -> Iterator[Subject]:
    """Yield the subscriptions by which brokers request metrics from clients. Only the metadata log shows them."""
    configs = scope.situation.facts.dynamic_configs
    if isinstance(configs, Unknown):
        return
    for owner in configs.find_owners("metrics"):
        if owner.type == ConfigResourceType.CLIENT_METRICS:
            yield Subject("subscription", owner.name)


def find_restricted_providers(scope: Scope) -> Iterator[Subject]:
    """Yield the nodes with a config provider that may read only certain paths."""
    for member in scope.members:
        properties = member.config.next
        if not isinstance(properties, Unknown) and any(map(_ALLOWED_PATHS.fullmatch, properties)):
            yield Subject(NODE, str(member.node_id))


def equals(expected: str) -> ValueTest:
    """Return a test for this value, in any letter case."""
    return lambda value: value.strip(TRIMMED).lower() == expected.lower()


def lacks_entry(entry: str) -> ValueTest:
    """Return a test for a list without this entry."""
    return lambda value: entry not in split_list(value)


def has_several_entries(value: str) -> bool:
    """Return whether a list has more than one entry."""
    return len(split_list(value)) > 1


def may_repeat_assignor(value: str) -> bool:
    """Return whether a list has a class beside another assignor. Only the class knows the name that it takes."""
    return has_several_entries(value) and "." in value


def has_custom_class(value: str) -> bool:
    """Return whether a list has a class from outside Apache Kafka."""
    return any(not name.startswith(("org.apache.kafka.", "kafka.")) for name in split_list(value))


def is_self_managed(scope: Scope) -> bool:
    """Return whether the operator installs and formats the nodes, which Strimzi's images do otherwise."""
    return not scope.situation.is_strimzi


def may_have_several_brokers(scope: Scope) -> bool:
    """Return whether the cluster may have more than one broker. Only the metadata log shows them all."""
    return len(scope.situation.broker_members) > 1 or isinstance(scope.situation.facts.log, Unknown)


def has_topic(name: str) -> ClusterTest:
    """Return a test for a cluster with this topic."""
    return lambda scope: name in scope.situation.facts.topic_names


def may_use_default(name: str) -> ClusterTest:
    """Return a test for a node that is not known to set this config, in its file or dynamically."""

    def test(scope: Scope) -> bool:
        if name in _get_dynamic_values(scope.situation, ALL_BROKERS):
            return False
        setting_nodes = [subject for subject in NodeConfig(name)(scope) if subject.evidence is Evidence.CERTAIN]
        return not setting_nodes or len(setting_nodes) < len(scope.members)

    return test
