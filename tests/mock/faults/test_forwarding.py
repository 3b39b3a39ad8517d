"""Faults between a mock broker and the active controller, which is node 3000 at the start."""

import logging
from contextlib import asynccontextmanager

import pytest
import trio

from kafkaproto.messages import UnregisterControllerRequest
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import arunning_cluster
from mockcontroller.controller.forwarding import TIMEOUT_S
from mockcontroller.embedded.handle import FaultFailedError
from tests.mock.faults.raw_exchange import CODEC
from tests.mock.faults.sample_requests import Client
from tests.mock.faults.topic_creation import CREATE_TOPICS_VERSION, build_creation
from tests.mock.faults.unregistration import STALE
from tests.support.mocks.forwarding_outcomes import INNER, OUTCOMES, REPEATED, SUCCESS, Outcome, is_unregistered
from tests.support.mocks.requests import build_request

ATTEMPT_TIMEOUT_S = 30
LEADER_ID = 3000
BROKER_ID = 3002
OPTIONS = {"nodes": "3000=4.4,3001=4.4,3002=4.4", "broker_listen": "127.0.0.1:0", "register": f"{STALE}=4.0"}
UNREGISTRATION = UnregisterControllerRequest(controller_id=STALE)
on_either_layer = pytest.mark.parametrize("layer", [INNER, "Envelope"])


@pytest.fixture
async def cluster():
    async with arunning_cluster(**OPTIONS) as running_cluster:
        yield running_cluster


@asynccontextmanager
async def connect(cluster, broker_id=BROKER_ID):
    async with await trio.open_tcp_stream(*cluster.cluster.addresses("broker")[broker_id]) as stream:
        yield Client(cluster, stream, fault=None)


async def request(client, body, version=0):
    """Return the response, or ``None`` if the broker closes the connection."""
    await client.send(CODEC.encode_request(body, version))
    frame = await client.receive()
    return CODEC.decode_response(frame, body.schema().api_key, version).body if frame else None


async def unregister(cluster, broker_id=BROKER_ID):
    """Send one request on a new connection. Return its outcome and its duration in whole seconds."""
    async with connect(cluster, broker_id) as client:
        response = await request(client, UNREGISTRATION)
        error = None if response is None else response.error_code
        return Outcome(error, is_unregistered(cluster, STALE)), round(client.elapsed_s)


@pytest.mark.parametrize("spec", OUTCOMES)
async def test_the_client_gets_what_a_real_broker_would_send(cluster, spec, autojump_clock):
    fault = cluster.fault(spec)
    assert await unregister(cluster) == (OUTCOMES[spec], 0)
    assert (fault.hits, fault.warning) == (1, None)
    cluster.check_faults()


async def test_a_node_sends_an_envelope_to_itself(cluster, autojump_clock):
    cluster.fault("Envelope drop=after")
    assert await unregister(cluster, LEADER_ID) == (REPEATED, 0)


@pytest.mark.parametrize(("selector", "broker_id"), [("", BROKER_ID), ("", LEADER_ID), ("node=3000", LEADER_ID)])
async def test_a_fault_that_matches_at_the_broker_hits_only_the_clients_connection(
    cluster, selector, broker_id, autojump_clock
):
    cluster.fault("Envelope delay=1 skip=9 optional")
    fault = cluster.fault(f"UnregisterController {selector} drop=after times=always")
    assert await unregister(cluster, broker_id) == (Outcome(error=None, is_unregistered=True), 0)
    assert fault.hits == 1


async def test_a_fault_at_a_follower_sees_no_forwarded_request(cluster, autojump_clock):
    fault = cluster.fault("node=3001 drop=after optional")
    assert await unregister(cluster) == (SUCCESS, 0)
    assert fault.hits == 0


async def test_a_fault_without_an_api_counts_each_attempt_once(cluster, autojump_clock):
    fault = cluster.fault("node=3000 drop=before times=3")
    assert await unregister(cluster) == (SUCCESS, 0)
    assert fault.hits == 3
    assert [received.api for received in cluster.received] == ["UnregisterController"]


async def test_an_envelope_has_the_brokers_id_as_its_client_id(cluster, autojump_clock):
    other = cluster.fault("Envelope client_id=3001 drop=before optional")
    cluster.fault(f"Envelope client_id={BROKER_ID} drop=after")
    assert await unregister(cluster) == (REPEATED, 0)
    assert other.hits == 0


async def test_a_mock_broker_needs_no_permission_for_its_envelope():
    async with arunning_cluster(**OPTIONS, authorizer="standard") as cluster:
        fault = cluster.fault("Envelope drop=after")
        outcome, _ = await unregister(cluster)
        assert outcome == Outcome(ErrorCode.CLUSTER_AUTHORIZATION_FAILED, is_unregistered=False)
        assert fault.hits == 1


@on_either_layer
async def test_the_broker_retries_at_the_next_leader_after_a_kill(cluster, layer, autojump_clock):
    cluster.fault(f"{layer} kill")
    outcome, _ = await unregister(cluster)
    assert (outcome, cluster.active_id) == (SUCCESS, 3001)


async def test_a_held_attempt_ends_with_its_leader(cluster, autojump_clock):
    fault = cluster.fault(f"{INNER} hold")

    async def kill_leader():
        await fault.wait()
        await cluster.kill(LEADER_ID)

    async with trio.open_nursery() as nursery:
        nursery.start_soon(kill_leader)
        outcome, seconds = await unregister(cluster)
    assert outcome == SUCCESS
    assert seconds < ATTEMPT_TIMEOUT_S


