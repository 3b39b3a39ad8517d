"""``kafka-features`` does not enable eligible leader replicas if that lowers a topic's min.insync.replicas.

The mock has three combined nodes at metadata.version 3.9. Their static value is 1, unless a test overrides it.
"""

import json
from contextlib import contextmanager

import pytest

from kafkaproto.client import ConfigResourceType, Resource
from kafkaproto.client.blocking import AdminClient
from mockcontroller import running_cluster
from tests.support.commands.command_lines import run_line

pytestmark = pytest.mark.usefixtures("short_guard_waits")

MIN_ISR = "min.insync.replicas"
CLUSTER_WIDE = ""
EACH_BROKER_HAS_2 = {"1": 2, "2": 2, "3": 2}
NO_FETCH_PERMISSION = "Fetch error=CLUSTER_AUTHORIZATION_FAILED times=always"

either_bootstrap = pytest.mark.parametrize("through", ["--bootstrap-controller", "--bootstrap-server"])


@contextmanager
def running_brokers(dynamic_values, topic="orders:1:3", **options):
    """Run the cluster with these dynamic values, by broker id."""
    nodes = "1=4.4,2=4.4,3=4.4"
    with running_cluster(
        nodes=nodes, metadata_version="3.9", broker_listen="127.0.0.1:0", topic=topic, **options
    ) as mock:
        for name, value in dynamic_values.items():
            set_min_isr(mock, Resource(ConfigResourceType.BROKER, name), value)
        yield mock


def set_min_isr(mock, resource, value):
    with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
        admin.alter_configs(resource, {MIN_ISR: value})


def read_effective_value(mock):
    with AdminClient(bootstrap_servers=mock.bootstrap_server) as admin:
        return next(int(entry.value) for entry in admin.describe_configs("orders") if entry.name == MIN_ISR)


def format_bootstrap(mock, through):
    return f"{through} {mock.bootstrap if through == '--bootstrap-controller' else mock.bootstrap_server}"


def upgrade(mock, through, options="--release-version 4.4"):
    return run_line(f"kafka-features {format_bootstrap(mock, through)} upgrade {options}")


def assert_upgrades(mock, through, options="--release-version 4.4"):
    code, out, err = upgrade(mock, through, options)
    assert (code, err) == (0, ""), out


def expect_rejection(mock, through, options="--release-version 4.4"):
    """Check that the upgrade fails without a request, and return the reason."""
    code, out, _ = upgrade(mock, through, options)
    assert code == 1
    assert not any(request.api == "UpdateFeatures" for node in mock.nodes.values() for request in node.received)
    return out.splitlines()[-1]


def run_printed_command(reason):
    command = reason[reason.index("kafka-configs") :]
    assert run_line(command.replace("VALUE", "2")).code == 0


@pytest.mark.extended
@either_bootstrap
@pytest.mark.parametrize(
    "dynamic_values",
    [EACH_BROKER_HAS_2, {"2": 2}, {CLUSTER_WIDE: 1, "2": 2}],
    ids=["every broker", "one broker", "above the cluster-wide value"],
)
def test_upgrade_is_rejected_until_the_printed_command_has_run(through, dynamic_values):
    with running_brokers(dynamic_values) as mock:
        reason = expect_rejection(mock, through)
        assert "would lower min.insync.replicas" in reason
        assert expect_rejection(mock, through, "--release-version 4.4 --dry-run") == reason

        run_printed_command(reason)
        assert_upgrades(mock, through)
        assert read_effective_value(mock) == 2


@either_bootstrap
def test_higher_static_value_of_a_broker_is_not_lowered(through):
    with running_brokers({}, override=f"{MIN_ISR}=2") as mock:
        # Node 1 is the active controller.
        mock.fault(
            "DescribeConfigs", node=1, times="always", edit={"results": {"configs": {"synonyms": {"value": "1"}}}}
        )
        assert "(1 on broker 1; 2 on brokers 2, 3) to 1" in expect_rejection(mock, through)


@pytest.mark.extended
@either_bootstrap
def test_operator_can_choose_the_lower_value(through):
    with running_brokers({"2": 2}) as mock:
        assert "If you want 1, delete the dynamic value of broker 2, and set 1" in expect_rejection(mock, through)
        set_min_isr(mock, Resource(ConfigResourceType.BROKER, "2"), None)
        set_min_isr(mock, Resource(ConfigResourceType.BROKER, CLUSTER_WIDE), 1)
        assert_upgrades(mock, through)


