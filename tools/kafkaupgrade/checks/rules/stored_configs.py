"""The rule that a node keeps its stored dynamic configs when it starts.

``kafkaupgrade`` defines the terms *situation*, *member* and *gate*.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaupgrade.checks.findings import STATIC_CONFIGS, Finding, Severity, merge_by_node, report_unknown, rule
from kafkaupgrade.checks.start_replay import StartResult, StoredConfigs, may_be_rejected, simulate_start
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import REPLACED_IN_COPY, Unknown, UnknownFactError, require

_CHOOSE = Advice.of("make the file and the dynamic configs agree, and pass an edited file with --server-properties")


@rule(source="Kafka's DynamicBrokerConfig; measured on real nodes")
def dynamic_configs_survive_start(situation: Situation) -> Iterator[Finding]:
    """A starting node checks its dynamic configs against its file, and drops them all if it rejects one."""
    configs = situation.facts.dynamic_configs
    if isinstance(configs, Unknown):
        # topic_configs_are_accepted reports that.
        return
    stopped_ids = situation.stopped_ids
    members = [member for member in situation.starting_members if not stopped_ids or member.node_id in stopped_ids]
    yield from merge_by_node(
        (member.node_id, finding) for member in members for finding in _judge_start(situation, member, configs)
    )


def _judge_start(situation: Situation, member: Member, configs: DynamicConfigs) -> Iterator[Finding]:
    """Yield the findings about one node, without naming the node."""
    has_restart = is_restarted(situation, member)
    try:
        file = require(STATIC_CONFIGS, member.config.next)
        release = require("the release", situation.get_next_release(member))
        result = simulate_start(situation.started or member, file, release, configs)
    except UnknownFactError as error:
        # Any other value is rejected only after an edit of the file, and other rules report the unknown file.
        is_at_risk = any(map(may_be_rejected, StoredConfigs.of(configs, member.node_id).names))
        if is_at_risk and has_restart:
            # Only a broker deletes records without its configs.
            yield report_unknown(error.subject, error.unknown, hazard_depends=member.broker is not None)
        return

    if result.unchecked_names and has_restart:
        yield report_unknown(f"the dynamic {', '.join(result.unchecked_names)}", REPLACED_IN_COPY)
    for doubt in result.doubts:
        yield Finding(Severity.WARNING, doubt.text, Advice.of(doubt.advice), is_choice=doubt.is_choice and has_restart)
    if not result.rejections:
        return

    text = _describe_loss(result)
    advice = _advise(situation, member, result.fix)
    if result.loses_configs and has_restart:
        yield Finding(Severity.HAZARD, text, advice, needs_operator=not result.fix)
    else:
        yield Finding(Severity.WARNING, text, advice)


def is_restarted(situation: Situation, member: Member) -> bool:
    """Return whether the plan starts the node. A gate only warns, since the file may have been repaired by now."""
    if situation.is_gate:
        return False
    if situation.started is not None or situation.goal.demands_restart(member.node_id):
        return True
    return situation.is_outdated(member) or member.has_down_role


def _describe_loss(result: StartResult) -> str:
    problems = ", and ".join(rejection.problem for rejection in result.rejections)
    if result.is_saved_by_snapshot:
        return f"{problems}. Only the broker's metadata snapshot keeps a start from dropping all its dynamic configs."
    return f"{problems}. A start can then drop all its dynamic configs."


def _advise(situation: Situation, member: Member, fix: Mapping[str, str]) -> Advice:
    if not fix:
        return _CHOOSE
    settings = situation.facts.get_config_file(member.node_id).format_settings(fix)
    return Advice.of(f"before the next start, set {settings} in the file")


def find_start_edits(
    situation: Situation, member: Member, release: str | None, edits: Mapping[str, str | None]
) -> Mapping[str, str]:
    """Return the further edits with which a node keeps its dynamic configs in a restart.

    The restart installs ``release``, if any, and makes the ``edits``.
    """
    configs = situation.facts.dynamic_configs
    next_release = release or member.release
    file = member.config.next
    if isinstance(configs, Unknown) or isinstance(next_release, Unknown) or isinstance(file, Unknown):
        return {}
    edited_file = {name: value for name, value in {**file, **edits}.items() if value is not None}
    try:
        result = simulate_start(member, edited_file, next_release, configs)
    except UnknownFactError:
        # The rule reports that.
        return {}
    return result.fix if result.loses_configs else {}
