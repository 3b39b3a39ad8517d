"""``remove-controller`` keeps a running voter that would join again, or that another node needs to find the leader.

Nodes 1 to 3 are voters, and node 1 leads. Nodes 4 and 5 are observers. All nodes are also brokers.
"""

import pytest

from kafkaproto.common.constants import AUTO_JOIN, QUORUM_BOOTSTRAP_SERVERS, STATIC_VOTERS
from kafkaproto.messages.describe_configs_response import DescribeConfigsResourceResult
from kafkaproto.protocol.api_keys import ApiKey
from tests.client.tools.quorum_runs import expect_error_line, find_directory_id, list_received_keys
from tests.support.closed_address import reserve_address
from tests.support.commands.command_lines import run_line

pytestmark = pytest.mark.usefixtures("short_guard_waits")

either_bootstrap = pytest.mark.parametrize("through", ["--bootstrap-controller", "--bootstrap-server"])
any_form = pytest.mark.parametrize("options", ["", "--dry-run", "--unregister"])


@pytest.fixture
def cluster(make_mock_cluster):
    return make_mock_cluster(nodes="1=4.4,2=4.4,3=4.4,4=4.4,5=4.4", voters=[1, 2, 3], broker_listen="127.0.0.1:0")


def configure(cluster, node_id, values):
    """Make a node describe only these configs, beside its roles."""
    values = {"process.roles": "broker,controller", **values}

    def replace_configs(response):
        for result in response.results:
            result.configs = [DescribeConfigsResourceResult(name=name, value=value) for name, value in values.items()]

    cluster.fault("DescribeConfigs", node=node_id, edit=replace_configs, times="always")


def format_addresses(cluster, *node_ids):
    return ",".join(cluster.nodes[node_id].bootstrap for node_id in node_ids)


def set_list(cluster, node_id, *listed_ids):
    configure(cluster, node_id, {QUORUM_BOOTSTRAP_SERVERS: format_addresses(cluster, *listed_ids)})


def remove(cluster, voter_id, options="", through="--bootstrap-controller", connection=""):
    address = cluster.bootstrap if through == "--bootstrap-controller" else cluster.bootstrap_server
    target = f"-i {voter_id} -d={find_directory_id(cluster, voter_id)}"
    return run_line(f"kafka-metadata-quorum {through} {address} {connection} remove-controller {target} {options}")


def expect_rejection(cluster, result):
    assert result.out == ""
    assert {ApiKey.REMOVE_RAFT_VOTER, ApiKey.UNREGISTER_CONTROLLER}.isdisjoint(list_received_keys(cluster, node_id=1))
    return expect_error_line(result)


def expect_removal(result):
    """Check that the voter was removed, and return the warnings."""
    assert result.code == 0, result.err
    assert result.out.startswith("Removed")
    return result.err


@pytest.mark.extended
@either_bootstrap
@pytest.mark.parametrize("voter_id", [1, 3], ids=["leader", "follower"])
def test_running_voter_of_a_healthy_cluster_is_removed_without_a_warning(cluster, through, voter_id):
    assert expect_removal(remove(cluster, voter_id, through=through)) == ""


@pytest.mark.extended
@either_bootstrap
@any_form
def test_running_voter_with_auto_join_is_kept(cluster, through, options):
    configure(cluster, 3, {AUTO_JOIN: "true"})
    error = expect_rejection(cluster, remove(cluster, 3, f"{options} --accept-bootstrap-servers", through))
    assert f"it is running with {AUTO_JOIN}=true" in error
    assert 'First stop it, once "kafka-upgrade ok-to-stop --node-id 3" passes' in error


def test_voter_that_was_started_with_the_property_is_kept(make_mock_cluster):
    cluster = make_mock_cluster(nodes="1=4.4,2=4.4,3=4.4", override=f"{AUTO_JOIN}=true")
    assert f"it is running with {AUTO_JOIN}=true" in expect_rejection(cluster, remove(cluster, 3))


def test_voter_of_a_release_that_ignores_the_property_is_removed(make_mock_cluster):
    cluster = make_mock_cluster(nodes="1=4.1,2=4.1,3=4.1", override=f"{AUTO_JOIN}=true")
    assert expect_removal(remove(cluster, 3)) == ""


def test_voter_with_auto_join_is_removed_after_its_stop(cluster):
    configure(cluster, 3, {AUTO_JOIN: "true"})
    expect_rejection(cluster, remove(cluster, 3))
    cluster.kill(3)
    assert expect_removal(remove(cluster, 3)) == ""


def test_stop_is_not_advised_if_it_would_end_the_quorum(make_mock_cluster):
    cluster = make_mock_cluster(nodes="1=4.4,2=4.4")
    configure(cluster, 2, {AUTO_JOIN: "true"})
    error = expect_rejection(cluster, remove(cluster, 2))
    assert "do not stop it for good. First set that config to false" in error


@pytest.mark.parametrize("value", ["false", None], ids=["disabled", "hidden by a release without auto-join"])
def test_auto_join_of_the_other_voters_is_no_obstacle(cluster, value):
    configure(cluster, 2, {AUTO_JOIN: "true"})
    configure(cluster, 3, {AUTO_JOIN: value})
    assert expect_removal(remove(cluster, 3)) == ""


@pytest.mark.extended
@either_bootstrap
@any_form
def test_last_listed_voter_is_kept(cluster, through, options):
    set_list(cluster, 4, 3)
    error = expect_rejection(cluster, remove(cluster, 3, options, through))
    assert "node 4 could not find the next leader without controller 3" in error
    assert f"First set {QUORUM_BOOTSTRAP_SERVERS}={format_addresses(cluster, 1, 2)} and restart" in error
    assert "pass --accept-bootstrap-servers" in error


