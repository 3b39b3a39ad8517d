"""Raises `BaselineFailedError` if the runs without faults are no reference, and says what to change."""

from __future__ import annotations

from typing import TYPE_CHECKING

from kafkaupgrade.text.wording import format_names
from mockcontroller.failure_points.cases.errors import BaselineFailedError
from mockcontroller.failure_points.delivery.model.ledger import LINES, Ledger, StopReason
from mockcontroller.failure_points.delivery.model.output import OutputDifference, format_examples
from mockcontroller.failure_points.delivery.verdict.last_values import find_obstacle
from mockcontroller.failure_points.delivery.verdict.ordering import check_order_is_comparable
from mockcontroller.failure_points.process.client_output import last_lines
from mockcontroller.failure_points.process.client_result import check_success

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline

_SHARE_GROUP_ADVICE = "let --setup give its group the group config share.auto.offset.reset=earliest"


def check_run(ledger: Ledger) -> None:
    """Check that a run without faults has succeeded."""
    if not ledger.requests and ledger.result.exit in (0, None):
        raise BaselineFailedError(_explain_missing_connection(ledger.result.output))
    preface = "".join(f"{advice}; " for advice in _advise_on_missing_topics(ledger))
    if not ledger.requests:
        preface += f"{_explain_missing_connection()}; "
    if ledger.stop is not None and ledger.stop.reason is StopReason.STALLED:
        problem = f"{preface}without any fault the service does not finish: {ledger.stop.unfinished}"
        if "ShareFetch" in ledger.apis and not ledger.fetched_inputs:
            problem += f"; {_SHARE_GROUP_ADVICE}"
        raise BaselineFailedError("\n".join([problem, *last_lines(ledger.result.output)]))
    if ledger.result.exit is None:
        preface += "add --service if it runs until it is stopped; otherwise the command must end by itself, but "
    check_success(ledger.result, f"{preface}without any fault it")


def _explain_missing_connection(output: str = "") -> str:
    """Return the error for an application that has not connected, with the end of its ``output``."""
    problem = (
        "it sent no request to the brokers in time, so it may have used another cluster; check that it connects to "
        "{bootstrap_server} or the address of --broker-listen, without TLS, and raise --timeout if it starts slowly"
    )
    return "\n".join([problem, *last_lines(output)])


def check_baseline(baseline: Baseline) -> None:
    """Check that both runs have an output, and the same one."""
    settings = baseline.settings
    first = baseline.first.outputs
    second = baseline.second.outputs
    empty_sources = [source for source in first if not first[source] and not second[source]]
    # One of several topics may be for errors. But empty lines mean that the command looks in the wrong place.
    if LINES in empty_sources or len(empty_sources) == len(first):
        raise BaselineFailedError(_explain_missing_output(baseline, empty_sources))
    topics = baseline.outputs.topics
    if not topics and not settings.has_keyed_lines and (settings.ordered or settings.compare != "record"):
        option = "--ordered" if settings.ordered else "--compare"
        advice = "; select its key and value with two groups in --compare-pattern" if settings.compares_last else ""
        raise BaselineFailedError(f"{option}: no topic is judged, and a line has no key{advice}")
    for topic in topics if settings.compares_last else ():
        if obstacle := find_obstacle(first[topic]) or find_obstacle(second[topic]):
            raise BaselineFailedError(f"--compare last: in {topic}, {obstacle}")
    for source, difference in baseline.compare(baseline.second).items():
        if any(difference):
            raise BaselineFailedError(_explain_difference(baseline, source, difference))
    if not baseline.record_count:
        raise BaselineFailedError("--compare last: each key ends with a tombstone, so there is no value to judge")
    if settings.service and baseline.outputs.is_printed and not baseline.first.ledger.inputs:
        raise BaselineFailedError("the service has no input, so only its log would be judged; add --input-topic")
    if settings.ordered:
        check_order_is_comparable(*((first[topic], second[topic]) for topic in topics))


def _advise_on_missing_topics(ledger: Ledger) -> list[str]:
    if not ledger.missing_topics:
        return []
    topics = format_names("topic", sorted(ledger.missing_topics))
    return [f"it asks for the missing {topics}, which --input-topic, --output-topic or --topic would create"]


def _explain_missing_output(baseline: Baseline, sources: list[str]) -> str:
    ledger = baseline.first.ledger
    if LINES not in sources:
        problem = f"it commits no record to {', '.join(sources)}"
    elif baseline.outputs.has_command:
        problem = (
            "--output-command prints no new line after a run; remove old rows with --setup, and check --compare-pattern"
        )
    else:
        problem = (
            "it prints no line to compare; let it print one for each record or write to {output_topic}, or show its "
            "results with --output-command, and check --compare-pattern"
        )
    advice = _advise_on_missing_topics(ledger)
    if ledger.other_topics:
        advice.append(f"it writes to {format_names('topic', ledger.other_topics)}")
    if ledger.fetched_inputs:
        advice.append("it has fetched the input, but may need other records from --input, or write to another cluster")
    elif "ShareFetch" in baseline.apis:
        advice.append(_SHARE_GROUP_ADVICE)
    elif baseline.reads_input:
        advice.append("the input is there before it starts, so it needs auto.offset.reset=earliest")
    return "; ".join([f"without any fault {problem}", *advice])


def _explain_difference(baseline: Baseline, source: str, difference: OutputDifference) -> str:
    place = f" in {source}" if source != LINES else ""
    if baseline.settings.compares_last and source != LINES:
        examples = (
            f"the second differs in {format_examples(difference.lost + difference.duplicated + difference.unexpected)}"
        )
    else:
        only_first = format_examples(difference.lost) or "nothing"
        only_second = format_examples(difference.unexpected + difference.duplicated) or "nothing"
        examples = f"only the first has {only_first}; only the second has {only_second}"
    problem = f"without any fault, two runs had different output{place}: {examples}"
    if baseline.differs_only_in_earlier_values(baseline.second):
        return f"{problem}. The last values of all keys agree, so for an aggregation use --compare last"
    remedy = "use --compare key or --compare value, or select a part of the value with --compare-pattern REGEX"
    if source == LINES:
        remedy = "compare only a part of each line with --compare-pattern REGEX, or use --output-command"
    return f"{problem}. If a part varies, such as a time, {remedy}. If it has local state, put that in {{work_dir}}"
