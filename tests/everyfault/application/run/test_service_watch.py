"""When a service gets SIGTERM. The clock is virtual."""

import math
from contextlib import asynccontextmanager
from dataclasses import replace
from unittest.mock import Mock

import pytest
import trio

from everyfault.application.model.arrival import Arrival
from everyfault.application.model.attempts import StopReason
from everyfault.application.model.copies import Copy, TracedOutput
from everyfault.application.model.entries import Input
from everyfault.application.model.fragments import VALUE
from everyfault.application.model.links import Link
from everyfault.application.run.receipts import Receipts
from everyfault.application.run.service.pace import RETRY_WAIT_S
from everyfault.application.run.service.watch import ServiceWatch
from everyfault.application.run.staging import Progress
from tests.everyfault.application.runs import build_attempt, build_entries
from tests.everyfault.application.simulated_run import INPUT, OUTPUT, SimulatedRun, build_records

QUIET_S = 2
TIMEOUT_S = 30


@pytest.fixture
def run(tmp_path):
    return SimulatedRun(tmp_path, quiet_time=QUIET_S, timeout=TIMEOUT_S)


@asynccontextmanager
async def watch_service(run, *, has_started=True):
    """Yield a function that waits for some seconds, and returns how the service was stopped by then, if it was."""
    with run.state.open_process(math.inf) as process:
        watch = ServiceWatch(run.context, process)

        async def wait(seconds):
            await trio.sleep(seconds)
            assert process.is_terminating == (watch.finish() is not None)
            return watch.finish()

        async with trio.open_nursery() as nursery:
            nursery.start_soon(watch.stop_when_done)
            if has_started:
                run.join()
                run.fetch()
            yield wait
            nursery.cancel_scope.cancel()


async def test_service_that_has_committed_all_is_stopped_after_the_quiet_time(run, autojump_clock):
    async with watch_service(run) as wait:
        run.write("abc")
        run.commit(3)

        assert await wait(QUIET_S - 0.5) is None
        assert (await wait(1)).reason is StopReason.COMMITTED


async def test_rounded_remainder_of_the_quiet_time_still_advances_the_clock(run, autojump_clock, monkeypatch):
    check_times = []

    def leave_remainder(*_):
        check_times.append(trio.current_time())
        # A watch that spins would otherwise never end this test.
        return math.ulp(0) if len(check_times) < 20 else 0

    monkeypatch.setattr(type(run.context.pace), "compute_remaining_quiet_s", leave_remainder)
    async with watch_service(run) as wait:
        run.write("abc")
        run.commit(3)

        assert (await wait(1)).reason is StopReason.COMMITTED

    assert check_times[0] < check_times[-1]


async def test_service_is_checked_rarely_until_its_first_fetch(run, autojump_clock):
    run.context = replace(run.context, has_faults=True)
    run.broker.respond = respond = Mock(wraps=run.broker.respond)
    async with watch_service(run, has_started=False) as wait:
        run.join()
        await wait(4)
        early_count = respond.call_count

        run.fetch()
        await wait(4)

    assert 0 < 4 * early_count < respond.call_count


async def test_service_that_never_fetches_stalls_despite_the_rare_checks(run, autojump_clock):
    run.context = replace(run.context, has_faults=True)
    async with watch_service(run, has_started=False) as wait:
        run.join()

        assert (await wait(TIMEOUT_S + 3)).reason is StopReason.STALLED


async def test_each_write_begins_the_quiet_time_anew(run, autojump_clock):
    async with watch_service(run) as wait:
        run.commit(3)
        for value in "abc":
            assert await wait(QUIET_S - 0.5) is None
            run.write(value)

        assert (await wait(QUIET_S + 0.5)).reason is StopReason.COMMITTED


def begin_write(run):
    return run.begin_write("abc")


def begin_transaction(run):
    run.write("abc", is_transactional=True)
    return run.commit_transaction


@pytest.mark.parametrize("begin", [begin_write, begin_transaction])
async def test_service_is_not_stopped_before_its_write_has_ended(run, begin, autojump_clock):
    async with watch_service(run) as wait:
        finish = begin(run)
        run.commit(3)
        assert await wait(5 * QUIET_S) is None

        finish()

        assert (await wait(QUIET_S + 0.5)).reason is StopReason.COMMITTED


