"""Takes the place of ``ApplicationRunner``, and records a simulated run as that runner would."""

from dataclasses import replace
from itertools import chain
from random import Random

from everyfault.application.model.attempts import SecondInstanceLog
from everyfault.application.model.calls import Call, CallLog, Phase
from everyfault.application.model.dependencies import parse_dependencies
from everyfault.application.model.entries import Entry, Input
from everyfault.application.model.fault_log import FaultLog
from everyfault.application.model.input_log import InputLog
from everyfault.application.model.sources import ACCEPTED_CALLS, Outputs
from everyfault.application.model.transfers import TopicLog, Write, WriteState
from everyfault.application.run.skips import find_skipped_records
from everyfault.process.client_result import ClientResult
from everyfault.process.placeholders import INPUT_TOPIC
from tests.everyfault.application.runs import TOPIC_ID, build_run, read_requests
from tests.everyfault.property.applications import DEAD_LETTERS, find_original
from tests.everyfault.property.simulation import COPIES, NUMBERS, Run

API_ADDRESS = "127.0.0.1:8080"
(_API,) = parse_dependencies([], API_ADDRESS)


class SimulatedRunner:
    """``losses`` has the truth about each run.

    With ``regroups``, each run with a fault packs its stored results into other records. With ``enlarges``, it also
    gets a generated copy of each input. With ``hits_copies``, the fault hits a write for those copies.
    """

    address = "127.0.0.1:9092"

    def __init__(self, application, random, *, regroups=False, enlarges=False, hits_copies=False):
        self._application = application
        self._random = random
        self._baseline_seed = random.random()
        self._regroups = regroups
        self._enlarges = enlarges
        self._hits_copies = hits_copies
        self.losses = []

    async def run(self, faults=(), _hold=None, needs_rerun=lambda _: False):
        # If runs without faults lose different records, the trial ends without a verdict.
        is_repeatable = not faults and self._application.defect is not None
        run = Run(self._application, Random(self._baseline_seed if is_repeatable else self._random.random()), *faults)
        run.uuid_seed = f"{self._baseline_seed} {len(self.losses)}"
        if not self._hits_copies:
            run.arm()
        run.play()
        if self._hits_copies:
            run.arm()
        if faults and self._enlarges and not run.is_stopped:
            run.add_copies()
        ledger = self._build_ledger(run)
        if needs_rerun(ledger):
            run.restart()
            ledger = replace(self._build_ledger(run), before_rerun=ledger)
        self.losses.append(run.find_lost())
        return ledger

    def _build_ledger(self, run):
        application = self._application
        fault = run.fault
        has_failed = any(not sent.is_acknowledged for sent in run.sent)
        faults = FaultLog(
            has_fatal_error=fault is not None and fault.is_fatal_error,
            has_clean_restart=len(run.attempts) > 1,
            has_failed_call=application.has_api and has_failed,
        )
        fields = {"faults": faults, **self._record_outputs(run)}
        if application.is_called:
            lines = [Entry("", value=application.build_input(number).encode()) for number in sorted(run.committed)]
            calls = [Input(ACCEPTED_CALLS, line._replace(offset=offset)) for offset, line in enumerate(lines)]
            return build_run("", *run.attempts, accepted_calls=calls, caller=ClientResult(0), **fields)

        inputs = [_build_entry(str(n), application.build_input(n), *run.locate(n)) for n in run.arrived]
        fields["logs"][INPUT_TOPIC] = TopicLog(TOPIC_ID, sorted(inputs, key=lambda entry: entry.position), {}, ())
        ledger = build_run(
            "",
            *run.attempts,
            fetched={INPUT_TOPIC: set(map(run.locate, run.fetched))},
            committed={INPUT_TOPIC: set(map(run.locate, run.committed))},
            latest_remedy="offset 0 was committed" if application.reset == "latest" else None,
            second_instance=SecondInstanceLog() if fault is not None and fault.needs_second_instance else None,
            waits_for_batches=run.arrival.is_staged and application.kind == "batch writer",
            **fields,
        )
        return replace(ledger, input_log=_build_input_log(run, ledger))

    def _record_outputs(self, run):
        application = self._application
        records = {topic: self._pack(run, topic) for topic in list(run.stored)}
        fields = {"outputs": Outputs(application.topics)}
        if application.has_api:
            calls = [Call(100, nth, Phase.WORK, has_response=True, route="POST:/") for nth in range(len(run.sent))]
            requests = [(_name_target(entry), entry.value.decode()) for entry in records.pop("invoices", [])]
            fields = {
                "outputs": Outputs(has_http=True),
                "http_output": read_requests(requests),
                "call_logs": [CallLog(_API, calls)],
            }
        writes = []
        for nth, sent in enumerate(run.sent, start=1):
            if application.has_api and sent.topic == "invoices":
                continue
            entries = [_build_entry(*application.pack(sent.topic, sent.results, run.uuid_seed), 0, nth)]
            if sent.is_acknowledged and self._is_regrouped(run):
                entries = records[sent.topic][:1]
            state = WriteState.ACKNOWLEDGED if sent.is_acknowledged else WriteState.UNACKNOWLEDGED
            writes.append(Write(sent.topic, TOPIC_ID, entries, state, nth, sent.attempt))
        logs = {topic: TopicLog(TOPIC_ID, entries, {}, ()) for topic, entries in records.items()}
        return {"logs": logs, "writes": writes, **fields}

    def _is_regrouped(self, run):
        return self._regroups and run.fault is not None and self._application.packing is not None

    def _pack(self, run, topic):
        groups = run.stored[topic]
        if self._is_regrouped(run) and topic != DEAD_LETTERS:
            results = list(chain.from_iterable(groups))
            size = Random(self._baseline_seed).randint(1, 9)
            groups = [results[start : start + size] for start in range(0, len(results), size)]
        records = [self._application.pack(topic, group, run.uuid_seed) for group in groups]
        return [_build_entry(*record, 0, offset) for offset, record in enumerate(records)]


def _name_target(entry):
    return "POST /invoices" if entry.key is None else f"PUT /invoices/{entry.key.decode()}"


def _build_entry(key, value, partition, offset):
    return Entry(f"{key} {value}", key and key.encode(), value.encode(), partition=partition, offset=offset)


def _build_input_log(run, ledger):
    def place(number):
        return INPUT_TOPIC, *run.locate(number)

    arrival = run.arrival
    return InputLog(
        fed_topics=[INPUT_TOPIC],
        bad_keys={b"bad"} if arrival.has_bad_records else (),
        has_uncommitted_bad_record=arrival.has_bad_records and run.is_stopped,
        deleted={place(number) for number in NUMBERS if number <= max(run.expired, default=0)},
        expired=set(map(place, run.expired)),
        skipped=find_skipped_records(ledger, arrival, [INPUT_TOPIC]),
        has_markers=arrival.has_gaps,
        originals={place(number): place(find_original(number)) for number in COPIES if number in run.arrived},
    )
