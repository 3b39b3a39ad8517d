"""Tests how the client discovers the leader, and the errors that it reports if discovery fails."""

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
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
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
    RawResponse,
    ScriptedNode,
    build_api_keys,
    build_cluster_response,
    build_unregister_controller_response,
)

FOLLOWER_ID = 1
LEADER_ID = 2
STALE_ID = 9
FOLLOWER = Address("follower", 9090)
LEADER = Address("leader", 9090)
STALE = Address("stale", 9090)
PORT_FORWARD = Address("forward", 1)

# The finalized features epoch of a controller before and after it has loaded the metadata.
NOT_LOADED = -1
LOADED = 7


def make_controller(node_id, advertised=(FOLLOWER, LEADER), voter_list=""):
    """Build node 1 or 2 of a quorum in which node 2 leads, and node 9 has a stale registration."""

    def describe_configs(request):
        config = DescribeConfigsResourceResult(name="controller.quorum.voters", value=voter_list)
        results = []
        for resource in request.body.resources:
            code = ErrorCode.NONE if resource.resource_name == str(node_id) else ErrorCode.INVALID_REQUEST
            results.append(DescribeConfigsResult(error_code=code, configs=[config]))
        return DescribeConfigsResponse(results=results)

    is_leader = node_id == LEADER_ID
    if is_leader:
        voters = [ReplicaState(replica_id=FOLLOWER_ID), ReplicaState(replica_id=LEADER_ID)]
        partition = PartitionData(leader_id=LEADER_ID, current_voters=voters)
    else:
        partition = PartitionData(error_code=ErrorCode.NOT_LEADER_OR_FOLLOWER)
    voter_endpoints = zip((FOLLOWER_ID, LEADER_ID), advertised, strict=True)
    handlers = {
        ApiKey.DESCRIBE_CONFIGS: describe_configs,
        ApiKey.DESCRIBE_QUORUM: DescribeQuorumResponse(topics=[TopicData(partitions=[partition])]),
        ApiKey.DESCRIBE_CLUSTER: build_cluster_response(LEADER_ID, *voter_endpoints, (STALE_ID, STALE)),
        ApiKey.UNREGISTER_CONTROLLER: build_unregister_controller_response(
            ErrorCode.NONE if is_leader else ErrorCode.NOT_CONTROLLER
        ),
    }
    return ScriptedNode(
        apis={**CONTROLLER_APIS, ApiKey.DESCRIBE_CONFIGS: (1, 4), ApiKey.DESCRIBE_QUORUM: (0, 2)}, handlers=handlers
    )


async def unregister(network, *bootstrap, target=5, **options):
    async with AdminClient(bootstrap_controllers=map(str, bootstrap), connect=network.connect, **options) as admin:
        await admin.unregister_controller(target)


async def test_leader_at_its_advertised_address_gets_no_extra_request(nursery):
    leader = make_controller(LEADER_ID)
    await unregister(Network(nursery, {LEADER: leader}), LEADER, FOLLOWER)
    assert leader.keys() == [ApiKey.DESCRIBE_CLUSTER, ApiKey.UNREGISTER_CONTROLLER]


async def test_any_given_address_that_leads_is_used_despite_a_silent_one(nursery, autojump_clock):
    silent = Address("silent", 1)
    network = Network(
        nursery, {FOLLOWER: make_controller(FOLLOWER_ID), silent: None, PORT_FORWARD: make_controller(LEADER_ID)}
    )
    await unregister(network, FOLLOWER, silent, PORT_FORWARD)
    assert LEADER not in network.attempts
    assert autojump_clock.current_time() == 0


