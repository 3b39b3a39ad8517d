"""Tests how two descriptions of the quorum show which nodes fetch.

The leader describes the quorum at START_MS, and 500 ms later at NOW_MS. A node counts as recently active for
RUNNING_MS after a fetch. `watch_fetches` waits up to WATCH_S for such a node to fetch again.
"""

from dataclasses import replace
from unittest.mock import AsyncMock

import pytest
import trio

from kafkaproto.client.fetch_activity import WATCH_S, FetchActivity, watch_fetches
from kafkaproto.client.quorum_info import RUNNING_MS
from tests.support.client.scripted_cluster import EPOCH, FOLLOWER_ID, LEADER_ID, NOW_MS
from tests.support.upgrade.descriptions import (
    HIGH_WATERMARK,
    NEVER,
    START_MS,
    build_activity,
    build_quorum,
    build_replica,
)


@pytest.mark.parametrize(
    ("fetched_ms", "is_fetching"),
    [
        pytest.param(NEVER, False, id="never"),
        pytest.param(START_MS, False, id="at the first description"),
        pytest.param(START_MS + 1, True, id="after the first description"),
    ],
)
def test_only_a_fetch_after_the_first_description_counts(fetched_ms, is_fetching):
    activity = build_activity(build_replica(FOLLOWER_ID, fetched_ms=fetched_ms))
    assert activity.is_fetching(FOLLOWER_ID) is is_fetching


def test_leader_counts_as_fetching_even_if_no_time_has_passed():
    assert FetchActivity(before=build_quorum(), after=build_quorum()).is_fetching(LEADER_ID)


def test_leader_is_always_caught_up():
    assert build_activity().is_caught_up(build_replica(LEADER_ID, caught_up_ms=NEVER))


@pytest.mark.parametrize(
    ("end_offset", "lag_ms", "is_caught_up"),
    [
        pytest.param(HIGH_WATERMARK, RUNNING_MS - 1, True, id="lag below the limit"),
        pytest.param(HIGH_WATERMARK, RUNNING_MS, False, id="lag at the limit"),
        pytest.param(HIGH_WATERMARK - 1, 0, False, id="committed record missing"),
    ],
)
def test_follower_is_caught_up_with_all_committed_records_and_a_short_lag(end_offset, lag_ms, is_caught_up):
    follower = build_replica(FOLLOWER_ID, end_offset=end_offset, caught_up_ms=NOW_MS - lag_ms)
    assert build_activity(follower).is_caught_up(follower) is is_caught_up


@pytest.mark.parametrize(("end_offset", "is_caught_up"), [(HIGH_WATERMARK, True), (HIGH_WATERMARK - 1, False)])
def test_follower_needs_the_whole_log_of_a_leader_without_a_high_watermark(end_offset, is_caught_up):
    follower = build_replica(FOLLOWER_ID, end_offset=end_offset)
    before = replace(build_quorum(now_ms=START_MS), high_watermark=-1)
    assert FetchActivity(before, build_quorum(follower)).is_caught_up(follower) is is_caught_up


@pytest.mark.parametrize(
    ("fetched_ms", "silence_ms"),
    [
        pytest.param(NOW_MS, None, id="still fetching"),
        pytest.param(NEVER, None, id="never fetched"),
        pytest.param(NOW_MS - 700, 700, id="last fetch before the first description"),
    ],
)
def test_silence_is_reported_only_for_a_node_that_stopped_fetching(fetched_ms, silence_ms):
    activity = build_activity(build_replica(FOLLOWER_ID, fetched_ms=fetched_ms))
    assert activity.find_silence_ms(FOLLOWER_ID) == silence_ms


@pytest.mark.parametrize(
    ("age_ms", "is_settled"),
    [
        pytest.param(0, True, id="fetching"),
        pytest.param(RUNNING_MS - 1, False, id="recently active"),
        pytest.param(RUNNING_MS, True, id="inactive for long"),
    ],
)
def test_activity_is_unsettled_while_a_recently_active_node_is_silent(age_ms, is_settled):
    activity = build_activity(build_replica(FOLLOWER_ID, fetched_ms=NOW_MS - age_ms))
    assert activity.is_settled is is_settled


async def test_watch_ends_as_soon_as_the_follower_fetches_again(autojump_clock):
    silent = build_quorum(build_replica(FOLLOWER_ID, fetched_ms=START_MS), now_ms=START_MS)
    fetched = build_quorum(build_replica(FOLLOWER_ID))
    activity = await watch_fetches(silent, describe=AsyncMock(side_effect=[silent, fetched]))
    assert activity == FetchActivity(before=silent, after=fetched)


async def test_watch_gives_up_on_a_silent_follower_without_flooding_the_leader(autojump_clock):
    max_requests = 30
    silent = build_quorum(build_replica(FOLLOWER_ID, fetched_ms=START_MS))
    describe = AsyncMock(side_effect=[silent] * max_requests)  # Any further request raises an error.
    activity = await watch_fetches(build_quorum(now_ms=START_MS), describe=describe)
    assert not activity.is_fetching(FOLLOWER_ID)
    assert WATCH_S <= trio.current_time() < WATCH_S + 1


async def test_watch_starts_over_after_an_election(autojump_clock):
    elected = build_quorum(epoch=EPOCH + 1, now_ms=START_MS)
    later = build_quorum(build_replica(FOLLOWER_ID), epoch=EPOCH + 1)
    activity = await watch_fetches(build_quorum(), describe=AsyncMock(side_effect=[elected, later]))
    assert activity == FetchActivity(before=elected, after=later)


def test_fetch_at_the_beginning_of_a_long_inspection_does_not_count():
    after = build_quorum(build_replica(FOLLOWER_ID), now_ms=NOW_MS + 20_000)
    assert not FetchActivity(before=build_quorum(now_ms=START_MS), after=after).is_fetching(FOLLOWER_ID)
