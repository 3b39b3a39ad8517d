"""Puts the risk of a situation into words."""

from __future__ import annotations

from typing import TYPE_CHECKING

from kafkaupgrade.text.wording import format_count, format_list
from mockcontroller.failure_points.cases.risks import RiskCode
from mockcontroller.failure_points.delivery.explain.inputs import MAX_NAMED_INPUTS, describe_record
from mockcontroller.failure_points.delivery.explain.remarks import describe_failure
from mockcontroller.failure_points.delivery.verdict.fates import Fate

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.ledger import Input
    from mockcontroller.failure_points.delivery.verdict.judge import Verdict

_OCCASIONS = {
    RiskCode.EXPIRED_OFFSET: "once retention has passed its offset",
    RiskCode.BAD_RECORD: "after a tombstone or an undecodable record",
}


def list_undelivered_inputs(verdict: Verdict) -> list[Input]:
    """Return the inputs whose output is missing. Where no link shows that, those that it has not got or committed."""
    ledger = verdict.account.ledger
    if traced := verdict.findings.fates.select_inputs(Fate.LOST, Fate.NOT_COMMITTED):
        return traced
    if verdict.risk is RiskCode.LATEST:
        return [
            record
            for record in ledger.input_records
            if record.entry.position not in ledger.fetched.get(record.topic, ())
        ]
    return [record for record in ledger.input_records if not ledger.is_committed(record)]


def describe_skip(name: str, verdict: Verdict) -> str:
    """Return a clause on what a start at the latest offset has lost in a case."""
    records = list_undelivered_inputs(verdict)
    names = format_list(list(map(describe_record, records)), MAX_NAMED_INPUTS // 2)
    return f"at {name} it lost {format_count(len(records), 'input')}: {names}"


def describe_stop(name: str, verdict: Verdict) -> str:
    """Return the message for a service that has stopped."""
    assert verdict.risk is not None
    ledger = verdict.account.ledger
    records = format_count(len(list_undelivered_inputs(verdict)), "input")
    detail = "it stayed alive without progress, and a longer --quiet-time shows whether it goes on later"
    if ledger.stop is None:
        detail = describe_failure(ledger.result)
    return (
        f"{name}: the service stops {_OCCASIONS[verdict.risk]}, with {records} left; make sure that somebody notices "
        f"that before they expire; {detail}"
    )
