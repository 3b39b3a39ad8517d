"""A secured configuration gives a secured mock, with Java's key stores and JAAS files too."""

import pytest

from kafkaproto.config import ConfigError
from kafkaproto.security.jaas import jaas_from_environment
from kafkaproto.security.stores import ssl_context
from kafkaproto.tools.kafka import kafka_cluster
from mockcontroller import running
from mockcontroller.node.plan import Plan

from .samples import ANY_PORT, DATA, save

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


def protocols(**options):
    return [(listener.name, listener.protocol) for listener in Plan.of(options).listeners]


@pytest.mark.parametrize("name", ["bitnami", "broker-listen", "env-password-server"])
def test_broker_listen_keeps_the_security(name, monkeypatch):
    monkeypatch.setenv("PW", "builder")
    config = DATA / f"{name}.properties"
    brokers = "" if name.startswith("env") else f",CLIENT://127.0.0.1:1,INTERNAL://{ANY_PORT}"
    with running(config=config, override=f"listeners=CONTROLLER://{ANY_PORT}{brokers}", broker_listen=ANY_PORT) as mock:
        command = ["cluster-id", "-b", mock.bootstrap_server]
        assert kafka_cluster.main([*command, "--command-config", str(DATA / "bob-client.properties")]) == 0
        assert kafka_cluster.main(command) == 1


def test_a_prefix_selects_a_listener_and_cannot_promise_security():
    found = protocols(config=DATA / "bitnami.properties", broker_listen=f"INTERNAL://{ANY_PORT}")
    assert found == [(name, "SASL_PLAINTEXT") for name in ("CONTROLLER", "INTERNAL", "CLIENT")]
    found = protocols(listen=f"CONTROLLER://{ANY_PORT}", broker_listen=f"PLAINTEXT://{ANY_PORT}")
    assert found == [("CONTROLLER", "PLAINTEXT"), ("PLAINTEXT", "PLAINTEXT")]
    with pytest.raises(ValueError, match="the prefix is SASL_SSL://, but it uses PLAINTEXT"):
        protocols(broker_listen=f"SASL_SSL://{ANY_PORT}")


def test_a_client_file_is_no_server_file():
    with pytest.raises(ValueError, match=r"expected a server\.properties"):
        protocols(config=DATA / "bob-client.properties")


def test_a_listener_without_host_advertises_loopback():
    (listener,) = Plan.of({"override": "listeners=CONTROLLER://:9093"}).listeners
    assert str(listener.advertised) == "127.0.0.1:9093"


@pytest.mark.parametrize(
    ("name", "options", "warning"),
    [
        ("bitnami", {}, "add --authorizer standard --super-users User:admin"),
        ("bitnami", {"authorizer": "standard"}, "add --super-users User:admin"),
        ("bitnami", {"authorizer": "standard", "super_users": "User:bob"}, ""),
        ("stray-client-key", {}, "ignoring sasl.mechanism"),
        ("leftover-listener", {}, "there is no listener EXTERNAL"),
    ],
)
def test_warnings(name, options, warning, caplog):
    protocols(config=DATA / f"{name}.properties", **options)
    assert warning in caplog.text if warning else not caplog.text


def test_jks_and_a_jaas_file_on_both_sides(tmp_path, monkeypatch):
    monkeypatch.setenv("KAFKA_OPTS", f"-Xmx1g -Dwho=bob -Djava.security.auth.login.config={save(tmp_path / 'j', JAAS)}")
    server = ["listener.security.protocol.map=CONTROLLER:SASL_SSL", "sasl.enabled.mechanisms=PLAIN"]
    client = f"security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nssl.truststore.location={DATA / 'truststore.jks'}"
    with running(override=[*server, *map("=".join, KEY_STORE.items())]) as mock:
        file = save(tmp_path / "client", client)
        assert kafka_cluster.main(["cluster-id", "-C", mock.bootstrap, "--command-config", str(file)]) == 0
        assert mock.received[-1].principal == "User:bob"
    with pytest.raises(ConfigError, match="has no section Other"):
        jaas_from_environment(["Other"], "PLAIN")


@pytest.mark.parametrize(
    ("name", "value", "problem"),
    [("ssl.keystore.password", "x", "wrong"), ("ssl.key.password", "x", "wrong"), ("ssl.key.password", "", "missing")],
)
def test_jks_errors_name_the_password(name, value, problem):
    with pytest.raises(ConfigError, match=f"{name} is {problem}"):
        ssl_context(KEY_STORE | {name: value}, server_side=True)
