"""The rule that a node keeps its stored dynamic configs when it starts.

``kafkaupgrade`` defines the terms *situation*, *member* and *gate*.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace

from kafkaupgrade.checks.findings import STATIC_CONFIGS, Finding, Severity, report_unknown, rule
from kafkaupgrade.checks.reconfiguration import is_compared_with_file
from kafkaupgrade.checks.start_replay import StartResult, StoredConfigs, simulate_start
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown, UnknownFactError, require
from kafkaupgrade.text.advice import Advice
from kafkaupgrade.text.wording import capitalize, format_names

_CHOOSE = Advice.of("make the file and the dynamic configs agree, and pass an edited file with --server-properties")


@rule(source="Kafka's DynamicBrokerConfig; measured on real nodes")
def dynamic_configs_survive_start(situation: Situation) -> Iterator[Finding]:
    """A starting node checks its dynamic configs against its file, and drops them all if it rejects one."""
    configs = situation.facts.dynamic_configs
    if isinstance(configs, Unknown):
        # topic_configs_are_accepted reports that.
        return
    ids_by_finding: dict[Finding, list[int]] = {}
    for member in situation.starting_members:
        if situation.stopped_ids and member.node_id not in situation.stopped_ids:
            continue
        if finding := _judge_start(situation, member, configs):
            ids_by_finding.setdefault(finding, []).append(member.node_id)

    for finding, node_ids in ids_by_finding.items():
        nodes = capitalize(format_names("node", node_ids))
        text = finding.text if finding.unknown is not None else f"{nodes}: {finding.text}"
        yield replace(finding, text=text, node_ids=tuple(node_ids))


def _judge_start(situation: Situation, member: Member, configs: DynamicConfigs) -> Finding | None:
    """Return the finding about one node, without naming the node."""
    has_restart = is_restarted(situation, member)
    try:
        file = require(STATIC_CONFIGS, member.config.next)
        release = require("the release", situation.get_next_release(member))
        result = simulate_start(situation.started or member, file, release, configs)
    except UnknownFactError as error:
        # Any other value is rejected only after an edit of the file, and other rules report the unknown file.
        is_at_risk = any(map(is_compared_with_file, StoredConfigs.of(configs, member.node_id).names))
        if not is_at_risk or not has_restart:
            return None
        # Only a broker deletes records without its configs.
        return report_unknown(error.subject, error.unknown, hazard_depends=member.broker is not None)
    if not result.rejections:
        return None

    text = _describe_loss(result)
    advice = _advise(situation, member, result.fix)
    if not result.loses_configs or not has_restart:
        return Finding(Severity.WARNING, text, advice)
    return Finding(Severity.HAZARD, text, advice, needs_operator=not result.fix)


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
