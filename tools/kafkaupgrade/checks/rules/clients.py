"""Rules about the clients that the target rejects, for their API versions or their timestamps.

``kafkaupgrade`` defines the term *situation*.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.common.wording import format_names
from kafkaproto.kraft.controller_rules.release_changes import REMOVED_TOPIC_CONFIGS
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaproto.kraft.metadata.configs import Resource
from kafkaupgrade.checks.findings import Finding, Severity, report_unknown, rule
from kafkaupgrade.checks.notes import conditions
from kafkaupgrade.checks.notes.notice import Role, Scope
from kafkaupgrade.facts.client_evidence import RejectedClient
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.timestamps import LIMIT_CONFIG, LIMITING_RELEASE
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.text.phrases import format_period

_MAX_NAMED = 5


@rule(source="KIP-896; the API versions that each release accepts")
def clients_are_accepted(situation: Situation) -> Iterator[Finding]:
    """A client with a removed API version fails at the first upgraded broker, while every gate passes."""
    evidence = situation.goal.client_evidence
    # A source that hides the brokers still shows the release of the controllers.
    members = situation.broker_members or situation.members.values()
    if evidence is None:
        return
    if not any(map(situation.needs_new_binaries, members)):
        # Only a rollback serves such a client again, and a finalization rules that out.
        if failed := [client for client in evidence.clients if client.has_failed]:
            yield _report_clients("Brokers already reject", failed)
    elif evidence.clients:
        yield _report_clients(f"Kafka {evidence.release} will reject", evidence.clients)
    elif evidence.has_requests:
        period = "" if evidence.period is None else f" {format_period(*evidence.period)}"
        text = f"The evidence{period} shows no client that Kafka {evidence.release} rejects. It misses idle clients."
        yield Finding(Severity.WARNING, text)
    for file in evidence.files:
        for gap in file.gaps:
            yield report_unknown(f"the clients in {file.name}", Unknown(gap))
        if file.omission is not None:
            yield Finding(Severity.WARNING, f"The evidence has {file.name} without {file.omission}.")


def _report_clients(statement: str, clients: Iterable[RejectedClient]) -> Finding:
    names = format_names("client", (client.label for client in clients), _MAX_NAMED)
    advice = Advice.of("upgrade or reconfigure those first; `kafka-upgrade clients` lists their hosts and topics")
    return Finding(Severity.WARNING, f"{statement} {names}.", advice, is_choice=True)


@rule(source="KIP-1030; measured on 3.7.2 and 3.9.2")
def timestamps_are_accepted(situation: Situation) -> Iterator[Finding]:
    """From 4.0 on, a broker rejects a record that is more than 1 hour ahead of its clock, unless a config allows it."""
    timestamps = situation.facts.future_timestamps
    if timestamps is None or not situation.crosses(LIMITING_RELEASE):
        return
    scope = Scope(situation, situation.broker_members, Role.BROKER)
    if not conditions.may_use_default(f"log.{LIMIT_CONFIG}")(scope):
        return

    if timestamps.unread is not None:
        yield report_unknown("the newest timestamps of some topics", timestamps.unread, hazard_depends=False)
    if topics := tuple(name for name in timestamps.topics if not _has_own_limit(situation, name)):
        text = (
            f"Kafka {situation.goal.release} rejects records that are over 1 hour ahead. "
            f"There are such records in {format_names('topic', topics)}."
        )
        advice = Advice.of(
            f"if their producers still write them, correct those first, or set the topic config {LIMIT_CONFIG}"
        )
        yield Finding(Severity.WARNING, text, advice, topics=topics)


def _has_own_limit(situation: Situation, topic: str) -> bool:
    """Return whether the topic sets the limit, or a removed config whose value the plan moves there."""
    configs = situation.facts.dynamic_configs
    if isinstance(configs, Unknown):
        return False
    names = configs.get(Resource(ConfigResourceType.TOPIC, topic), {})
    removals = [REMOVED_TOPIC_CONFIGS[name] for name in names if name in REMOVED_TOPIC_CONFIGS]
    return LIMIT_CONFIG in names or any(LIMIT_CONFIG in removal.successors for removal in removals)
