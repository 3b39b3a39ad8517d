"""Tests how a client finds the controllers through a broker.

The lookup returns an observer: a client of the controllers, whose seeds are the addresses that it tries in order.
``cluster`` is a ``ScriptedCluster`` of three voters and a broker. Its ``voter_addresses`` are those that DescribeQuorum
returns. Without them, the lookup falls back to the broker's controller.quorum.voters, which is empty by default.
"""

import pytest

from kafkaproto.client import (
    Address,
    AdminError,
    ClientConfig,
    ConnectionLostError,
    ErrorCode,
    NotReadyError,
    UnsupportedByServerError,
)
from kafkaproto.client.controller_lookup import make_observer
from kafkaproto.client.router import RequestRouter
from kafkaproto.common.constants import STATIC_VOTERS
from kafkaproto.messages import DescribeQuorumResponse
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.client.scripted import CLOSE, CLUSTER_ID
from tests.support.client.scripted_cluster import BROKER_ADDRESS, DENIED, LEADER, LEADER_ID, THIRD, THIRD_ID, WILDCARD

NO_LEADER = -1


async def look_up_observer(cluster, **options):
    lookup = cluster.make_client(BROKER_ADDRESS, client_class=RequestRouter)
    return await make_observer(lookup, **options)


async def test_observer_starts_at_the_leader(cluster):
    cluster.leader_id = THIRD_ID
    observer = await look_up_observer(cluster)
    assert observer.discovery.book.seeds[0] == THIRD


async def test_observer_expects_the_cluster_id_of_the_broker(cluster):
    observer = await look_up_observer(cluster)
    assert observer.router.known_cluster_id == CLUSTER_ID


async def test_controller_given_as_a_broker_is_rejected(cluster):
    lookup = RequestRouter(bootstrap_servers=LEADER, connect=cluster.connect)
    with pytest.raises(UnsupportedByServerError, match="it is a controller"):
        await make_observer(lookup)


async def test_arguments_replace_the_retry_settings_of_the_lookup(cluster, autojump_clock):
    cluster.leader_id = NO_LEADER
    retried_errors = []
    observer = await look_up_observer(cluster, config=ClientConfig(retries=2), on_retry=retried_errors.append)
    with pytest.raises(NotReadyError, match="no controller leads"):
        await observer.fetch(offset=0, last_epoch=0)
    assert len(retried_errors) == 2


@pytest.mark.parametrize(
    ("configured", "seed"),
    [
        pytest.param(LEADER, LEADER, id="address is used as it is"),
        pytest.param(WILDCARD, Address(BROKER_ADDRESS.host, WILDCARD.port), id="wildcard gets the broker's host"),
    ],
)
async def test_static_voters_come_from_the_config_of_the_broker(cluster, configured, seed):
    cluster.voter_addresses.clear()
    cluster.settings[STATIC_VOTERS] = f"{LEADER_ID}@{configured}"
    observer = await look_up_observer(cluster)
    assert observer.discovery.book.seeds == [seed]


async def test_lookup_without_any_address_asks_for_a_bootstrap_controller(cluster):
    cluster.voter_addresses.clear()
    with pytest.raises(NotReadyError, match="give one as a bootstrap controller"):
        await look_up_observer(cluster)


async def test_lost_config_response_is_reported_as_a_lost_connection(cluster):
    cluster.voter_addresses.clear()
    cluster.script(BROKER_ADDRESS, ApiKey.DESCRIBE_CONFIGS, CLOSE)
    with pytest.raises(ConnectionLostError):
        await look_up_observer(cluster)


@pytest.mark.parametrize(
    ("code", "message"), [(DENIED, "only with DESCRIBE permission"), (ErrorCode.INVALID_REQUEST, "rejected")]
)
async def test_only_a_denied_lookup_names_the_permission(cluster, code, message):
    response = DescribeQuorumResponse(error_code=code, error_message="rejected")
    cluster.script(BROKER_ADDRESS, ApiKey.DESCRIBE_QUORUM, response)
    with pytest.raises(AdminError, match=message):
        await look_up_observer(cluster)
