"""Decides which of the records that an output has in a run, but not in the baseline, count as unexpected.

A correct application has reasons to write some new records, such as dead letters.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from everyfault.application.model.entries import count_texts
from everyfault.application.verdict.rulebook import rules
from everyfault.application.verdict.rulebook.changes import AllowedChanges, find_allowed_changes, select_altered

if TYPE_CHECKING:
    from everyfault.application.verdict.accounting.differences import Change
    from everyfault.application.verdict.accounting.missing_records import Fates
    from everyfault.application.verdict.comparison.compared_runs import ComparedRun
    from everyfault.application.verdict.rulebook.evidence import Evidence


class NewRecords(NamedTuple):
    """The judgement of the records that one output has in this run, but not in the baseline."""

    unexpected: Counter[str]
    changes: Sequence[Change]
    """The unexpected records that correspond to a record of the baseline, each paired with that record."""
    allowed: AllowedChanges
    has_wrong_content: bool
    """Whether any unexpected record has wrong content.

    In an output with a certain link, a record does not count if it has no id, or if it differs only in numbers that are
    not copied from its input.
    """


def judge_new_records(source: str, evidence: Evidence, fates: Fates) -> NewRecords:
    """Decide which records of one judged output are unexpected, among those that the baseline lacks."""
    run = evidence.run
    ledger = run.ledger
    comparison = evidence.comparisons[source]
    allowed = find_allowed_changes(source, evidence)
    texts = comparison.unexpected - allowed.texts - _count_dead_letters(source, evidence, fates)
    if ledger.before_rerun is not None and not run.baseline.has_input:
        # In the rerun, a job may go on with new work, such as the next page of an outbox. So only the records from
        # before the rerun count.
        texts &= run.baseline.compare_texts(source, run.baseline.build_account(ledger.before_rerun)).unexpected
    if _may_be_early_results(texts, source, run):
        texts = Counter()
    if ledger.input_log.bad_keys or ledger.input_log.deleted:
        # A service may add any record about a bad record or an expired offset. But a changed balance stays wrong.
        texts &= Counter(change.actual.text for change in comparison.changes if not change.has_id)
    changes = [change for change in comparison.changes if change.actual.text in texts]
    has_wrong_content = _has_wrong_content(texts, changes, source, run)

    # A total that has vanished is wrong, but is not the loss of any input.
    summaries = [record for record in fates.select_covered(None) if record.is_summary and record.source == source]
    texts.update(f"nothing instead of {record.text}" for record in summaries)
    return NewRecords(texts, changes, allowed, has_wrong_content)


def _count_dead_letters(source: str, evidence: Evidence, fates: Fates) -> Counter[str]:
    """Count the records of one output that are dead letters for the missing records of another output.

    Dead letters for other records count too, since an application may send a whole failed batch there.
    """
    run = evidence.run
    diverted_sources = {record.source for record in fates.select_covered(*rules.DEAD_LETTER_RULES)} - {source}
    if source not in evidence.dead_letters.topics or not diverted_sources:
        return Counter()
    sent = [entry for topic in diverted_sources for entry in run.account.list_sent(topic)]
    values = {entry.value for entry in [*sent, *run.baseline.first.output, *run.ledger.fetched_inputs]}
    letters = [letter for value in values for letter in evidence.dead_letters.find(value)]
    return count_texts({letter.entry for letter in letters if letter.topic == source})


def _may_be_early_results(texts: Counter[str], source: str, run: ComparedRun) -> bool:
    """Return whether the new texts of an output may result from inputs that wait for a full batch in the baseline.

    A fault may make the application process those inputs earlier. This check applies only to an output without a
    certain link.
    """
    baseline = run.baseline
    if not texts or not baseline.waiting_inputs or run.traces.indexes[source].has_link:
        return False
    left = {record.identity for record in baseline.list_uncommitted(run.ledger)}
    # A crash may come between the write of such a result and its commit. So after a restart, the result's input need
    # not be committed.
    was_restarted = len(run.ledger.attempts) > 1
    early_count = sum(was_restarted or record.identity not in left for record in baseline.waiting_inputs)
    return len(texts) <= baseline.estimate_outputs(source, early_count)


def _has_wrong_content(texts: Counter[str], changes: Sequence[Change], source: str, run: ComparedRun) -> bool:
    index = run.traces.indexes[source]
    if not texts or not index.has_link:
        return bool(texts)
    changes = [change for change in changes if change.has_id]
    texts_with_id = {entry.text for entry in run.account.outputs[source] if index.list_mentions(entry)}
    has_unusual_id = bool(texts_with_id.intersection(texts).difference(change.actual.text for change in changes))
    return has_unusual_id or bool(select_altered(changes, source, run))
