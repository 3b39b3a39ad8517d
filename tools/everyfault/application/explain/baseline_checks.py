"""Checks that the two runs without faults can serve as the reference for the cases.

If the runs cannot, a check raises `BaselineFailedError` with a message that tells the user what to change.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from everyfault.application.explain.changed_texts import COMPARE_IDS_ADVICE, differs_only_beside_ids
from everyfault.application.explain.failed_runs import advise_on_input, advise_on_responses, describe_input
from everyfault.application.explain.progress import describe_responses
from everyfault.application.explain.refused_versions import check_versions
from everyfault.application.model.output import format_examples, shorten
from everyfault.application.model.sources import LINES
from everyfault.application.verdict.comparison.accepted_calls import find_tracing_gap
from everyfault.application.verdict.comparison.compared_runs import ComparedRun
from everyfault.application.verdict.comparison.ordering import check_order_is_comparable
from everyfault.application.verdict.outcome.findings import Findings, compare_with_baseline
from everyfault.application.verdict.reference.last_values import find_obstacle
from everyfault.cases.errors import BaselineFailedError
from everyfault.process.client_result import format_failure, format_hints
from kafkaproto.common.wording import format_names

if TYPE_CHECKING:
    from everyfault.application.verdict.accounting.differences import Comparison
    from everyfault.application.verdict.comparison.compared_runs import Baseline


def check_baseline(baseline: Baseline) -> None:
    """Raise `BaselineFailedError` unless both runs without faults have an output, and the same one.

    The output must also allow the comparison that the options ask for. For example, ``--ordered`` needs keys.
    """
    settings = baseline.settings
    first = baseline.first.outputs
    second = baseline.second.outputs
    empty_sources = [source for source in first if not first[source] and not second[source]]
    # One of several output topics may be empty, since it may be a topic for errors. But if there are no lines to
    # compare, the command that should print them looks in the wrong place.
    if LINES in empty_sources or len(empty_sources) == len(first):
        check_versions(baseline.first.ledger)
        raise BaselineFailedError(_explain_missing_output(baseline, empty_sources))
    topics = baseline.outputs.keyed_sources
    if not topics and not settings.has_keyed_lines and (settings.ordered or settings.needs_keys):
        option = "--ordered" if settings.ordered else "--compare"
        advice = "; select its key and value with two groups in --compare-pattern" if settings.compares_last else ""
        raise BaselineFailedError(f"{option}: no topic is judged, and a line has no key{advice}")
    for topic in topics if settings.compares_last else ():
        if obstacle := find_obstacle(first[topic]) or find_obstacle(second[topic]):
            raise BaselineFailedError(f"--compare last: in {topic}, {obstacle}")
    if settings.compares_ids and (untraced := baseline.list_untraced_outputs()):
        raise BaselineFailedError(_explain_missing_link(baseline, untraced[0]))
    _check_agreement(baseline)
    if not baseline.record_count:
        raise BaselineFailedError("--compare last: each key ends with a tombstone, so there is no value to judge")
    if settings.service and baseline.outputs.is_printed and not baseline.first.ledger.inputs:
        raise BaselineFailedError("the service has no input, so only its log would be judged; add --input-topic")
    if gap := find_tracing_gap(baseline):
        advice = "print one line for each call, with an id such as A7001 that each of its judged rows and records has"
        raise BaselineFailedError("\n".join([f"--input-command: without any fault, {gap}", *format_hints([advice])]))
    if settings.ordered:
        check_order_is_comparable(*((first[topic], second[topic]) for topic in topics))


def _check_agreement(baseline: Baseline) -> None:
    second = ComparedRun(baseline.second, baseline)
    for source in baseline.outputs.sources:
        comparison = second.compare(source)
        if comparison.is_equal:
            continue
        # The two runs may differ only in which inputs they have left in an incomplete last batch. The full comparison
        # allows for such inputs.
        findings = compare_with_baseline(baseline.second, baseline)
        if any(findings.difference):
            raise BaselineFailedError(_explain_difference(baseline, source, comparison, findings))


def _explain_missing_link(baseline: Baseline, source: str) -> str:
    place = "the lines" if source == LINES else source
    example = shorten(baseline.first.outputs[source][0].text)
    advice = ["give each record of --input an id such as A7001 that reaches the output, or use --compare-pattern"]
    if len(baseline.outputs.topics) > 1:
        advice.append("to leave out a topic, name only the others with --output-topic")
    problem = f"--compare id: no id of the inputs certainly reappears in {place}, as in {example}"
    return "\n".join([problem, *format_hints(advice)])


def _explain_missing_output(baseline: Baseline, sources: list[str]) -> str:
    ledger = baseline.first.ledger
    advice = [*advise_on_responses(ledger), *advise_on_input(ledger, baseline.settings)]
    if LINES not in sources:
        problem = f"it delivers no record to {', '.join(sources)}"
    elif baseline.outputs.has_command:
        problem = "--output-command prints no new line for a run"
        advice.append("remove old rows with --setup, and check --compare-pattern")
    else:
        problem = (
            "it prints no line to compare" if ledger.writes else "it writes no record and prints no line to compare"
        )
        advice.append(
            "show a file or a database with --output-command, or let it write to {output_topic}, or print a line for "
            "each record that --compare-pattern matches"
        )
    if ledger.other_topics:
        problem += f", but writes to {format_names('topic', ledger.other_topics)}"
        advice.insert(0, "if that is its output, name it with --output-topic")
    else:
        problem += describe_input(ledger, baseline.settings)

    if ledger.fetched_inputs:
        advice.append("check that it accepts the records of --input, and does not write to another cluster")
    elif baseline.settings.service and not ledger.inputs:
        problem += "; it has no input, so add --input-topic"
    elif any(map(ledger.has_started_at_end, {record.topic for record in ledger.input_records})):
        problem += "; the input is there before it starts, so it needs auto.offset.reset=earliest"
    elif ledger.input_records:
        problem += "; it has fetched none of its input"
    return format_failure(f"without any fault {problem}", ledger.result, advice, describe_responses(ledger))


def _explain_difference(baseline: Baseline, source: str, comparison: Comparison, findings: Findings) -> str:
    place = f" in {source}" if source != LINES else ""
    missing = Counter(record.text for record in comparison.missing)
    missing.update(change.usual.text for change in comparison.changes if change.is_replacement)
    if baseline.settings.compares_last and source != LINES:
        examples = [f"the second differs in {format_examples(missing + comparison.duplicated + comparison.unexpected)}"]
    else:
        only_first = format_examples(missing) or "nothing"
        only_second = format_examples(comparison.unexpected + comparison.duplicated) or "nothing"
        examples = [f"only the first has {only_first}", f"only the second has {only_second}"]
    lines = [f"without any fault, two runs had different output{place}", *(f"  {line}" for line in examples)]
    return "\n".join([*lines, *format_hints(_advise_on_difference(baseline, source, findings))])


def _advise_on_difference(baseline: Baseline, source: str, findings: Findings) -> list[str]:
    if baseline.differs_only_in_earlier_values(baseline.second):
        return ["the last values of all keys agree, so for an aggregation use --compare last"]
    if findings.has_unusual_delivery:
        return ["an input has an output in only one run; check that it writes its last batch before it commits that"]
    remedy = "use --compare key or --compare value, or select a part of a text with --compare-pattern REGEX"
    if source == LINES:
        remedy = "compare only a part of each line with --compare-pattern REGEX, or use --output-command"
    advice = [f"if a part varies, such as a time, {remedy}", "if it has local state, put that in {work_dir}"]
    if baseline.settings.forwards_http:
        advice.insert(0, "let --setup reset the API behind --output-http, since it remembers the earlier run")
    return (
        [COMPARE_IDS_ADVICE, *advice] if differs_only_beside_ids(findings, baseline, is_without_faults=True) else advice
    )
