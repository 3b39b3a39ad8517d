"""Rules about whether a broker can do its work: whether it has free space, and serves its groups.

``kafkaupgrade`` defines the terms *situation*, *member* and *gate*.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from kafkaproto.common.constants import OFFSETS_TOPIC
from kafkaproto.common.wording import format_names
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaupgrade.checks.findings import Finding, Severity, report_unknown, rule
from kafkaupgrade.facts.roles import Broker
from kafkaupgrade.facts.service import Volume
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown


@rule(source="KIP-827; measured on 3.9.1")
def directories_have_space(situation: Situation) -> Iterator[Finding]:
    """A broker without free space stays in sync while it is idle, and exits at its next write."""
    for broker in _list_brokers(situation):
        if situation.health is None:
            volumes = [volume for volume in broker.volumes if volume.is_nearly_full]
        else:
            volumes = [volume for volume in broker.volumes if volume.is_full]
        if volumes:
            label = "full" if any(volume.is_full for volume in volumes) else "nearly full"
            text = f"Broker {broker.node_id} is {label}: {', '.join(map(Volume.describe, volumes))}."
            yield Finding(Severity.WARNING, text, Advice.of("free or add space"), node_ids=(broker.node_id,))


@rule(source="KAFKA-19862; measured on 4.1.2")
def coordinators_serve(situation: Situation) -> Iterator[Finding]:
    """A broker leads a partition of an internal topic even while it loads that, or after the load has failed."""
    for broker in _list_brokers(situation):
        node_id = broker.node_id
        coordinators = broker.coordinators
        if isinstance(coordinators, Unknown):
            yield report_unknown("the coordinators", coordinators, node_id)
        elif coordinators is not None:
            if coordinators.unseen is not None:
                yield report_unknown("the group coordinator", coordinators.unseen, node_id, hazard_depends=False)
            for text in describe_coordinator_defects(node_id, coordinators.loading, coordinators.failed_partitions):
                yield Finding(Severity.WARNING, text, node_ids=(node_id,))


def describe_coordinator_defects(node_id: int, loading: Iterable[str], failed_partitions: Iterable[int]) -> list[str]:
    """Return a sentence on each reason why a broker does not serve all its groups and transactions."""
    texts = [f"The {name} coordinator of broker {node_id} is loading." for name in loading]
    if indexes := sorted(failed_partitions):
        partitions = f"{format_names('partition', indexes)} of {OFFSETS_TOPIC}"
        texts.append(f"Broker {node_id} leads {partitions}, but does not serve those groups.")
    return texts


def _list_brokers(situation: Situation) -> list[Broker]:
    """Return the brokers to judge. A gate judges only the nodes that it was asked about."""
    terms = situation.health
    members = [member for member in situation.broker_members if terms is None or member.node_id in terms.examined_ids]
    return [member.broker for member in members if member.broker is not None]