@pytest.mark.parametrize("host", ["0.0.0.0", "::", "0:0:0:0:0:0:0:0", ""])
@pytest.mark.parametrize(
    ("voter_list", "expected"), [(f"1@{FOLLOWER},2@{LEADER}", LEADER), ("", Address("follower", 9091))]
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


def make_starting_controller(*features_epochs):
    """Build a controller that rejects DescribeCluster and Fetch. Its handshakes report the epochs in turn."""
    node = make_controller(LEADER_ID)
    node.apis[ApiKey.FETCH] = (4, 17)
    node.handlers[ApiKey.FETCH] = FetchResponse(error_code=ErrorCode.UNKNOWN_SERVER_ERROR)
    features = [SupportedFeatureKey(name="metadata.version", min_version=1, max_version=21)]
    node.handlers[ApiKey.API_VERSIONS] = [
        ApiVersionsResponse(
            api_keys=build_api_keys(node.apis), supported_features=features, finalized_features_epoch=epoch
        )
        for epoch in features_epochs
    ]
    node.handlers[ApiKey.DESCRIBE_CLUSTER] = DescribeClusterResponse(error_code=ErrorCode.UNSUPPORTED_VERSION)
    return node


@pytest.mark.parametrize("expected_id", [None, CLUSTER_ID])
async def test_controller_that_is_loading_the_metadata_is_passed_over(nursery, autojump_clock, expected_id):
    leader = make_controller(LEADER_ID)
    network = Network(nursery, {FOLLOWER: make_starting_controller(NOT_LOADED), LEADER: leader})
    await unregister(network, FOLLOWER, LEADER, config=ClientConfig(expect_cluster_id=expected_id))
    assert leader.keys()[-1] == ApiKey.UNREGISTER_CONTROLLER


async def test_reader_of_the_log_waits_for_a_starting_controllers_authorizer(nursery, autojump_clock):
    network = Network(nursery, {LEADER: make_starting_controller(NOT_LOADED)})
    async with MetadataObserver([str(LEADER)], connect=network.connect) as observer:
        with pytest.raises(DeadlineError, match="the metadata is not loaded yet"):
            await observer.cluster_id()


async def test_sole_controller_is_awaited_until_it_has_loaded_the_metadata(nursery, autojump_clock):
    leader = make_starting_controller(NOT_LOADED, NOT_LOADED, LOADED)
    rejection = leader.handlers[ApiKey.DESCRIBE_CLUSTER]
    leader.handlers[ApiKey.DESCRIBE_CLUSTER] = [
        rejection,
        rejection,
        build_cluster_response(LEADER_ID, (LEADER_ID, LEADER)),
    ]
    errors = []
    await unregister(Network(nursery, {LEADER: leader}), LEADER, on_retry=errors.append)
    assert [str(error) for error in errors] == ["the metadata is not loaded yet, says leader:9090"] * 2
    assert leader.keys()[-1] == ApiKey.UNREGISTER_CONTROLLER


@pytest.mark.parametrize("features_epochs", [(LOADED,), (NOT_LOADED, LOADED)])
async def test_low_metadata_version_is_final_once_the_metadata_is_loaded(nursery, autojump_clock, features_epochs):
    leader = make_starting_controller(*features_epochs)
    with pytest.raises(AdminError, match="UNSUPPORTED_VERSION"):
        await unregister(Network(nursery, {LEADER: leader}), LEADER)
    assert leader.keys().count(ApiKey.DESCRIBE_CLUSTER) == len(features_epochs)


async def test_unreachable_leader_is_named_at_once_and_retried(nursery, autojump_clock):
    network = Network(nursery, {PORT_FORWARD: make_controller(FOLLOWER_ID)})
    errors = []
    with pytest.raises(DeadlineError):
        await unregister(network, PORT_FORWARD, on_retry=errors.append)
    assert "the advertised address of the leader, controller 2" in str(errors[0])
    assert "--connect-to leader:9090=HOST:PORT" in str(errors[0])
    assert autojump_clock.current_time() >= 59
    assert set(network.attempts) == {PORT_FORWARD, LEADER}


@pytest.mark.parametrize(
    ("bootstrap", "owner"), [(FOLLOWER, "the leader, controller 2"), (LEADER, "a bootstrap controller")]
)
async def test_authentication_error_names_the_node_and_its_role(nursery, bootstrap, owner):
    tls_alert = b"\x15\x03\x03\x00"
    tls_listener = ScriptedNode(handlers={ApiKey.API_VERSIONS: RawResponse(tls_alert)})
    with pytest.raises(AuthenticationError, match=owner):
        await unregister(Network(nursery, {FOLLOWER: make_controller(FOLLOWER_ID), LEADER: tls_listener}), bootstrap)


async def test_forward_that_moves_to_another_cluster_gets_no_retry(nursery, autojump_clock):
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
    [pytest.param(PORT_FORWARD, 5, id="not among the voters"), pytest.param(LEADER, STALE_ID, id="being unregistered")],
)
async def test_registration_that_is_known_to_be_stale_is_never_dialled(nursery, autojump_clock, bootstrap, target):
    leader = make_controller(LEADER_ID)
    leader.handlers[ApiKey.UNREGISTER_CONTROLLER] = CLOSE
    network = Network(nursery, {bootstrap: leader})
    with pytest.raises(DeadlineError):
        await unregister(network, bootstrap, target=target, on_retry=lambda _: network.endpoints.clear())
    assert FOLLOWER in network.attempts
    assert STALE not in network.attempts


@pytest.mark.parametrize("security", [{}, {"sasl_user": "alice=wonderland", "tls": "auto"}])
def test_client_outlives_its_only_bootstrap_node(security):
    with (
        forwarding() as stale,
        running_cluster(
            nodes="1=4.4,2=4.4,3=4.4",
            register=f"9=4.4@{stale.address}",
            controller_quorum_fetch_timeout_ms=20,
            **security,
        ) as mock,
    ):
        config = ClientConfig.from_file(mock.client_properties) if "tls" in security else None
        with blocking.AdminClient(bootstrap_controllers=mock.node(1).bootstrap, config=config) as admin:
            admin.describe_cluster()
            mock.kill(1)
            assert admin.describe_metadata_quorum().leader_id != 1
    assert stale.connections == 0