@pytest.mark.extended
@pytest.mark.parametrize("begin", [begin_write, begin_transaction])
async def test_write_that_never_ends_is_a_stall(run, begin, autojump_clock):
    async with watch_service(run) as wait:
        begin(run)
        run.commit(3)

        stop = await wait(TIMEOUT_S + 1)

    assert (stop.reason, stop.unfinished) == (StopReason.STALLED, "a write or a transaction is still open")


async def test_service_that_leaves_its_last_record_uncommitted_is_not_done(run, autojump_clock):
    async with watch_service(run) as wait:
        run.write("ab")
        run.commit(2)

        assert await wait(5 * QUIET_S) is None


async def test_further_input_comes_in_place_of_the_first_stop(tmp_path, autojump_clock):
    run = SimulatedRun(tmp_path, expects_further_input=True, quiet_time=QUIET_S)
    async with watch_service(run) as wait:
        run.write("abc")
        run.commit(3)
        assert (await wait(3 * QUIET_S), len(run.broker.batches[INPUT])) == (None, 4)

        run.fetch(offset=3)
        run.commit(4)

        assert (await wait(QUIET_S + 0.5)).reason is StopReason.COMMITTED


async def test_time_in_which_a_fault_keeps_the_service_waiting_is_no_stall(run, autojump_clock):
    async with watch_service(run) as wait:
        with run.state.keep_waiting():
            assert await wait(TIMEOUT_S + 5) is None


@pytest.mark.extended
@pytest.mark.parametrize("carries_inputs", [True, False])
async def test_slow_topic_is_awaited_only_if_it_carries_the_inputs(tmp_path, carries_inputs, autojump_clock):
    values = "abcdefghijkl"
    run = SimulatedRun(tmp_path, values, timeout=TIMEOUT_S)
    run.broker.create_topic("slow")
    async with watch_service(run) as wait:
        run.write(values)
        run.commit(len(values))
        for value in values:
            run.write(value if carries_inputs else "x", "slow")
            stop = await wait(4)

        assert (stop is None) == carries_inputs
        assert (await wait(2)).reason is StopReason.COMMITTED


async def test_service_that_is_done_with_a_part_is_reported_and_not_stopped(run, autojump_clock):
    run.state.staging.is_active = True
    async with watch_service(run) as wait:
        run.write("abc")
        run.commit(3)
        await run.state.staging.wait_for(Progress.DONE)

        assert trio.current_time() >= QUIET_S
        assert await wait(2 * TIMEOUT_S) is None


async def test_endless_retry_of_a_bad_record_ends_before_the_timeout(run, autojump_clock):
    run.context = replace(run.context, arrival=Arrival(first_parts=3, has_bad_records=True))
    async with watch_service(run) as wait:
        while (stop := await wait(0.5)) is None:
            run.fetch(offset=1)

    assert stop.reason is StopReason.STALLED
    assert trio.current_time() == pytest.approx(QUIET_S + RETRY_WAIT_S, abs=1)


@pytest.mark.parametrize(("may_back_off", "seconds"), [(False, QUIET_S + RETRY_WAIT_S), (True, TIMEOUT_S)])
async def test_service_gets_the_whole_timeout_after_a_long_outage(run, may_back_off, seconds, autojump_clock):
    await learn_pace(run)
    run.commit(0)
    run.traffic.written_counts.clear()
    run.state.add_trigger(Mock(hits=1, failure=None), is_fatal_error=True)
    if may_back_off:
        run.state.record_backoff()

    async with watch_service(run) as wait:
        assert await wait(seconds - 1) is None
        assert (await wait(2)).reason is StopReason.STALLED


async def learn_pace(run, *, commits=True):
    async with watch_service(run) as wait:
        run.write("abc")
        if commits:
            run.commit(3)
        assert await wait(TIMEOUT_S + 5)
    run.context = replace(run.context, has_faults=True)


async def add_backlog(run, values):
    """Append copies of the first input, each of which must reach the output."""
    original, *records = (Input(INPUT, entry) for entry in build_entries(f"a{values}"))
    receipts = Receipts({OUTPUT: TracedOutput(Link(VALUE, VALUE), frozenset("a"))}, [original, *records], {})
    await receipts.read_records(run.context)
    receipts.expect([Copy(record, original) for record in records])
    run.state.follow_copies(receipts)
    run.broker.append(INPUT, build_records(values))


