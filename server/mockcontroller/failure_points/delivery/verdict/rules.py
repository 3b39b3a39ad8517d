"""The table of every rule by which a missing record does not make a case wrong.

A record is *missing* if an output has it in the two runs without faults, and lacks it in the judged run. The input of a
missing record is *known* if the output has a certain link: its records repeat an id of their inputs, such as an order
number. Such a record is missing if its id does not arrive in each usual way, however the ids are grouped. In any other
output, a record is missing if its text does not arrive.

The rules are tried from the top. The first rule that covers a missing record gives the input of that record its fate.
If no rule covers a missing record, the record is lost and the case is wrong. A record that a broker has acknowledged
and not stored is always lost, whatever the rules say.

A rule without a risk relies on a fact of the run. A rule that guesses has a risk, which the report shows, and which
fails the trial only with ``--fail-on``. So a case can have the outcome ``lost`` and not be wrong.

A *dead letter* is a record that another topic has gained after a failed write or a bad record, and that contains the
whole value of an input or of a missing record. A *bad record* is a tombstone or an undecodable record in the input.

Some rules also cover records whose inputs are not known, by their number. Each input that has a dead letter, has
expired, or rightly stays uncommitted accounts for one *share*: as many records as an average input has in that output,
rounded up. If the sum of these shares is less than the number of such missing records, none of them is covered so.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from mockcontroller.failure_points.cases.risks import RiskCode
from mockcontroller.failure_points.delivery.verdict.callers import is_default_rejection, may_have_told_caller
from mockcontroller.failure_points.delivery.verdict.changes import find_untraced_change
from mockcontroller.failure_points.delivery.verdict.dead_letters import LetterKind
from mockcontroller.failure_points.delivery.verdict.fates import Fate
from mockcontroller.failure_points.delivery.verdict.output_choice import is_state_topic
from mockcontroller.failure_points.delivery.verdict.stops import has_stopped_without_offsets, may_hold_committed_record

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.ledger import Input
    from mockcontroller.failure_points.delivery.verdict.differences import MissingRecord
    from mockcontroller.failure_points.delivery.verdict.evidence import Evidence

    Records = Sequence[MissingRecord]


@dataclass(frozen=True, eq=False)
class Rule:
    """One reason why a missing record does not make a case wrong."""

    name: str
    fate: Fate | None
    """The fate of the record's input. Without one, the input keeps the fate that its other records give it."""
    risk: RiskCode | None
    condition: str
    """When the rule applies and why it is right, for the reference."""
    select: Callable[[Records, Evidence], Records]
    """Returns the records that the rule covers. It gets those of one output that no earlier rule covers."""


def apply_rules(missing: Iterable[MissingRecord], evidence: Evidence) -> list[MissingRecord]:
    """Return the missing records of a run, each with the first rule that covers it."""
    records_by_source = defaultdict(list)
    for record in missing:
        records_by_source[record.source].append(record)
    judged = []
    for records in records_by_source.values():
        rules: dict[MissingRecord, Rule] = {}
        for rule in RULES:
            if uncovered := [record for record in records if record not in rules]:
                rules.update(dict.fromkeys(rule.select(uncovered, evidence), rule))
        judged += [record._replace(rule=rules.get(record)) for record in records]
    return judged


def _select_by_input(records: Records, inputs: Collection[Input]) -> Records:
    return [record for record in records if record.origin in inputs]


def _select_share(records: Records, evidence: Evidence, is_owner: Callable[[Input], bool]) -> Records:
    """Return all records without a known input, if they fit into the shares, and one share has such an owner."""
    untraced = [record for record in records if record.origin is None]
    return untraced if untraced and any(map(is_owner, evidence.list_likely_owners(untraced))) else []


def _select_unjudged_inputs(records: Records, evidence: Evidence) -> Records:
    if is_state_topic(records[0].source):
        return []
    traced = [record for record in records if record.ids and not record.is_required]
    return [record for record in traced if evidence.incomplete_inputs.isdisjoint(record.origins)]


def _select_letters(records: Records, evidence: Evidence, kind: LetterKind) -> Records:
    letters = map(evidence.claims.find_for_record, records)
    return [record for record, letter in zip(records, letters, strict=True) if letter and letter.kind is kind]


def _select_unchecked_letters(records: Records, evidence: Evidence) -> Records:
    doubtful = _select_letters(records, evidence, LetterKind.DOUBTFUL)
    others = [record for record in records if evidence.claims.find_for_record(record) is None]
    source = records[0].source
    share = _select_share(others, evidence, lambda owner: evidence.claims.find_for_input(owner, source) is not None)
    return [*doubtful, *share]


def _select_behind_stop(records: Records, evidence: Evidence, risk: RiskCode) -> Records:
    if evidence.stop_risk is not risk:
        return []
    waiting = evidence.waiting_inputs
    return [*_select_by_input(records, waiting), *_select_share(records, evidence, waiting.__contains__)]


