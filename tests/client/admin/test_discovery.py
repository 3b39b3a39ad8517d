"""Tests at which address the client finds a controller, and what it reports if it finds none.

``make_controller`` scripts a node of a quorum in which controller 2 leads at leader:9090, and controller 1 follows.
``unregister(network, *bootstrap)`` makes a call that must reach the leader. A node's ``keys()`` are the API keys that
it has received, without ApiVersions.
"""

import pytest

from kafkaproto.client import (
    Address,
    AdminClient,
    AuthenticationError,
    ClientConfig,
    DeadlineError,
)
from kafkaproto.messages.describe_quorum_response import Listener, Node
from kafkaproto.protocol.api_keys import ApiKey
from tests.client.admin.two_voters import (
    FOLLOWER,
    FOLLOWER_ID,
    LEADER,
    LEADER_ID,
    PORT_FORWARD,
    make_controller,
    unregister,
)
from tests.support.client.scripted import CLOSE, HANG, SILENCE, Network, RawResponse, ScriptedNode

HEAD_START_S = 2
"""How long the client waits for a silent bootstrap address before it tries the advertised one."""
DEFAULT_API_TIMEOUT_S = 60
DEFAULT_MAX_BACKOFF_S = 1


async def test_leader_at_its_advertised_address_gets_no_extra_request(nursery):
    leader = make_controller(LEADER_ID)
    await unregister(Network(nursery, {LEADER: leader}), LEADER, FOLLOWER)
    assert leader.keys() == [ApiKey.DESCRIBE_CLUSTER, ApiKey.UNREGISTER_CONTROLLER]


async def test_any_bootstrap_address_that_leads_is_used_despite_a_silent_one(nursery, autojump_clock):
    silent = Address("silent", 1)
    network = Network(
        nursery, {FOLLOWER: make_controller(FOLLOWER_ID), silent: HANG, PORT_FORWARD: make_controller(LEADER_ID)}
    )
    await unregister(network, FOLLOWER, silent, PORT_FORWARD)
    assert LEADER not in network.attempts
    assert autojump_clock.current_time() == 0


@pytest.mark.parametrize("host", ["0.0.0.0", "::", "0:0:0:0:0:0:0:0", ""])
@pytest.mark.parametrize(
    ("voter_list", "expected"),
    [
        pytest.param(f"{FOLLOWER_ID}@{FOLLOWER},{LEADER_ID}@{LEADER}", LEADER, id="by the voter list"),
        pytest.param("", Address(FOLLOWER.host, 9091), id="by the bootstrap host"),
    ],
)
async def test_discovered_wildcard_is_replaced(nursery, host, voter_list, expected):
    advertised = (Address(host, 9090), Address(host, 9091))
    nodes = {
        FOLLOWER: make_controller(FOLLOWER_ID, advertised=advertised, voter_list=voter_list),
        expected: make_controller(LEADER_ID, advertised=advertised),
    }
    network = Network(nursery, nodes)
    await unregister(network, FOLLOWER)
    assert network.attempts == [FOLLOWER, expected]


async def test_given_wildcard_is_dialled_as_given(nursery):
    wildcard = Address("0.0.0.0", 9090)
    network = Network(nursery, {wildcard: make_controller(LEADER_ID)})
    await unregister(network, wildcard)
    assert network.attempts == [wildcard]


async def test_voter_list_is_used_if_all_nodes_advertise_localhost(nursery, autojump_clock):
    localhost = Address("localhost", 9090)
    leader = make_controller(LEADER_ID, advertised=[localhost] * 2)
    follower = make_controller(FOLLOWER_ID, advertised=[localhost] * 2, voter_list=f"2@{LEADER}")
    await unregister(Network(nursery, {localhost: follower, LEADER: leader}), localhost)
    assert leader.keys()[-1] == ApiKey.UNREGISTER_CONTROLLER


