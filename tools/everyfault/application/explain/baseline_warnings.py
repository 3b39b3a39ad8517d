"""Warns of losses that the cases would not detect, as far as the runs without faults reveal such gaps."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING

from everyfault.application.explain.refused_versions import find_refused_versions, warn_of_refused_versions
from everyfault.application.model.entries import count_texts
from everyfault.application.model.fragments import decode_text
from everyfault.application.model.output import format_examples, quote_text, shorten
from everyfault.application.model.sources import name_outputs
from everyfault.application.model.transfers import ACKS_ALL, READ_COMMITTED
from everyfault.application.verdict.accounting.acknowledgements import RecordState
from everyfault.application.verdict.reference.last_values import find_obstacle, have_equal_last_values
from everyfault.application.verdict.reference.output_choice import is_state_topic
from everyfault.application.verdict.rulebook.value_search import ValueSearch
from kafkaproto.common.wording import format_count, format_names
from kafkaproto.protocol.api_keys import ApiKey

if TYPE_CHECKING:
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.verdict.accounting.acknowledgements import Account
    from everyfault.application.verdict.comparison.compared_runs import Baseline

_MIN_VISIBLE_SHARE = 0.25
"""The fraction of the input that must be visible in the output. Below it, most lost inputs would go unnoticed."""
_SEARCHED_INPUT_COUNT = 100


def list_baseline_warnings(baseline: Baseline, fetched_topics: Collection[str] = ()) -> Iterator[str]:
    """Yield a sentence for each warning that follows from the runs without faults.

    ``fetched_topics`` are the topics from which the application has got records in any run of the trial. These topics
    get no warning that they are empty or missing.
    """
    account = baseline.first
    yield from warn_of_refused_versions(account.ledger)
    # Both runs have the same output, but a write may fail in only one.
    yield from dict.fromkeys([*_warn_of_writes(account), *_warn_of_writes(baseline.second)])
    if "Produce" not in baseline.apis and not baseline.call_profiles:
        yield from _warn_of_late_commit(account.ledger)
    yield from _warn_of_low_commits(baseline)
    yield from _warn_of_topics(baseline)
    yield from _warn_of_equal_keys(baseline)
    if baseline.settings.compares_last:
        yield (
            "only the last value of each key was judged, and no earlier value; numbers were taken for counts, so a "
            "lower one is lost and a higher one duplicated, and a duplicate can hide a loss"
        )
        if 0 < len(account.ledger.inputs) <= baseline.record_count:
            yield "there is a last value for each input record, so lost state cannot show; --keys makes the keys repeat"
    else:
        yield from _warn_of_output(baseline)
    if baseline.settings.service and baseline.outputs.is_printed and not baseline.judges_any_line:
        yield "only its printed lines were judged; if it writes a file or a database, judge that with --output-command"
    elif baseline.settings.dependency and not baseline.outputs.has_command:
        yield "what it stores through --dependency was not judged; if it writes there, add --output-command"
    yield from _warn_of_missing_input(account.ledger, fetched_topics)
    yield from _warn_of_input(account.ledger, exactly_once=baseline.settings.exactly_once)


def _warn_of_writes(account: Account) -> Iterator[str]:
    for acks in sorted(account.ledger.acks - {ACKS_ALL}):
        yield (
            f"the producer uses acks={acks}, so it can lose records when a leader crashes, even if no case shows "
            "that; set acks=all"
        )
    if account.retried_count:
        yield (
            f"without any fault, the brokers took {format_count(account.retried_count, 'record')} for retries of equal "
            "ones; if they were none, the producer repeats sequence numbers and loses records"
        )
    for topic in sorted({write.topic for write in account.ledger.writes} - account.ledger.unreadable.keys()):
        # A retry may have stored a record that the application has then deleted.
        deleted = [record.entry for record in account.select(RecordState.DELETED) if record.write.topic == topic]
        stored = count_texts([*account.list_entries(topic), *deleted])
        unstored = count_texts(account.list_abandoned(topic)).keys() - stored.keys()
        if unstored:
            yield (
                f"without any fault, topic {topic} lacks {format_count(len(unstored), 'record')} whose write failed or "
                "was aborted, and the application exits with 0; no case can show the loss of those"
            )


def _warn_of_late_commit(ledger: Ledger) -> Iterator[str]:
    """Warn if an application that commits offsets only once has an output at which no fault can hold a write.

    The input may fit into one batch, or into the interval of an auto-commit, which look the same in a run. The cases
    can then miss a commit that would come too early in production.
    """
    commit_count = sum(request.api == "OffsetCommit" for request in ledger.requests)
    if commit_count == 1 and ApiKey.OFFSET_COMMIT not in find_refused_versions(ledger):
        yield (
            "offsets are committed only once in a run, so the cases can miss an early commit; give more --input, or "
            "let the application commit more often"
        )


def _warn_of_low_commits(baseline: Baseline) -> Iterator[str]:
    """Warn if the last input of each partition is processed, and is the only one that stays uncommitted."""
    ledger = baseline.first.ledger
    last_inputs = {(record.topic, record.entry.partition): record for record in baseline.list_work(ledger)}
    is_one_too_low = set(baseline.list_uncommitted(ledger)) == set(last_inputs.values())
    if is_one_too_low and any(map(ledger.is_committed, ledger.inputs)) and not baseline.waiting_inputs:
        yield (
            "in each partition, the committed offset is that of the last processed record, so each restart repeats "
            "that record; commit the offset that follows it"
        )


def _warn_of_topics(baseline: Baseline) -> Iterator[str]:
    for topic in baseline.varying_topics:
        first = baseline.first.list_entries(topic)
        reason = "the runs without faults do not agree on it; --output-topic shows how they differ"
        if baseline.settings.compares_last:
            reason = find_obstacle(first) or reason
        elif baseline.settings.compares_ids and not baseline.is_traced(topic):
            reason = "--compare id finds no id of the inputs there"
        elif topic in baseline.first.ledger.fetched:
            reason = "it varies between runs, and the application reads it again; --output-topic judges it"
        elif have_equal_last_values(first, baseline.second.list_entries(topic)):
            reason = "the runs without faults agree only on its last values; --compare last judges those"
        yield f"topic {topic} is not judged, since {reason}"
    for topic in baseline.outputs.topics:
        if not baseline.first.outputs[topic]:
            yield f"without any fault, topic {topic} gets no record, so no case can show a loss there"


def _warn_of_equal_keys(baseline: Baseline) -> Iterator[str]:
    """Warn if ``--key-separator`` has given all input records the same key.

    The lines of ``--input`` then probably have no keys, and contain the separator by chance, as JSON contains a colon.
    """
    records = baseline.first.ledger.input_records
    keys = {record.entry.key for record in records}
    if baseline.settings.key_separator is not None and len(records) > 1 and len(keys) == 1:
        key = shorten(quote_text(decode_text(records[0].entry.key or b"")))
        yield f"all input records have the same key {key}; if the lines of --input have no keys, omit --key-separator"


def _warn_of_output(baseline: Baseline) -> Iterator[str]:
    account = baseline.first
    output_count = len(account.output)
    indexes = baseline.traces.indexes
    distinct = {
        (source, entry.text, indexes[source].find_ids(entry))
        for source, entries in account.outputs.items()
        for entry in entries
    }
    repeated_count = output_count - len(distinct)
    if baseline.settings.compares_ids or baseline.varying_outputs:
        yield _warn_of_ignored_texts(baseline)
    elif repeated_count:
        yield (
            f"{repeated_count:,} of the {output_count:,} compared records equal an earlier one, so a duplicate can "
            "hide a loss"
        )
    shows_each_input = bool(baseline.traces.routes) and not baseline.inputs_without_output
    if not shows_each_input and _hardly_depends_on_input(account):
        ledger = account.ledger
        output = format_count(output_count, "record" if ledger.has_output_topic else "line")
        yield (
            f"the judged output hardly depends on the input, with {output} for "
            f"{format_count(len(ledger.fetched_inputs), 'input record')}, so a loss can go unnoticed; if the results "
            "go to a file or a database, let --output-command print a line for each"
        )


def _warn_of_ignored_texts(baseline: Baseline) -> str:
    warning = (
        "only the ids of the inputs were judged, so a wrong value, or a duplicate in place of a lost record, goes "
        "unnoticed"
    )
    if baseline.varying_outputs:
        warning = (
            f"the two runs without faults differ in {name_outputs(baseline.varying_outputs)}, so only the ids of the "
            "inputs and the usual words were judged there; the other text was not compared, so a wrong number goes "
            "unnoticed, unless --compare-pattern selects the text that does not vary"
        )
    ignored = count_texts(
        entry
        for source, entries in baseline.first.outputs.items()
        for entry in entries
        if baseline.ignores_texts(source) and not baseline.traces.indexes[source].list_mentions(entry)
    )
    if not ignored:
        return warning
    records = format_count(ignored.total(), "record")
    return f"{warning}; no case can show the loss of {records} without an id: {format_examples(ignored)}"


def _hardly_depends_on_input(account: Account) -> bool:
    inputs = account.ledger.fetched_inputs
    if not inputs:
        return False
    if len(account.output) < _MIN_VISIBLE_SHARE * len(inputs):
        return True
    if not account.ledger.outputs.is_printed or len(account.output) % len(inputs) == 0:
        return False
    # A long startup banner can have enough lines to pass for output. So check that the lines quote the input.
    lines = ValueSearch(account.output)
    searched = inputs[:_SEARCHED_INPUT_COUNT]
    visible_count = sum(lines.contains(entry.value) or lines.contains(entry.key) for entry in searched)
    return visible_count < _MIN_VISIBLE_SHARE * len(searched)


def _warn_of_missing_input(ledger: Ledger, fetched_topics: Collection[str]) -> Iterator[str]:
    read_topics = set(ledger.fetched).difference(ledger.input_topics, ledger.outputs.topics, ledger.other_topics)
    empty_topics = {topic for topic in read_topics & ledger.logs.keys() if not ledger.logs[topic].entries}
    # A topic that the application has written and then deleted is missing too, but is not an input.
    missing_topics = set(ledger.missing_topics).difference(ledger.other_topics)
    untried_topics = (empty_topics | missing_topics).difference(fetched_topics)
    topics = sorted(topic for topic in untried_topics if not is_state_topic(topic))
    if topics:
        yield (
            f"the application asks for the empty or missing {format_names('topic', topics)}, so no case shows what it "
            "does with records from there; add --input-topic for any that it reads"
        )


def _warn_of_input(ledger: Ledger, *, exactly_once: bool) -> Iterator[str]:
    fetched_count = len(ledger.fetched_inputs)
    if fetched_count < len(ledger.input_records):
        yield (
            f"without any fault, the application fetches only {fetched_count:,} of the {len(ledger.input_records):,} "
            "input records, so the others are not judged"
        )
    for topic in sorted(ledger.fetched.keys() & ledger.logs.keys() & {write.topic for write in ledger.writes}):
        skipped = set(ledger.committed.get(topic, ())).difference(ledger.fetched[topic])
        if skipped or (ledger.logs[topic].entries and not ledger.fetched[topic] and not is_state_topic(topic)):
            advice = "; set auto.offset.reset=earliest" if ledger.has_started_at_end(topic) else ""
            yield (
                f"without any fault, the application skips records that it has written to topic {topic}, so its next "
                f"stage is not judged on them{advice}"
            )
    fetches = [request.body for request in ledger.requests if request.api == "Fetch"]
    if exactly_once and any(getattr(fetch, "isolation_level", None) != READ_COMMITTED for fetch in fetches):
        yield (
            "the input is read as read_uncommitted, so the application also processes the records of aborted "
            "transactions, which no case shows; set isolation.level=read_committed"
        )
