"""The copies of a churn follow the speed of the service. The clock is virtual."""

import pytest
import trio

from mockcontroller.failure_points.delivery.faults.situations.copy_stream import CopyStream
from mockcontroller.failure_points.delivery.model.copies import Copy
from mockcontroller.failure_points.delivery.model.ledger import Entry, Input


class Writer:
    """Stands for the writer of a run whose service stores nothing until the test says so."""

    def __init__(self):
        self.copies = []
        self.stored_count = 0

    @property
    def lag(self):
        return len(self.copies) - self.stored_count

    async def write(self, copies):
        self.copies += copies

    async def wait_until_stored(self):
        self.stored_count = len(self.copies)


def build_stream(count=300, group_size=1):
    records = [Input("orders", Entry(str(number), partition=number % 3)) for number in range(count)]
    writer = Writer()
    return writer, CopyStream(writer, [[Copy(record, record)] * group_size for record in records])


@pytest.mark.parametrize(("stored_count", "written_count"), [(0, 64), (25, 85), (60, 120)])
async def test_service_gets_as_many_copies_as_it_has_stored_and_at_least_a_few(stored_count, written_count):
    writer, stream = build_stream()
    await stream.keep_lag()
    writer.stored_count = stored_count

    await stream.keep_lag()

    assert len(writer.copies) == written_count


async def test_flow_pauses_while_the_service_lags(autojump_clock):
    writer, stream = build_stream()
    async with stream.flow():
        await trio.sleep(60)
        paused_count = len(writer.copies)
        writer.stored_count = 40
        await trio.sleep(60)

    assert (paused_count, len(writer.copies)) == (60, 100)


async def test_each_partition_gets_a_last_copy_even_if_the_others_have_run_out():
    writer, stream = build_stream(count=10)
    await stream.keep_lag()

    await stream.catch_up()

    assert [copy.record.entry.partition for copy in writer.copies[7:]] == [0, 1, 2]


async def test_group_is_written_whole():
    writer, stream = build_stream(group_size=7)

    await stream.write(1)

    assert len(writer.copies) == 7
