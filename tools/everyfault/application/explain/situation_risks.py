"""Builds the messages for the risks that situations show: ``latest``, ``expired-offset`` and ``bad-record``."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from everyfault.application.explain.inputs import MAX_NAMED_CASES, describe_record
from everyfault.application.explain.remarks import describe_failure
from everyfault.application.verdict.accounting.missing_records import Fate
from everyfault.application.verdict.rulebook.stops import find_new_error
from everyfault.cases.risks import RiskCode
from everyfault.process.client_output import last_lines
from kafkaproto.common.wording import format_count, format_list

if TYPE_CHECKING:
    from everyfault.application.model.entries import Input
    from everyfault.application.verdict.comparison.compared_runs import Baseline
    from everyfault.application.verdict.outcome.judge import Verdict

_OCCASIONS = {
    RiskCode.EXPIRED_OFFSET: "once retention has passed its offset",
    RiskCode.BAD_RECORD: "after a tombstone or an undecodable record",
}


def list_undelivered_inputs(verdict: Verdict) -> list[Input]:
    """Return the inputs whose output is missing in a run.

    If no link identifies these inputs, return the inputs that the service has not committed. For the risk ``latest``,
    return the inputs that the service has not fetched instead.
    """
    ledger = verdict.account.ledger
    if traced := verdict.findings.fates.select_inputs(Fate.LOST, Fate.NOT_COMMITTED):
        return traced
    if verdict.risk is RiskCode.LATEST:
        return [record for record in ledger.input_records if not ledger.is_fetched(record)]
    return [record for record in ledger.input_records if not ledger.is_committed(record)]


def describe_skips(verdicts: Mapping[str, Verdict]) -> str:
    """Return a clause on the inputs that the service has skipped by starting at the latest offset.

    ``verdicts`` has the cases in which that happened, by name. The clause names one input as an example.
    """
    skipped = [list_undelivered_inputs(verdict) for verdict in verdicts.values()]
    most = max(skipped, key=len)
    bound = "" if all(len(records) == len(most) for records in skipped) else "up to "
    example = f", such as {describe_record(most[0])}" if most else ""
    names = format_list(list(verdicts), MAX_NAMED_CASES)
    return f"at {names} it skipped {bound}{format_count(len(most), 'input')}{example}"


def describe_stop(name: str, verdict: Verdict, baseline: Baseline) -> str:
    """Return the risk message for a service that has exited or stalled at a bad record or at an expired offset.

    ``name`` is the name of the case in which the service has stopped.
    """
    assert verdict.risk is not None
    ledger = verdict.account.ledger
    records = list_undelivered_inputs(verdict)
    clauses = [f"{name}: the service stops {_OCCASIONS[verdict.risk]}, with {format_count(len(records), 'input')} left"]
    if committed_count := sum(map(ledger.is_committed, records)):
        clauses.append(f"it has committed {committed_count:,} of those, which are lost unless it has stored them")
    clauses.append("make sure that such a stop raises an alert")
    if ledger.stop is None:
        clauses.append(describe_failure(ledger.result))
    elif verdict.risk is RiskCode.EXPIRED_OFFSET:
        error = "".join(last_lines(find_new_error(ledger, baseline) or ""))
        clauses.append(f"it stayed alive, and printed: {error}")
    else:
        clauses.append("it stayed alive, and a longer --quiet-time shows whether it goes on later")
    return "; ".join(clauses)
