"""Where the client looks for the leader, and what it says if that fails."""

import socket
from dataclasses import replace

import pytest
import trustme

from kafkaproto.client import (
    Address,
    AdminClient,
    AdminError,
    AuthenticationError,
    ClientConfig,
    ClusterIdError,
    DeadlineError,
    NodeUnreachableError,
    PasswordCredentials,
    blocking,
)
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.messages import (
    ApiVersionsResponse,
    DescribeClusterResponse,
    DescribeConfigsResponse,
    DescribeQuorumResponse,
    FetchResponse,
    UnregisterBrokerRequest,
    UnregisterBrokerResponse,
)
from kafkaproto.messages.api_versions_response import SupportedFeatureKey
from kafkaproto.messages.describe_configs_response import DescribeConfigsResourceResult, DescribeConfigsResult
from kafkaproto.messages.describe_quorum_response import Listener, Node, PartitionData, ReplicaState, TopicData
from mockcontroller import running, running_cluster
from tests.certificates import Certificates
from tests.forwarding import forwarding
from tests.unit.client.scripted import (
    BROKER_APIS,
    CLOSE,
    CLUSTER_ID,
    CONTROLLER_APIS,
    SILENCE,
    Network,
    Raw,
    ScriptedNode,
    api_list,
    cluster,
    retired,
)

FOLLOWER = Address("follower", 9090)
LEADER = Address("leader", 9090)
STALE = Address("stale", 9090)
FORWARD = Address("forward", 1)


def make_controller(node_id, advertised=(FOLLOWER, LEADER), voter_list=""):
    """Node 1 or 2 of a quorum in which 2 leads, and 9 is stale."""

    def describe_configs(request):
        config = DescribeConfigsResourceResult(name="controller.quorum.voters", value=voter_list)
        codes = [0 if resource.resource_name == str(node_id) else 42 for resource in request.body.resources]
        return DescribeConfigsResponse(
            results=[DescribeConfigsResult(error_code=code, configs=[config]) for code in codes]
        )

    voters = [ReplicaState(replica_id=1), ReplicaState(replica_id=2)]
    partition = PartitionData(leader_id=2, current_voters=voters) if node_id == 2 else PartitionData(error_code=6)
    handlers = {
        32: describe_configs,
        55: DescribeQuorumResponse(topics=[TopicData(partitions=[partition])]),
        60: cluster(2, *enumerate(advertised, 1), (9, STALE)),
        94: retired(0 if node_id == 2 else 41),
    }
    return ScriptedNode(apis={**CONTROLLER_APIS, 32: (1, 4), 55: (0, 2)}, handlers=handlers)


async def unregister(network, *bootstrap, target=5, **options):
    async with AdminClient(bootstrap_controllers=map(str, bootstrap), connect=network.connect, **options) as admin:
        await admin.unregister_controller(target)


async def test_a_leader_at_its_advertised_address_gets_no_extra_request(nursery):
    leader = make_controller(2)
    await unregister(Network(nursery, {LEADER: leader}), LEADER, FOLLOWER)
    assert leader.keys() == [60, 94]


async def test_any_given_address_that_leads_is_used_despite_a_silent_one(nursery, autojump_clock):
    silent = Address("silent", 1)
    network = Network(nursery, {FOLLOWER: make_controller(1), silent: None, FORWARD: make_controller(2)})
    await unregister(network, FOLLOWER, silent, FORWARD)
    assert LEADER not in network.attempts
    assert autojump_clock.current_time() == 0


@pytest.mark.parametrize("host", ["0.0.0.0", "::", "0:0:0:0:0:0:0:0", ""])
@pytest.mark.parametrize(
    ("voter_list", "expected"), [(f"1@{FOLLOWER},2@{LEADER}", LEADER), ("", Address("follower", 9091))]
)
async def test_a_discovered_wildcard_is_replaced(nursery, host, voter_list, expected):
    advertised = (Address(host, 9090), Address(host, 9091))
    nodes = {FOLLOWER: make_controller(1, advertised, voter_list), expected: make_controller(2, advertised)}
    network = Network(nursery, nodes)
    await unregister(network, FOLLOWER)
    assert network.attempts == [FOLLOWER, expected]