@pytest.mark.extended
@either_bootstrap
@pytest.mark.parametrize(
    ("dynamic_values", "options"),
    [
        pytest.param({}, {}, id="defaults"),
        pytest.param({}, {"override": f"{MIN_ISR}=2"}, id="same static value everywhere"),
        pytest.param({"2": 1}, {"override": f"{MIN_ISR}=2"}, id="value rises"),
        pytest.param(EACH_BROKER_HAS_2, {"topic": []}, id="no topic"),
    ],
)
def test_upgrade_that_lowers_nothing_goes_on(through, dynamic_values, options):
    with running_brokers(dynamic_values, **options) as mock:
        assert_upgrades(mock, through)


@either_bootstrap
def test_topic_with_its_own_value_is_no_obstacle(through):
    with running_brokers(EACH_BROKER_HAS_2) as mock:
        set_min_isr(mock, "orders", 2)
        assert_upgrades(mock, through)


def test_other_features_are_not_checked():
    with running_brokers(EACH_BROKER_HAS_2) as mock:
        assert_upgrades(mock, "--bootstrap-controller", "--feature group.version=1")


def test_topic_that_the_client_may_not_describe_still_counts():
    with running_brokers(EACH_BROKER_HAS_2) as mock:
        mock.fault("Metadata", times="always", edit={"topics": []})
        assert "would lower" in expect_rejection(mock, "--bootstrap-server")


@either_bootstrap
def test_broker_that_is_down_needs_a_cluster_wide_value(through):
    with running_brokers({}) as mock:
        mock.kill(3)
        reason = expect_rejection(mock, through)
        assert "unknown on broker 3" in reason

        run_printed_command(reason)
        assert upgrade(mock, through).code == 0


@pytest.mark.extended
@pytest.mark.parametrize("dynamic_values", [{}, {CLUSTER_WIDE: 1, **EACH_BROKER_HAS_2}])
def test_unreadable_log_leads_to_the_brokers(dynamic_values):
    with running_brokers(dynamic_values, fault=NO_FETCH_PERMISSION) as mock:
        reason = expect_rejection(mock, "--bootstrap-controller")
        assert "Repeat the command with --bootstrap-server" in reason
        assert expect_rejection(mock, "--bootstrap-controller", "--release-version 4.4 --dry-run") == reason

        if dynamic_values:
            run_printed_command(expect_rejection(mock, "--bootstrap-server"))
        assert_upgrades(mock, "--bootstrap-server")
        assert read_effective_value(mock) == max(dynamic_values.values(), default=1)


def test_unreadable_dynamic_value_is_rejected_beside_a_cluster_wide_value():
    with running_brokers({CLUSTER_WIDE: 1, "3": 2}, fault=NO_FETCH_PERMISSION) as mock:
        mock.kill(3)
        assert "unknown on broker 3" in expect_rejection(mock, "--bootstrap-server")


def test_dynamic_value_of_a_broker_that_is_down_is_read_from_the_log():
    with running_brokers({CLUSTER_WIDE: 1, "3": 2}) as mock:
        mock.kill(3)
        assert "2 on broker 3) to 1" in expect_rejection(mock, "--bootstrap-server")


def test_rejection_prints_the_command_for_the_other_features():
    fault = [NO_FETCH_PERMISSION, "DescribeConfigs error=CLUSTER_AUTHORIZATION_FAILED times=always"]
    with running_brokers({}, fault=fault, quorum="static") as mock:
        err = upgrade(mock, "--bootstrap-controller").err
        code, out, _ = run_line(err[err.index("run: kafka-features") :].removeprefix("run: "))
        assert code == 0
        assert "metadata.version was upgraded" in out
        assert "eligible" not in out
        # The addresses are unreadable, so the printed command must not convert the quorum either.
        assert "kraft.version" not in out
        assert "other features" not in upgrade(mock, "--bootstrap-controller").err


def test_configs_are_read_only_once_the_broker_has_caught_up():
    with running_brokers({**EACH_BROKER_HAS_2, CLUSTER_WIDE: 2}) as mock:
        mock.fault("ApiVersions", node=2, times=4, edit={"finalizedFeaturesEpoch": 0})
        assert_upgrades(mock, "--bootstrap-server")
        apis = [request.api for request in mock.node(2).received]
    assert apis[: apis.index("DescribeConfigs")].count("ApiVersions") == 5


@pytest.mark.extended
@either_bootstrap
def test_commands_of_a_plan_pass_the_check(through):
    with running_brokers(EACH_BROKER_HAS_2) as mock:
        code, out, err = run_line(
            f"kafka-upgrade plan {format_bootstrap(mock, through)} --release-version 4.4 --format json"
        )
        assert code == 0, err
        for step in json.loads(out)["plan"]:
            assert run_line(step["command"]).code == 0
        assert read_effective_value(mock) == 2
        assert "eligible.leader.replicas.version" in [getattr(record, "name", None) for record in mock.records]
