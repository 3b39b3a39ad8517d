"""Real nodes reject whatever only the mock can do, through each interface, and before Java starts."""

import re
import sys

import pytest

from everyfault.command.main import main as every_fault_main
from mockcontroller import MockOnlyError, arunning, running
from mockcontroller.node.plan import Plan
from mockcontroller.options.table import OPTIONS, Scope
from tests.support.commands.in_process import run
from tests.support.mocks.control_port import control_port
from tests.support.mocks.controller_process import run_mock_controller

pytest_plugins = ["pytester"]

OTHER_LISTENER = "a listener that is not on loopback, or advertises another address"
OPTIONS_THAT_REAL_NODES_APPLY = """
absent_voters advertise auto_leader_rebalance_enable behaviour broker_advertise broker_listen broker_rack
broker_session_timeout_ms cluster_id config controller_quorum_auto_join_enable controller_quorum_fetch_timeout_ms
controller_socket_timeout_ms default_replication_factor fault kafka_home killed leader_imbalance_check_interval_seconds
listen metadata_version node_id nodes num_partitions override quorum real_nodes register release roles scenario
static_voters topic unclean_leader_election_interval_ms voters
"""
OPTIONS_THAT_NEED_A_MOCK_ONLY_ONE = """
allow_everyone_if_no_acl_found command_config connect_to expect_cluster_id
metadata_log_max_record_bytes_between_snapshots metadata_log_max_snapshot_interval_ms metadata_log_segment_bytes
metadata_max_retention_bytes proxy_brokers real_broker_property schemas super_users
"""


def test_each_option_is_either_applied_or_rejected():
    unmarked = {name for name, option in OPTIONS.items() if not option.mock_only and option.scope is not Scope.PROCESS}
    assert unmarked == {*OPTIONS_THAT_REAL_NODES_APPLY.split(), *OPTIONS_THAT_NEED_A_MOCK_ONLY_ONE.split()}