def test_option_accepts_the_list(cluster):
    set_list(cluster, 4, 3)
    expect_rejection(cluster, remove(cluster, 3))
    assert expect_removal(remove(cluster, 3, "--accept-bootstrap-servers")) == ""


def test_last_listed_voter_is_removed_with_a_warning_if_it_is_down(cluster):
    set_list(cluster, 4, 3)
    cluster.kill(3)
    assert "warning: node 4 could not find the next leader" in expect_removal(remove(cluster, 3))


@pytest.mark.extended
@pytest.mark.parametrize("other_id", [1, 2, 5], ids=["leader", "follower", "observer that finds the leader"])
def test_one_further_controller_in_the_list_suffices(cluster, other_id):
    set_list(cluster, 4, 3, other_id)
    assert expect_removal(remove(cluster, 3)) == ""


def test_observer_that_is_cut_off_itself_does_not_help(cluster):
    set_list(cluster, 4, 5)
    set_list(cluster, 5, 3)
    assert "nodes 4, 5 could not find" in expect_rejection(cluster, remove(cluster, 3))


def test_stopped_controller_in_the_list_does_not_help(cluster):
    set_list(cluster, 4, 3, 5)
    cluster.kill(5)
    assert "node 4 could not find" in expect_rejection(cluster, remove(cluster, 3))


def test_list_of_a_voter_does_not_matter(cluster):
    set_list(cluster, 2, 3)
    assert expect_removal(remove(cluster, 3)) == ""


def test_static_voters_count_only_without_bootstrap_servers(cluster):
    static_voters = {STATIC_VOTERS: f"3@{format_addresses(cluster, 3)}"}
    configure(cluster, 4, static_voters)
    configure(cluster, 5, {**static_voters, QUORUM_BOOTSTRAP_SERVERS: format_addresses(cluster, 2)})
    assert ": node 4 could not find" in expect_rejection(cluster, remove(cluster, 3))


def test_voter_is_recognized_by_the_address_that_it_binds(cluster):
    configure(cluster, 2, {"controller.listener.names": "CONTROLLER", "listeners": "CONTROLLER://Inner.test:9093"})
    configure(cluster, 4, {QUORUM_BOOTSTRAP_SERVERS: f"{format_addresses(cluster, 3)},inner.test:9093"})
    assert expect_removal(remove(cluster, 3)) == ""


def test_list_with_a_load_balancer_gets_only_a_warning(cluster):
    configure(cluster, 4, {QUORUM_BOOTSTRAP_SERVERS: "controllers.test:9093"})
    assert "as a load balancer does" in expect_removal(remove(cluster, 3))


@either_bootstrap
def test_unreadable_configs_get_only_warnings(cluster, through):
    cluster.fault("DescribeConfigs", error="CLUSTER_AUTHORIZATION_FAILED", times="always")
    list_warning, auto_join_warning = expect_removal(remove(cluster, 3, through=through)).splitlines()
    assert f"warning: cannot check whether controller 3 has {AUTO_JOIN}=true" in auto_join_warning
    assert f"warning: cannot check whether the {QUORUM_BOOTSTRAP_SERVERS} of nodes 4, 5" in list_warning
    assert "CLUSTER_AUTHORIZATION_FAILED" in list_warning


def test_list_of_an_observing_controller_is_read_without_the_log(cluster):
    set_list(cluster, 4, 3)
    cluster.fault("Fetch", error="CLUSTER_AUTHORIZATION_FAILED", times="always")
    assert "node 4 could not find" in expect_rejection(cluster, remove(cluster, 3))


@pytest.mark.extended
@pytest.mark.parametrize(
    ("roles", "listed_ids", "is_kept"),
    [("broker,controller", [3], True), ("broker,controller", [3, 1], False), ("controller", [3], False)],
)
def test_voter_is_kept_if_its_own_broker_lists_no_other(cluster, roles, listed_ids, is_kept):
    configure(cluster, 3, {"process.roles": roles, QUORUM_BOOTSTRAP_SERVERS: format_addresses(cluster, *listed_ids)})
    result = remove(cluster, 3)
    if is_kept:
        assert "node 3 could not find the next leader" in expect_rejection(cluster, result)
    else:
        assert expect_removal(result) == ""


def test_list_is_reported_before_auto_join_since_a_stop_would_hide_it(cluster):
    configure(cluster, 3, {AUTO_JOIN: "true"})
    set_list(cluster, 4, 3)
    assert "node 4 could not find" in expect_rejection(cluster, remove(cluster, 3))


def test_auto_join_of_a_combined_voter_is_read_although_the_controllers_are_unreachable(cluster):
    configure(cluster, 3, {AUTO_JOIN: "true"})
    with reserve_address() as closed:
        mappings = " ".join(f"--connect-to {address}={closed}" for address in cluster.bootstrap.split(","))
        result = remove(cluster, 3, through="--bootstrap-server", connection=mappings)
    assert f"{AUTO_JOIN}=true, so it would be a voter again" in expect_rejection(cluster, result)


def test_broker_that_has_the_id_of_the_voter_does_not_hide_its_auto_join(cluster):
    responses = iter([{"process.roles": "broker"}, {"process.roles": "controller", AUTO_JOIN: "true"}])

    def describe_broker_then_controller(response):
        values = next(responses)
        configs = [DescribeConfigsResourceResult(name=name, value=value) for name, value in values.items()]
        response.results[0].configs = configs

    cluster.fault("DescribeConfigs", node=3, edit=describe_broker_then_controller, times=2)
    assert "a voter again" in expect_rejection(cluster, remove(cluster, 3, through="--bootstrap-server"))
