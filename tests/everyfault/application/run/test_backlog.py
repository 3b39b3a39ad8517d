"""A service has a backlog until it has fetched and committed the last record."""

import pytest

from everyfault.application.run.service.backlog import BacklogReader
from tests.everyfault.application.simulated_run import INPUT, OUTPUT, SimulatedRun, build_records


@pytest.fixture
def run(tmp_path):
    run = SimulatedRun(tmp_path)
    run.traffic.begin_attempt()
    run.join()
    return run


async def measure(run):
    reader = BacklogReader(run.broker, run.traffic)
    assert await reader.catch_up([INPUT])
    return (await reader.measure([INPUT]))[INPUT]


@pytest.mark.parametrize(("offset", "is_committed"), [(0, False), (2, False), (3, True)])
async def test_commit_must_pass_the_last_record(run, offset, is_committed):
    run.commit(offset)

    backlog = await measure(run)

    assert (backlog.is_committed, backlog.has_partial_commit) == (is_committed, not is_committed)


async def test_single_later_record_is_a_backlog(run):
    run.fetch()
    assert (await measure(run)).is_fetched

    run.broker.append(INPUT, build_records("d"))

    backlog = await measure(run)
    assert (backlog.is_fetched, backlog.record_count) == (False, 4)


async def test_marker_after_the_last_record_needs_no_commit(run):
    run.broker.append(INPUT, build_records("d"), transactional=True)
    run.broker.commit_transaction()
    run.commit(4)

    assert (await measure(run)).is_committed


async def test_each_group_must_commit(run):
    run.join(group="audit")
    run.commit(3)

    backlog = await measure(run)

    assert (backlog.group_count, backlog.finished_group_count, backlog.is_committed) == (2, 1, False)


async def test_new_process_has_fetched_nothing(run):
    run.fetch()
    run.traffic.begin_attempt()

    assert not (await measure(run)).is_fetched


async def test_open_transaction_is_not_stable(run):
    reader = BacklogReader(run.broker, run.traffic)
    run.write("a", is_transactional=True)
    assert not await reader.catch_up([OUTPUT])

    run.commit_transaction()

    assert await reader.catch_up([OUTPUT])