async def test_a_given_wildcard_is_dialled_as_given(nursery):
    wildcard = Address("0.0.0.0", 9090)
    network = Network(nursery, {wildcard: make_controller(2)})
    await unregister(network, wildcard)
    assert network.attempts == [wildcard]


async def test_the_voter_list_is_used_if_all_nodes_advertise_localhost(nursery, autojump_clock):
    localhost = Address("localhost", 9090)
    leader = make_controller(2, [localhost] * 2)
    await unregister(
        Network(nursery, {localhost: make_controller(1, [localhost] * 2, f"2@{LEADER}"), LEADER: leader}), localhost
    )
    assert leader.keys()[-1] == 94


def make_starting_controller(*features_epochs):
    """Rejects DescribeCluster, and fails Fetch like its authorizer. Its handshakes report these epochs in turn."""
    node = make_controller(2)
    node.apis[1] = (4, 17)
    node.handlers[1] = FetchResponse(error_code=-1)
    features = [SupportedFeatureKey(name="metadata.version", min_version=1, max_version=21)]
    node.handlers[18] = [
        ApiVersionsResponse(api_keys=api_list(node.apis), supported_features=features, finalized_features_epoch=epoch)
        for epoch in features_epochs
    ]
    node.handlers[60] = DescribeClusterResponse(error_code=35)
    return node


@pytest.mark.parametrize("expected_id", [None, CLUSTER_ID])
async def test_a_controller_that_is_loading_the_metadata_is_passed_over(nursery, autojump_clock, expected_id):
    leader = make_controller(2)
    network = Network(nursery, {FOLLOWER: make_starting_controller(-1), LEADER: leader})
    await unregister(network, FOLLOWER, LEADER, config=ClientConfig(expect_cluster_id=expected_id))
    assert leader.keys()[-1] == 94


async def test_a_reader_of_the_log_waits_for_a_starting_controllers_authorizer(nursery, autojump_clock):
    network = Network(nursery, {LEADER: make_starting_controller(-1)})
    async with MetadataObserver([str(LEADER)], connect=network.connect) as observer:
        with pytest.raises(DeadlineError, match="the metadata is not loaded yet"):
            await observer.cluster_id()


async def test_a_sole_controller_is_awaited_until_it_has_loaded_the_metadata(nursery, autojump_clock):
    leader = make_starting_controller(-1, -1, 7)
    leader.handlers[60] = [leader.handlers[60]] * 2 + [cluster(2, (2, LEADER))]
    errors = []
    await unregister(Network(nursery, {LEADER: leader}), LEADER, on_retry=errors.append)
    assert [str(error) for error in errors] == ["the metadata is not loaded yet, says leader:9090"] * 2
    assert leader.keys()[-1] == 94


@pytest.mark.parametrize("features_epochs", [(7,), (-1, 7)])
async def test_a_low_metadata_version_is_final_once_the_metadata_is_loaded(nursery, autojump_clock, features_epochs):
    leader = make_starting_controller(*features_epochs)
    with pytest.raises(AdminError, match="UNSUPPORTED_VERSION"):
        await unregister(Network(nursery, {LEADER: leader}), LEADER)
    assert leader.keys().count(60) == len(features_epochs)


async def test_an_unreachable_leader_is_named_at_once_and_retried(nursery, autojump_clock):
    network = Network(nursery, {FORWARD: make_controller(1)})
    errors = []
    with pytest.raises(DeadlineError):
        await unregister(network, FORWARD, on_retry=errors.append)
    assert "the advertised address of the leader, controller 2" in str(errors[0])
    assert "--connect-to leader:9090=HOST:PORT" in str(errors[0])
    assert autojump_clock.current_time() >= 59
    assert set(network.attempts) == {FORWARD, LEADER}


