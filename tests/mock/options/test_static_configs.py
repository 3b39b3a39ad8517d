"""Tests which properties of ``--config`` and ``--override`` take effect, and the warning about the others."""

import pytest

from kafkaproto.common.command_options import OptionError
from kafkaproto.common.constants import ConfigResourceType, ConfigSource, UpgradeType
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running, running_cluster
from mockcontroller.node.plan import Plan
from tests.support.mocks.requests import create_assigned_topic, send

ANY_PORT = "127.0.0.1:0"
MIN_ISR = "min.insync.replicas"
SECRET = "hunter2"
TOPIC_NAME = "t"  # The topic that `create_assigned_topic` creates.
ALL_BROKERS = ""  # The resource name of the cluster-wide default.
TOPIC = ConfigResourceType.TOPIC
BROKER = ConfigResourceType.BROKER
CLUSTER_DEFAULT = ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG
STATIC = ConfigSource.STATIC_BROKER_CONFIG
DEFAULT = ConfigSource.DEFAULT_CONFIG


def list_synonyms(server, resource_type, name, config=MIN_ISR):
    """Return the value and source of each synonym of a config, in order of precedence."""
    resources = [{"resource_type": resource_type, "resource_name": name, "configuration_keys": [config]}]
    (result,) = send(server, "DescribeConfigs", version=4, resources=resources, include_synonyms=True).results
    return [(synonym.value, synonym.source) for entry in result.configs for synonym in entry.synonyms]


@pytest.mark.parametrize(("value", "created"), [("false", []), ("FALSE", []), ("true", ["missing"])])
def test_metadata_creates_a_topic_only_if_the_broker_allows_it(value, created):
    with running(broker_listen=ANY_PORT, override=f"auto.create.topics.enable={value}") as mock:
        server = mock.bootstrap_server
        response = send(server, "Metadata", version=12, topics=[{"name": "missing"}], allow_auto_topic_creation=True)
        assert response.topics[0].error_code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
        create_assigned_topic(server, replicas=[mock.node_id])  # Commits after the automatic creation, if there is one.
        response = send(server, "Metadata", version=12, topics=None)
        assert [topic.name for topic in response.topics] == [*created, TOPIC_NAME]
        assert list_synonyms(server, BROKER, str(mock.node_id), "auto.create.topics.enable")[0] == (
            value.lower(),
            STATIC,
        )


@pytest.mark.parametrize(
    ("release", "cluster_default"),
    [
        pytest.param("4.4", [("2", CLUSTER_DEFAULT)], id="ELR adds a cluster default"),
        pytest.param("3.9", [], id="release without ELR"),
    ],
)
def test_brokers_and_topics_report_a_static_min_isr(release, cluster_default):
    with running_cluster(nodes=f"1={release}", broker_listen=ANY_PORT, override=f"{MIN_ISR}=2") as mock:
        server = mock.bootstrap_server
        create_assigned_topic(server, replicas=[1])
        assert list_synonyms(server, BROKER, ALL_BROKERS) == cluster_default
        assert list_synonyms(server, BROKER, "1") == [*cluster_default, ("2", STATIC), ("1", DEFAULT)]
        assert list_synonyms(server, TOPIC, TOPIC_NAME) == [*cluster_default, ("2", STATIC), ("1", DEFAULT)]


def test_enabling_elr_makes_the_static_min_isr_the_cluster_default():
    with running(metadata_version="4.0", override=f"{MIN_ISR}=2") as mock:
        assert list_synonyms(mock.bootstrap, BROKER, ALL_BROKERS) == []
        update = {
            "feature": "eligible.leader.replicas.version",
            "max_version_level": 1,
            "upgrade_type": UpgradeType.UPGRADE,
        }
        response = send(mock.bootstrap, "UpdateFeatures", version=1, feature_updates=[update])
        assert response.error_code == ErrorCode.NONE
        assert list_synonyms(mock.bootstrap, BROKER, ALL_BROKERS) == [("2", CLUSTER_DEFAULT)]


