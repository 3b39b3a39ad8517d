"""Tests when an inspection retries, fails, or goes on without the metadata log.

The ``cluster`` fixture is an in-memory static quorum at 3.9-IV0. Controllers 1, 2 and 3 have the addresses LEADER,
FOLLOWER and THIRD, and broker 4 has BROKER_ADDRESS. An inspection waits LEADER_WAIT_S for a leader, on a virtual
clock that starts at 0.
"""

import pytest
import trio

from kafkaproto.client import ClientConfig
from kafkaproto.client.errors import AdminError, DeadlineError
from kafkaproto.messages import FetchResponse, SaslAuthenticateResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaupgrade import Unknown
from tests.support.client.scripted import CLOSE, HANG, SILENCE
from tests.support.client.scripted_cluster import BROKER_ADDRESS, LEADER, LOGIN
from tests.upgrade.inspection.live_cluster import LEADER_WAIT_S


@pytest.mark.parametrize("bootstrap", [LEADER, BROKER_ADDRESS], ids=str)
async def test_unreachable_bootstrap_node_is_an_error_after_the_wait(cluster, autojump_clock, bootstrap):
    cluster.stop(bootstrap)
    with pytest.raises(DeadlineError):
        await cluster.inspect(bootstrap)
    assert LEADER_WAIT_S <= trio.current_time() < 2 * LEADER_WAIT_S


async def test_repeated_error_is_announced_once_with_the_shorter_time_limit(cluster, autojump_clock):
    cluster.stop(LEADER)
    with pytest.raises(DeadlineError):
        await cluster.inspect(LEADER, config=ClientConfig(request_timeout_ms=2_000, default_api_timeout_ms=2_000))
    (notice,) = cluster.notices
    assert notice.endswith("trying again for up to 2 s")


async def test_nothing_is_retried_without_a_wait(cluster, autojump_clock):
    cluster.stop(LEADER)
    with pytest.raises(DeadlineError):
        await cluster.inspect(LEADER, leader_wait_s=0)
    assert cluster.notices == []


async def test_permanent_fetch_error_is_raised(cluster, autojump_clock):
    cluster.script(LEADER, ApiKey.FETCH, FetchResponse(error_code=ErrorCode.INVALID_REQUEST))
    with pytest.raises(AdminError, match="INVALID_REQUEST"):
        await cluster.inspect(LEADER)


async def test_broker_that_never_responds_to_describe_quorum_is_awaited_only_once(cluster, autojump_clock):
    cluster.script(BROKER_ADDRESS, ApiKey.DESCRIBE_QUORUM, SILENCE)
    facts = await cluster.inspect(BROKER_ADDRESS)
    assert facts.quorum.has_leader == Unknown(f"no leader described the quorum within {LEADER_WAIT_S} s")
    assert trio.current_time() == LEADER_WAIT_S


async def test_firewalled_controllers_share_one_time_limit(cluster, autojump_clock):
    for address in cluster.controllers.values():
        cluster.endpoints[address] = HANG
    facts = await cluster.inspect(BROKER_ADDRESS)
    connection_timeout_s = 10  # The default of socket.connection.setup.timeout.ms.
    retry_allowance_s = 2
    assert facts.log.reason.startswith(f"no controller responded within {connection_timeout_s + retry_allowance_s} s")


async def test_leader_that_was_reached_through_a_broker_gets_the_full_wait(cluster, autojump_clock):
    cluster.script(LEADER, ApiKey.DESCRIBE_QUORUM, CLOSE)
    await cluster.inspect(BROKER_ADDRESS)
    assert trio.current_time() >= LEADER_WAIT_S


async def test_controllers_that_reject_the_credentials_leave_the_log_unknown(cluster, autojump_clock):
    rejection = SaslAuthenticateResponse(error_code=ErrorCode.SASL_AUTHENTICATION_FAILED)
    for address in cluster.controllers.values():
        cluster.script(address, ApiKey.SASL_AUTHENTICATE, rejection)
    facts = await cluster.inspect(BROKER_ADDRESS, config=ClientConfig(login=LOGIN))
    assert facts.log.reason.endswith("pass --controller-command-config")
