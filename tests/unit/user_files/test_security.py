"""A secured configuration gives a secured mock, with Java's key stores and JAAS files too."""

import pytest

from kafkaproto.config import ConfigError
from kafkaproto.security.jaas import jaas_from_environment
from kafkaproto.security.stores import ssl_context
from kafkaproto.tools.kafka import kafka_cluster
from mockcontroller import running
from mockcontroller.node.plan import Plan
from tests.unit.user_files.samples import ANY_PORT, DATA, save

KEY_STORE = {
    "ssl.keystore.location": str(DATA / "keystore.jks"),
    "ssl.keystore.password": "changeit",
    "ssl.key.password": "key-pass",
}
JAAS = """\
// for both sides
KafkaServer{
    org.apache.kafka.common.security.scram.ScramLoginModule required;
    org.apache.kafka.common.security.plain.PlainLoginModule required
    user_bob="a;b}c";
};
KafkaClient { org.apache.kafka.common.security.plain.PlainLoginModule required username="${who}" password="a;b}c"; };
"""


def list_listener_protocols(**options):
    return [(listener.name, listener.protocol) for listener in Plan.of(options).listeners]


CONTROLLER_LISTENER = f"CONTROLLER://{ANY_PORT}"
ALL_LISTENERS = f"{CONTROLLER_LISTENER},CLIENT://127.0.0.1:1,INTERNAL://{ANY_PORT}"


@pytest.mark.parametrize(
    ("name", "listeners"),
    [("bitnami", ALL_LISTENERS), ("broker-listen", ALL_LISTENERS), ("env-password-server", CONTROLLER_LISTENER)],
)
def test_broker_listen_keeps_the_security(name, listeners, monkeypatch):
    monkeypatch.setenv("PW", "builder")
    config = DATA / f"{name}.properties"
    with running(config=config, override=f"listeners={listeners}", broker_listen=ANY_PORT) as mock:
        command = ["cluster-id", "-b", mock.bootstrap_server]
        assert kafka_cluster.main([*command, "--command-config", str(DATA / "bob-client.properties")]) == 0
        assert kafka_cluster.main(command) == 1


def test_prefix_selects_a_configured_listener():
    protocols = list_listener_protocols(config=DATA / "bitnami.properties", broker_listen=f"INTERNAL://{ANY_PORT}")
    assert protocols == [(name, "SASL_PLAINTEXT") for name in ("CONTROLLER", "INTERNAL", "CLIENT")]


def test_prefix_may_name_a_default_listener():
    protocols = list_listener_protocols(listen=f"CONTROLLER://{ANY_PORT}", broker_listen=f"PLAINTEXT://{ANY_PORT}")
    assert protocols == [("CONTROLLER", "PLAINTEXT"), ("PLAINTEXT", "PLAINTEXT")]


def test_prefix_with_another_protocol_is_rejected():
    with pytest.raises(ValueError, match="the prefix is SASL_SSL://, but it uses PLAINTEXT"):
        list_listener_protocols(broker_listen=f"SASL_SSL://{ANY_PORT}")


def test_client_properties_are_rejected_as_a_server_config():
    with pytest.raises(ValueError, match=r"expected a server\.properties"):
        list_listener_protocols(config=DATA / "bob-client.properties")


def test_listener_without_host_advertises_loopback():
    (listener,) = Plan.of({"override": "listeners=CONTROLLER://:9093"}).listeners
    assert str(listener.advertised) == "127.0.0.1:9093"


@pytest.mark.parametrize(
    ("name", "options", "warning"),
    [
        ("bitnami", {}, "add --authorizer standard --super-users User:admin"),
        ("bitnami", {"authorizer": "standard"}, "add --super-users User:admin"),
        ("stray-client-key", {}, "ignoring sasl.mechanism"),
        ("leftover-listener", {}, "there is no listener EXTERNAL"),
    ],
)
def test_ignored_security_settings_get_a_warning(name, options, warning, caplog):
    list_listener_protocols(config=DATA / f"{name}.properties", **options)
    assert warning in caplog.text


def test_explicit_authorizer_and_super_users_get_no_warning(caplog):
    list_listener_protocols(config=DATA / "bitnami.properties", authorizer="standard", super_users="User:bob")
    assert not caplog.text


def test_jks_stores_and_a_jaas_file_work_on_server_and_client(tmp_path, monkeypatch):
    jaas_file = save(tmp_path / "jaas.conf", JAAS)
    monkeypatch.setenv("KAFKA_OPTS", f"-Xmx1g -Dwho=bob -Djava.security.auth.login.config={jaas_file}")
    server = ["listener.security.protocol.map=CONTROLLER:SASL_SSL", "sasl.enabled.mechanisms=PLAIN"]
    server += [f"{name}={value}" for name, value in KEY_STORE.items()]
    client = f"security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nssl.truststore.location={DATA / 'truststore.jks'}"
    with running(override=server) as mock:
        file = save(tmp_path / "client", client)
        assert kafka_cluster.main(["cluster-id", "-C", mock.bootstrap, "--command-config", str(file)]) == 0
        assert mock.received[-1].principal == "User:bob"


def test_missing_jaas_section_is_reported(tmp_path, monkeypatch):
    jaas_file = save(tmp_path / "jaas.conf", JAAS)
    monkeypatch.setenv("KAFKA_OPTS", f"-Dwho=bob -Djava.security.auth.login.config={jaas_file}")
    with pytest.raises(ConfigError, match="has no section Other"):
        jaas_from_environment(["Other"], "PLAIN")


@pytest.mark.parametrize(
    ("name", "value", "problem"),
    [("ssl.keystore.password", "x", "wrong"), ("ssl.key.password", "x", "wrong"), ("ssl.key.password", "", "missing")],
)
def test_jks_errors_name_the_password(name, value, problem):
    with pytest.raises(ConfigError, match=f"{name} is {problem}"):
        ssl_context(KEY_STORE | {name: value}, server_side=True)
