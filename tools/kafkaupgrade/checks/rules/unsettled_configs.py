"""Rules about dynamic configs that a broker has not taken over, into its snapshot or even into effect.

``kafkaupgrade`` defines the terms *situation* and *member*.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

from kafkaproto.common.wording import format_list, format_names
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaproto.protocol.releases import is_since
from kafkaupgrade.checks.findings import STATIC_CONFIGS, Finding, Severity, report_unknown, rule
from kafkaupgrade.checks.reconfiguration import is_thread_pool
from kafkaupgrade.checks.rules.stored_configs import find_start_edits, is_restarted
from kafkaupgrade.checks.stale_snapshots import find_unsettled_pools
from kafkaupgrade.checks.start_replay import SNAPSHOT_CONFIGS, SNAPSHOT_INTERVAL, StoredConfigs, build_start
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown, UnknownFactError, require
from kafkaupgrade.text.phrases import capitalize

_NO_HISTORY = Unknown("that needs the recent records of the leader's metadata log", inherent=True)
_MAX_LISTED_VALUES = 10


@rule(source="Kafka's DynamicBrokerConfig; measured on 4.4.0")
def thread_counts_have_settled(situation: Situation) -> Iterator[Finding]:
    """From 4.1 on, a starting broker checks its dynamic configs against its snapshot, and may drop them all."""
    configs = situation.facts.dynamic_configs
    if isinstance(configs, Unknown):
        return
    ids_by_names: dict[str, list[int]] = {}
    for member in situation.broker_members:
        release = situation.get_next_release(member)
        stored = StoredConfigs.of(configs, member.node_id)
        if isinstance(release, Unknown) or not is_since(release, SNAPSHOT_CONFIGS):
            continue
        if configs.history is None:
            if is_restarted(situation, member) and any(map(is_thread_pool, stored.names)):
                subject = "the thread counts in the snapshots"
                yield report_unknown(subject, _NO_HISTORY, member.node_id, hazard_depends=False)
            continue
        # dynamic_configs_survive_start reports an unknown value.
        with suppress(UnknownFactError):
            start = build_start(member, require(STATIC_CONFIGS, member.config.next), release, stored)
            if names := find_unsettled_pools(member, start, stored, configs.history):
                ids_by_names.setdefault(", ".join(names), []).append(member.node_id)

    for names_text, node_ids in ids_by_names.items():
        text = (
            f"{capitalize(format_names('broker', node_ids))}: {names_text} has changed in several steps since "
            "its last certain snapshot. A start from that can drop all dynamic configs, whatever the file has."
        )
        advice = Advice.of(f"let it run for {SNAPSHOT_INTERVAL}, by default 1 hour, and make a new plan")
        if any(situation.members[node_id].has_down_role for node_id in node_ids):
            advice = Advice.of("right after the start of one that is down, verify that it has its retention")
        yield _ask_before_restart(situation, text, advice, node_ids)


@rule(source="Measured on 3.9.2")
def dynamic_configs_are_in_effect(situation: Situation) -> Iterator[Finding]:
    """A broker that has dropped its dynamic configs applies them at its next good start, even a short retention."""
    ids_by_values: dict[tuple[str, str], list[int]] = {}
    for member in situation.broker_members:
        assert member.broker is not None
        values = member.broker.unapplied_configs
        verb = "are not"
        if values is None:
            values, verb = _list_doubtful_values(situation, member), "may not be"
        if values:
            settings = format_list([f"{name}={value}" for name, value in values], _MAX_LISTED_VALUES)
            ids_by_values.setdefault((verb, settings), []).append(member.node_id)

    for (verb, settings), node_ids in ids_by_values.items():
        text = (
            f"These stored dynamic configs {verb} in effect on {format_names('broker', node_ids)}: {settings}. "
            "A restart can apply them, and so does deleting the value that Kafka rejects, at once."
        )
        advice = Advice.of("if you do not want a shorter retention among them, delete that before any other")
        yield _ask_before_restart(situation, text, advice, node_ids)


def _list_doubtful_values(situation: Situation, member: Member) -> tuple[tuple[str, str], ...]:
    """Return the stored configs of logs, if a broker that was not asked starts with them only after an edit."""
    configs = situation.facts.dynamic_configs
    if isinstance(configs, Unknown) or not find_start_edits(situation, member, release=None, edits={}):
        return ()
    cluster_wide, own = StoredConfigs.of(configs, member.node_id)
    values = sorted({**cluster_wide, **own}.items())
    return tuple((name, value) for name, value in values if name.startswith("log.") and not is_thread_pool(name))


def _ask_before_restart(situation: Situation, text: str, advice: Advice, node_ids: list[int]) -> Finding:
    has_restart = any(is_restarted(situation, situation.members[node_id]) for node_id in node_ids)
    return Finding(Severity.WARNING, text, advice, node_ids=tuple(node_ids), is_choice=has_restart)