def test_data_directory_keeps_its_cluster_default(tmp_path):
    with running(data_dir=tmp_path, override=f"{MIN_ISR}=2") as mock:
        assert list_synonyms(mock.bootstrap, BROKER, ALL_BROKERS) == [("2", CLUSTER_DEFAULT)]
    with running(data_dir=tmp_path, override=f"{MIN_ISR}=3") as mock:
        assert list_synonyms(mock.bootstrap, BROKER, str(mock.node_id))[:2] == [("2", CLUSTER_DEFAULT), ("3", STATIC)]


def test_real_brokers_get_the_configs_unless_they_have_their_own():
    override = [f"{MIN_ISR}=2", "auto.create.topics.enable=false"]
    plan = Plan.of({"real_brokers": 1, "override": override, "real_broker_property": f"{MIN_ISR}=3"})
    assert plan.real_brokers.properties["auto.create.topics.enable"] == "false"
    assert plan.real_brokers.properties[MIN_ISR] == "3"


@pytest.mark.parametrize("entry", [f"{MIN_ISR}=0", f"{MIN_ISR}={SECRET}", f"auto.create.topics.enable={SECRET}"])
def test_invalid_override_is_rejected_by_name(entry):
    name, _, _ = entry.partition("=")
    with pytest.raises(OptionError, match=f"^--override {name}: ") as raised:
        Plan.of({"override": entry})
    assert SECRET not in str(raised.value)


def test_file_sets_the_configs_and_only_its_invalid_values_get_a_warning(tmp_path, caplog):
    config = tmp_path / "server.properties"
    config.write_text(f"listeners=CONTROLLER://h:1\nlog.dirs=/a\n{MIN_ISR}=2\nauto.create.topics.enable={SECRET}\n")
    assert Plan.of({"config": config}).nodes[0].configs.properties == ((MIN_ISR, "2"),)
    (message,) = caplog.messages
    assert message.startswith("ignoring auto.create.topics.enable of --config: ")
    assert SECRET not in message


@pytest.mark.parametrize(
    ("name", "options", "ending"),
    [
        pytest.param("log.retention.ms", {}, "this mock", id="unused config"),
        pytest.param("no.such.config", {}, "this mock", id="unknown config"),
        pytest.param("ssl.key.password", {}, "this mock", id="TLS setting without TLS"),
        pytest.param("sasl.login.class", {"sasl_user": "a=b"}, "this mock", id="unused SASL setting"),
        pytest.param("listener.name.controller.max.connections", {}, "this mock", id="unused listener setting"),
        pytest.param("listener.name.other.ssl.key.password", {}, "no listener OTHER", id="unknown listener"),
        pytest.param("security.protocol", {}, "a client setting", id="client setting"),
        pytest.param("node.id", {}, "use --node-id", id="config with its own option"),
        pytest.param(
            "log.retention.ms", {"real_brokers": 1}, "use --real-broker-property", id="config for real brokers"
        ),
    ],
)
def test_ignored_override_gets_one_warning_without_its_value(name, options, ending, caplog):
    Plan.of({"override": f"{name}={SECRET}", **options})
    (message,) = caplog.messages
    assert name in message
    assert message.endswith(ending)
    assert SECRET not in message


def test_overrides_that_take_effect_get_no_warning(caplog):
    override = [
        f"{MIN_ISR}=2",
        "auto.create.topics.enable=false",
        f"listeners=C://{ANY_PORT}",
        "controller.listener.names=C",
        "listener.security.protocol.map=C:SASL_SSL",
        "listener.name.c.ssl.client.auth=required",
        "sasl.enabled.mechanisms=PLAIN",
        "connections.max.reauth.ms=1000",
    ]
    Plan.of({"override": override, "tls": "auto", "sasl_user": "a=b"})
    assert caplog.messages == []
