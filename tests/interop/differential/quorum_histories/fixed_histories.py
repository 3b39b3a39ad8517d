"""The histories that the extended tests run. Each function gets the ids of the first leader and of its followers."""

from __future__ import annotations

from collections.abc import Callable

from tests.interop.differential.quorum_histories.driver import Driver
from tests.interop.differential.quorum_histories.recording import History
from tests.interop.differential.quorum_histories.steps import (
    ADDED_BROKER_ID,
    ADDED_CONTROLLER_ID,
    BROKER_ID,
    CONTROLLER_IDS,
    LEADER,
    STALE_IDS,
    Action,
    Fault,
    Step,
    in_quick_succession,
    on_deleted_disk,
    replace_disk,
)

FIXED_HISTORIES: list[History] = []

_STALE_ID = STALE_IDS[0]
_UNKNOWN_BROKER_ID = 99
_Steps = Callable[[int, int, int], list[Step]]


def _history(*, has_auto_join: bool = False) -> Callable[[_Steps], _Steps]:
    """Add the decorated function to `FIXED_HISTORIES`. Its steps follow the registration of a stale controller."""

    def add(list_steps: _Steps) -> _Steps:
        def choose_steps(driver: Driver) -> list[Step]:
            leader = driver.state.leader_id
            followers = [node_id for node_id in CONTROLLER_IDS if node_id != leader]
            return [Step(Action.REGISTER, leader, _STALE_ID), *list_steps(leader, *followers)]

        FIXED_HISTORIES.append(History(list_steps.__name__.replace("_", "-"), choose_steps, has_auto_join))
        return list_steps

    return add


def _unregister_at(node_id: int) -> Step:
    return Step(Action.UNREGISTER, node_id, _STALE_ID)


@_history()
def response_to_broker_is_lost(leader, _first, _second):
    return [Step(Action.INJECT, leader, fault=Fault.LOST_RESPONSE), _unregister_at(BROKER_ID)]


@_history()
def broker_gets_not_controller(leader, _first, _second):
    return [Step(Action.INJECT, leader, fault=Fault.NOT_CONTROLLER), _unregister_at(BROKER_ID)]


@_history()
def injected_error_of_a_partition(_leader, _first, _second):
    return [
        Step(Action.CREATE_TOPIC, BROKER_ID, BROKER_ID),
        Step(Action.INJECT, BROKER_ID, fault=Fault.INVALID_ASSIGNMENT),
        Step(Action.REASSIGN, BROKER_ID, _UNKNOWN_BROKER_ID),
    ]


@_history()
def write_commits_when_a_follower_returns(leader, first, second):
    return [
        *in_quick_succession(Step(Action.KILL, first), Step(Action.KILL, second), _unregister_at(leader)),
        Step(Action.START, first),
        _unregister_at(LEADER),
    ]


@_history()
def write_is_lost_with_its_leader(leader, first, second):
    return [
        *in_quick_succession(Step(Action.KILL, first), Step(Action.KILL, second), _unregister_at(leader)),
        Step(Action.KILL, leader),
        Step(Action.START, first),
        Step(Action.START, second),
        Step(Action.START, leader),
        _unregister_at(LEADER),
    ]


@_history()
def broker_waits_for_a_leader(_leader, first, second):
    return [
        *in_quick_succession(Step(Action.KILL, first), Step(Action.KILL, second), _unregister_at(BROKER_ID)),
        Step(Action.START, first),
    ]


@_history()
def removed_leader_gets_requests(leader, first, _second):
    return in_quick_succession(
        Step(Action.REMOVE_VOTER, leader, leader),
        Step(Action.REMOVE_VOTER, leader, first),
        Step(Action.DESCRIBE_QUORUM, leader),
        _unregister_at(leader),
    )


@_history()
def removed_voter_is_stopped(leader, first, second):
    return [
        Step(Action.REMOVE_VOTER, leader, first),
        Step(Action.STOP, first),
        Step(Action.UNREGISTER, leader, first),
        Step(Action.DESCRIBE_QUORUM, BROKER_ID),
        # The next leader has never seen the observer.
        Step(Action.REMOVE_VOTER, leader, leader),
        Step(Action.DESCRIBE_QUORUM, second),
    ]


@_history()
def one_voter_restarts_alone(leader, first, second):
    return [
        *in_quick_succession(*(Step(Action.KILL, node_id) for node_id in (leader, first, second))),
        Step(Action.START, first),
        _unregister_at(first),
        Step(Action.START, second),
    ]