def _select_in_wrong_control(records: Records, evidence: Evidence) -> Records:
    if not evidence.has_wrong_control:
        return []
    if not evidence.is_unfinished:
        return records
    return [record for record in records if record.origin and evidence.ledger.is_committed(record.origin)]


def _select_unfinished(records: Records, evidence: Evidence) -> Records:
    if evidence.stop_risk is RiskCode.BAD_RECORD:
        return [record for record in records if may_hold_committed_record(record, evidence.ledger, evidence.baseline)]
    return records if evidence.is_unfinished else []


def _select_told_to_caller(records: Records, evidence: Evidence) -> Records:
    ledger, baseline = evidence.ledger, evidence.baseline
    is_told = is_default_rejection(evidence.case, ledger, baseline) and may_have_told_caller(ledger, baseline)
    return records if is_told else []


def _select_best_effort(records: Records, evidence: Evidence) -> Records:
    baseline = evidence.baseline
    source = records[0].source
    is_left_out = baseline.has_named_topics and source not in baseline.outputs.sources
    is_hit = any(injection.topic == source for injection in evidence.case)
    shows_input = evidence.run.traces.indexes[source].has_link
    return records if is_left_out and is_hit and baseline.has_input and not shows_input else []


UNJUDGED_INPUT = Rule(
    "unjudged-input",
    fate=None,
    risk=RiskCode.NO_OUTPUT,
    condition="The topic is not among the judged outputs, and no write of the record has failed. But the topic lacks "
    "the id of an input that has all its other records. Only the user knows whether each input must be there.",
    select=_select_unjudged_inputs,
)
UNJUDGED_TOPIC = Rule(
    "unjudged-topic",
    fate=None,
    risk=None,
    condition="The topic is not among the judged outputs, and no write of the record has failed. Such a topic may "
    "hold state or statistics, which a restart changes. A warning names the topic.",
    select=lambda records, _: [record for record in records if not record.is_required],
)
CHANGED_OUTPUT = Rule(
    "changed-output",
    fate=Fate.NOT_TRACEABLE,
    risk=None,
    condition="The output has no certain link, and has at least as many new records as missing ones. The input had "
    "other offsets or additional records, which may rightly change texts. A loss cannot be told from a change then, "
    "so the case does not count, and its outcome is `not-met`.",
    select=lambda records, evidence: records if find_untraced_change(records[0].source, evidence) else [],
)
DEAD_LETTER = Rule(
    "dead-letter",
    fate=Fate.DEAD_LETTER,
    risk=None,
    condition="A dead letter has the value of the record, or that of its known input. The application does not read "
    "the topic of that letter, so the letter stays there for an operator. Two equal records need two letters.",
    select=lambda records, evidence: _select_letters(records, evidence, LetterKind.FINAL),
)
FAILED_CALL = Rule(
    "failed-call",
    fate=Fate.NOT_ACCEPTED,
    risk=None,
    condition="The input is a call of `--input-command` that has failed, and that has none of its records. The caller "
    "knows of the failure, and can repeat the call.",
    select=lambda records, evidence: _select_by_input(records, evidence.failed_calls),
)
EXPIRED = Rule(
    "expired",
    fate=Fate.EXPIRED,
    risk=None,
    condition="Retention has removed the known input before the application could finish it.",
    select=lambda records, evidence: _select_by_input(records, evidence.expired_inputs),
)
STOP_AT_BAD_RECORD = Rule(
    "stop-at-bad-record",
    fate=Fate.NOT_COMMITTED,
    risk=RiskCode.BAD_RECORD,
    condition="The service exits or stalls at a tombstone or an undecodable record, and has not committed the input. "
    "This rule also covers shares. The outcome is `failed` or `hung`, but the case is not wrong.",
    select=lambda records, evidence: _select_behind_stop(records, evidence, RiskCode.BAD_RECORD),
)
STOP_AT_EXPIRED_OFFSET = Rule(
    "stop-at-expired-offset",
    fate=Fate.NOT_COMMITTED,
    risk=RiskCode.EXPIRED_OFFSET,
    condition="The service exits with an error, or stalls and prints one, after retention has passed its offset. It "
    "has not committed the input. This rule also covers shares. The outcome is `failed` or `hung`, but the case is not "
    "wrong.",
    select=lambda records, evidence: _select_behind_stop(records, evidence, RiskCode.EXPIRED_OFFSET),
)
INCOMPLETE_BATCH = Rule(
    "incomplete-batch",
    fate=Fate.NOT_COMMITTED,
    risk=None,
    condition="The known input is not committed, so a later process gets it again. The application also leaves an "
    "incomplete batch without faults, and no more inputs wait than such a batch explains.",
    select=lambda records, evidence: _select_by_input(records, evidence.waiting_inputs),
)
SKIP_TO_LATEST = Rule(
    "skip-to-latest",
    fate=Fate.LOST,
    risk=RiskCode.LATEST,
    condition="The service is set to start at the latest offset, had no valid offset, and has skipped the input. If "
    "the input is not known, any skipped input suffices.",
    select=lambda records, evidence: evidence.skips.select(records),
)
PENDING_RETRY = Rule(
    "pending-retry",
    fate=Fate.NOT_TRACEABLE,
    risk=RiskCode.UNCHECKED_DEAD_LETTER,
    condition="A dead letter has the value of the record or of its known input, but the application reads that topic "
    "and has not committed the letter. The run has ended before the retry, so nothing shows that the retry works.",
    select=lambda records, evidence: _select_letters(records, evidence, LetterKind.PENDING),
)
UNCHECKED_DEAD_LETTER = Rule(
    "unchecked-dead-letter",
    fate=Fate.NOT_TRACEABLE,
    risk=RiskCode.UNCHECKED_DEAD_LETTER,
    condition="A dead letter has the value of the record or of its known input, but that match may be chance, or the "
    "application has consumed the letter and may have dropped it. This rule also covers shares, if any input has a "
    "dead letter.",
    select=_select_unchecked_letters,
)
UNPROCESSED_SHARE = Rule(
    "unprocessed-share",
    fate=Fate.NOT_TRACEABLE,
    risk=RiskCode.NO_OUTPUT,
    condition="The inputs of the records are not known, and the records fit into the shares of the inputs that have "
    "expired or that wait for a full batch. A lost record could hide among those.",
    select=lambda records, evidence: _select_share(records, evidence, lambda _: True),
)
OTHER_FORM = Rule(
    "other-form",
    fate=Fate.NOT_TRACEABLE,
    risk=RiskCode.UNCONFIRMED_LOSS,
    condition="The id has arrived in a regrouped record, but that record may be something else. It has words that no "
    "run without faults has, as an error message would, and the input had no bad record. Or the input needs several "
    "records, and those came in a form that could hide a repetition.",
    select=lambda records, _: [record for record in records if record.substitute is not None],
)
QUIET_AT_BAD_RECORD = Rule(
    "quiet-at-bad-record",
    fate=Fate.LOST,
    risk=RiskCode.BAD_RECORD,
    condition="The service does not commit offsets as it goes, and is idle after a bad record. It has committed none "
    "of the missing inputs, and the last input of a partition may be among them. Nothing then shows whether it is "
    "stuck or has dropped them. The outcome is `hung`, but the case is not wrong.",
    select=lambda records, evidence: records if has_stopped_without_offsets(records, evidence.ledger) else [],
)
WRONG_CONTROL = Rule(
    "wrong-control",
    fate=Fate.LOST,
    risk=RiskCode.UNCONFIRMED_LOSS,
    condition="A case that writes its input in several parts is checked by a *control*, which gets the same parts and "
    "nothing unusual. The control's output differs from the usual one too, so the fault is not to blame, and the "
    "outcome is `not-met`. A service may drop late records on purpose. If the run has failed or hung, this rule "
    "covers only committed inputs.",
    select=_select_in_wrong_control,
)
UNFINISHED = Rule(
    "unfinished",
    fate=Fate.LOST,
    risk=None,
    condition="The last process has failed or hung, so a later one might still deliver the record. The report calls "
    "the record missing. The outcome `failed` or `hung` is wrong by itself, unless one of the stops above or an "
    "endless fault explains it. After a stop at a bad record, a committed input is covered only if it may still wait "
    "inside the service, as in a join or between two stages.",
    select=_select_unfinished,
)
TOLD_CALLER = Rule(
    "told-caller",
    fate=Fate.LOST,
    risk=RiskCode.FAILED_WRITE,
    condition="A case that `--faults` does not name has rejected a write of an application that has no input. The "
    "application may have told its caller, which can send the record again: a command has failed or printed something "
    "unusual, or a service does not get its work from `--setup`.",
    select=_select_told_to_caller,
)
BEST_EFFORT_TOPIC = Rule(
    "best-effort-topic",
    fate=Fate.LOST,
    risk=RiskCode.FAILED_WRITE,
    condition="The case has rejected a write to a topic that `--output-topic` leaves out, and that has no certain "
    "link. Such a topic often has metrics.",
    select=_select_best_effort,
)

RULES = (
    UNJUDGED_INPUT,
    UNJUDGED_TOPIC,
    CHANGED_OUTPUT,
    DEAD_LETTER,
    FAILED_CALL,
    EXPIRED,
    STOP_AT_BAD_RECORD,
    STOP_AT_EXPIRED_OFFSET,
    INCOMPLETE_BATCH,
    SKIP_TO_LATEST,
    PENDING_RETRY,
    UNCHECKED_DEAD_LETTER,
    UNPROCESSED_SHARE,
    OTHER_FORM,
    QUIET_AT_BAD_RECORD,
    WRONG_CONTROL,
    UNFINISHED,
    TOLD_CALLER,
    BEST_EFFORT_TOPIC,
)
"""The table, in the order in which the rules are tried."""

DEAD_LETTER_RULES = (DEAD_LETTER, PENDING_RETRY, UNCHECKED_DEAD_LETTER)
"""The rules for the records that have a dead letter, or may have one."""
