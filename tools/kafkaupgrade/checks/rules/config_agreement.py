"""The rule that the nodes agree on the configs of ``shared_configs``.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import count

from kafkaproto.common.constants import ANONYMOUS
from kafkaproto.common.wording import format_names
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaproto.schema.secrets import is_open
from kafkaupgrade.checks.config_differences import Comparison, Value, applies_config, compare_nodes
from kafkaupgrade.checks.findings import STATIC_CONFIGS, Finding, Severity, rule
from kafkaupgrade.checks.overridden_edits import ELECTION_CONFIGS
from kafkaupgrade.checks.peer_authorization import ALLOW_EVERYONE, AUTHORIZER, SUPER_USERS
from kafkaupgrade.checks.shared_configs import SHARED_CONFIGS, Readers
from kafkaupgrade.checks.static_validation import complete_next_file
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.peer_connections import find_principal, iter_channels, read_connection
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown


@rule(source="KIP-590; Kafka's source of 3.9.1 and 4.3.1")
def shared_configs_agree(situation: Situation) -> Iterator[Finding]:
    """The controller decides forwarded requests by its own configs, and Kafka never compares those with a broker's."""
    if len(situation.members) < 2:
        return
    minor_names = []
    for config in SHARED_CONFIGS:
        running = compare_nodes(situation, config, after_roll=False)
        final = compare_nodes(situation, config, after_roll=True)
        yield from _report_hidden_values(final)
        if config.cost is None:
            if running.differs or final.differs:
                minor_names.append(config.name)
            continue
        if final.differs:
            yield _report_difference(situation, final, _advise(situation, final), is_running=running.differs)
        elif running.differs:
            advice = Advice.of(f"the restarts leave {_format_values(situation, final)}; check that this is intended")
            yield _report_difference(situation, running, advice, is_running=True)
        if not final.is_created:
            yield from _report_uncompared_edit(situation, final)
    if minor_names:
        yield Finding(Severity.WARNING, f"Nodes differ in {', '.join(minor_names)}. Set each alike on all nodes.")

    for member in situation.members.values():
        if isinstance(member.config.next, Unknown):
            yield _assume(STATIC_CONFIGS, member.config.next, member.node_id)


def _assume(subject: str, unknown: Unknown, *node_ids: int) -> Finding:
    """Report an unknown value. A present difference would change no exit code, so neither does this."""
    return Finding(Severity.ASSUMPTION, subject, node_ids=node_ids, unknown=unknown)


def _report_hidden_values(comparison: Comparison) -> Iterator[Finding]:
    for setting, node_ids in comparison.node_ids.items():
        if isinstance(setting.value, Unknown):
            yield _assume(f"the {comparison.config.name}", setting.value, *node_ids)


def _report_uncompared_edit(situation: Situation, final: Comparison) -> Iterator[Finding]:
    """Warn of an edit that may create a difference from nodes whose values are unknown."""
    if not any(setting.is_edited for setting in final.node_ids):
        return
    config = final.config
    hidden_ids = {
        node_id for setting, ids in final.node_ids.items() if isinstance(setting.value, Unknown) for node_id in ids
    }
    members = [
        member
        for member in situation.members.values()
        if member.node_id in hidden_ids
        or (isinstance(member.config.next, Unknown) and applies_config(situation, member, config, after_roll=True))
    ]
    if not members:
        return
    node_ids = tuple(member.node_id for member in members)
    text = f"The next files affect {config.name}, whose value on {format_names('node', node_ids)} is unknown."
    lacks_file = any(map(_runs_without_file, members))
    advice = Advice.of("pass their files too, or verify that they agree" if lacks_file else "verify that they agree")
    yield Finding(Severity.WARNING, f"{text} {config.effect}", advice, node_ids=node_ids, is_choice=lacks_file)


def _runs_without_file(member: Member) -> bool:
    """Only such a node needs a decision. No file resolves a placeholder, and any node may be down during a roll."""
    config = member.config
    return config.next is config.current and not config.is_from_file and not member.has_down_role


def _report_difference(situation: Situation, comparison: Comparison, advice: Advice, *, is_running: bool) -> Finding:
    config = comparison.config
    is_created = comparison.is_created
    subject = "Nodes differ" if is_running and not is_created else "With the next files, nodes differ"
    text = f"{subject} in {config.name}: {_format_values(situation, comparison)}. {config.effect}"
    if config.name in ELECTION_CONFIGS and isinstance(situation.facts.dynamic_configs, Unknown):
        text += " A dynamic config, which could not be read, may override these values."
    node_ids = sorted(node_id for own_ids in comparison.node_ids.values() for node_id in own_ids)
    return Finding(Severity.WARNING, text, advice, node_ids=tuple(node_ids), is_choice=is_created)


def _format_values(situation: Situation, comparison: Comparison) -> str:
    """Name the nodes of each value, without any secret."""
    ids_by_value: dict[Value, list[int]] = {}
    for setting, node_ids in comparison.node_ids.items():
        ids_by_value.setdefault(setting.value, []).extend(node_ids)
    name = comparison.config.name
    phrases = []
    numbers = count(1)
    for value, node_ids in ids_by_value.items():
        if isinstance(value, Unknown):
            label = "a hidden value"
        elif not value:
            label = "none"
        else:
            label = str(value) if is_open(name) or name == ALLOW_EVERYONE else f"secret {next(numbers)}"
        phrases.append(f"{label} on {_format_nodes(situation, sorted(node_ids))}")
    return "; ".join(phrases)


def _format_nodes(situation: Situation, node_ids: list[int]) -> str:
    members = [situation.members[node_id] for node_id in node_ids]
    if all(member.broker is None for member in members):
        return format_names("controller", node_ids)
    return format_names("node" if any(member.is_voter for member in members) else "broker", node_ids)


def _advise(situation: Situation, comparison: Comparison) -> Advice:
    config = comparison.config
    text = f"set the intended value on all {'brokers' if config.readers is Readers.BROKERS else 'nodes'}"
    if config.name == AUTHORIZER and not all(setting.value for setting in comparison.node_ids):
        principals = _name_principals(situation, comparison)
        text = (
            f"where you add an authorizer, first put {principals} into {SUPER_USERS}, or it locks out the nodes. "
            f"Copy the other nodes' {SUPER_USERS} and {ALLOW_EVERYONE} too. Then {text}. "
            "Other clients then need ACLs there, unless that setting allows everyone"
        )
        if ANONYMOUS in principals:
            text += f". {ANONYMOUS} also stands for each unauthenticated client, so prefer to authenticate the nodes"
    if comparison.is_created:
        text += ". Pass each file that you edit"
    return Advice.of(text)


def _name_principals(situation: Situation, comparison: Comparison) -> str:
    """Name the principals as which nodes connect to those without an authorizer, if all are known."""
    lacking_ids = {node_id for setting, ids in comparison.node_ids.items() if setting.value == "" for node_id in ids}
    principals: set[str | Unknown] = set()
    for channel, clients, servers in iter_channels(list(situation.members.values())):
        connections = {read_connection(complete_next_file(client), channel) for client in clients}
        for server in servers:
            configs = complete_next_file(server)
            if server.node_id not in lacking_ids or isinstance(configs, Unknown):
                continue
            for connection in connections:
                principals.add(connection if isinstance(connection, Unknown) else find_principal(configs, connection))
    names = sorted(principal for principal in principals if isinstance(principal, str))
    is_complete = bool(names) and len(names) == len(principals)
    return f"the nodes' principals ({';'.join(names)})" if is_complete else "the principals of all nodes"
