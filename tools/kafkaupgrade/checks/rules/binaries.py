"""The rule that reports what the target release's own binaries reject.

``kafkaupgrade`` defines the terms *situation* and *inherent*.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace

from kafkaproto.common.wording import format_names
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaproto.records.snapshot import BOOTSTRAP_SNAPSHOT
from kafkaupgrade.checks.config_hazards import Hazard, find_static_hazards, find_topic_hazards
from kafkaupgrade.checks.findings import STATIC_CONFIGS, Finding, Severity, report_unknown, rule
from kafkaupgrade.checks.patches import choose_patch
from kafkaupgrade.checks.rules.configs import CORRECT_FILE, CORRECT_TOPIC
from kafkaupgrade.checks.rules.startup import needs_floor
from kafkaupgrade.checks.static_validation import list_assumed_values
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.facts.verdicts import BinaryVerdicts, Objection

_NOT_ASKED = Unknown("to ask them, pass --kafka-home DIR or auto", inherent=True)
_CUT_SHORT = Unknown("Kafka stops at what it rejects; check again once that is corrected")


@rule(source="The classes of --kafka-home")
def binaries_accept_their_inputs(situation: Situation) -> Iterator[Finding]:
    """The binaries to install also know the rules that this planner lacks, such as those of a vendor or a patch."""
    release = situation.goal.release
    if release is None or situation.goal.predicts_kafka:
        return

    verdicts = situation.facts.verdicts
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
        yield from _report_bootstrap(situation, verdicts)


def _report_node(situation: Situation, verdicts: BinaryVerdicts, member: Member) -> Iterator[Finding]:
    """Yield the findings for the objections to a node's static configs."""
    if isinstance(member.config.next, Unknown):
        yield report_unknown(STATIC_CONFIGS, member.config.next, member.node_id)

    for objection in verdicts.nodes.get(member.node_id, ()):
        if isinstance(objection.reason, Unknown):
            subject = STATIC_CONFIGS if objection.subject is None else f"the {objection.subject}"
            # facts_were_readable states the assumption about a hidden value that the node runs with.
            if objection.subject not in list_assumed_values(member, verdicts.release):
                yield report_unknown(subject, objection.reason, member.node_id)
            continue

        corrected_names = _list_corrected_names(find_static_hazards(situation, member))
        if objection.subject is None:
            # The objection names no config, so any correction may resolve it.
            is_corrected_by_plan = bool(corrected_names)
        else:
            is_corrected_by_plan = objection.subject in corrected_names

        subject = f"the {objection.subject or 'configs'} of node {member.node_id}"
        advice = None if is_corrected_by_plan else CORRECT_FILE
        for finding in _report_objection(situation, objection, subject, readers=[member], advice=advice):
            yield replace(finding, node_ids=(member.node_id,))


def _report_topics(situation: Situation, verdicts: BinaryVerdicts) -> Iterator[Finding]:
    """Yield the findings for the objections to topic configs."""
    if isinstance(situation.facts.dynamic_configs, Unknown):
        yield report_unknown("the dynamic configs", situation.facts.dynamic_configs)
        return

    corrected_configs = {
        (hazard.finding.resource.name, hazard.finding.violation.config)
        for hazard in find_topic_hazards(situation)
        if hazard.fix
    }
    # A broker may later join a cluster that has no brokers yet.
    readers = situation.broker_members or situation.members.values()
    for objection in verdicts.topics:
        is_corrected_by_plan = all((topic, objection.subject) in corrected_configs for topic in objection.topics)
        subject = f"the {objection.subject or 'configs'} of {format_names('topic', objection.topics)}"
        advice = None if is_corrected_by_plan else CORRECT_TOPIC
        yield from _report_objection(situation, objection, subject, readers=readers, advice=advice)


def _report_log(situation: Situation, verdicts: BinaryVerdicts) -> Iterator[Finding]:
    """Yield the findings for the objections to the metadata log."""
    if isinstance(situation.facts.log, Unknown):
        yield report_unknown("the metadata log", situation.facts.log)

    for objection in verdicts.log:
        subject = "the metadata log" if objection.subject is None else f"the record at {objection.subject}"
        # If the log has a legacy level, the plan replaces the present records by a snapshot.
        advice = None if needs_floor(situation) else Advice.of("install these binaries on no node")
        yield from _report_objection(situation, objection, subject, readers=situation.members.values(), advice=advice)


def _report_bootstrap(situation: Situation, verdicts: BinaryVerdicts) -> Iterator[Finding]:
    """Yield the findings about ``bootstrap.checkpoint``, which a node reads at every start."""
    if isinstance(verdicts.bootstrap, Unknown):
        # The plan excludes the one patch release that is known to reject an intact file.
        yield report_unknown(BOOTSTRAP_SNAPSHOT, verdicts.bootstrap, hazard_depends=False)
        return

    recommended = choose_patch(situation, verdicts.release).recommended
    advice = Advice.of(f"use Kafka {recommended}; if that rejects the file too, restore the file")
    readers = situation.members.values()
    for objection in verdicts.bootstrap:
        yield from _report_objection(situation, objection, BOOTSTRAP_SNAPSHOT, readers=readers, advice=advice)


def _list_corrected_names(hazards: Iterable[Hazard]) -> set[str]:
    """Return the names of the configs that would stop a node, and that the plan corrects."""
    return {hazard.finding.violation.config for hazard in hazards if hazard.fatal and hazard.fix}


def _report_objection(
    situation: Situation, objection: Objection, subject: str, *, readers: Iterable[Member], advice: Advice | None
) -> Iterator[Finding]:
    """Yield the findings for one objection.

    ``subject`` describes the rejected input, and ``readers`` are the nodes that read it. ``advice`` is ``None`` if a
    step of the plan corrects the input.
    """
    if isinstance(objection.reason, Unknown):
        yield report_unknown(subject, objection.reason)
        return

    release = situation.goal.release
    text = f"Kafka {release} rejects {subject}: {objection.reason.rstrip('.')}."
    if not any(situation.get_next_release(member) == release for member in readers):
        # These nodes keep later binaries, as in a downgrade.
        yield Finding(Severity.WARNING, text)
    elif advice is None:
        yield Finding(Severity.BLOCKER, text, Advice.of("the plan corrects that"))
        yield report_unknown("the rest of the input", _CUT_SHORT)
    else:
        yield Finding(Severity.BLOCKER, text, advice, needs_operator=True)
