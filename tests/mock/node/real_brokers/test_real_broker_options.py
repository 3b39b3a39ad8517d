"""Tests how the options of ``--real-brokers`` are validated, and become the config of the brokers."""

import pytest

from kafkaproto.common.command_options import OptionError
from mockcontroller import every_fault
from mockcontroller.node.plan import Plan


@pytest.mark.parametrize(
    ("options", "message"),
    [
        pytest.param({"real_brokers": 17}, "at most 16", id="too many brokers"),
        pytest.param({"real_brokers": -1}, "at least 0", id="negative count"),
        pytest.param(
            {"real_brokers": 0, "real_broker_property": "a=b"}, "requires --real-brokers", id="property without brokers"
        ),
        pytest.param({"real_broker_property": "a"}, "expected NAME=VALUE", id="property without a value"),
        pytest.param({"real_broker_property": "node.id=x"}, "invalid node id", id="invalid node id"),
        pytest.param(
            {"real_broker_property": "log.dirs=data"}, "log.dirs: the mock sets", id="property that the mock sets"
        ),
        pytest.param({"real_broker_property": "2:a=b"}, "there is no broker 2; the ids are 1$", id="unknown broker"),
        pytest.param({"real_broker_property": "1:=b"}, "ID:NAME=VALUE", id="broker id without a name"),
        pytest.param({"real_broker_property": "1:node.id=2"}, "1:node.id: the mock sets", id="id of one broker"),
        pytest.param({"data_dir": "data"}, "cannot be used with --data-dir", id="data directory"),
        pytest.param({"from_": "data"}, "cannot be used with --from", id="existing metadata"),
        pytest.param({"static_configs": True}, "cannot be used with --static-configs", id="static configs"),
        pytest.param({"advertise": "kafka.invalid:0"}, "would connect to kafka.invalid", id="remote advertised host"),
        pytest.param({"authorizer": "standard"}, "connect as User:ANONYMOUS", id="unauthorized anonymous brokers"),
        pytest.param(
            {"authorizer": "standard", "tls": "auto", "override": "ssl.client.auth=required"},
            "as User:CN=mock-contr",
            id="unauthorized broker certificate",
        ),
        pytest.param(
            {"real_brokers": 0, "proxy_brokers": True},
            "--proxy-brokers requires --real-brokers",
            id="proxy without brokers",
        ),
        pytest.param(
            {"proxy_brokers": True, "tls": "auto"}, "--proxy-brokers: listener .* uses SSL", id="proxy with SSL"
        ),
        pytest.param(
            {"proxy_brokers": True, "tls": "auto", "sasl_user": "alice=x"},
            "--proxy-brokers: listener .* uses SASL_SSL",
            id="proxy with SASL_SSL",
        ),
        pytest.param(
            {"proxy_brokers": True, "api_versions": "Fetch=4"},
            "--api-versions cannot be used with --proxy-brokers",
            id="proxy with limited API versions",
        ),
        pytest.param(
            {"proxy_brokers": True, "real_brokers": 2, "broker_advertise": "kafka:9092"},
            "each of --real-brokers",
            id="one advertised port for two proxies",
        ),
        pytest.param({"sasl_user": "real-broker=x"}, "is reserved", id="reserved user name"),
        pytest.param(
            {"sasl_user": "alice=x", "metadata_version": "3.3"},
            "SCRAM requires metadata.version 11",
            id="metadata version without SCRAM",
        ),
    ],
)
def test_invalid_options_are_rejected(options, message):
    with pytest.raises(OptionError, match=message):
        Plan.of({"real_brokers": 1, **options})


def test_every_fault_rejects_a_function_with_real_brokers():
    with pytest.raises(OptionError, match="expected a command"):
        every_fault(lambda _: None, real_brokers=1)


@pytest.fixture
def four_brokers():
    """The config of four brokers in a cluster whose controllers have the ids 1, 3 and 4."""
    options = {"real_brokers": 4, "nodes": "1=4.4,3=4.0", "register": "4=4.0", "sasl_user": "alice=wonderland"}
    return Plan.of(options).real_brokers


def test_brokers_get_free_ids_and_the_oldest_release(four_brokers):
    assert four_brokers.version.startswith("4.0.")
    assert four_brokers.node_ids == (2, 5, 6, 7)


def test_offsets_topic_has_at_most_three_replicas(four_brokers):
    assert four_brokers.properties["offsets.topic.replication.factor"] == "3"


def test_a_restarted_broker_can_outlast_a_long_session():
    properties = Plan.of({"real_brokers": 1, "broker_session_timeout_ms": 120_000}).real_brokers.properties
    assert properties["initial.broker.registration.timeout.ms"] == "180000"
    assert properties["broker.heartbeat.interval.ms"] == "2000"


def test_repr_of_the_config_hides_passwords(four_brokers):
    assert "wonderland" not in repr(four_brokers)


def test_broker_properties_set_the_first_id_and_other_configs():
    config = Plan.of({"real_brokers": 2, "real_broker_property": ["node.id=0", "num.partitions=7"]}).real_brokers
    assert config.node_ids == (0, 1)
    assert config.properties["num.partitions"] == "7"


def test_own_property_takes_precedence_over_the_shared_one_and_the_rack_option():
    properties = ["2:broker.rack=b", "2:url=http://own", "url=http://shared"]
    config = Plan.of({"real_brokers": 2, "broker_rack": "east", "real_broker_property": properties}).real_brokers
    merged = [config.merge_properties(node_id) for node_id in config.node_ids]
    assert [(own["broker.rack"], own["url"]) for own in merged] == [("east", "http://shared"), ("b", "http://own")]


def test_minimum_isr_that_the_cluster_default_overrides_gets_a_warning(caplog):
    Plan.of({"real_brokers": 2, "real_broker_property": "min.insync.replicas=2"})
    assert "min.insync.replicas has no effect" in caplog.text


@pytest.mark.parametrize(
    "options", [{"override": "min.insync.replicas=2"}, {"release": "4.0"}], ids=["equal default", "no default"]
)
def test_effective_minimum_isr_gets_no_warning(options, caplog):
    Plan.of({"real_brokers": 2, "real_broker_property": "min.insync.replicas=2", **options})
    assert "min.insync.replicas has no effect" not in caplog.text
