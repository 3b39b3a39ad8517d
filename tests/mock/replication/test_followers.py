"""Tests how a leader tracks the replicas that fetch its log (N3).

Ids such as N3 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import pytest

from mockcontroller.replication import followers
from tests.mock.controller.fetching import FOLLOWER_DIRECTORY

REPLICA_ID = 1
NEVER = -1


def test_follower_was_caught_up_at_its_previous_fetch_once_it_has_that_end_offset() -> None:
    tracker = followers.Followers()
    directory = FOLLOWER_DIRECTORY
    for end_offset, leader_end, now_ms, caught_up_ms in [
        (0, 10, 100, NEVER),
        (5, 10, 200, NEVER),
        (10, 12, 300, 200),  # has what the leader had at the previous fetch
        (11, 20, 400, 200),  # lacks a record that the leader had then
        (20, 20, 500, 500),  # has all that the leader has now
        (20, 21, 600, 500),
    ]:
        tracker.record_fetch(REPLICA_ID, directory, end_offset=end_offset, leader_end=leader_end, now_ms=now_ms)
        follower = tracker.find(REPLICA_ID, directory)
        assert follower is not None
        assert follower.caught_up_ms == caught_up_ms, end_offset


def test_silent_and_excess_followers_are_forgotten(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(followers, "MOST_FOLLOWERS", 3)
    tracker = followers.Followers()
    for replica_id in range(5):
        tracker.record_fetch(replica_id, FOLLOWER_DIRECTORY, end_offset=0, leader_end=0, now_ms=replica_id)
    # Only the three latest followers fit.
    assert [follower.replica_id for follower in tracker.alive(now_ms=4, session_ms=300_000)] == [2, 3, 4]
    # By this time, the sessions of those that fetched at 2 ms and 3 ms have expired.
    assert [follower.replica_id for follower in tracker.alive(now_ms=3 + 300_000, session_ms=300_000)] == [4]
