"""The copies of a churn follow the speed of the service. The clock is virtual."""

import pytest
import trio

from everyfault.application.faults.situations.copy_stream import CopyStream
from everyfault.application.model.copies import Copy
from everyfault.application.model.entries import Entry, Input


class Writer:
    """Stands for the writer of a run whose service stores nothing until the test says so."""

    def __init__(self):
        self.copies = []
        self.stored_count = 0
        self.filtered = ()

    @property
    def lag(self):
        return len(self.copies) - self.stored_count

    async def write(self, copies):
        self.copies += copies

    async def wait_until_stored(self):
        self.stored_count = len(self.copies)
        return False

    def has_output(self, copy):
        return copy.record.entry.text not in self.filtered


def build_stream(count=300, block_size=1, step_count=1):
    records = [Input("orders", Entry(str(number), partition=number % 3)) for number in range(count)]
    copies = [Copy(record, record) for record in records]
    blocks = [copies[start : start + block_size] for start in range(0, count, block_size)]
    writer = Writer()
    return writer, CopyStream(writer, blocks, step_count)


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


@pytest.mark.parametrize(("filtered", "count"), [((), 23), (("21", "24"), 28)])
async def test_each_partition_gets_a_last_copy_with_an_output_and_the_order_is_kept(filtered, count):
    writer, stream = build_stream(count=30)
    writer.filtered = filtered
    await stream.keep_lag()

    await stream.catch_up()

    assert [int(copy.record.entry.text) for copy in writer.copies] == list(range(count))


@pytest.mark.parametrize(("block_size", "counts"), [(20, [4, 20, 24, 40]), (300, [4, 7, 11, 300])])
async def test_step_ends_with_a_whole_block_if_its_share_allows_and_the_last_one_always_does(block_size, counts):
    writer, stream = build_stream(block_size=block_size, step_count=2)
    written_counts = []
    for _ in range(2):
        await stream.write(4)
        written_counts.append(len(writer.copies))
        await stream.catch_up()
        written_counts.append(len(writer.copies))

    assert written_counts == counts
