"""``kafka-cluster unregister`` deletes only the registration of a broker that no longer runs.

``-C`` is --bootstrap-controller, and ``-b`` is --bootstrap-server.
"""

from copy import copy

import pytest

from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller import running, running_cluster
from tests.client.admin.guard_steps import fetch_once
from tests.support.commands.command_lines import run_line
from tests.support.forwarding import forwarding

pytestmark = pytest.mark.usefixtures("short_guard_waits")

COMBINED_NODES = {"nodes": "1=4.4,2=4.4,3=4.4", "broker_listen": "127.0.0.1:0"}
CONFIGS_DENIED = "DescribeConfigs error=CLUSTER_AUTHORIZATION_FAILED times=always"
LOG_DENIED = "Fetch error=CLUSTER_AUTHORIZATION_FAILED times=always"
UNREGISTERED = "Broker 3 is no longer registered.\n"

either_bootstrap = pytest.mark.parametrize("through", ["-C", "-b"])
either_membership = pytest.mark.parametrize("voters", [[1, 2, 3], [1, 2]], ids=["voter", "observer"])


def unregister(mock, through, broker_id=3):
    address = mock.bootstrap if through == "-C" else mock.bootstrap_server
    return run_line(f"kafka-cluster unregister {through} {address} --id {broker_id}")


def assert_rejected(mock, through, broker_id=3):
    code, out, err = unregister(mock, through, broker_id)
    assert (code, out) == (1, "")
    assert "so it is running" in err
    assert f"kafka-upgrade ok-to-stop --node-id {broker_id}" in err
    received_keys = {request.api_key for node in mock.nodes.values() for request in node.received}
    assert ApiKey.UNREGISTER_BROKER not in received_keys


@pytest.mark.extended
@either_bootstrap
@either_membership
def test_broker_is_unregistered_only_after_it_has_stopped(through, voters):
    with running_cluster(**COMBINED_NODES, voters=voters) as mock:
        assert_rejected(mock, through)
        mock.kill(3)
        assert unregister(mock, through) == (0, UNREGISTERED, "")


@either_bootstrap
def test_broker_of_the_active_controller_is_kept(through):
    with running_cluster(**COMBINED_NODES) as mock:
        assert_rejected(mock, through, broker_id=1)


def test_broker_that_has_just_stopped_is_unregistered():
    with running_cluster(**COMBINED_NODES, voters=[1, 2], killed=[3]) as mock:
        fetch_once(mock, replica_id=3)
        assert unregister(mock, "-C") == (0, UNREGISTERED, "")


def test_command_waits_for_the_first_fetch_after_an_election():
    with running_cluster(**COMBINED_NODES, voters=[1, 2]) as mock:
        mock.fault("DescribeQuorum", times=2, edit={"topics": {"partitions": {"observers": []}}})
        assert_rejected(mock, "-C")


@either_membership
def test_controller_with_the_same_id_is_no_obstacle(voters):
    with running_cluster(**COMBINED_NODES, voters=voters) as mock:
        mock.fault("DescribeConfigs", node=3, edit={"results": {"configs": {"value": "controller"}}}, times="always")
        assert unregister(mock, "-C") == (0, UNREGISTERED, "")


@either_membership
def test_check_through_brokers_needs_no_configs_of_an_unfenced_broker(voters):
    with running_cluster(**COMBINED_NODES, voters=voters) as mock:
        assert_rejected(mock, "-b")
        assert all(request.api_key != ApiKey.DESCRIBE_CONFIGS for request in mock.nodes[3].received)


@pytest.mark.parametrize(
    ("fault", "subject"),
    [
        (CONFIGS_DENIED, "whether the node that fetches as 3 is a broker"),
        ("DescribeQuorum error=CLUSTER_AUTHORIZATION_FAILED times=always", "whether broker 3 is running"),
    ],
    ids=["roles", "quorum"],
)
def test_command_goes_on_with_a_warning_if_it_cannot_check(fault, subject):
    with running_cluster(**COMBINED_NODES, fault=fault) as mock:
        code, out, err = unregister(mock, "-C")
    assert (code, out) == (0, UNREGISTERED)
    assert f"warning: cannot check {subject}: CLUSTER_AUTHORIZATION_FAILED" in err


def test_stale_controller_with_the_same_id_gets_no_credentials(tmp_path):
    login = {"sasl_user": "alice=wonderland"}
    settings = tmp_path / "client.properties"
    settings.write_text(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config="
        'org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="wonderland";'
    )

    def add_fetching_observer(response):
        partition = response.topics[0].partitions[0]
        observer = copy(partition.current_voters[0])
        observer.replica_id = 9
        partition.observers = [observer]

    with (
        running(**login) as other,
        forwarding(other.bootstrap) as stale,
        running(**login, register=f"9=4.4@{stale.address}", fault=LOG_DENIED) as mock,
    ):
        mock.fault("DescribeQuorum", edit=add_fetching_observer, times="always")
        err = run_line(f"kafka-cluster unregister -C {mock.bootstrap} -c {settings} --id 9").err
    assert "warning: cannot check whether the node that fetches as 9 is a broker" in err
    assert stale.connections == 1
    assert b"alice" not in stale.received
