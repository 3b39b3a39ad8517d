"""When a service is stopped. docs/reference/services.md has the rules."""

import pytest

from everyfault.application.model.attempts import StopReason
from everyfault.application.model.settings import DeliverySettings
from everyfault.application.run.service.backlog import TopicBacklog
from everyfault.application.run.service.pace import Pace, Status

COMMITTED = TopicBacklog(20, is_fetched=True, group_count=1, finished_group_count=1)
FETCHED = COMMITTED._replace(finished_group_count=0)
HALF_COMMITTED = FETCHED._replace(has_partial_commit=True)
GROUPLESS = FETCHED._replace(group_count=0)


def build_status(idle_s, orders=COMMITTED, stages=None, **fields):
    defaults = {"stuck_s": idle_s, "output_count": 20, "input_count": 20}
    return Status({"orders": orders, **(stages or {})}, idle_s, **(defaults | fields))


def learn_pace(orders=COMMITTED, pause_s=0.0, **settings):
    pace = Pace(DeliverySettings(**settings))
    pace.learn_end(build_status(5, orders))
    pace.learn_times(longest_pause_s=pause_s, longest_idle_s=5.0)
    return pace


@pytest.mark.parametrize(
    ("status", "reason"),
    [
        (build_status(4), None),
        (build_status(14, output_count=10), None),
        (build_status(5), StopReason.COMMITTED),
        (build_status(61, FETCHED), None),
        (build_status(66, FETCHED), StopReason.QUIET),
        (build_status(9, GROUPLESS), None),
        (build_status(15, GROUPLESS), StopReason.QUIET),
        (build_status(66, HALF_COMMITTED), StopReason.QUIET),
        (build_status(91, HALF_COMMITTED, output_count=5), StopReason.STALLED),
        (build_status(91, GROUPLESS._replace(is_fetched=False)), StopReason.STALLED),
    ],
)
def test_first_run_waits_long_for_commits_and_writes(status, reason):
    assert Pace(DeliverySettings()).choose_stop(status) is reason


@pytest.mark.parametrize(
    "status",
    [
        pytest.param(build_status(0.5), id="recent write"),
        pytest.param(build_status(9, FETCHED), id="silent before a commit"),
        pytest.param(build_status(9, has_pending_write=True), id="pending write"),
        pytest.param(build_status(9, stages={"middle": FETCHED}), id="second stage"),
        pytest.param(build_status(9, COMMITTED._replace(is_fetched=False)), id="restart before its first fetch"),
        pytest.param(build_status(9, output_count=19), id="retry backoff or outbox"),
        pytest.param(build_status(80, FETCHED, output_count=19), id="before the timeout"),
    ],
)
def test_service_that_may_still_write_is_not_stopped(status):
    assert learn_pace().choose_stop(status) is None


@pytest.mark.parametrize(
    ("status", "reason"),
    [
        (build_status(1), StopReason.COMMITTED),
        (build_status(1, COMMITTED._replace(group_count=2)), StopReason.COMMITTED),
        (build_status(15, FETCHED), StopReason.UNCOMMITTED),
        (build_status(15, FETCHED, output_count=19, has_fatal_error=True), StopReason.STALLED),
        (build_status(91, FETCHED, has_failed_write=True), StopReason.STALLED),
        (build_status(0, stuck_s=91), StopReason.STALLED),
    ],
)
def test_later_run_ends_for_the_right_reason(status, reason):
    assert learn_pace().choose_stop(status) is reason


@pytest.mark.parametrize("pace", [learn_pace(pause_s=4), learn_pace(quiet_time=8, timeout=5)])
def test_quiet_time_follows_the_pauses_or_the_option(pace):
    assert [pace.choose_stop(build_status(seconds)) for seconds in (7, 8)] == [None, StopReason.COMMITTED]


def test_stop_without_offsets_is_reported():
    (warning,) = learn_pace(FETCHED).describe()

    assert "fetch positions and a quiet time of 3 s" in warning
    assert not list(learn_pace().describe())


def test_second_group_without_commits_gets_the_longer_quiet_time_and_a_warning():
    one_of_two = COMMITTED._replace(group_count=2)

    pace = learn_pace(one_of_two)

    assert pace.choose_stop(build_status(2, one_of_two)) is None
    assert pace.choose_stop(build_status(3, one_of_two._replace(finished_group_count=0))) is None
    assert pace.choose_stop(build_status(3, one_of_two)) is StopReason.QUIET
    assert "no group offsets show when the service has processed topic orders" in next(pace.describe())


def test_service_whose_commits_stay_behind_is_not_told_that_it_has_no_offsets():
    assert "commits do not reach the end of topic orders" in next(learn_pace(HALF_COMMITTED).describe())


@pytest.mark.parametrize("fields", [{}, {"output_count": 19}, {"is_rerun": True}])
def test_service_is_stopped_exactly_when_its_remaining_quiet_time_ends(fields):
    pace = learn_pace()
    end_s = 0.5 + pace.compute_remaining_quiet_s(build_status(0.5, **fields))
    assert pace.choose_stop(build_status(end_s - 0.01, **fields)) is None
    assert pace.choose_stop(build_status(end_s, **fields)) is StopReason.COMMITTED
