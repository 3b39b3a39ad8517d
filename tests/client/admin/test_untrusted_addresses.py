"""Tests that the client avoids addresses that are stale or may lead to another cluster.

``make_controller`` scripts a node of a quorum in which controller 2 leads at leader:9090, and controller 1 follows.
``unregister(network, *bootstrap)`` makes a call that must reach the leader. A node's ``keys()`` are the API keys that
it has received, without ApiVersions. Controller ``STALE_ID`` is registered at ``STALE``, but is not a voter.
"""

import pytest

from kafkaproto.client import (
    ClientConfig,
    ClusterIdError,
    DeadlineError,
    NodeUnreachableError,
    PasswordCredentials,
    blocking,
)
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.client.quorum import describe_metadata_quorum
from kafkaproto.messages import (
    DescribeClusterResponse,
    FetchResponse,
    UnregisterBrokerRequest,
    UnregisterBrokerResponse,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running, running_cluster
from tests.client.admin.two_voters import (
    FOLLOWER,
    LEADER,
    LEADER_ID,
    OTHER_ID,
    PORT_FORWARD,
    STALE,
    STALE_ID,
    make_controller,
    unregister,
)
from tests.support.client.scripted import BROKER_APIS, CLOSE, Network, ScriptedNode
from tests.support.forwarding import forwarding


async def test_port_forward_that_moves_to_another_cluster_gets_no_retry(nursery, autojump_clock):
    own_leader = make_controller(LEADER_ID)
    foreign_leader = make_controller(LEADER_ID)
    own_leader.handlers[ApiKey.UNREGISTER_CONTROLLER] = CLOSE
    foreign_leader.handlers[ApiKey.DESCRIBE_CLUSTER].cluster_id = "another"
    network = Network(nursery, {PORT_FORWARD: own_leader})

    def move_forward(error):
        network.endpoints[PORT_FORWARD] = foreign_leader

    with pytest.raises(ClusterIdError) as caught:
        await unregister(network, PORT_FORWARD, on_retry=move_forward)
    assert caught.value.outcome_unknown
    assert foreign_leader.keys() == [ApiKey.DESCRIBE_CLUSTER]


@pytest.mark.parametrize(
    ("bootstrap", "target"),
    [
        pytest.param(PORT_FORWARD, OTHER_ID, id="not among the voters"),
        pytest.param(LEADER, STALE_ID, id="being unregistered"),
    ],
)
async def test_registration_that_is_known_to_be_stale_is_never_dialled(nursery, autojump_clock, bootstrap, target):
    leader = make_controller(LEADER_ID)
    leader.handlers[ApiKey.UNREGISTER_CONTROLLER] = CLOSE
    network = Network(nursery, {bootstrap: leader})
    with pytest.raises(DeadlineError):
        await unregister(network, bootstrap, target=target, on_retry=lambda _: network.endpoints.clear())
    assert FOLLOWER in network.attempts
    assert STALE not in network.attempts


@pytest.mark.parametrize(
    ("security", "make_config"),
    [
        pytest.param({}, lambda mock: ClientConfig(), id="plaintext"),
        pytest.param(
            {"sasl_user": "alice=wonderland", "tls": "auto"},
            lambda mock: ClientConfig.from_file(mock.client_properties),
            id="SASL_SSL",
        ),
    ],
)
def test_client_outlives_its_only_bootstrap_node(security, make_config):
    with (
        forwarding() as stale,
        running_cluster(
            nodes="1=4.4,2=4.4,3=4.4",
            register=f"9=4.4@{stale.address}",
            controller_quorum_fetch_timeout_ms=20,
            **security,
        ) as mock,
    ):
        config = make_config(mock)
        with blocking.AdminClient(bootstrap_controllers=mock.node(1).bootstrap, config=config) as admin:
            admin.describe_cluster()
            mock.kill(1)
            assert admin.describe_metadata_quorum().leader_id != 1
    assert stale.connections == 0


def test_client_without_a_reachable_voter_sends_no_password_to_a_registration():
    config = ClientConfig(login=PasswordCredentials("alice", "wonderland", "PLAIN"), retries=3, retry_backoff_ms=0)
    with (
        running(sasl_user="alice=wonderland") as other,
        running_cluster(nodes="1=4.4", sasl_user="alice=wonderland", register=f"9=4.4@{other.bootstrap}") as mock,
        blocking.AdminClient(bootstrap_controllers=mock.bootstrap, config=config) as admin,
    ):
        admin.describe_cluster()
        mock.kill(1)
        with pytest.raises(NodeUnreachableError):
            admin.describe_cluster()
        assert not other.received


@pytest.mark.extended
@pytest.mark.parametrize("fault", [[], ["DescribeConfigs error=CLUSTER_AUTHORIZATION_FAILED times=always"]])
def test_clone_at_a_stale_address_is_not_taken_for_the_next_leader(fault):
    """The clone has the same cluster id, so only its node id shows that it is not the registered controller 0."""
    options = {"nodes": "1=4.4,2=4.4,3=4.4", "cluster_id": "same", "controller_quorum_fetch_timeout_ms": 20}
    with (
        running(cluster_id="same", fault=fault) as clone,
        running_cluster(**options, register=f"0=4.4@{clone.bootstrap}") as mock,
        blocking.AdminClient(bootstrap_controllers=mock.node(1).bootstrap) as admin,
    ):
        admin.describe_features()
        mock.kill(1)
        assert admin.describe_metadata_quorum().leader_id in (2, 3)


async def test_fetch_at_a_broker_does_not_verify_the_cluster_id(nursery):
    handlers = {
        ApiKey.FETCH: FetchResponse(),
        ApiKey.DESCRIBE_CLUSTER: DescribeClusterResponse(error_code=ErrorCode.CLUSTER_AUTHORIZATION_FAILED),
    }
    network = Network(
        nursery, {PORT_FORWARD: ScriptedNode(apis={**BROKER_APIS, ApiKey.FETCH: (4, 18)}, handlers=handlers)}
    )
    with pytest.raises(ClusterIdError, match="can't be verified"):
        await unregister(network, PORT_FORWARD, config=ClientConfig(expect_cluster_id="ours"))


async def test_unverified_leader_is_read_but_not_changed():
    """At metadata.version 3.6, controllers reject DescribeCluster, so the client cannot learn the cluster id."""
    with running_cluster(nodes="1=4.4,2=4.4", metadata_version="3.6") as mock:
        async with MetadataObserver(mock.node(2).bootstrap) as observer:
            assert (await describe_metadata_quorum(observer.router)).leader_id == 1
            with pytest.raises(ClusterIdError, match="no cluster id could be learned"):
                await observer.router.request(UnregisterBrokerRequest(broker_id=5), UnregisterBrokerResponse)
