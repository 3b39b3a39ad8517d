"""When a service has stored a copy, and which of its exits during a churn use no restart."""

import pytest

from everyfault.application.faults.situations.copy_writer import CopyWriter
from everyfault.application.model.copies import Copy, TracedOutput
from everyfault.application.model.entries import Input
from everyfault.application.model.fragments import VALUE
from everyfault.application.model.links import Link
from everyfault.application.run.receipts import Receipts
from tests.everyfault.application.runs import build_entries
from tests.everyfault.application.simulated_run import INPUT, OUTPUT, SimulatedRun, build_records


@pytest.fixture
def run(tmp_path):
    run = SimulatedRun(tmp_path)
    run.traffic.begin_attempt()
    return run


def follow_ids(run, since=()):
    inputs = [Input(INPUT, entry) for entry in build_entries("abc")]
    receipts = Receipts({OUTPUT: TracedOutput(Link(VALUE, VALUE), frozenset("abc"))}, inputs, dict(since))
    run.state.follow_copies(receipts)
    return receipts


async def count_missing(run):
    await run.state.receipts.read_outputs(run.context)
    return run.state.receipts.missing_count


async def test_record_counts_only_once_its_write_and_its_transaction_have_ended(run):
    follow_ids(run)
    finish_write = run.begin_write("ab", is_transactional=True)
    counts = [await count_missing(run)]
    for finish in (finish_write, run.commit_transaction):
        finish()
        counts.append(await count_missing(run))

    assert counts == [3, 3, 1]


async def test_output_of_an_earlier_run_does_not_count(run):
    run.broker.append(OUTPUT, build_records("ab"))
    follow_ids(run, {(run.broker.get_topic(OUTPUT).topic_id, 0): 2})
    run.write("c")

    assert await count_missing(run) == 2


async def test_late_output_of_an_earlier_step_does_not_count_for_the_newest_copies(run):
    receipts = follow_ids(run)
    run.write("a")
    await count_missing(run)
    writer = CopyWriter(run.context, receipts)
    original, record = (Input(INPUT, entry) for entry in build_entries("ad"))
    receipts.expect([Copy(record, original)])

    run.write("bc")

    assert (await count_missing(run), writer.lag) == (1, 1)


async def test_exit_is_free_only_after_new_output_or_a_new_fault(run):
    follow_ids(run)
    recovery = run.state.recovery
    excuses = []
    with recovery.follow_step("a move", copy_count=0):
        for event in (recovery.begin_fault, list, lambda: run.write("a"), lambda: run.write("a"), recovery.begin_fault):
            event()
            excuses.append(await run.context.excuses_exit(instance=1))

    assert excuses == [True, False, True, False, True]


async def test_each_instance_has_its_own_previous_exit(run):
    follow_ids(run)
    with run.state.recovery.follow_step("a join", copy_count=0):
        excuses = [await run.context.excuses_exit(instance) for instance in (1, 2, 2)]

    assert excuses == [True, True, False]


async def test_exit_after_the_service_has_caught_up_uses_a_restart(run):
    follow_ids(run)
    with run.state.recovery.follow_step("a move", copy_count=0):
        run.state.recovery.begin_fault()

    assert not await run.context.excuses_exit(instance=1)