@_history()
def removal_costs_the_majority(leader, first, second):
    return [
        Step(Action.KILL, second),
        Step(Action.REMOVE_VOTER, leader, first),
        Step(Action.REMOVE_VOTER, leader, second),
        Step(Action.START, second),
    ]


@_history()
def leader_is_stopped(leader, _first, _second):
    return [
        *in_quick_succession(Step(Action.STOP, leader), _unregister_at(BROKER_ID)),
        Step(Action.DESCRIBE_QUORUM, LEADER),
        Step(Action.START, leader),
    ]


@_history()
def follower_is_stopped(leader, first, _second):
    return [
        Step(Action.STOP, first),
        _unregister_at(leader),
        Step(Action.DESCRIBE_QUORUM, leader),
        Step(Action.START, first),
    ]


@_history()
def leader_is_paused(leader, _first, _second):
    return [
        Step(Action.PAUSE, leader),
        _unregister_at(leader),
        Step(Action.REGISTER, LEADER, STALE_IDS[1]),
        Step(Action.RESUME, leader),
        _unregister_at(BROKER_ID),
    ]


@_history()
def paused_leader_has_no_successor(leader, first, _second):
    return [Step(Action.KILL, first), Step(Action.PAUSE, leader), _unregister_at(leader), Step(Action.RESUME, leader)]


@_history()
def follower_is_paused(leader, first, _second):
    return [
        Step(Action.PAUSE, first),
        _unregister_at(first),
        _unregister_at(leader),
        # A real leader may halt if a paused voter is removed, and then answers its BeginQuorumEpoch.
        Step(Action.RESUME, first),
        Step(Action.REMOVE_VOTER, leader, first),
        Step(Action.PAUSE, first),
        Step(Action.ADD_VOTER, leader, first),
        Step(Action.RESUME, first),
        Step(Action.ADD_VOTER, leader, first),
    ]


@_history()
def brokers_fail_and_return(leader, _first, _second):
    return [
        Step(Action.ADD, ADDED_BROKER_ID),
        Step(Action.KILL, BROKER_ID),
        _unregister_at(ADDED_BROKER_ID),
        Step(Action.START, BROKER_ID),
        Step(Action.PAUSE, ADDED_BROKER_ID),
        Step(Action.RESUME, ADDED_BROKER_ID),
        Step(Action.STOP, ADDED_BROKER_ID),
        Step(Action.DESCRIBE_QUORUM, leader),
    ]


@_history()
def added_controller_replaces_the_leader(leader, _first, _second):
    return [
        Step(Action.ADD, ADDED_CONTROLLER_ID),
        Step(Action.ADD_VOTER, BROKER_ID, ADDED_CONTROLLER_ID),
        Step(Action.REMOVE_VOTER, leader, leader),
        Step(Action.STOP, leader),
        Step(Action.UNREGISTER, BROKER_ID, leader),
        Step(Action.DESCRIBE_QUORUM, LEADER),
    ]


@_history()
def voter_gets_a_new_disk(leader, first, _second):
    return [
        Step(Action.KILL, first),
        *replace_disk(first),
        Step(Action.ADD_VOTER, leader, first),
        Step(Action.REMOVE_VOTER, leader, first),
        Step(Action.REMOVE_VOTER, leader, first, replica=on_deleted_disk(first)),
        Step(Action.ADD_VOTER, leader, first),
    ]


@_history()
def requests_have_wrong_ids(leader, first, second):
    return [
        Step(Action.REMOVE_VOTER, leader, first, replica=second),
        Step(Action.REMOVE_VOTER, leader, _STALE_ID, replica=first),
        Step(Action.REMOVE_VOTER, leader, BROKER_ID),
        Step(Action.REMOVE_VOTER, leader, first),
        Step(Action.ADD_VOTER, leader, first, replica=_STALE_ID),
        Step(Action.ADD_VOTER, leader, first, replica=second),
        Step(Action.ADD_VOTER, BROKER_ID, _STALE_ID, replica=first),
        Step(Action.ADD_VOTER, leader, second, replica=first),
        Step(Action.UNREGISTER, leader, BROKER_ID),
        Step(Action.UNREGISTER, BROKER_ID, STALE_IDS[1]),
    ]


@_history(has_auto_join=True)
def controllers_join_by_themselves(leader, first, second):
    return [
        Step(Action.REMOVE_VOTER, leader, first),
        Step(Action.ADD, ADDED_CONTROLLER_ID),
        Step(Action.KILL, second),
        *replace_disk(second),
        Step(Action.REMOVE_VOTER, leader, leader),
    ]
