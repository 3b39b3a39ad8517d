"""When ``bad-record`` holds writes, and at which commits it kills the service. The bad records have offsets 4 and 5."""

import math
from dataclasses import replace

import pytest
import trio

from everyfault.application.faults.crash import AUTO_COMMIT_WAIT_S
from everyfault.application.faults.table import list_faults
from everyfault.application.model.calls import Call, CallLog, Phase
from everyfault.application.model.dependencies import parse_dependencies
from everyfault.application.model.sources import Outputs
from everyfault.application.model.transfers import Commit
from everyfault.application.run.staging import Progress
from everyfault.cases.points import Point
from kafkaproto.messages.produce_request import TopicProduceData
from tests.everyfault.application.runs import build_baseline, build_case, build_log, build_request, build_run
from tests.everyfault.application.simulated_run import INPUT, OUTPUT, SimulatedRun

ORDERS = [f"A{number}" for number in range(7001, 7009)]
COMMITS = [Commit(Point("OffsetCommit", 1), INPUT, 0, range(len(ORDERS)))]
(BAD_RECORD,) = list_faults(build_case("bad-record@Input#5"))


def build_usual(invoices=ORDERS, **fields):
    positions = {INPUT: [entry.position for entry in build_log(ORDERS).entries]}
    defaults = {
        "logs": {INPUT: build_log(ORDERS), OUTPUT: build_log(invoices)},
        "input_topics": [INPUT],
        "fetched": positions,
        "committed": positions,
        "outputs": Outputs([OUTPUT]),
        "commits": COMMITS,
    }
    return build_baseline(build_run(invoices, topics={OUTPUT: invoices}, **defaults | fields), service=True)


class HeldRun(SimulatedRun):
    """A run of ``bad-record``, with a process that ends when it is killed."""

    async def start(self, nursery, baseline):
        self.faults = self.broker.cluster.faults = set()
        self.context = replace(
            self.context,
            arrival=BAD_RECORD.arrival,
            reference=baseline.first.ledger,
            work_topics=[INPUT],
            traced_outputs=baseline.traced_outputs,
        )
        await self.context.write_input(BAD_RECORD.arrival.first_parts)
        self.process = await nursery.start(self._run_process)
        BAD_RECORD.arm(self.context, nursery)
        await trio.sleep(1)

    async def _run_process(self, task_status):
        with self.state.open_process(math.inf) as process, process.scope:
            task_status.started(process)
            await trio.sleep_forever()

    def holds(self, api, *topics):
        fields = {"topic_data": [TopicProduceData(name=topic) for topic in topics]} if topics else {}
        request = build_request(api, **fields)
        return any(fault.matches(request) and not fault.removed.is_set() for fault in self.faults)


@pytest.fixture
def run(tmp_path):
    path = tmp_path / "orders.txt"
    path.write_text("\n".join(ORDERS))
    return HeldRun(tmp_path, values="", input=path)


async def test_writes_are_held_for_six_seconds_from_the_fetch_of_a_bad_record(run, nursery, autojump_clock):
    await run.start(nursery, build_usual())
    await trio.sleep(60)
    assert not run.holds("Produce", OUTPUT)

    run.fetch()
    assert run.holds("Produce", OUTPUT)
    await trio.sleep(AUTO_COMMIT_WAIT_S - 0.5)
    assert (run.holds("Produce", OUTPUT), run.state.is_busy) == (True, True)
    await trio.sleep(1)

    assert (run.holds("Produce", OUTPUT), run.state.is_busy, run.process.has_crashed) == (False, False, False)
    assert [fault["drop"] for fault in run.faults] == [None]


async def test_commits_and_dead_letters_are_not_held(run, nursery, autojump_clock):
    await run.start(nursery, build_usual())

    run.fetch()

    assert not any(map(run.holds, ["OffsetCommit", "TxnOffsetCommit", "EndTxn", "ShareAcknowledge"]))
    assert (run.holds("Produce", "errors"), run.holds("Produce", "errors", OUTPUT)) == (False, True)


@pytest.mark.parametrize(
    ("usual", "written", "offset", "is_killed"),
    [
        pytest.param(ORDERS, [], 5, True, id="nothing is written"),
        pytest.param(ORDERS, ORDERS[:3], 5, True, id="one input is unwritten"),
        pytest.param(ORDERS, ORDERS[:3], 3, False, id="the commit ends before the unwritten input"),
        pytest.param(ORDERS, ORDERS[:4], 6, False, id="only the bad records have no output"),
        pytest.param(ORDERS, ORDERS[:4], 7, True, id="the input behind the bad records is unwritten"),
        pytest.param(ORDERS[4:], [], 6, False, id="the service filters the inputs out"),
    ],
)
async def test_only_a_commit_past_a_missing_output_kills_the_service(
    run, nursery, autojump_clock, usual, written, offset, is_killed
):
    await run.start(nursery, build_usual(usual))
    for order in written:
        run.write([order])
    run.fetch()

    run.commit(offset)
    await trio.sleep(1)

    assert run.process.has_crashed == is_killed
    assert [fault["drop"] for fault in run.faults] == ["before" if is_killed else None]


@pytest.mark.parametrize("state", ["pending", "in an open transaction", "in a committed transaction"])
async def test_write_counts_only_once_a_consumer_can_read_it(run, nursery, autojump_clock, state):
    await run.start(nursery, build_usual())
    finish_write = run.begin_write(ORDERS[:4], is_transactional=state != "pending")
    if state != "pending":
        finish_write()
    if state == "in a committed transaction":
        run.commit_transaction()
    run.fetch()

    run.commit(5)
    await trio.sleep(1)

    assert run.process.has_crashed == (state != "in a committed transaction")


@pytest.mark.parametrize("has_held_write", [True, False])
async def test_exit_ends_the_hold_and_is_excused_only_by_a_held_write(run, nursery, autojump_clock, has_held_write):
    await run.start(nursery, build_usual())
    run.fetch()
    if has_held_write:
        next(iter(run.faults)).hit()

    run.process.scope.cancel()
    await trio.sleep(1)

    assert (run.holds("Produce", OUTPUT), run.process.has_ended_in_hold) == (False, has_held_write)


async def test_service_that_is_done_without_a_bad_record_gets_the_rest_of_its_input(run, nursery, autojump_clock):
    await run.start(nursery, build_usual())

    for _ in range(2):
        run.state.staging.report(Progress.DONE)
        await trio.sleep(1)

    assert run.context.feed.written_counts[INPUT] == len(ORDERS)


def build_sink(*dependencies):
    logs = [CallLog(each, [Call(9, 0, Phase.WORK)]) for each in parse_dependencies(dependencies, None)]
    return build_usual(prints=True, outputs=Outputs(has_command=True), call_logs=logs)


@pytest.mark.parametrize(
    ("baseline", "reason"),
    [
        pytest.param(build_sink(), "can be held", id="file"),
        pytest.param(build_usual(["done"] * len(ORDERS)), "no id of --input", id="no link"),
    ],
)
async def test_report_says_why_nothing_is_held(run, nursery, autojump_clock, baseline, reason):
    await run.start(nursery, baseline)

    assert not run.faults
    assert reason in BAD_RECORD.describe_unseen(baseline.first.ledger, baseline)


@pytest.mark.parametrize(
    "baseline",
    [build_usual(), build_sink("127.0.0.1:1=127.0.0.1:2"), build_usual(["done"], commits=[])],
    ids=["topic", "database", "no commits"],
)
def test_report_names_no_limit_if_no_commit_goes_unchecked(baseline):
    assert BAD_RECORD.describe_unseen(baseline.first.ledger, baseline) is None
