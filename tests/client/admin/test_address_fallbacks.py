"""Tests where the client looks for a node after its seeds or the node's advertised address have failed.

Seeds are the addresses at which the client asks about the cluster: the bootstrap addresses and the known voters.
``cluster`` is a ``ScriptedCluster`` with voters at ``LEADER``, ``FOLLOWER`` and ``THIRD``, and one broker. No node
listens at ``FORWARD`` or ``UNREACHABLE``.
"""

import pytest

from kafkaproto.client import Address, NodeUnreachableError, NotReadyError
from kafkaproto.client.address_book import BROKER, CONTROLLER
from kafkaproto.client.errors import WrongNodeError
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.client.quorum import describe_metadata_quorum
from kafkaproto.common.constants import STATIC_VOTERS
from kafkaproto.messages import DescribeQuorumResponse, UnregisterControllerResponse
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.client.scripted import CLOSE
from tests.support.client.scripted_cluster import (
    BROKER_ADDRESS,
    DENIED,
    FOLLOWER,
    FOLLOWER_ID,
    FORWARD,
    LEADER,
    LEADER_ID,
    LOGIN,
    NO_DEADLINE,
    THIRD,
    THIRD_ID,
    UNREACHABLE,
    WILDCARD,
    assert_unreachable,
    stop_leader_and_disconnect,
)


async def test_registered_controller_is_the_last_resort_after_all_seeds_have_failed_twice(cluster):
    """A single failure may be no more than a dropped connection."""
    discovery = cluster.make_discovery(LEADER)
    await discovery.describe(NO_DEADLINE)
    await stop_leader_and_disconnect(cluster, discovery)

    await assert_unreachable(discovery)
    connection = await discovery.connect_to_any(NO_DEADLINE)
    assert connection.address == FOLLOWER


async def test_secured_client_never_tries_registered_controllers(cluster):
    """A registration may be stale, so its address must not receive credentials."""
    cluster.script(LEADER, ApiKey.DESCRIBE_QUORUM, DescribeQuorumResponse(error_code=DENIED))
    discovery = cluster.make_discovery(LEADER, login=LOGIN)
    await discovery.describe(NO_DEADLINE)
    await stop_leader_and_disconnect(cluster, discovery)

    await assert_unreachable(discovery)
    await assert_unreachable(discovery)
    assert set(cluster.attempts) == {LEADER}


async def test_registered_controllers_are_not_tried_once_the_voters_are_known(cluster):
    cluster.voters = [voter for voter in cluster.voters if voter.replica_id == LEADER_ID]
    observer = cluster.make_client(LEADER, client_class=MetadataObserver)
    await describe_metadata_quorum(observer.router)
    await stop_leader_and_disconnect(cluster, observer.discovery)

    await assert_unreachable(observer.discovery)
    await assert_unreachable(observer.discovery)
    assert set(cluster.attempts) == {LEADER}


async def test_last_resort_skips_the_controller_that_is_being_unregistered(cluster, autojump_clock):
    def fail_over():
        del cluster.endpoints[LEADER]
        cluster.leader_id = THIRD_ID

    cluster.lose_response(LEADER, ApiKey.UNREGISTER_CONTROLLER, change=fail_over, retry_response=CLOSE)
    cluster.script(THIRD, ApiKey.UNREGISTER_CONTROLLER, UnregisterControllerResponse())
    await cluster.make_client(LEADER, retries=5).unregister_controller(FOLLOWER_ID)
    assert FOLLOWER not in cluster.attempts


@pytest.mark.parametrize(
    ("bootstrap", "login", "seeds"),
    [
        pytest.param([LEADER], LOGIN, [LEADER, FOLLOWER, THIRD], id="secured with one seed"),
        pytest.param([LEADER], None, [LEADER], id="not secured"),
        pytest.param([LEADER, FOLLOWER], LOGIN, [LEADER, FOLLOWER], id="secured with two seeds"),
    ],
)
async def test_only_a_secured_client_with_one_seed_asks_for_the_voters(cluster, bootstrap, login, seeds):
    """Such a client has no other way to follow a failover."""
    discovery = cluster.make_discovery(*bootstrap, login=login)
    await discovery.describe(NO_DEADLINE)
    assert discovery.book.seeds == seeds


async def test_demoted_bootstrap_address_goes_first_while_the_cluster_id_is_unknown(cluster):
    """Without a cluster id, an advertised address may be impossible to verify."""
    discovery = cluster.make_discovery(FOLLOWER)
    discovery.book.record_leader(LEADER_ID, LEADER)
    discovery.book.demote(FOLLOWER)
    connection = await discovery.connect_to_any(NO_DEADLINE)
    assert connection.address == FOLLOWER


async def test_error_of_the_bootstrap_address_is_reported_when_all_seeds_fail(cluster):
    discovery = cluster.make_discovery(FORWARD)
    discovery.book.record_leader(LEADER_ID, UNREACHABLE)
    with pytest.raises(NodeUnreachableError, match=f"can't reach {FORWARD}"):
        await discovery.connect_to_any(NO_DEADLINE)


async def test_node_without_an_address_is_reported(cluster):
    with pytest.raises(NotReadyError, match=f"no address is known for controller {FOLLOWER_ID}"):
        await cluster.make_discovery(LEADER).connect_to_node(CONTROLLER, FOLLOWER_ID, [], NO_DEADLINE)


async def test_broker_at_the_address_of_a_controller_is_the_wrong_node(cluster):
    with pytest.raises(WrongNodeError, match=f"the advertised address of controller {FOLLOWER_ID}"):
        await cluster.make_discovery(LEADER).connect_to_node(CONTROLLER, FOLLOWER_ID, [BROKER_ADDRESS], NO_DEADLINE)


async def test_node_at_an_address_of_its_own_is_not_asked_for_its_id(cluster):
    await cluster.make_discovery(LEADER).connect_to_node(CONTROLLER, FOLLOWER_ID, [FOLLOWER], NO_DEADLINE, confirm=True)
    assert cluster.list_requests(FOLLOWER, ApiKey.DESCRIBE_CONFIGS) == []


async def test_substitute_for_a_wildcard_must_confirm_the_node_id(cluster):
    cluster.add_node(THIRD_ID, Address(LEADER.host, WILDCARD.port))
    with pytest.raises(WrongNodeError):
        await cluster.make_discovery(LEADER).connect_to_node(CONTROLLER, FOLLOWER_ID, [WILDCARD], NO_DEADLINE)


@pytest.mark.parametrize(
    ("role", "host"),
    [(CONTROLLER, FORWARD.host), (BROKER, LEADER.host)],
    ids=["host of the voter list", "bootstrap host"],
)
async def test_voter_list_supplies_the_host_of_a_wildcard_only_for_a_controller(cluster, role, host):
    cluster.settings[STATIC_VOTERS] = f"{FOLLOWER_ID}@{FORWARD}"
    address = Address(host, WILDCARD.port)
    cluster.add_node(FOLLOWER_ID, address)
    discovery = cluster.make_discovery(LEADER)
    await discovery.describe(NO_DEADLINE)
    connection = await discovery.connect_to_node(role, FOLLOWER_ID, [WILDCARD], NO_DEADLINE)
    assert connection.address == address
