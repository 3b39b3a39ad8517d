"""The rule that reports what the target's own binaries reject."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace

from mockcontroller.upgrade.advice import Advice
from mockcontroller.upgrade.config_hazards import Hazard, find_static_hazards, find_topic_hazards
from mockcontroller.upgrade.findings import STATIC_CONFIGS, Finding, Severity, report_unknown, rule
from mockcontroller.upgrade.members import Member
from mockcontroller.upgrade.rules.configs import CORRECT_FILE, CORRECT_TOPIC
from mockcontroller.upgrade.rules.startup import needs_floor
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.unknown import Unknown
from mockcontroller.upgrade.verdicts import BinaryVerdicts, Objection
from mockcontroller.upgrade.wording import format_names

_NOT_ASKED = Unknown("to ask them, pass --kafka-home DIR or auto", inherent=True)
_CUT_SHORT = Unknown("Kafka stops at what it rejects; check again once that is corrected")


@rule(source="The classes of --kafka-home")
def binaries_accept_their_inputs(situation: Situation) -> Iterator[Finding]:
    """The binaries to install also know the rules that this planner lacks, such as those of a vendor or a patch."""
    release, verdicts = situation.goal.release, situation.facts.verdicts
    if release is None or situation.goal.predicts_kafka:
        return
    subject = f"what the binaries of Kafka {release} reject"
    if verdicts is None:
        yield report_unknown(subject, _NOT_ASKED, hazard_depends=False)
    elif verdicts.release != release:
        yield report_unknown(subject, Unknown(f"those of Kafka {verdicts.release} were asked"))
    else:
        for member in situation.members.values():
            yield from _report_node(situation, verdicts, member)
        yield from _report_topics(situation, verdicts)
        yield from _report_log(situation, verdicts)


def _report_node(situation: Situation, verdicts: BinaryVerdicts, member: Member) -> Iterator[Finding]:
    if isinstance(member.config.next, Unknown):
        yield report_unknown(STATIC_CONFIGS, member.config.next, member.node_id)
    for objection in verdicts.nodes.get(member.node_id, ()):
        if isinstance(objection.reason, Unknown):
            subject = STATIC_CONFIGS if objection.subject is None else f"the {objection.subject}"
            yield report_unknown(subject, objection.reason, member.node_id)
            continue
        corrected = _list_corrected(find_static_hazards(situation, member))
        is_planned = bool(corrected) if objection.subject is None else objection.subject in corrected
        what = f"the {objection.subject or 'configs'} of node {member.node_id}"
        for finding in _report(situation, [member], what, objection, None if is_planned else CORRECT_FILE):
            yield replace(finding, node_ids=(member.node_id,))


def _report_topics(situation: Situation, verdicts: BinaryVerdicts) -> Iterator[Finding]:
    if isinstance(situation.facts.dynamic_configs, Unknown):
        yield report_unknown("the dynamic configs", situation.facts.dynamic_configs)
        return
    corrected = {
        (hazard.finding.resource.name, hazard.finding.violation.config)
        for hazard in find_topic_hazards(situation)
        if hazard.fix
    }
    for objection in verdicts.topics:
        is_planned = all((topic, objection.subject) in corrected for topic in objection.topics)
        what = f"the {objection.subject or 'configs'} of {format_names('topic', objection.topics)}"
        advice = None if is_planned else CORRECT_TOPIC
        # A broker may join a cluster that has none yet.
        yield from _report(situation, situation.broker_members or situation.members.values(), what, objection, advice)


def _report_log(situation: Situation, verdicts: BinaryVerdicts) -> Iterator[Finding]:
    if isinstance(situation.facts.log, Unknown):
        yield report_unknown("the metadata log", situation.facts.log)
    for objection in verdicts.log:
        what = "the metadata log" if objection.subject is None else f"the record at {objection.subject}"
        advice = None if needs_floor(situation) else Advice.of("install these binaries on no node")
        yield from _report(situation, situation.members.values(), what, objection, advice)


def _list_corrected(hazards: Iterable[Hazard]) -> set[str]:
    return {hazard.finding.violation.config for hazard in hazards if hazard.fatal and hazard.fix}


def _report(
    situation: Situation, readers: Iterable[Member], what: str, objection: Objection, advice: Advice | None
) -> Iterator[Finding]:
    """``readers`` are the nodes that read this input. Without ``advice``, a step of the plan corrects it."""
    if isinstance(objection.reason, Unknown):
        yield report_unknown(what, objection.reason)
        return
    release = situation.goal.release
    text = f"Kafka {release} rejects {what}: {objection.reason.rstrip('.')}."
    if not any(situation.get_next_release(member) == release for member in readers):
        # These nodes keep later binaries, as in a downgrade.
        yield Finding(Severity.WARNING, text)
    elif advice is None:
        yield Finding(Severity.BLOCKER, text, Advice.of("the plan corrects that"))
        yield report_unknown("the rest of the input", _CUT_SHORT)
    else:
        yield Finding(Severity.BLOCKER, text, advice, needs_operator=True)
