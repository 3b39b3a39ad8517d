"""Tests credentials in Java's formats: JKS stores, which keytool wrote, and JAAS files named in KAFKA_OPTS."""

import pytest

from kafkaproto.config import ConfigError
from kafkaproto.security.jaas import jaas_from_environment
from kafkaproto.security.stores import ssl_context
from kafkaproto.tools.kafka import kafka_cluster
from mockcontroller import running
from tests.support.user_files.samples import DATA, save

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