@on_either_layer
async def test_the_broker_retries_an_attempt_that_takes_too_long(cluster, layer, autojump_clock):
    cluster.fault(f"{layer} hold")
    assert await unregister(cluster) == (SUCCESS, ATTEMPT_TIMEOUT_S)


async def test_the_broker_leaves_a_silent_leader_without_any_fault(cluster, autojump_clock, monkeypatch):
    async def elect_other_and_stay_silent(_):
        await cluster.elect(3001)
        await trio.sleep_forever()

    monkeypatch.setattr(cluster.cluster.raft.leader, "answer", elect_other_and_stay_silent)
    assert await unregister(cluster) == (SUCCESS, ATTEMPT_TIMEOUT_S)


async def test_an_abandoned_attempt_is_still_handled(cluster, autojump_clock):
    fault = cluster.fault("Envelope hold times=always")
    assert await unregister(cluster) == (Outcome(ErrorCode.REQUEST_TIMED_OUT, is_unregistered=False), TIMEOUT_S)
    assert fault.hits == 2

    fault.release()
    assert await cluster.wait_for(lambda: is_unregistered(cluster, STALE))


@pytest.mark.parametrize("broker_id", [LEADER_ID, BROKER_ID])
@pytest.mark.parametrize("spec", ["UnregisterController commit=hold", "Envelope commit=hold"])
async def test_the_retry_after_a_slow_commit_finds_the_uncommitted_change(cluster, spec, broker_id, autojump_clock):
    fault = cluster.fault(spec)
    assert await unregister(cluster, broker_id) == (REPEATED._replace(is_unregistered=False), ATTEMPT_TIMEOUT_S)

    fault.release()
    assert await cluster.wait_for(lambda: is_unregistered(cluster, STALE))


async def test_a_throttled_request_mutes_only_its_client(cluster, autojump_clock):
    cluster.fault(f"{INNER} throttle_time_ms=7000")
    async with connect(cluster) as client:
        assert (await request(client, UNREGISTRATION)).throttle_time_ms == 7000
        assert await unregister(cluster) == (REPEATED, 0)
        await request(client, UNREGISTRATION)
        assert round(client.elapsed_s) == 7


@on_either_layer
async def test_removing_the_fault_ends_its_mute(cluster, layer, autojump_clock):
    fault = cluster.fault(f"{layer} throttle_time_ms=7000")
    cluster.fault("Envelope delay=1 skip=9 optional")
    async with connect(cluster) as client:
        await request(client, UNREGISTRATION)
        fault.remove()
        await request(client, UNREGISTRATION)
        assert round(client.elapsed_s) == 0


async def test_a_throttled_envelope_delays_all_clients_of_that_broker(cluster, autojump_clock):
    cluster.fault("Envelope throttle_time_ms=7000")
    assert await unregister(cluster) == (SUCCESS, 0)
    assert await unregister(cluster, 3001) == (REPEATED, 0)
    assert await unregister(cluster) == (REPEATED, 7)


async def test_one_item_fails_at_the_controller(cluster, autojump_clock):
    cluster.fault("CreateTopics node=3000 item=b error=POLICY_VIOLATION")
    async with connect(cluster) as client:
        response = await request(client, build_creation("a", "b"), CREATE_TOPICS_VERSION)
    assert [topic.error_code for topic in response.topics] == [ErrorCode.NONE, ErrorCode.POLICY_VIOLATION]


async def test_the_brokers_own_results_join_those_of_a_throttled_response(cluster, autojump_clock):
    cluster.fault("IncrementalAlterConfigs node=3000 throttle_time_ms=1 error=POLICY_VIOLATION")
    resources = [{"resource_type": 4, "resource_name": "1"}, {"resource_type": 2, "resource_name": "t"}]
    async with connect(cluster) as client:
        response = await request(client, build_request("IncrementalAlterConfigs", resources=resources))
    errors = [result.error_code for result in response.responses]
    assert errors == [ErrorCode.INVALID_REQUEST, ErrorCode.POLICY_VIOLATION]


async def test_a_predicate_that_raises_fails_the_request_and_the_test(cluster, autojump_clock):
    cluster.fault("Envelope drop=after", where=lambda _: 1 / 0)
    assert await unregister(cluster) == (Outcome(ErrorCode.UNKNOWN_SERVER_ERROR, is_unregistered=False), 0)
    with pytest.raises(FaultFailedError, match="ZeroDivisionError"):
        cluster.check_faults()


async def test_the_log_shows_the_lost_attempt_with_its_record(cluster, caplog, autojump_clock):
    caplog.set_level(logging.INFO, logger="mockcontroller")
    cluster.fault(f"{INNER} drop=after")
    await unregister(cluster)

    exchanges = [(record.context, record.reply) for record in caplog.records if hasattr(record, "reply")]
    assert [(context.api_name, reply.outcome, len(reply.records)) for context, reply in exchanges] == [
        ("UnregisterController", "NONE", 1),
        ("Envelope", "NONE", 0),
        ("UnregisterController", "CONTROLLER_ID_NOT_REGISTERED", 0),
    ]


async def test_an_initial_fault_hits_again_after_a_reset(autojump_clock):
    async with arunning_cluster(**OPTIONS, fault="Envelope drop=after") as cluster:
        assert await unregister(cluster) == (REPEATED, 0)
        await cluster.reset()
        assert await unregister(cluster) == (REPEATED, 0)
