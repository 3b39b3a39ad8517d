"""What the positions of a run's consumers show: skipped input, repeated input and progress."""

import pytest

from everyfault.application.observe.positions import Positions
from everyfault.application.run.input_start import InputStart, find_skipped_topics

ORDERS = ("orders", 0)


@pytest.mark.parametrize(
    ("groups", "offsets", "is_skipped"),
    [("", [10], True), ("a", [0, 10], False), ("ab", [0, 10], True), ("a", [4], False)],
)
def test_input_is_skipped_if_a_group_begins_at_its_end(groups, offsets, is_skipped):
    positions = Positions()
    positions.groups["orders"].update(groups)
    for number, offset in enumerate(offsets):
        positions.record_fetch_request(ORDERS, offset, f"peer {number}")

    assert bool(find_skipped_topics(positions, {ORDERS: 10})) == is_skipped


@pytest.mark.parametrize(
    ("runs", "is_late"), [(["a", "ab"], False), (["a", "b"], True), (["a", "a"], True), ([""], True)]
)
def test_input_is_written_late_only_if_offsets_do_not_help(runs, is_late):
    start = InputStart()
    for groups in runs:
        start.adapt({(group, "orders") for group in groups})

    assert start.is_late == is_late
    assert ("after its first Fetch" in start.describe_remedy()) == start.is_late


@pytest.mark.parametrize(
    ("topic", "start", "expected"), [("orders", 5, False), ("orders", 4, True), ("state", 0, False)]
)
def test_only_repeated_input_counts_as_fetched_again(topic, start, expected):
    positions = Positions()
    positions.record_delivery((topic, 0), range(5))
    positions.record_delivery((topic, 0), range(start, 10))

    assert positions.has_refetched(["orders"]) == expected


def test_repeated_commit_is_no_progress():
    positions = Positions()

    assert [positions.record_commit("a", ORDERS, offset) for offset in (0, 3, 3)] == [False, True, False]


def test_reader_that_only_polls_the_end_has_skipped_the_input_unless_it_has_a_group():
    positions = Positions()
    ends = {("orders", 0): 10}
    for time in (0, 1, 2):
        positions.record_end_poll(("orders", 0), time)
    assert find_skipped_topics(positions, ends) == set()

    positions.record_end_poll(("orders", 0), 10)
    assert find_skipped_topics(positions, ends) == {"orders"}

    positions.groups["orders"].add("billing")
    assert find_skipped_topics(positions, ends) == set()
