"""Released methods and attributes that have a newer name keep working under the old one."""

import pytest

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.controller.promise import Promise
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.faults.fault import Fault
from mockcontroller.faults.registry import FaultRegistry
from mockcontroller.node.notifier import Notifier
from mockcontroller.replication.fetch_waiters import FetchWaiters
from mockcontroller.state.raft import Raft


@pytest.mark.parametrize(
    ("owner", "released_name", "current_name"),
    [
        (ControllerResult, "refuses", "reject"),
        (FaultRegistry, "whose_turn", "find_due_fault"),
        (FetchWaiters, "happened", "notify"),
        (Notifier, "happened", "notify"),
        (Promise, "keep", "set_result"),
        (Raft, "becomes_voter", "record_new_voter"),
        (Raft, "committed", "record_commit"),
        (Raft, "do_without_us", "remote_voters_have_majority"),
        (Raft, "fetched", "record_fetch"),
        (Raft, "grew", "wake_fetchers"),
        (Raft, "hear_of", "adopt_leader"),
        (Raft, "met", "record_voter_contact"),
    ],
)
def test_released_method_is_the_current_one(owner, released_name, current_name):
    assert getattr(owner, released_name) == getattr(owner, current_name)


@pytest.mark.parametrize(
    ("released_name", "current_name"),
    [("brokers", "endpoints"), ("racks", "racks"), ("group_offsets", "group_offsets")],
)
def test_released_raft_attribute_reads_and_writes_the_broker_state(released_name, current_name):
    raft = Raft()
    value = {}

    setattr(raft, released_name, value)

    assert getattr(raft.broker_state, current_name) is value
    assert getattr(raft, released_name) is value


def test_real_is_the_set_of_remote_voter_ids():
    raft = Raft()

    assert raft.real is raft.remote_voter_ids


def test_keep_real_sets_the_callback_for_remote_voters():
    raft = Raft()

    raft.keep_real = print

    assert raft.persist_remote_voters is print


def test_fault_words_are_its_parameters():
    assert Fault.parse("Metadata drop=before").words == {"api": "Metadata", "drop": "before"}


def test_api_error_refusal_is_its_code_and_message():
    assert ApiError(ErrorCode.INVALID_REQUEST, "reason").refusal == (ErrorCode.INVALID_REQUEST, "reason")


def test_api_error_refusal_can_be_replaced():
    error = ApiError(ErrorCode.INVALID_REQUEST, "reason")

    error.refusal = (ErrorCode.POLICY_VIOLATION, "other")

    assert error.rejection == (ErrorCode.POLICY_VIOLATION, "other")
