"""Builds the ledger of an application's run, so that its verdict can be tested without brokers."""

import uuid

from everyfault.application.faults.syntax import DeliverySpec
from everyfault.application.model.attempts import Attempt
from everyfault.application.model.entries import Entry
from everyfault.application.model.fault_log import FaultLog
from everyfault.application.model.http_records import split_request
from everyfault.application.model.ledger import Ledger
from everyfault.application.model.output import OutputReader
from everyfault.application.model.settings import DeliverySettings
from everyfault.application.model.sources import Outputs
from everyfault.application.model.transfers import TopicLog, Write, WriteState
from everyfault.application.verdict.comparison.compared_runs import Baseline
from everyfault.cases.fault_specs import build_cases
from everyfault.cases.points import BaselineRequest, Point
from everyfault.process.client_result import ClientResult
from everyfault.process.fault_output import FaultOutput
from everyfault.process.placeholders import INPUT_TOPIC, OUTPUT_TOPIC
from kafkaproto import messages
from mockcontroller.exchange.received import Completion, ReceivedRequest

TOPIC_ID = uuid.UUID(int=7)


def build_request(api, outcome="NONE", **fields):
    if api == "Produce":
        fields = {"acks": -1, **fields}
    body = getattr(messages, f"{api}Request")(**fields)
    completion = Completion()
    completion.outcome = outcome
    schema = body.schema()
    version = max(schema.valid_versions)
    return ReceivedRequest(
        schema.api_key, version, "app", body, "127.0.0.1:1", "User:ANONYMOUS", 1, "broker", completion
    )


def build_attempt(*requests, exit_code=0, has_crashed=False, output=""):
    """Each request is an API's name, or the result of `build_request`."""
    received = [build_request(request) if isinstance(request, str) else request for request in requests]
    result = ClientResult(
        None if has_crashed else exit_code, output, fault_output=FaultOutput(after=output.splitlines())
    )
    return Attempt(result, has_crashed, received)


def build_entries(values, *, key=None, partition=0, first_offset=0):
    """Each element of ``values``, or each of its characters, is a record."""
    return [
        Entry(value, key, value.encode(), partition=partition, offset=offset)
        for offset, value in enumerate(values, first_offset)
    ]


def build_log(values, *, start_offset=0, gaps=(), topic_id=TOPIC_ID):
    entries = [entry for entry in build_entries(values) if entry.offset >= start_offset and entry.offset not in gaps]
    return TopicLog(topic_id, entries, {0: start_offset}, {(0, offset) for offset in gaps})


def build_write(values, state=WriteState.ACKNOWLEDGED, *, offset=0, topic=OUTPUT_TOPIC, nth=1, attempt=0):
    return Write(topic, TOPIC_ID, build_entries(values, first_offset=offset), state, nth, attempt)


def build_run(records, *attempts, inputs="", committed_count=None, topics=None, prints=False, **fields):
    """Return a ledger with the output ``records``. It has fetched all ``inputs``, and by default committed them."""
    contents = {INPUT_TOPIC: inputs, **({} if prints else {OUTPUT_TOPIC: records}), **(topics or {})}
    positions = [entry.position for entry in build_entries(inputs)]
    defaults = {
        "faults": FaultLog(),
        "seconds": 1.0,
        "fetched": {INPUT_TOPIC: positions},
        "writes": [build_write(values, topic=topic) for topic, values in (topics or {}).items()],
        "groups": {"{group}"},
        "committed": {INPUT_TOPIC: positions[:committed_count]},
        "logs": {name: log if isinstance(log, TopicLog) else build_log(log) for name, log in contents.items()},
        "unreadable": {},
        "lines": build_entries(records) if prints else [],
        "input_topics": [INPUT_TOPIC],
        "outputs": Outputs([] if prints else [OUTPUT_TOPIC]),
    }
    writes = [*defaults["writes"], *fields.pop("writes", ())]
    return Ledger(attempts or [RELAY], **{**defaults, **fields, "writes": writes})


def read_requests(requests, **settings):
    """Return the ``http_output`` of a run that has stored these requests, each as its method and path, and its body."""
    reader = OutputReader(DeliverySettings(**settings), names={})
    pieces = (split_request(key.encode(), body.encode(), number) for number, (key, body) in enumerate(requests))
    return [reader.read_record(record, partition=0) for records in pieces for record in records]


def build_baseline(ledger, second=None, **settings):
    return Baseline(ledger, second or ledger, DeliverySettings(**settings))


def build_case(name):
    api, _, nth = name.partition("@")[2].partition("#")
    (case,) = build_cases(
        name, [BaselineRequest(Point(api, int(nth)), refusal=None, at_broker=True)], syntax=DeliverySpec
    )
    return case


RELAY = build_attempt("Fetch", "OffsetCommit", "Produce")
PRODUCER = build_attempt("Produce")
CRASHED = build_attempt("Produce", has_crashed=True)
UNTRIGGERED = FaultLog(all_matched=False)
