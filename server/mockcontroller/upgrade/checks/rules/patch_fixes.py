"""The rule about defects that no patch release of the target fixes.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from mockcontroller.upgrade.checks.findings import Finding, Severity, rule
from mockcontroller.upgrade.checks.patch_conditions import (
    QUOTA_CALLBACK,
    list_size_limited_tiered_topics,
    may_use_tiered_storage,
)
from mockcontroller.upgrade.checks.patches import STALE_QUOTA_CALLBACK, TIERED_RETENTION, PatchDefect
from mockcontroller.upgrade.facts.node_settings import read_setting
from mockcontroller.upgrade.facts.situation import Situation
from mockcontroller.upgrade.facts.unknown import Unknown
from mockcontroller.upgrade.text.advice import Advice
from mockcontroller.upgrade.text.wording import format_names


@rule(source="Kafka's upgrade notes; the classes of 3.9.2 to 4.4.0")
def patch_has_known_fixes(situation: Situation) -> Iterator[Finding]:
    """A rolling restart fences each broker and moves each leader, which triggers defects that some releases keep."""
    if _lacks_fix(situation, TIERED_RETENTION):
        yield from _report_tiered_topics(situation)
    if _lacks_fix(situation, STALE_QUOTA_CALLBACK):
        yield from _report_quota_callbacks(situation)


def _lacks_fix(situation: Situation, defect: PatchDefect) -> bool:
    """Return whether the target lacks the fix, unless all brokers already run a later release."""
    if situation.goal.release not in defect.unfixed_in:
        return False
    releases = [situation.get_next_release(member) for member in situation.broker_members]
    return not releases or any(isinstance(release, Unknown) or release in defect.unfixed_in for release in releases)


def _report_tiered_topics(situation: Situation) -> Iterator[Finding]:
    configs = situation.facts.dynamic_configs
    topics = [] if isinstance(configs, Unknown) else list_size_limited_tiered_topics(situation, configs)
    has_unseen_topics = isinstance(configs, Unknown) or situation.partition_gap is not None
    has_restarts = bool(situation.outdated)
    if topics:
        subject = format_names("topic", topics)
    elif has_restarts and has_unseen_topics and may_use_tiered_storage(situation):
        subject = "any tiered topic with retention.bytes"
    else:
        return
    finding = _warn(situation, TIERED_RETENTION, subject, alternative=", or set retention.bytes=-1 on those topics")
    yield replace(finding, topics=tuple(topics), is_choice=has_restarts and bool(topics))


def _report_quota_callbacks(situation: Situation) -> Iterator[Finding]:
    # static_configs_are_accepted reports the nodes whose configs are unknown as a whole.
    known_members = [member for member in situation.broker_members if not isinstance(member.config.next, Unknown)]
    node_ids = tuple(
        member.node_id for member in known_members if read_setting(member.config.next, QUOTA_CALLBACK) != ""
    )
    if node_ids:
        finding = _warn(situation, STALE_QUOTA_CALLBACK, format_names("broker", node_ids))
        yield replace(finding, node_ids=node_ids)


def _warn(situation: Situation, defect: PatchDefect, subject: str, *, alternative: str = "") -> Finding:
    text = f"Every known patch of Kafka {situation.goal.release} {defect.effect}. That may affect {subject}."
    return Finding(Severity.WARNING, text, Advice.of(f"upgrade to {defect.fixed_in[0]} instead{alternative}"))
