"""What a run's state says about its processes and its faults."""

import math
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
import trio

from everyfault.application.model.fault_log import FaultLog
from everyfault.application.observe.traffic import Traffic
from everyfault.application.run.run_state import RunState

TIMEOUT_S = 30


@pytest.fixture
def state():
    return RunState(Traffic(get_topics=None))


def build_trigger(hits, failure=None):
    return SimpleNamespace(hits=hits, failure=failure, remove=Mock())


async def test_fault_at_one_process_does_not_mark_the_next(state):
    with state.open_process(TIMEOUT_S) as first:
        state.find_sender(request=None).crash()
    with state.open_process(TIMEOUT_S) as second:
        assert (first.has_crashed, second.has_crashed, second.scope.cancel_called) == (True, False, False)


async def test_process_that_ends_during_the_hold_has_not_crashed(state):
    with state.open_process(TIMEOUT_S) as process:
        pass

    process.crash_unless_ended()

    assert (process.has_crashed, process.has_ended_in_hold) == (False, True)


async def test_change_of_the_cluster_counts_against_no_running_process(state, autojump_clock):
    with state.open_process(TIMEOUT_S) as first, state.open_process(TIMEOUT_S) as second, first.scope, second.scope:
        async with state.change_cluster():
            await trio.sleep(2 * TIMEOUT_S)
            assert state.is_busy
        await trio.sleep(math.inf)

    assert (trio.current_time(), state.is_busy) == (3 * TIMEOUT_S, False)


@pytest.mark.parametrize(("fatal_hits", "other_hits"), [(0, 1), (1, 0), (1, 1)])
def test_case_has_matched_only_if_each_trigger_has_a_hit(state, fatal_hits, other_hits):
    with state.track_faults():
        state.add_trigger(build_trigger(fatal_hits), is_fatal_error=True)
        state.add_trigger(build_trigger(other_hits), is_fatal_error=False)

    log = state.fault_log
    assert (log.all_matched, log.has_fatal_error) == (bool(fatal_hits and other_hits), bool(fatal_hits))


def test_run_without_faults_inherits_nothing_from_the_faults_before_it(state):
    trigger = build_trigger(hits=1, failure="the edit has failed")
    with state.track_faults():
        state.add_trigger(trigger, is_fatal_error=True)
        state.add_obstacle("no group")
        state.expect_crash()
    assert (state.fault_log.obstacles, state.fault_log.crash_count) == (["no group", "the edit has failed"], 1)

    with state.track_faults():
        assert state.fault_log == FaultLog(obstacles=[])
    trigger.remove.assert_called_once()