@pytest.mark.parametrize(
    ("bootstrap", "owner"), [(FOLLOWER, "the leader, controller 2"), (LEADER, "a bootstrap controller")]
)
async def test_an_authentication_error_names_the_node_and_its_role(nursery, bootstrap, owner):
    tls_listener = ScriptedNode(handlers={18: Raw(b"\x15\x03\x03\x00")})
    with pytest.raises(AuthenticationError, match=owner):
        await unregister(Network(nursery, {FOLLOWER: make_controller(1), LEADER: tls_listener}), bootstrap)


async def test_a_forward_that_moves_to_another_cluster_gets_no_retry(nursery, autojump_clock):
    ours = make_controller(2)
    other = make_controller(2)
    ours.handlers[94] = CLOSE
    other.handlers[60].cluster_id = "another"
    network = Network(nursery, {FORWARD: ours})
    with pytest.raises(ClusterIdError) as caught:
        await unregister(network, FORWARD, on_retry=lambda _: network.places.update({FORWARD: other}))
    assert caught.value.outcome_unknown
    assert other.keys() == [60]


@pytest.mark.parametrize(("bootstrap", "target"), [(FORWARD, 5), (LEADER, 9)])
async def test_a_registration_that_is_known_to_be_stale_is_never_dialled(nursery, autojump_clock, bootstrap, target):
    leader = make_controller(2)
    leader.handlers[94] = CLOSE
    network = Network(nursery, {bootstrap: leader})
    with pytest.raises(DeadlineError):
        await unregister(network, bootstrap, target=target, on_retry=lambda _: network.places.clear())
    assert FOLLOWER in network.attempts
    assert STALE not in network.attempts


@pytest.mark.parametrize("security", [{}, {"sasl_user": "alice=wonderland", "tls": "auto"}])
def test_a_client_outlives_its_only_bootstrap_node(security):
    with (
        forwarding() as stale,
        running_cluster(
            nodes="1=4.4,2=4.4,3=4.4",
            register=f"9=4.4@{stale.address}",
            controller_quorum_fetch_timeout_ms=20,
            **security,
        ) as mock,
    ):
        config = ClientConfig.from_file(mock.client_properties) if security else None
        with blocking.AdminClient(bootstrap_controllers=mock.node(1).bootstrap, config=config) as admin:
            admin.describe_cluster()
            mock.kill(1)
            assert admin.describe_metadata_quorum().leader_id != 1
    assert stale.connections == 0


def test_a_client_without_seeds_sends_no_password_to_a_registration():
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


@pytest.mark.parametrize("fault", [[], ["DescribeConfigs error=CLUSTER_AUTHORIZATION_FAILED times=always"]])
def test_a_rehearsal_at_a_stale_address_is_not_taken_for_the_next_leader(fault):
    options = {"nodes": "1=4.4,2=4.4,3=4.4", "cluster_id": "same", "controller_quorum_fetch_timeout_ms": 20}
    with (
        running(cluster_id="same", fault=fault) as rehearsal,
        running_cluster(**options, register=f"0=4.4@{rehearsal.bootstrap}") as mock,
        blocking.AdminClient(bootstrap_controllers=mock.node(1).bootstrap) as admin,
    ):
        admin.describe_features()
        mock.kill(1)
        assert admin.describe_metadata_quorum().leader_id in (2, 3)


@pytest.mark.parametrize("response", [CLOSE, SILENCE])
async def test_a_follower_that_never_describes_the_quorum_does_not_block_a_call(nursery, autojump_clock, response):
    follower = make_controller(1)
    leader = make_controller(2)
    follower.handlers[55] = response
    await unregister(Network(nursery, {FOLLOWER: follower, LEADER: leader}), FOLLOWER)
    assert leader.keys() == [60, 94]


async def test_a_silent_bootstrap_address_delays_the_advertised_one_briefly(nursery, autojump_clock):
    await unregister(
        Network(nursery, {FOLLOWER: make_controller(1), FORWARD: None, LEADER: make_controller(2)}), FOLLOWER, FORWARD
    )
    assert autojump_clock.current_time() == 2


