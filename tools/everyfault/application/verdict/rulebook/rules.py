"""The table of the rules by which a missing record does not make a case wrong.

A record is *missing* if an output has the record in the two runs without faults, and lacks it in the judged run. The
table sees only the records that the comparison has found missing. The comparison has its own reasons to accept an
absent record, for example if the record's inputs are in other batches. The docstring of `verdict` lists them.

An output has a *certain link* if its records repeat an id of their inputs, such as an order number. The input of a
missing record is then *known*, and the record is missing if its id does not arrive, however the ids are batched. In any
other output, a record is missing if its text does not arrive.

The rules are tried from the top. The first rule that covers a missing record gives the input of that record its fate.
If no rule covers a missing record, the record is lost and the case is wrong. A record that a broker has acknowledged
and not stored is always lost, whatever the rules say.

A rule without a risk relies on a fact of the run. A rule that guesses has a risk, which the report shows, and which
may fail the trial. So a case can have the outcome ``lost``, ``failed`` or ``hung`` and not be wrong.

A *dead letter* is a record that another topic has gained after a failed write or a bad record, and that contains the
whole value of an input or of a missing record. A *bad record* is a tombstone or an undecodable record in the input.

Some rules also cover records whose inputs are not known, by their number. Each input that has a dead letter, has
expired, or rightly stays uncommitted accounts for one *share*: as many records as an average input has in that output,
rounded up. If more such records are missing than the shares add up to, the shares cover none of the records.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from everyfault.application.verdict.accounting.missing_records import Fate, Reason
from everyfault.application.verdict.reference.output_choice import is_state_topic
from everyfault.application.verdict.rulebook.callers import is_default_rejection, may_have_told_caller
from everyfault.application.verdict.rulebook.changes import find_untraced_change
from everyfault.application.verdict.rulebook.dead_letters import LetterKind
from everyfault.application.verdict.rulebook.stops import (
    has_stopped_alive,
    has_stopped_without_offsets,
    may_hold_committed_record,
)
from everyfault.cases.risks import RiskCode

if TYPE_CHECKING:
    from everyfault.application.model.entries import Input
    from everyfault.application.verdict.accounting.missing_records import MissingRecord
    from everyfault.application.verdict.rulebook.evidence import Evidence

    Records = Sequence[MissingRecord]


@dataclass(frozen=True, eq=False)
class Rule(Reason):
    """A reason, with the function that finds the missing records to which that reason applies."""

    select: Callable[[Records, Evidence], Records]
    """Gets the missing records of one output that no earlier rule covers, and returns those that this rule covers."""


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
    """Return the missing records whose inputs are not known, if the shares explain their number.

    A share belongs to an input. ``is_owner`` must be true for at least one of the inputs with a share.
    """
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
    if not evidence.is_unfinished or has_stopped_alive(evidence.ledger):
        return records
    return [record for record in records if record.origin and evidence.ledger.is_committed(record.origin)]


def _select_unfinished(records: Records, evidence: Evidence) -> Records:
    if evidence.stop_risk is RiskCode.BAD_RECORD:
        return [record for record in records if may_hold_committed_record(record, evidence.ledger, evidence.baseline)]
    # A service without commits seems to stall as long as any copy of a backlog is missing. One that discards the rest
    # of each poll goes on with further input, and then seems to stall again at the next burst.
    has_gone_on = not evidence.passes.has_commits or any(evidence.ledger.late_output.values())
    if evidence.is_unfinished and evidence.ledger.originals and has_gone_on:
        return [record for record in records if not evidence.passes.includes(record)]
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
    condition="The id of an input is missing from a topic that is not judged, although no write has failed. Only you "
    "know whether each input must reach that topic. If so, name the topic with `--output-topic`.",
    select=_select_unjudged_inputs,
)
"""This rule covers only an input that has all its other records."""
UNJUDGED_TOPIC = Rule(
    "unjudged-topic",
    fate=None,
    risk=None,
    condition="A record is missing from a topic that is not judged, although no write has failed. Such a topic may "
    "hold state or statistics, which a restart changes. A warning names the topic.",
    select=lambda records, _: [record for record in records if not record.is_required],
)
CHANGED_OUTPUT = Rule(
    "changed-output",
    fate=Fate.NOT_TRACEABLE,
    risk=None,
    condition="The case changes the input's offsets or adds records, as `gaps` and `bad-record` do, and an output "
    "without ids has changed. That may be correct, for example if the output contains the offset, so the case is "
    "`not-met`.",
    select=lambda records, evidence: records if find_untraced_change(records[0].source, evidence) else [],
)
"""The output must have at least as many new records as missing ones."""
DEAD_LETTER = Rule(
    "dead-letter",
    fate=Fate.DEAD_LETTER,
    risk=None,
    condition="The application has written the missing record or its input to a dead letter topic. The application "
    "does not read that topic, so the record stays there for an operator.",
    select=lambda records, evidence: _select_letters(records, evidence, LetterKind.FINAL),
)
"""Two equal records need two dead letters."""
FAILED_CALL = Rule(
    "failed-call",
    fate=Fate.NOT_ACCEPTED,
    risk=None,
    condition="The input is a request of `--input-command` that has failed, and the application has stored nothing "
    "for it. The caller knows of the failure, and can repeat the request.",
    select=lambda records, evidence: _select_by_input(records, evidence.failed_calls),
)
EXPIRED = Rule(
    "expired",
    fate=Fate.EXPIRED,
    risk=None,
    condition="Retention has removed the input before the application could finish processing it.",
    select=lambda records, evidence: _select_by_input(records, evidence.expired_inputs),
)
"""The input of the record must be known."""
STOP_AT_BAD_RECORD = Rule(
    "stop-at-bad-record",
    fate=Fate.NOT_COMMITTED,
    risk=RiskCode.BAD_RECORD,
    condition="The service has stopped at a tombstone or an undecodable record. It has not committed the input, so a "
    "later process gets that input again.",
    select=lambda records, evidence: _select_behind_stop(records, evidence, RiskCode.BAD_RECORD),
)
"""This rule also covers shares."""
STOP_AT_EXPIRED_OFFSET = Rule(
    "stop-at-expired-offset",
    fate=Fate.NOT_COMMITTED,
    risk=RiskCode.EXPIRED_OFFSET,
    condition="The service has stopped with an error, because retention has deleted the record at its committed "
    "offset. It has not committed the input, so that input is still waiting.",
    select=lambda records, evidence: _select_behind_stop(records, evidence, RiskCode.EXPIRED_OFFSET),
)
"""This rule also covers shares."""
INCOMPLETE_BATCH = Rule(
    "incomplete-batch",
    fate=Fate.NOT_COMMITTED,
    risk=None,
    condition="The application is waiting for more input to fill a batch, as it also does without faults. It has not "
    "committed the input, so a later process gets that input again.",
    select=lambda records, evidence: _select_by_input(records, evidence.waiting_inputs),
)
"""The input of the record must be known, and no more inputs may wait than one incomplete batch explains."""
SKIP_TO_LATEST = Rule(
    "skip-to-latest",
    fate=Fate.LOST,
    risk=RiskCode.LATEST,
    condition="The service has skipped the input, because it had no valid committed offset and is configured to start "
    "at the latest offset.",
    select=lambda records, evidence: evidence.skips.select(records),
)
"""If the input of the record is not known, any skipped input suffices."""
PENDING_RETRY = Rule(
    "pending-retry",
    fate=Fate.NOT_TRACEABLE,
    risk=RiskCode.UNCHECKED_DEAD_LETTER,
    condition="The application has written the record or its input to a retry topic, which the application itself "
    "reads. The run ended before the retry, so nothing shows that the retry works.",
    select=lambda records, evidence: _select_letters(records, evidence, LetterKind.PENDING),
)
"""The application must not have committed the dead letter in the retry topic."""
UNCHECKED_DEAD_LETTER = Rule(
    "unchecked-dead-letter",
    fate=Fate.NOT_TRACEABLE,
    risk=RiskCode.UNCHECKED_DEAD_LETTER,
    condition="A dead letter seems to hold the record or its input, but the match may be chance. Or the application "
    "has read that dead letter again, and may then have dropped it.",
    select=_select_unchecked_letters,
)
"""This rule also covers shares, if any input has a dead letter."""
UNPROCESSED_SHARE = Rule(
    "unprocessed-share",
    fate=Fate.NOT_TRACEABLE,
    risk=RiskCode.NO_OUTPUT,
    condition="Some inputs rightly have no output, because they have expired or are still waiting. The missing "
    "records cannot be traced to any input, but there are no more of them than those inputs would have produced.",
    select=lambda records, evidence: _select_share(records, evidence, lambda _: True),
)
"""For example, three inputs have expired, and three records are missing. Other inputs might have lost those instead."""
OTHER_FORM = Rule(
    "other-form",
    fate=Fate.NOT_TRACEABLE,
    risk=RiskCode.UNCONFIRMED_LOSS,
    condition="The input's id has reached the output, but in a record that may not be its result. For example, the "
    "output has `failed to process A7001` in place of `invoice for A7001`.",
    select=lambda records, _: [record for record in records if record.substitute is not None],
)
"""This rule applies only where the whole text of the record cannot be compared, since a change is otherwise unexpected.