@pytest.mark.parametrize(
    ("options", "feature"),
    [
        ({"tls": "auto"}, "--tls"),
        ({"data_dir": "data"}, "--data-dir"),
        ({"static_configs": True}, "--static-configs"),
        ({"nodes": "1=4.4/guards=live"}, "--guards"),
        ({"nodes": "1=4.2/encoding=A"}, "--encoding"),
        ({"behaviour": "patched"}, "a patched node"),
        ({"scenario": "mixed-patches"}, "a patched node"),
        ({"fault": "DescribeCluster elect"}, "the fault parameter elect"),
        ({"fault": "stale-read", "roles": "broker,controller"}, "the fault parameter stale-read"),
        ({"voters": "3000,3001,3002"}, "a voter that acknowledges without running"),
        ({"voters": "3000,3001", "absent_voters": "down"}, "a quorum that starts without a majority"),
        ({"topic": "orders"}, "--topic without a broker"),
        ({"listen": "0.0.0.0:0", "advertise": "127.0.0.1:0"}, OTHER_LISTENER),
        ({"advertise": "kafka.example:0"}, OTHER_LISTENER),
        ({"advertise": "localhost:1"}, OTHER_LISTENER),
        ({"nodes": [f"{node_id}=4.4" for node_id in range(17)]}, "a cluster of more than 16 nodes"),
    ],
)
def test_plan_names_the_feature_that_real_nodes_lack(options, feature, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with pytest.raises(MockOnlyError, match=f"^{re.escape(feature)} needs the mock: ") as raised:
        Plan.of({**options, "real_nodes": True})
    assert raised.value.feature == feature
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize(
    "options",
    [
        {"authorizer": "none"},
        {"config_validation": "off"},
        {"static_configs": False},
        {"scenario": "lost-majority"},
        {"guards": "none"},
        {"guards": ["none"]},
    ],
)
def test_value_that_describes_kafka_is_accepted_for_stock_nodes(options):
    plan = Plan.of({**options, "real_nodes": True})
    assert plan.real_nodes is not None
    assert not any(node.behaviour.patched for node in plan.nodes)


def test_timeout_that_is_too_short_for_kafka_is_raised_with_a_warning(caplog):
    plan = Plan.of({"real_nodes": True, "controller_quorum_fetch_timeout_ms": 400, "broker_session_timeout_ms": 5000})
    assert plan.nodes[0].fetch_timeout_s == 2
    assert plan.nodes[0].values["broker_session_timeout_ms"] == 5000
    (message,) = caplog.messages
    assert "--controller-quorum-fetch-timeout-ms is 2000 on real nodes" in message


def test_variable_is_the_default_and_an_explicit_option_wins(monkeypatch):
    monkeypatch.setenv("KAFKAPROTO_REAL_NODES", "1")
    with pytest.raises(MockOnlyError, match=r"^seed needs the mock"), running(seed=1):
        pass
    with running(seed=1, real_nodes=False) as mock:
        assert not mock.real_nodes


@pytest.mark.parametrize(
    ("name", "value", "message"),
    [
        ("KAFKAPROTO_REAL_NODES", "false", "expected 1 or 0"),
        ("KAFKAPROTO_KAFKA_HOME", "fork", "requires KAFKAPROTO_REAL"),
    ],
)
def test_variable_that_leaves_the_side_in_doubt_is_rejected(monkeypatch, name, value, message):
    monkeypatch.setenv(name, value)
    with pytest.raises(ValueError, match=message):
        Plan.of({})
    monkeypatch.setenv("KAFKAPROTO_REAL_NODES", "0")
    assert Plan.of({}).real_nodes is None


@pytest.mark.parametrize("options", [[], ["--real-brokers", "1"]])
def test_every_fault_exits_with_2_before_it_starts_a_node(monkeypatch, options):
    monkeypatch.setenv("KAFKAPROTO_REAL_NODES", "1")
    code, _, err = run(every_fault_main, *options, "--", sys.executable, "-c", "", "{bootstrap_server}")
    assert code == 2
    (line,) = err.splitlines()
    assert "every-fault needs the mock" in line


async def test_simulated_clock_is_rejected(autojump_clock):
    with pytest.raises(MockOnlyError, match="MockClock"):
        async with arunning(real_nodes=True):
            pass


def test_command_exits_with_2_and_one_line():
    result = run_mock_controller("--real-nodes", "--tls", "auto")
    assert result.returncode == 2
    (line,) = result.stderr.splitlines()
    assert "--tls needs the mock" in line


def test_control_port_responds_with_409_and_names_the_feature():
    with control_port() as port:
        status, body = port.request("POST", "/clusters", {"real_nodes": True, "behaviour": "patched"})
    assert (status, body["mock_only"]) == (409, "a patched node")


def test_pytest_skips_exactly_the_tests_that_need_the_mock(pytester):
    pytester.makeini("[pytest]\ntrio_mode = true")
    pytester.makepyfile("""
        import subprocess, sys
        import pytest

        @pytest.fixture
        def secured(make_mock_controller):
            return make_mock_controller(tls="auto")

        def test_in_a_fixture(secured): ...

        def test_that_expects_a_rejection(make_mock_controller):
            with pytest.raises(ValueError):
                make_mock_controller(seed=1)

        async def test_in_trio(make_mock_cluster):
            await make_mock_cluster(nodes="1=4.4/patched")

        def test_that_stays_on_the_mock(make_mock_controller):
            assert not make_mock_controller(real_nodes=False).real_nodes

        def test_with_a_subprocess():
            assert subprocess.run([sys.executable, "-m", "mockcontroller", "--seed", "1"], timeout=60).returncode == 2

        def test_of_every_fault(every_fault):
            every_fault(lambda cluster: None)

        def test_that_fails():
            assert False
    """)
    result = pytester.runpytest("--real-nodes", "-rs")
    result.assert_outcomes(skipped=4, passed=2, failed=1)
    for feature in ("tls", "seed", "a patched node", "every-fault"):
        result.stdout.fnmatch_lines([f"SKIPPED * test_pytest_skips_*.py:*: {feature} needs the mock: *"])
    assert Plan.of({}).real_nodes is None
