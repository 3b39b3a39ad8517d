"""Tests how changes to nodes and voters are validated, retried, and verified after a lost response.

The ``cluster`` fixture has three voters, which advertise the addresses LEADER, FOLLOWER and THIRD, and one broker.
A node returns its scripted responses in turn. CLOSE loses a response by closing the connection.
"""

from functools import partial
from uuid import UUID

import pytest
import trio

from kafkaproto.client import AdminError, ConfigError, ErrorCode, OutcomeUnknownError, UnsupportedByServerError
from kafkaproto.client.cluster_description import FENCED_BROKERS_FIRST_VERSION
from kafkaproto.client.quorum import NO_DIRECTORY
from kafkaproto.messages import (
    AddRaftVoterResponse,
    NoOpRecord,
    UnregisterBrokerRecord,
    UnregisterBrokerResponse,
    UnregisterControllerResponse,
)
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.client.scripted import CLOSE
from tests.support.client.scripted_cluster import (
    BROKER_ADDRESS,
    BROKER_ID,
    FOLLOWER,
    LEADER,
    THIRD,
    THIRD_ID,
    UNREACHABLE,
)

TARGET_ID = 9
"""A broker id that the cluster does not list unless a test adds it."""
MIN_PUBLISH_WAIT_S = 2
"""A broker publishes a committed change with a delay, so the client must keep checking for longer than this."""
UNKNOWN_HIGH_WATERMARK = -1
BROKER_NOT_REGISTERED = UnregisterBrokerResponse(error_code=ErrorCode.BROKER_ID_NOT_REGISTERED)
CONTROLLER_NOT_REGISTERED = UnregisterControllerResponse(error_code=ErrorCode.CONTROLLER_ID_NOT_REGISTERED)


async def test_unlisted_broker_proves_a_lost_unregistration(cluster, autojump_clock):
    cluster.brokers[TARGET_ID] = UNREACHABLE
    unregister = partial(cluster.brokers.pop, TARGET_ID)
    cluster.lose_response(
        BROKER_ADDRESS, ApiKey.UNREGISTER_BROKER, change=unregister, retry_response=BROKER_NOT_REGISTERED
    )
    assert await cluster.make_client(BROKER_ADDRESS, retries=1).unregister_broker(TARGET_ID) is None


async def test_broker_that_stays_listed_for_seconds_leaves_the_outcome_unknown(cluster, autojump_clock):
    cluster.script(BROKER_ADDRESS, ApiKey.UNREGISTER_BROKER, CLOSE, BROKER_NOT_REGISTERED)
    with pytest.raises(OutcomeUnknownError, match="still listed"):
        await cluster.make_client(BROKER_ADDRESS, retries=1).unregister_broker(BROKER_ID)
    assert trio.current_time() > MIN_PUBLISH_WAIT_S


@pytest.mark.parametrize(
    ("version", "error_class"),
    [
        pytest.param(FENCED_BROKERS_FIRST_VERSION, AdminError, id="broker was not registered"),
        pytest.param(FENCED_BROKERS_FIRST_VERSION - 1, OutcomeUnknownError, id="broker may have been fenced"),
    ],
)
async def test_absent_broker_explains_a_rejection_only_if_fenced_brokers_are_listed(
    cluster, autojump_clock, version, error_class
):
    cluster.endpoints[BROKER_ADDRESS].apis[ApiKey.DESCRIBE_CLUSTER] = (0, version)
    cluster.script(BROKER_ADDRESS, ApiKey.UNREGISTER_BROKER, CLOSE, BROKER_NOT_REGISTERED)
    with pytest.raises(error_class):
        await cluster.make_client(BROKER_ADDRESS, retries=1).unregister_broker(TARGET_ID)


async def test_log_of_the_leader_proves_a_lost_unregistration(cluster, autojump_clock):
    unregister = partial(cluster.commit, UnregisterBrokerRecord(broker_id=BROKER_ID))
    cluster.lose_response(LEADER, ApiKey.UNREGISTER_BROKER, change=unregister, retry_response=BROKER_NOT_REGISTERED)
    assert await cluster.make_client(FOLLOWER, retries=1).unregister_broker(BROKER_ID) is None


