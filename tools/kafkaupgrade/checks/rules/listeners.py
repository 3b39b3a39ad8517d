"""The rule of ``health --only-listener``. Its docstring is output: reports quote it as the reason for the rule."""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaupgrade.checks.findings import Finding, Severity, report_unknown, rule
from kafkaupgrade.facts.listeners import UNCONFIRMED_ID, list_listeners
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import is_controller_only
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

_SUBJECT = "the listeners"
_UNCONFIRMED = Unknown(UNCONFIRMED_ID, inherent=True)
_UNSEEN = "that needs CLUSTER_ACTION or DESCRIBE_CONFIGS"


@rule(source="measured on 3.9.2 and 4.4.0")
def listeners_serve_clients(situation: Situation) -> Iterator[Finding]:
    """A broker stays in sync although one of its listeners rejects every client."""
    terms = situation.health
    assert terms is not None
    # A misspelled name would pass on every node.
    known_names = sorted({name for member in situation.broker_members for name in _list_broker_listeners(member)})
    for name in terms.listener_names:
        if known_names and name not in known_names:
            advice = Advice.of(f"name one of {', '.join(known_names)}")
            yield Finding(Severity.HAZARD, f"No broker has listener {name}.", advice, is_lasting=True)
    for node_id in sorted(terms.examined_ids):
        yield from _judge_node(situation, node_id, knows_listeners=bool(known_names))


def _list_broker_listeners(member: Member) -> list[str]:
    return [name for name, listener in list_listeners(member, ()).items() if listener.is_for_brokers]


def _judge_node(situation: Situation, node_id: int, *, knows_listeners: bool) -> Iterator[Finding]:
    member = situation.members.get(node_id)
    if member is None or member.has_down_role:
        yield Finding(Severity.HAZARD, f"Node {node_id} is not seen to run.", node_ids=(node_id,))
    elif not knows_listeners or (member.broker is not None and not _list_broker_listeners(member)):
        yield report_unknown(_SUBJECT, Unknown(_UNSEEN), node_id)
    elif member.broker is not None:
        for name, failure, has_confirmed_id in member.broker.listener_attempts:
            if failure is not None:
                text = f"The client cannot use listener {name} of broker {node_id}: {failure.rstrip('.')}."
                yield Finding(Severity.HAZARD, text, node_ids=(node_id,))
            elif not has_confirmed_id:
                yield report_unknown(f"the route to listener {name}", _UNCONFIRMED, node_id, hazard_depends=False)
    elif isinstance(situation.facts.log, Unknown) and not is_controller_only(member.config):
        reason = Unknown("no broker with this id is listed, so it counts as a controller", inherent=True)
        yield report_unknown(_SUBJECT, reason, node_id, hazard_depends=False)
