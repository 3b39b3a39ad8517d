"""Whether a restart has repeated the work of a transaction that is still open."""

import pytest

from everyfault.application.model.transfers import Commit
from everyfault.application.observe.commits import CommitLog
from everyfault.cases.points import Point


@pytest.mark.parametrize(("partition", "offset", "expected"), [(0, 5, False), (0, 4, True), (1, 5, True)])
def test_only_a_commit_of_the_same_records_repeats_the_work(partition, offset, expected):
    log = CommitLog()
    log.add(Commit(Point("TxnOffsetCommit", 1), "orders", 0, range(5)), producer=(1, 0))

    log.add(Commit(Point("TxnOffsetCommit", 2), "orders", partition, range(offset)), producer=(2, 0))
    log.end_transaction((2, 0), is_committed=True)

    assert log.has_unrepeated_work == expected