@pytest.mark.parametrize("advertised", [FOLLOWER, LEADER], ids=["firewalled", "shared"])
async def test_a_follower_is_found_at_a_given_address(nursery, autojump_clock, advertised):
    follower, leader = (make_controller(node_id, (advertised, LEADER)) for node_id in (1, 2))
    follower.apis[80] = (0, 0)
    network = Network(nursery, {FOLLOWER: None, FORWARD: follower, LEADER: leader})
    config = ClientConfig(request_timeout_ms=5000, default_api_timeout_ms=5000)
    async with AdminClient(
        bootstrap_controllers=f"{LEADER},{FORWARD}", connect=network.connect, config=config
    ) as admin:
        assert 80 in (await admin.describe_features(node_id=1)).apis


async def test_a_failover_stays_on_the_clients_listener(nursery, autojump_clock):
    leader = make_controller(2)
    leader.handlers[55].nodes = [Node(node_id=1, listeners=[Listener(name="FIRST", host="follower", port=1)])]
    network = Network(nursery, {FOLLOWER: make_controller(1), LEADER: leader})
    async with AdminClient(bootstrap_controllers=str(LEADER), connect=network.connect) as admin:
        await admin.describe_metadata_quorum()
        leader.handlers[60] = CLOSE
        del network.places[LEADER]
        await admin.describe_cluster()
    assert network.attempts == [LEADER, LEADER, FOLLOWER]


async def test_a_fetch_at_a_broker_does_not_verify_the_id(nursery):
    handlers = {1: FetchResponse(), 60: DescribeClusterResponse(error_code=31)}
    network = Network(nursery, {FORWARD: ScriptedNode(apis={**BROKER_APIS, 1: (4, 18)}, handlers=handlers)})
    with pytest.raises(ClusterIdError, match="can't be verified"):
        await unregister(network, FORWARD, config=ClientConfig(expect_cluster_id="ours"))


async def test_an_unverified_leader_is_read_but_not_changed():
    with running_cluster(nodes="1=4.4,2=4.4", metadata_version="3.6") as mock:
        async with MetadataObserver(mock.node(2).bootstrap) as observer:
            assert (await observer.describe_metadata_quorum()).leader_id == 1
            with pytest.raises(ClusterIdError, match="no cluster id could be learned"):
                await observer.request(UnregisterBrokerRequest(broker_id=5), UnregisterBrokerResponse)


@pytest.fixture
def tls_mock(tmp_path):
    """A mock whose certificate has only DNS names, and the settings of a client that trusts it."""
    certificates = Certificates(tmp_path, trustme.CA())
    canonical_name, _ = socket.getnameinfo(("127.0.0.1", 0), 0)
    with running(config=certificates.write_controller_properties("controller.invalid", canonical_name)) as mock:
        yield mock, {"security.protocol": "SSL", **certificates.trust()}


def find_leader_id(bootstrap, config):
    with blocking.AdminClient(bootstrap_controllers=bootstrap, config=config) as admin:
        return admin.find_active_controller().id


def test_tls_verifies_the_advertised_name_of_a_mapping(tls_mock):
    mock, settings = tls_mock
    config = replace(ClientConfig.from_properties(settings), connect_to={"controller.invalid:9090": mock.bootstrap})
    assert find_leader_id("controller.invalid:9090", config) == find_leader_id(mock.bootstrap, config) == 3000
    with pytest.raises(AuthenticationError, match=r"other\.invalid"):
        find_leader_id(mock.bootstrap, replace(config, connect_to=f"other.invalid:9090={mock.bootstrap}"))


def test_the_canonical_name_is_verified_only_on_request(tls_mock):
    mock, settings = tls_mock
    with pytest.raises(AuthenticationError, match="invalid certificate"):
        find_leader_id(mock.bootstrap, ClientConfig.from_properties(settings))
    settings["client.dns.lookup"] = "resolve_canonical_bootstrap_servers_only"
    assert find_leader_id(mock.bootstrap, ClientConfig.from_properties(settings)) == 3000