@pytest.mark.extended
@pytest.mark.parametrize("commits", [True, False])
async def test_backlog_stalls_only_once_no_further_id_arrives(run, commits, autojump_clock):
    await learn_pace(run, commits=commits)
    await add_backlog(run, "defghij")

    async with watch_service(run) as wait:
        for value in "defg":
            assert await wait(TIMEOUT_S - 1) is None
            run.write(value)

        assert await wait(TIMEOUT_S - 1) is None
        assert (await wait(2)).reason is StopReason.STALLED


@pytest.mark.extended
async def test_service_that_works_on_a_whole_poll_before_it_writes_gets_time_for_that(tmp_path, autojump_clock):
    run = SimulatedRun(tmp_path, quiet_time=QUIET_S)
    async with watch_service(run) as wait:
        await wait(60)
        run.write("abc")
        run.commit(3)
        assert await wait(QUIET_S + 1)
    await add_backlog(run, "defghi")

    async with watch_service(run) as wait:
        assert await wait(119) is None
        assert (await wait(2)).reason is StopReason.STALLED


async def test_service_without_commits_gets_time_to_repeat_its_input_in_a_churn(tmp_path, autojump_clock):
    run = SimulatedRun(tmp_path, quiet_time=QUIET_S)
    async with watch_service(run) as wait:
        await wait(6)
        run.write("abc")
        assert await wait(100)
    await add_backlog(run, "defghi")

    with run.state.recovery.follow_step("a join", copy_count=0):
        async with watch_service(run) as wait:
            # The timeout is 90 s, and each of the nine inputs takes 2 s.
            assert await wait(107) is None
            assert (await wait(2)).reason is StopReason.STALLED


async def test_backlog_that_is_committed_without_its_output_is_no_stall(run, autojump_clock):
    await learn_pace(run)
    await add_backlog(run, "defg")

    async with watch_service(run) as wait:
        run.commit(7)

        assert await wait(RETRY_WAIT_S) is None
        assert (await wait(QUIET_S + 1)).reason is StopReason.COMMITTED


@pytest.mark.parametrize(("written", "reason"), [("defg", StopReason.UNCOMMITTED), ("de", StopReason.STALLED)])
async def test_only_a_few_copies_may_wait_for_a_full_batch(run, written, reason, autojump_clock):
    await learn_pace(run)
    run.context = replace(run.context, arrival=Arrival(has_copies=True))
    run.context.pace.waits_for_batches = True
    await add_backlog(run, "defgh")

    async with watch_service(run) as wait:
        run.write(written)

        assert (await wait(TIMEOUT_S + 5)).reason is reason


async def test_changelog_that_a_group_reads_only_after_a_fault_is_not_awaited(run, autojump_clock):
    run.broker.create_topic("changelog")
    async with watch_service(run) as wait:
        run.write("abc", "changelog")
        run.write("abc")
        run.commit(3)
        await wait(QUIET_S + 1)

    async with watch_service(run) as wait:
        run.join(topic="changelog")
        run.fetch(topic="changelog")
        run.write("abc", "changelog")

        assert (await wait(QUIET_S + 1)).reason is StopReason.COMMITTED


async def test_retry_topic_is_awaited_before_its_first_commit(run, autojump_clock):
    run.broker.create_topic("retries")
    async with watch_service(run) as wait:
        run.write("abc")
        run.commit(3)
        await wait(QUIET_S + 1)

    async with watch_service(run) as wait:
        run.join(topic="retries")
        run.fetch(topic="retries")
        run.write("a", "retries")

        assert await wait(3 * RETRY_WAIT_S) is None


async def test_further_run_with_a_complete_output_still_waits_for_a_late_retry(run, autojump_clock):
    async with watch_service(run) as wait:
        run.write("abc")
        run.commit(3)
        await wait(QUIET_S + 1)
    run.state.record_attempt(build_attempt())

    async with watch_service(run) as wait:
        assert await wait(RETRY_WAIT_S) is None
        assert (await wait(QUIET_S + 0.5)).reason is StopReason.COMMITTED
