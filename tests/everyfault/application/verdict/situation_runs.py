"""Builds the ledgers of situations, and runs a trial on them."""

from dataclasses import replace

from everyfault.application.faults.table import list_faults
from everyfault.application.model.attempts import SecondInstanceLog, ServiceStop, StopReason
from everyfault.application.model.input_log import InputLog
from everyfault.application.run.skips import find_skipped_records
from everyfault.process.placeholders import INPUT_TOPIC
from tests.everyfault.application.runs import build_attempt, build_case, build_entries, build_log, build_run
from tests.everyfault.application.scripted_trial import run_trial

INPUTS = "abcdef"
DONE = build_attempt("JoinGroup", "Fetch", "Produce")._replace(stop=ServiceStop(StopReason.COMMITTED))
UNCOMMITTED = DONE._replace(stop=ServiceStop(StopReason.UNCOMMITTED))
FAILED = build_attempt("Fetch", exit_code=1, output="cannot go on")
FIRST_HALF = {INPUT_TOPIC: [(0, 0), (0, 1), (0, 2)]}


def build_stall(output=""):
    return build_attempt("Fetch", exit_code=None, output=output)._replace(stop=ServiceStop(StopReason.STALLED))


def build_usual(records=INPUTS, **fields):
    return build_run(records, DONE, inputs=INPUTS, input_log=InputLog(fed_topics=[INPUT_TOPIC]), **fields)


def build_situation(name, records, attempt=DONE, log=None, **fields):
    """Return a ledger with the facts that the runner records in a situation. ``log`` has further ones."""
    (fault,) = list_faults(build_case(f"{name}@Input#4"))
    arrival = fault.arrival
    if name in ("handover", "takeover"):
        fields.setdefault("second_instance", SecondInstanceLog())
    ledger = build_run(records, attempt, **{"inputs": INPUTS, **fields})
    input_log = InputLog(
        bad_keys={b"bad"} if arrival.has_bad_records else (),
        deleted={(INPUT_TOPIC, 0, 0)} if arrival.has_expiry else (),
        skipped=find_skipped_records(ledger, arrival, [INPUT_TOPIC]),
        has_markers=arrival.has_gaps,
    )
    return replace(ledger, input_log=input_log._replace(**log or {}))


def run_situation(name, *ledgers, usual=None, **settings):
    report, _ = run_trial(
        name, *ledgers, baseline=[usual or build_usual()] * 2, service=True, input="orders", **settings
    )
    return report


def build_two_partitions():
    usual = build_usual()
    usual.logs[INPUT_TOPIC] = build_log("")._replace(
        entries=[*build_entries("abc"), *build_entries("def", partition=1)]
    )
    return usual
