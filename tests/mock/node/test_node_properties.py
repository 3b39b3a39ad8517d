"""Tests the restart of a mock node with other server properties."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from kafkaproto.client import ClientConfig
from kafkaproto.client.blocking import AdminClient
from kafkaproto.common.constants import ConfigResourceType
from tests.support.adjacent_ports import reserve_adjacent_addresses
from tests.support.mocks.control_port import control_port
from tests.support.mocks.layouts import describe_quorum, separate_roles
from tests.support.mocks.requests import send

VOTERS = "controller.quorum.voters"
PLAIN_LISTENER = {
    "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:SASL_PLAINTEXT",
    "sasl.enabled.mechanisms": "PLAIN",
    "listener.name.plaintext.plain.sasl.jaas.config": (
        'org.apache.kafka.common.security.plain.PlainLoginModule required user_bob="secret";'
    ),
}


@pytest.fixture
def cluster(make_mock_cluster):
    return make_mock_cluster(nodes=separate_roles(), override="num.partitions=4", leaderless_ms=0)


@pytest.fixture
def static_cluster(make_mock_cluster):
    return make_mock_cluster(nodes=separate_roles(), quorum="static", leaderless_ms=0)


def restart(cluster, node_id, properties):
    cluster.stop(node_id)
    cluster.start(node_id, properties=properties)


def read_config(cluster, node_id, name):
    node = cluster.nodes[node_id]
    address = node.bootstrap if "controller" in node.roles else node.bootstrap_server
    resource = {"resource_type": ConfigResourceType.BROKER, "resource_name": str(node_id), "configuration_keys": [name]}
    return send(address, "DescribeConfigs", 4, resources=[resource]).results[0].configs[0].value


@pytest.mark.parametrize(
    ("node_id", "name", "value", "text", "shared_text"),
    [
        (11, "broker.rack", "b", "b", None),
        (11, "auto.create.topics.enable", False, "false", "true"),
        (2, "controller.quorum.auto.join.enable", True, "true", "false"),
        (2, "num.partitions", 7, "7", "4"),
        (2, "default.replication.factor", "3", "3", "1"),
    ],
)
def test_property_lasts_until_it_is_removed_or_the_cluster_is_reset(cluster, node_id, name, value, text, shared_text):
    restart(cluster, node_id, {name: value})
    restart(cluster, node_id, {})
    assert read_config(cluster, node_id, name) == text
    assert read_config(cluster.fork(), node_id, name) == text
    assert read_config(cluster, node_id + 1, name) == shared_text

    restart(cluster, node_id, {name: None})
    assert read_config(cluster, node_id, name) == shared_text

    restart(cluster, node_id, {name: value})
    cluster.reset()
    assert read_config(cluster, node_id, name) == shared_text


def test_broker_does_not_inherit_the_auto_join_of_the_controllers(make_mock_cluster):
    name = "controller.quorum.auto.join.enable"
    cluster = make_mock_cluster(nodes=separate_roles(), override=f"{name}=true")
    restart(cluster, 11, {name: None})
    assert [read_config(cluster, node_id, name) for node_id in (1, 11)] == ["true", "false"]


def test_broker_registers_its_new_rack(cluster):
    restart(cluster, 11, {"broker.rack": "b"})
    assert cluster.cluster.state.committed.brokers[11].rack == "b"


def test_broker_that_restarts_without_a_leader_registers_under_the_next_one(make_mock_cluster):
    cluster = make_mock_cluster(nodes=separate_roles(), controller_quorum_fetch_timeout_ms=3_600_000)
    cluster.kill(1)
    restart(cluster, 11, {"broker.rack": "b"})
    cluster.elect(2)
    cluster.wait_for(lambda: cluster.cluster.state.committed.brokers[11].rack == "b")


def test_static_voters_are_those_of_the_leaders_list(static_cluster):
    restart(static_cluster, 2, {VOTERS: "1@localhost:9093,2@localhost:9094"})
    assert list(describe_quorum(static_cluster)[0]) == [1, 2, 3]

    static_cluster.elect(2)
    assert list(describe_quorum(static_cluster)[0]) == [1, 2]
    assert [voter.partition("@")[0] for voter in read_config(static_cluster, 2, VOTERS).split(",")] == ["1", "2"]


def test_listed_voter_counts_only_once_it_runs(static_cluster):
    restart(static_cluster, 2, {VOTERS: "1,2,3,4"})
    static_cluster.kill(3)
    with pytest.raises(ValueError, match="no majority"):
        static_cluster.elect(2)

    static_cluster.add("4=4.4/roles=controller")
    static_cluster.elect(2)


@pytest.mark.parametrize("node_id", [2, 11])
def test_node_whose_static_list_lacks_the_leader_registers_only_under_another(static_cluster, node_id):
    def is_registered():
        if node_id == 11:
            return not static_cluster.cluster.state.committed.brokers[11].fenced
        return static_cluster.registrations[2].incarnation_id != first_incarnation_id

    first_incarnation_id = static_cluster.registrations[2].incarnation_id
    restart(static_cluster, node_id, {VOTERS: "2,3"})
    assert not is_registered()

    static_cluster.elect(3)
    static_cluster.wait_for(is_registered)


def test_list_of_voters_can_be_removed_once_the_quorum_is_dynamic(static_cluster):
    update = {"feature": "kraft.version", "max_version_level": 1, "upgrade_type": 1}
    assert send(static_cluster.active.bootstrap, "UpdateFeatures", 2, feature_updates=[update]).error_code == 0

    restart(static_cluster, 2, {VOTERS: None})

    assert not read_config(static_cluster, 2, VOTERS)
    assert static_cluster.nodes[1].bootstrap in read_config(static_cluster, 2, "controller.quorum.bootstrap.servers")
    static_cluster.elect(2)


def test_one_node_can_require_authentication_at_its_address(cluster):
    address = cluster.nodes[11].bootstrap_server
    restart(cluster, 11, PLAIN_LISTENER)
    restart(cluster, 11, {"broker.rack": "b"})

    with pytest.raises(OSError, match=r"closed|reset"):
        send(address, "Metadata", 12)
    assert send(cluster.nodes[12].bootstrap_server, "Metadata", 12).brokers
    assert send(address, "SaslHandshake", 1, mechanism="PLAIN").error_code == 0

    restart(cluster, 11, dict.fromkeys(PLAIN_LISTENER))
    assert send(address, "Metadata", 12).brokers


def test_node_with_other_security_settings_keeps_the_generated_key(make_mock_cluster):
    cluster = make_mock_cluster(nodes=separate_roles(), tls="auto")
    restart(cluster, 2, {"ssl.enabled.protocols": "TLSv1.3"})

    config = ClientConfig.from_file(cluster.client_properties)
    with AdminClient(bootstrap_controllers=cluster.nodes[2].bootstrap, config=config) as admin:
        assert admin.describe_cluster().cluster_id == cluster.cluster_id


def test_broker_registers_further_listeners_and_another_advertised_address(cluster):
    properties = {
        "listeners": "PLAINTEXT://127.0.0.1:0,EXTERNAL://127.0.0.1:0",
        "advertised.listeners": "EXTERNAL://broker.example:9094",
        "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,EXTERNAL:PLAINTEXT",
    }
    address = cluster.nodes[11].bootstrap_server
    restart(cluster, 11, properties)

    endpoints = cluster.cluster.state.committed.brokers[11].endpoints
    assert [f"{endpoint.host}:{endpoint.port}" for endpoint in endpoints] == [address, "broker.example:9094"]


def test_each_broker_advertises_its_own_address_also_in_a_fork(cluster):
    for node_id in (11, 12):
        restart(cluster, node_id, {"advertised.listeners": f"PLAINTEXT://broker-{node_id}.example:9092"})
    restart(cluster, 11, PLAIN_LISTENER)

    for copy in (cluster, cluster.fork()):
        brokers = send(copy.nodes[13].bootstrap_server, "Metadata", 12).brokers
        assert [broker.host for broker in brokers] == ["broker-11.example", "broker-12.example", "127.0.0.1"]
        assert [copy.cluster.listeners[node_id][0].protocol for node_id in (11, 12)] == ["SASL_PLAINTEXT", "PLAINTEXT"]


@pytest.mark.parametrize(("node_id", "name"), [(2, "CONTROLLER"), (11, "PLAINTEXT")])
def test_listener_keeps_the_address_that_it_binds(cluster, caplog, node_id, name):
    addresses = (cluster.bootstrap, cluster.bootstrap_server)
    restart(cluster, node_id, {"listeners": f"{name}://0.0.0.0:9090"})

    assert (cluster.bootstrap, cluster.bootstrap_server) == addresses
    assert cluster.cluster.listeners[node_id][0].listen.host == "127.0.0.1"
    assert f"node {node_id} keeps the address of its listener {name}" in caplog.text


def test_node_of_a_fork_takes_no_port_of_its_original(make_mock_cluster):
    address, _ = reserve_adjacent_addresses()
    original = make_mock_cluster(nodes=separate_roles(), broker_listen=address)
    fork = original.fork()
    original.stop(11)

    restart(fork, 12, PLAIN_LISTENER)

    assert address not in fork.bootstrap_server.split(",")
    original.start(11)


def test_broker_whose_static_list_lacks_the_leader_serves_no_client(static_cluster):
    restart(static_cluster, 11, {VOTERS: "2,3"})
    address = static_cluster.nodes[11].bootstrap_server
    with ThreadPoolExecutor(1) as threads:
        response = threads.submit(send, address, "Metadata", 12)
        static_cluster.nodes[11].wait_for("Metadata")
        assert static_cluster.cluster.nodes[11].controller.state.stale_image is not None
        static_cluster.elect(2)
        assert response.result().brokers


def test_property_without_an_effect_gets_one_warning_without_its_value(cluster, caplog):
    restart(cluster, 11, {"log.retention.ms": 12345, "broker.session.timeout.ms": 12345, "broker.rack": "b"})
    restart(cluster, 11, {"node.id": 11, "process.roles": "broker"})

    warning = "ignoring the property {}: it has no effect on this mock".format
    assert [record.getMessage() for record in caplog.records if record.levelname == "WARNING"] == [
        warning("log.retention.ms"),
        warning("broker.session.timeout.ms") + "; use --broker-session-timeout-ms",
    ]


@pytest.mark.parametrize(
    ("node_id", "properties", "message"),
    [
        (2, {VOTERS: "1,3"}, "must have its own id"),
        (2, {VOTERS: None}, "the quorum is static"),
        (2, {VOTERS: "1,2,11"}, "node 11 has only the broker role"),
        (11, {VOTERS: "1,2,11"}, "node 11 has only the broker role"),
        (11, {"controller.quorum.auto.join.enable": True}, "cannot have auto-join"),
        (2, {"process.roles": "broker"}, "process.roles.*delete the node"),
        (2, {"node.id": 3}, "node.id.*delete the node"),
        (11, {"advertised.listeners": "PLAINTEXT://0.0.0.0:9092"}, "clients can't connect"),
        (2, {VOTERS: "one,two"}, "invalid node id"),
        (2, {"broker.rack": "b", "num.partitions": "many"}, "properties: .*num.partitions"),
        (2, {"min.insync.replicas": 0}, "properties: .*min.insync.replicas"),
        (2, {"controller.listener.names": "SECURE"}, "must remain CONTROLLER|SECURE"),
        (11, {"listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:SSL"}, "keystore"),
        (2, ["broker.rack=b"], "expected a mapping"),
    ],
)
def test_invalid_properties_leave_the_node_down_and_unchanged(static_cluster, node_id, properties, message):
    static_cluster.stop(node_id)
    plan = static_cluster.cluster.plan
    with pytest.raises(ValueError, match=message):
        static_cluster.start(node_id, properties=properties)

    assert static_cluster.cluster.plan == plan
    static_cluster.start(node_id)


@pytest.mark.parametrize(
    ("properties", "status"),
    [({"broker.rack": "b"}, 200), ({"num.partitions": 0}, 400), ({"ssl.keystore.location": "/etc/key.p12"}, 403)],
)
def test_control_port_takes_the_properties(properties, status):
    with control_port() as port:
        port.start_cluster(nodes=separate_roles())
        port.request("POST", "/clusters/1/nodes/11/stop")
        assert port.request("POST", "/clusters/1/nodes/11/start", {"properties": properties}).status == status