async def test_new_leader_proves_the_unregistration_if_the_only_bootstrap_node_dies(cluster, autojump_clock):
    def commit_and_die():
        cluster.commit(UnregisterBrokerRecord(broker_id=BROKER_ID))
        cluster.leader_id = THIRD_ID
        del cluster.endpoints[LEADER]

    cluster.lose_response(LEADER, ApiKey.UNREGISTER_BROKER, change=commit_and_die, retry_response=CLOSE)
    cluster.script(THIRD, ApiKey.UNREGISTER_BROKER, BROKER_NOT_REGISTERED)
    assert await cluster.make_client(LEADER, retries=1).unregister_broker(BROKER_ID) is None


async def test_snapshot_after_a_lost_unregistration_leaves_the_outcome_unknown(cluster, autojump_clock):
    def unregister():
        cluster.commit(UnregisterBrokerRecord(broker_id=BROKER_ID))
        cluster.take_snapshot()

    cluster.lose_response(LEADER, ApiKey.UNREGISTER_BROKER, change=unregister, retry_response=BROKER_NOT_REGISTERED)
    with pytest.raises(OutcomeUnknownError, match="a snapshot has replaced"):
        await cluster.make_client(LEADER, retries=1).unregister_broker(BROKER_ID)


async def test_missing_high_watermark_before_the_change_leaves_the_outcome_unknown(cluster, autojump_clock):
    cluster.high_watermark = UNKNOWN_HIGH_WATERMARK
    advance_log = partial(cluster.commit, NoOpRecord())
    cluster.lose_response(LEADER, ApiKey.UNREGISTER_BROKER, change=advance_log, retry_response=BROKER_NOT_REGISTERED)
    with pytest.raises(OutcomeUnknownError, match="no high watermark"):
        await cluster.make_client(LEADER, retries=1).unregister_broker(BROKER_ID)


async def test_state_is_not_read_for_an_unsupported_change(cluster):
    del cluster.endpoints[LEADER].apis[ApiKey.UNREGISTER_BROKER]
    with pytest.raises(UnsupportedByServerError):
        await cluster.make_client(LEADER).unregister_broker(BROKER_ID)
    assert cluster.list_requests(LEADER, ApiKey.DESCRIBE_QUORUM) == []


async def test_controller_removed_since_an_earlier_call_explains_a_rejection(cluster, autojump_clock):
    admin = cluster.make_client(LEADER, retries=1)
    await admin.find_active_controller()
    del cluster.controllers[THIRD_ID]
    cluster.script(LEADER, ApiKey.UNREGISTER_CONTROLLER, CLOSE, CONTROLLER_NOT_REGISTERED)
    with pytest.raises(AdminError, match="CONTROLLER_ID_NOT_REGISTERED"):
        await admin.unregister_controller(THIRD_ID)


async def test_broker_cannot_verify_the_unregistration_of_a_controller(cluster, autojump_clock):
    cluster.script(BROKER_ADDRESS, ApiKey.UNREGISTER_CONTROLLER, CLOSE, CONTROLLER_NOT_REGISTERED)
    with pytest.raises(OutcomeUnknownError, match="brokers don't list controllers"):
        await cluster.make_client(BROKER_ADDRESS, retries=1).unregister_controller(THIRD_ID)


@pytest.mark.parametrize(
    ("option", "requirement"),
    [("dry_run", "reregister"), ("assume_stopped", "reregister"), ("reregister", "bootstrap controllers")],
)
async def test_decommission_option_names_its_requirement(cluster, option, requirement):
    with pytest.raises(ConfigError, match=f"{option}: requires {requirement}"):
        await cluster.make_client(BROKER_ADDRESS).decommission_controller(THIRD_ID, **{option: True})


@pytest.mark.parametrize(("directory_id", "attempts"), [(UUID(int=7), 2), (NO_DIRECTORY, 1)], ids=["new", "existing"])
async def test_timed_out_addition_is_retried_once_if_the_voter_is_new(cluster, autojump_clock, directory_id, attempts):
    """A voter is identified by its node id and directory id. The cluster's voters have NO_DIRECTORY."""
    cluster.script(LEADER, ApiKey.ADD_RAFT_VOTER, AddRaftVoterResponse(error_code=ErrorCode.REQUEST_TIMED_OUT))
    with pytest.raises(AdminError, match="REQUEST_TIMED_OUT"):
        await cluster.make_client(LEADER, retries=5).add_raft_voter(THIRD_ID, directory_id, endpoints=[])
    assert len(cluster.list_requests(LEADER, ApiKey.ADD_RAFT_VOTER)) == attempts


async def test_invalid_directory_id_is_rejected(cluster):
    with pytest.raises(ConfigError, match="directory_id"):
        await cluster.make_client(LEADER).remove_raft_voter(THIRD_ID, "not an id")
