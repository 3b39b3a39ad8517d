"""How an operator collects evidence about old clients, which depends on the brokers' release."""

from __future__ import annotations

from kafkaproto.kraft.diagnosis import remedies
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaupgrade.checks.notes.notice import Scope

_LOGGER = "kafka.request.logger"
_QUIET_LEVEL = "WARN"
"""The level in Kafka's own log4j.properties. Deleting the level instead would give the logger that of the root."""
_SELECTIVE_RELEASE = "3.9"
"""From 3.9.1 on, INFO logs only the deprecated requests. No API shows whether a broker runs 3.9.0."""


def lacks_evidence(scope: Scope) -> bool:
    """Return whether the operator has passed no ``--client-evidence`` with any request."""
    evidence = scope.situation.goal.client_evidence
    return evidence is None or not evidence.has_requests


def advise(scope: Scope) -> Advice:
    """Return the commands that begin and end the logging of requests at one broker that is yet to be upgraded."""
    members = sorted(scope.members, key=lambda member: (member.has_down_role, not member.predates(_SELECTIVE_RELEASE)))
    if members and not members[0].predates(_SELECTIVE_RELEASE):
        level = "INFO"
        text = "start and end each broker's log with these (on 3.9.0, DEBUG for minutes)"
    else:
        level = "DEBUG"
        text = "start one broker's log with these, and end it within minutes"
    if scope.situation.is_strimzi:
        # The operator resets a level that a command has set.
        duration = "(on 3.9.0, DEBUG for minutes)" if level == "INFO" else "for minutes only"
        key = f"log4j.logger.{_LOGGER}"
        return Advice.of(f"in spec.kafka.logging, set {key} to {level} {duration}, and then to {_QUIET_LEVEL}")
    broker_id = str(members[0].node_id) if members else "ID"
    connection = scope.situation.facts.connection
    commands = [remedies.set_log_level(broker_id, _LOGGER, value, connection) for value in (level, _QUIET_LEVEL)]
    return Advice.of(text, *commands)