def test_client_without_seeds_sends_no_password_to_a_registration():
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
def test_rehearsal_at_a_stale_address_is_not_taken_for_the_next_leader(fault):
    """A rehearsal is a mock that has the cluster id of the real cluster, so only its node id gives it away."""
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
async def test_follower_that_never_describes_the_quorum_does_not_block_a_call(nursery, autojump_clock, response):
    follower = make_controller(FOLLOWER_ID)
    leader = make_controller(LEADER_ID)
    follower.handlers[ApiKey.DESCRIBE_QUORUM] = response
    await unregister(Network(nursery, {FOLLOWER: follower, LEADER: leader}), FOLLOWER)
    assert leader.keys() == [ApiKey.DESCRIBE_CLUSTER, ApiKey.UNREGISTER_CONTROLLER]


async def test_silent_bootstrap_address_delays_the_advertised_one_briefly(nursery, autojump_clock):
    nodes = {FOLLOWER: make_controller(FOLLOWER_ID), PORT_FORWARD: None, LEADER: make_controller(LEADER_ID)}
    await unregister(Network(nursery, nodes), FOLLOWER, PORT_FORWARD)
    assert autojump_clock.current_time() == 2


@pytest.mark.parametrize("advertised", [FOLLOWER, LEADER], ids=["firewalled", "shared"])
async def test_follower_is_found_at_a_given_address(nursery, autojump_clock, advertised):
    follower = make_controller(FOLLOWER_ID, advertised=(advertised, LEADER))
    leader = make_controller(LEADER_ID, advertised=(advertised, LEADER))
    # Only the follower lists this API, which shows which node has responded.
    follower.apis[ApiKey.ADD_RAFT_VOTER] = (0, 0)
    network = Network(nursery, {FOLLOWER: None, PORT_FORWARD: follower, LEADER: leader})
    config = ClientConfig(request_timeout_ms=5000, default_api_timeout_ms=5000)
    async with AdminClient(
        bootstrap_controllers=f"{LEADER},{PORT_FORWARD}", connect=network.connect, config=config
    ) as admin:
        assert ApiKey.ADD_RAFT_VOTER in (await admin.describe_features(node_id=1)).apis


async def test_failover_stays_on_the_clients_listener(nursery, autojump_clock):
    leader = make_controller(LEADER_ID)
    leader.handlers[ApiKey.DESCRIBE_QUORUM].nodes = [
        Node(node_id=1, listeners=[Listener(name="FIRST", host="follower", port=1)])
    ]
    network = Network(nursery, {FOLLOWER: make_controller(FOLLOWER_ID), LEADER: leader})
    async with AdminClient(bootstrap_controllers=str(LEADER), connect=network.connect) as admin:
        await admin.describe_metadata_quorum()
        leader.handlers[ApiKey.DESCRIBE_CLUSTER] = CLOSE
        del network.endpoints[LEADER]
        await admin.describe_cluster()
    assert network.attempts == [LEADER, LEADER, FOLLOWER]


async def test_fetch_at_a_broker_does_not_verify_the_id(nursery):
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
            assert (await observer.describe_metadata_quorum()).leader_id == 1
            with pytest.raises(ClusterIdError, match="no cluster id could be learned"):
                await observer.request(UnregisterBrokerRequest(broker_id=5), UnregisterBrokerResponse)


@pytest.fixture
def tls_mock(tmp_path):
    """A mock whose certificate has only DNS names, and the settings of a client that trusts it."""
    certificates = Certificates(tmp_path, trustme.CA())
    canonical_name, _ = socket.getnameinfo(("127.0.0.1", 0), 0)
    with running(config=certificates.write_controller_properties("controller.invalid", canonical_name)) as mock:
        yield mock, {"security.protocol": "SSL", **certificates.write_trust_store()}


def find_leader_id(bootstrap, config):
    with blocking.AdminClient(bootstrap_controllers=bootstrap, config=config) as admin:
        return admin.find_active_controller().id


def test_tls_verifies_the_advertised_name_of_a_mapping(tls_mock):
    mock, settings = tls_mock
    config = replace(ClientConfig.from_properties(settings), connect_to={"controller.invalid:9090": mock.bootstrap})
    assert find_leader_id("controller.invalid:9090", config) == find_leader_id(mock.bootstrap, config) == 3000


def test_tls_rejects_a_mapping_whose_advertised_name_is_not_in_the_certificate(tls_mock):
    mock, settings = tls_mock
    config = replace(ClientConfig.from_properties(settings), connect_to=f"other.invalid:9090={mock.bootstrap}")
    with pytest.raises(AuthenticationError, match=r"other\.invalid"):
        find_leader_id(mock.bootstrap, config)


def test_canonical_name_is_verified_only_on_request(tls_mock):
    mock, settings = tls_mock
    with pytest.raises(AuthenticationError, match="invalid certificate"):
        find_leader_id(mock.bootstrap, ClientConfig.from_properties(settings))
    settings["client.dns.lookup"] = "resolve_canonical_bootstrap_servers_only"
    assert find_leader_id(mock.bootstrap, ClientConfig.from_properties(settings)) == 3000
