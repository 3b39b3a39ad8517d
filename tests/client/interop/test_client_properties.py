"""Kafka's Java client and ours use the same client.properties file against a real controller's TLS listeners.

tests/support/stores/generate.sh writes the stores. The controller trusts Alice's key, but not Bob's or Carol's.
The ``three-keys`` stores contain all three.
"""

import subprocess

import javaproperties
import pytest

from kafkaproto.kraft.binaries.java import java_environment
from kafkaproto.tools.kafka import kafka_cluster
from mockcontroller.real_kafka.main_classes import main_class
from tests.support.real_kafka import secured
from tests.support.real_kafka.nodes import RealController
from tests.support.real_kafka.resident_tools import resident_tools
from tests.support.releases import NEWEST
from tests.support.stores import STORES, use_key_store, use_trust_store

SERVER_PROPERTIES = {
    **use_key_store("server.p12"),
    **use_trust_store(),
    "listener.name.required.ssl.client.auth": "required",
    "listener.name.requested.ssl.client.auth": "requested",
    "listener.name.modern.ssl.enabled.protocols": "TLSv1.3",
}
TLS_1_2 = {"ssl.enabled.protocols": "TLSv1.2"}
CIPHER_SUITES = "TLS_EMPTY_RENEGOTIATION_INFO_SCSV,TLS_ECDH_RSA_WITH_AES_128_GCM_SHA256,TLS_AES_128_GCM_SHA256"

SUCCESS = 0
FAILURE = 1

# The listener, the client's settings, and the exit code of both clients.
SAME_EXIT_CODE = [
    pytest.param("REQUIRED", use_key_store("three-keys.p12"), SUCCESS, id="trusted key is chosen from PKCS12"),
    pytest.param("REQUIRED", use_key_store("three-keys.jks"), SUCCESS, id="trusted key is chosen from JKS"),
    pytest.param(
        "REQUIRED", use_key_store("three-keys-legacy.p12") | TLS_1_2, SUCCESS, id="trusted key is chosen in TLS 1.2"
    ),
    pytest.param("REQUIRED", use_key_store("bob.p12"), FAILURE, id="required key is untrusted"),
    pytest.param("REQUESTED", use_key_store("bob.p12"), SUCCESS, id="optional key is untrusted"),
    pytest.param("REQUESTED", use_key_store("bob.p12") | TLS_1_2, SUCCESS, id="optional key is untrusted in TLS 1.2"),
    pytest.param("REQUESTED", use_key_store("expired.p12"), FAILURE, id="optional key has expired"),
    pytest.param("MODERN", use_trust_store("key-and-trust.p12"), SUCCESS, id="trust store also has a key"),
    pytest.param(
        "MODERN", {"ssl.cipher.suites": CIPHER_SUITES, "ssl.protocol": "TLSv1.2"}, SUCCESS, id="explicit cipher suites"
    ),
]
# The setting that our client warns about, and the client's settings.
ONLY_JAVA_FAILS = [
    pytest.param("ssl.truststore.location", use_trust_store("alice.p12"), id="CA is only in the chain of a key"),
    pytest.param("ssl.keystore.location", use_key_store("two-passwords.jks"), id="one key has another password"),
    pytest.param("ssl.protocol", {"ssl.protocol": "TLSv1.2"}, id="protocol is older than the listener's"),
]
JVM_OPTIONS = [
    "-Djavax.net.ssl.trustStore=trust.p12",
    "-Djavax.net.ssl.trustStorePassword=changeit",
    "-Djavax.net.ssl.keyStore=alice.p12",
    "-Djavax.net.ssl.keyStorePassword=changeit",
]
JAVA_TOOL = main_class("kafka-cluster", NEWEST)


@pytest.fixture(scope="module")
def tools(kafka_tools):
    return kafka_tools(NEWEST)


@pytest.fixture(scope="module")
def run_java(tools):
    with resident_tools(tools) as run:
        yield run


@pytest.fixture(scope="module")
def ports(tools, tmp_path_factory):
    """The ports of a running controller, by listener name."""
    listeners = dict.fromkeys(["REQUIRED", "REQUESTED", "MODERN"], "SSL")
    directory = tmp_path_factory.mktemp("controller")
    with RealController(tools.version, folder=directory, listeners=listeners, properties=SERVER_PROPERTIES) as node:
        yield secured.read_controller_ports(node)


@pytest.fixture
def config_file(tmp_path):
    return tmp_path / "client.properties"


def prepare_command(config_file, port, settings):
    """Write the settings to the file, and return ``kafka-cluster`` arguments that use it."""
    config_file.write_text(javaproperties.dumps({"security.protocol": "SSL", **settings}))
    return ["cluster-id", "-C", f"127.0.0.1:{port}", "--command-config", str(config_file)]


@pytest.mark.parametrize(("listener", "settings", "exit_code"), SAME_EXIT_CODE)
def test_client_matches_java_without_a_warning(run_java, ports, config_file, capsys, listener, settings, exit_code):
    arguments = prepare_command(config_file, ports[listener], use_trust_store() | settings)
    java_exit_code, _, _ = run_java(JAVA_TOOL, *arguments)
    assert java_exit_code == exit_code
    assert kafka_cluster.main(arguments) == exit_code
    assert f"warning: {config_file}" not in capsys.readouterr().err


@pytest.mark.parametrize(("name", "settings"), ONLY_JAVA_FAILS)
def test_client_warns_about_a_setting_that_only_java_rejects(run_java, ports, config_file, capsys, name, settings):
    arguments = prepare_command(config_file, ports["MODERN"], use_trust_store() | settings)
    java_exit_code, _, _ = run_java(JAVA_TOOL, *arguments)
    assert java_exit_code == FAILURE
    assert kafka_cluster.main(arguments) == SUCCESS
    assert capsys.readouterr().err.count(f"warning: {config_file}: {name}: ") == 1


@pytest.mark.parametrize(
    ("listener", "exit_code"),
    [
        pytest.param("MODERN", SUCCESS, id="trust store is used"),
        pytest.param("REQUIRED", FAILURE, id="key store is ignored"),
    ],
)
def test_client_treats_jvm_stores_as_java_does(tools, ports, config_file, monkeypatch, listener, exit_code):
    monkeypatch.chdir(STORES)
    monkeypatch.setenv("KAFKA_OPTS", " ".join(JVM_OPTIONS))
    arguments = prepare_command(config_file, ports[listener], settings={})
    java, *command = tools.command(JAVA_TOOL, *arguments)
    result = subprocess.run([java, *JVM_OPTIONS, *command], env=java_environment(), check=False)
    assert result.returncode == exit_code
    assert kafka_cluster.main(arguments) == exit_code
