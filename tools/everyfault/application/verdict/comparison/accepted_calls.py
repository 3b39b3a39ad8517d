"""Traces the incoming calls that ``--input-command`` makes to a service.

That command prints a line for each call that the service has accepted. A fault changes which calls are accepted, so
each line needs an id by which the call is recognized in other runs and in the outputs.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from everyfault.application.model.entries import NO_OFFSET, Entry, Input, count_texts
from everyfault.application.model.fragments import list_fragments
from everyfault.application.model.ledger import Ledger
from everyfault.application.model.output import format_examples
from everyfault.application.model.sources import ACCEPTED_CALLS

if TYPE_CHECKING:
    from everyfault.application.verdict.reference.fault_free_runs import FaultFreeRuns


def list_unaccepted_calls(ledger: Ledger, baseline: FaultFreeRuns) -> list[Input]:
    """Return the incoming calls that the service accepted in the baseline, but not in this run.

    Each returned call has the offset `NO_OFFSET`, which marks it as not accepted.
    """
    accepted_ids = {_read_id(call, baseline) for call in ledger.accepted_calls}
    calls = [call for call in baseline.first.ledger.accepted_calls if _read_id(call, baseline) not in accepted_ids]
    return [Input(ACCEPTED_CALLS, call.entry._replace(offset=NO_OFFSET)) for call in calls]


def has_rejected_last_calls(ledger: Ledger, baseline: FaultFreeRuns) -> bool:
    """Return whether the last two incoming calls have both failed, so that the service may never have recovered.

    One failed call is not enough, since a fault at the last write explains that failure.
    """
    last_values = {call.entry.value for call in baseline.first.ledger.accepted_calls[-2:]}
    return len(last_values.intersection(call.entry.value for call in list_unaccepted_calls(ledger, baseline))) > 1


def is_unaccepted(record: Input) -> bool:
    """Return whether an input is an incoming call that ``--input-command`` has not printed as accepted."""
    return record.topic == ACCEPTED_CALLS and record.entry.offset == NO_OFFSET


def find_tracing_gap(baseline: FaultFreeRuns) -> str | None:
    """Return the reason why the baseline cannot match each incoming call with its outputs, or ``None`` if it can."""
    calls = baseline.first.ledger.accepted_calls
    if not calls:
        return None
    traces = baseline.traces
    if untraced := [call.entry for call in calls if not traces.has_output(call)]:
        return f"no output can be traced to {_format(untraced)}"
    id_counts = Counter(_read_id(call, baseline) for call in calls)
    if repeated := [call.entry for call in calls if id_counts[_read_id(call, baseline)] > 1]:
        return f"several lines have the id of {_format(repeated)}"
    second_calls = baseline.second.ledger.accepted_calls
    if further := [call.entry for call in second_calls if _read_id(call, baseline) not in id_counts]:
        return f"only the second run has printed {_format(further)}"
    if ambiguous := [call.entry for call in calls if _shares_id(call, baseline)]:
        return f"an input record has the id of {_format(ambiguous)}"
    for source, entries in baseline.first.outputs.items():
        if without_id := [entry for entry in entries if not traces.likely_indexes[source].find_ids(entry)]:
            return f"no input can be traced to the output {_format(without_id)}"
    return None


def _shares_id(call: Input, baseline: FaultFreeRuns) -> bool:
    for source, link in baseline.call_links.items():
        inputs = baseline.traces.likely_indexes[source].list_inputs(list_fragments(call.entry, link.input_path))
        if any(record.topic != ACCEPTED_CALLS for record in inputs):
            return True
    return False


def _read_id(call: Input, baseline: FaultFreeRuns) -> object:
    """Return the id of an incoming call: the fragments of its printed line that the outputs repeat.

    The rest of the line may vary between runs, as a timestamp does.
    """
    links = filter(None, (baseline.call_links.get(source) for source in baseline.outputs.sources))
    return tuple(frozenset(list_fragments(call.entry, link.input_path)) for link in links)


def _format(entries: list[Entry]) -> str:
    return format_examples(count_texts(entries))