`id_comparison` has the conditions for a regrouped record, which has new words or may repeat another result of its
input, such as the debit of a transfer in place of its credit. `rewordings` has those for an output that varies, and for
a run with a bad record.
"""
QUIET_AT_BAD_RECORD = Rule(
    "quiet-at-bad-record",
    fate=Fate.LOST,
    risk=RiskCode.BAD_RECORD,
    condition="The service is idle after a tombstone or an undecodable record, and does not commit offsets as it "
    "works. So nothing shows whether the service is stuck, or has dropped the missing records.",
    select=lambda records, evidence: records if has_stopped_without_offsets(records, evidence.ledger) else [],
)
"""The service must have committed none of the missing inputs, and the last input of a partition may be among them."""
WRONG_CONTROL = Rule(
    "wrong-control",
    fate=Fate.LOST,
    risk=RiskCode.UNCONFIRMED_LOSS,
    condition="The output also differs in [a control run](situations.md#why-does-a-situation-not-count), which gets "
    "the input in the same parts and no fault. So the fault is not the cause, and the case is `not-met`. "
    "The service may drop late records on purpose, or may have stopped without any fault.",
    select=_select_in_wrong_control,
)
"""If the service has exited with an error, this rule covers only committed inputs."""
UNFINISHED = Rule(
    "unfinished",
    fate=Fate.LOST,
    risk=None,
    condition="The application has failed or hung, so a later process might still deliver the record. The outcome is "
    "`failed` or `hung` in place of `lost`, and the case is usually still wrong.",
    select=_select_unfinished,
)
"""The case is not wrong if a stop at a bad record or an expired offset, or an endless fault, explains the outcome.

After a stop at a bad record, a committed input is covered only if the input may still wait inside the service, as in a
join or between two stages.
"""
TOLD_CALLER = Rule(
    "told-caller",
    fate=Fate.LOST,
    risk=RiskCode.FAILED_WRITE,
    condition="A write of an application without input was rejected, and the application [may have told its "
    "caller](delivery.md#is-a-failed-write-of-a-producer-a-loss). The caller can then send the record "
    "again.",
    select=_select_told_to_caller,
)
BEST_EFFORT_TOPIC = Rule(
    "best-effort-topic",
    fate=Fate.LOST,
    risk=RiskCode.FAILED_WRITE,
    condition="The case has rejected a write to a topic that `--output-topic` leaves out, and whose records have no "
    "ids of the inputs. Such a topic often holds metrics.",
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