async def test_unreachable_leader_is_named_at_once_and_retried(nursery, autojump_clock):
    network = Network(nursery, {PORT_FORWARD: make_controller(FOLLOWER_ID)})
    errors = []
    with pytest.raises(DeadlineError):
        await unregister(network, PORT_FORWARD, on_retry=errors.append)
    assert "the advertised address of the leader, controller 2" in str(errors[0])
    assert "--connect-to leader:9090=HOST:PORT" in str(errors[0])
    assert autojump_clock.current_time() >= DEFAULT_API_TIMEOUT_S - DEFAULT_MAX_BACKOFF_S
    assert set(network.attempts) == {PORT_FORWARD, LEADER}


@pytest.mark.parametrize(
    ("bootstrap", "owner"), [(FOLLOWER, "the leader, controller 2"), (LEADER, "a bootstrap controller")]
)
async def test_authentication_error_names_the_node_and_its_role(nursery, bootstrap, owner):
    tls_alert = b"\x15\x03\x03\x00"
    tls_listener = ScriptedNode(handlers={ApiKey.API_VERSIONS: RawResponse(tls_alert)})
    with pytest.raises(AuthenticationError, match=owner):
        await unregister(Network(nursery, {FOLLOWER: make_controller(FOLLOWER_ID), LEADER: tls_listener}), bootstrap)


@pytest.mark.parametrize("response", [CLOSE, SILENCE])
async def test_follower_that_never_describes_the_quorum_does_not_block_a_call(nursery, autojump_clock, response):
    follower = make_controller(FOLLOWER_ID)
    leader = make_controller(LEADER_ID)
    follower.handlers[ApiKey.DESCRIBE_QUORUM] = response
    await unregister(Network(nursery, {FOLLOWER: follower, LEADER: leader}), FOLLOWER)
    assert leader.keys() == [ApiKey.DESCRIBE_CLUSTER, ApiKey.UNREGISTER_CONTROLLER]


async def test_silent_bootstrap_address_delays_the_advertised_one_briefly(nursery, autojump_clock):
    nodes = {FOLLOWER: make_controller(FOLLOWER_ID), PORT_FORWARD: HANG, LEADER: make_controller(LEADER_ID)}
    await unregister(Network(nursery, nodes), FOLLOWER, PORT_FORWARD)
    assert autojump_clock.current_time() == HEAD_START_S


@pytest.mark.parametrize("advertised", [FOLLOWER, LEADER], ids=["firewalled", "shared"])
async def test_follower_is_found_at_a_bootstrap_address(nursery, autojump_clock, advertised):
    follower = make_controller(FOLLOWER_ID, advertised=(advertised, LEADER))
    leader = make_controller(LEADER_ID, advertised=(advertised, LEADER))
    # Only the follower lists this API, which shows which node has responded.
    follower.apis[ApiKey.ADD_RAFT_VOTER] = (0, 0)
    network = Network(nursery, {FOLLOWER: HANG, PORT_FORWARD: follower, LEADER: leader})
    config = ClientConfig(request_timeout_ms=5000, default_api_timeout_ms=5000)
    async with AdminClient(
        bootstrap_controllers=f"{LEADER},{PORT_FORWARD}", connect=network.connect, config=config
    ) as admin:
        assert ApiKey.ADD_RAFT_VOTER in (await admin.describe_features(node_id=FOLLOWER_ID)).apis


async def test_failover_stays_on_the_clients_listener(nursery, autojump_clock):
    leader = make_controller(LEADER_ID)
    leader.handlers[ApiKey.DESCRIBE_QUORUM].nodes = [
        Node(node_id=FOLLOWER_ID, listeners=[Listener(name="FIRST", host="follower", port=1)])
    ]
    network = Network(nursery, {FOLLOWER: make_controller(FOLLOWER_ID), LEADER: leader})
    async with AdminClient(bootstrap_controllers=str(LEADER), connect=network.connect) as admin:
        await admin.describe_metadata_quorum()
        leader.handlers[ApiKey.DESCRIBE_CLUSTER] = CLOSE
        del network.endpoints[LEADER]
        await admin.describe_cluster()
    assert network.attempts == [LEADER, LEADER, FOLLOWER]
