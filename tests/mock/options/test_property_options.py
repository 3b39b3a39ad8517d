"""Tests the options that ``--config`` sets, and the warning about the file's other properties."""

import pytest

from everyfault.application.kafka.cluster_options import add_defaults
from mockcontroller import running
from mockcontroller.node.plan import Plan
from mockcontroller.options.property_names import APPLIED_OPTIONS
from tests.support.mocks.requests import send

SECRET = "hunter2"


@pytest.fixture
def write(tmp_path):
    """Return a function that writes a file with two listeners and the given lines."""

    def write_config(*lines):
        path = tmp_path / "server.properties"
        path.write_text("\n".join(["listeners=CONTROLLER://127.0.0.1:0,PLAINTEXT://127.0.0.1:0", *lines]))
        return path

    return write_config


@pytest.mark.parametrize(
    ("options", "count"),
    [({}, 3), ({"override": "num.partitions=4"}, 4), ({"override": "num.partitions=4", "num_partitions": 1}, 1)],
)
def test_new_topic_gets_the_partitions_of_the_option_the_override_or_the_file(write, options, count):
    topics = [{"name": "t", "num_partitions": -1, "replication_factor": -1}]
    with running(config=write("num.partitions=3"), **options) as mock:
        response = send(mock.bootstrap_server, "CreateTopics", version=7, topics=topics)
    assert response.topics[0].num_partitions == count


def test_properties_set_the_options_of_every_node(write, caplog):
    values = dict.fromkeys(APPLIED_OPTIONS.values(), 2) | {
        "auto_leader_rebalance_enable": False,
        "controller_quorum_auto_join_enable": True,
        "broker_rack": "East",
    }
    config = write(*(f"{option.replace('_', '.')}={value} " for option, value in values.items()))
    first, second = Plan.of({"config": config, "nodes": iter(["1=4.4", "2=4.4/broker-rack=west"])}).nodes
    assert values.items() <= first.values.items()
    assert (values | {"broker_rack": "west"}).items() <= second.values.items()
    assert caplog.messages == []


def test_timers_and_limits_are_named_unless_their_option_is_given(write, caplog):
    config = write("socket.request.max.bytes=5000", "max.connections=7", "controller.quorum.fetch.timeout.ms=10000")
    Plan.of({"config": config, "max_connections": 7})
    (message,) = caplog.messages
    assert message.endswith(": controller.quorum.fetch.timeout.ms, socket.request.max.bytes")


def test_replication_factor_does_not_count_on_brokers_that_may_join():
    (node,) = Plan.of({"override": "default.replication.factor=3"}).nodes
    assert node.values["default_replication_factor"] == 1


def test_file_grants_no_permission(write):
    config = write("authorizer.class.name=A", "super.users=User:alice", "allow.everyone.if.no.acl.found=true")
    assert Plan.of({"config": config, "authorizer": "standard"}).nodes[0].authorizer == (set(), False)


def test_storage_properties_of_the_file_touch_no_directory(write, tmp_path):
    config = write(f"log.dirs={tmp_path}/a", f"metadata.log.dir={tmp_path}/b", "metadata.log.segment.bytes=1024")
    with running(config=config):
        pass
    with running(config=config, data_dir=tmp_path / "data", topic="t:20"):
        pass
    assert len(list(tmp_path.glob("data/*/*.log"))) == 1
    assert {path.name for path in tmp_path.iterdir()} == {"data", config.name}


@pytest.mark.parametrize(
    "value", [SECRET, "", "-1", r"\ud800", "9" * 40_000, "${env:NO_SUCH_NAME}"], ids=lambda value: value[:9]
)
def test_unusable_values_do_not_stop_the_start(write, value, caplog):
    config = write(
        "config.providers=env",
        "config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider",
        *(f"{name}={value}" for name in APPLIED_OPTIONS),
    )
    with running(config=config):
        pass
    assert "ignoring num.partitions: " in caplog.text
    assert not any(SECRET in record.message for record in caplog.records if record.levelname == "WARNING")


def test_replication_factor_above_the_number_of_brokers_is_ignored_with_a_warning(write, caplog):
    (node,) = Plan.of({"config": write("default.replication.factor=3")}).nodes
    assert node.values["default_replication_factor"] == 1
    assert "ignoring default.replication.factor: the mock starts fewer brokers" in caplog.text


@pytest.mark.parametrize(("count", "expected"), [(5, (5, 2)), (1, (2, 2))])
def test_file_only_raises_the_defaults_for_applications(write, count, expected):
    config = write(f"num.partitions={count}", f"default.replication.factor={count}")
    options = add_defaults({"config": config, "real_brokers": 2})
    assert (options["num_partitions"], options["default_replication_factor"]) == expected


@pytest.mark.parametrize("release", ["3.9", "4.4"])
def test_one_line_names_the_ignored_properties_that_would_change_a_response(write, release, caplog):
    named = ["delete.topic.enable=false", "log.retention.ms=1234", f"delegation.token.secret.key={SECRET}", "node.id=1"]
    unnamed = ["num.partitions=3", "num.io.threads=2", "log.dirs=/a", "log.retention.hours=168", SECRET]
    Plan.of({"config": write(*named, *unnamed), "release": release})
    names = "delegation.token.secret.key, delete.topic.enable, log.retention.ms, node.id"
    assert caplog.messages == [f"ignoring properties of --config that would change responses: {names}"]


def test_ids_that_the_options_repeat_get_no_warning(write, caplog):
    config = write("node.id=1", "controller.quorum.voters=1@127.0.0.1:1")
    Plan.of({"config": config, "node_id": 1, "quorum": "static"})
    assert caplog.messages == []
