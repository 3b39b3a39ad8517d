"""One client.properties file, used by Kafka's Java client and by ours against a real controller."""

import subprocess

import javaproperties
import pytest

from kafkaproto.tools.kafka import kafka_cluster
from mockcontroller.real_kafka.java import java_environment
from mockcontroller.real_kafka.main_classes import main_class
from tests.stores import STORES, use_key_store, use_trust_store

from . import secured
from .conftest import NEWEST
from .resident_tools import resident_tools

pytestmark = pytest.mark.extended

SERVER_PROPERTIES = {
    **use_key_store("server.p12"),
    **use_trust_store(),
    "listener.name.required.ssl.client.auth": "required",
    "listener.name.requested.ssl.client.auth": "requested",
    "listener.name.modern.ssl.enabled.protocols": "TLSv1.3",
}
TLS_1_2 = {"ssl.enabled.protocols": "TLSv1.2"}
CIPHER_SUITES = "TLS_EMPTY_RENEGOTIATION_INFO_SCSV,TLS_ECDH_RSA_WITH_AES_128_GCM_SHA256,TLS_AES_128_GCM_SHA256"

# The listener, the client's settings, and the exit code of both clients.
SAME_EXIT_CODE = [
    # The client must choose the key that the server trusts.
    ("REQUIRED", use_key_store("three-keys.p12"), 0),
    ("REQUIRED", use_key_store("three-keys.jks"), 0),
    ("REQUIRED", use_key_store("three-keys-legacy.p12") | TLS_1_2, 0),
    # An untrusted key fails only where a certificate is required. An expired one fails even where it is optional.
    ("REQUIRED", use_key_store("bob.p12"), 1),
    ("REQUESTED", use_key_store("bob.p12"), 0),
    ("REQUESTED", use_key_store("bob.p12") | TLS_1_2, 0),
    ("REQUESTED", use_key_store("expired.p12"), 1),
    # A trust store that also has a key, and explicit cipher suites.
    ("MODERN", use_trust_store("key-and-trust.p12"), 0),
    ("MODERN", {"ssl.cipher.suites": CIPHER_SUITES, "ssl.protocol": "TLSv1.2"}, 0),
]
# The setting that our client warns about, and the client's settings.
ONLY_JAVA_FAILS = [
    ("ssl.truststore.location", use_trust_store("alice.p12")),
    ("ssl.keystore.location", use_key_store("two-passwords.jks")),
    ("ssl.protocol", {"ssl.protocol": "TLSv1.2"}),
]
JVM_OPTIONS = [
    "-Djavax.net.ssl.trustStore=trust.p12",
    "-Djavax.net.ssl.trustStorePassword=changeit",
    "-Djavax.net.ssl.keyStore=alice.p12",
    "-Djavax.net.ssl.keyStorePassword=changeit",
]


def test_client_matches_java_or_warns_about_the_difference(
    make_real_controller, kafka_tools, tmp_path, capsys, monkeypatch
):
    listeners = dict.fromkeys(["REQUIRED", "REQUESTED", "MODERN"], "SSL")
    ports = secured.read_controller_ports(make_real_controller(listeners=listeners, properties=SERVER_PROPERTIES))
    tools = kafka_tools(NEWEST)
    java_tool = main_class("kafka-cluster", NEWEST)
    file = tmp_path / "client.properties"

    def write_config_and_build_arguments(listener, settings):
        file.write_text(javaproperties.dumps({"security.protocol": "SSL", **settings}))
        return ["cluster-id", "-C", f"127.0.0.1:{ports[listener]}", "--command-config", str(file)]

    with resident_tools(tools) as run_java:
        for listener, settings, exit_code in SAME_EXIT_CODE:
            arguments = write_config_and_build_arguments(listener, use_trust_store() | settings)
            java_exit_code, _, _ = run_java(java_tool, *arguments)
            assert java_exit_code == exit_code, settings
            assert kafka_cluster.main(arguments) == exit_code, settings
            assert f"warning: {file}" not in capsys.readouterr().err

        for name, settings in ONLY_JAVA_FAILS:
            arguments = write_config_and_build_arguments("MODERN", use_trust_store() | settings)
            java_exit_code, _, _ = run_java(java_tool, *arguments)
            assert java_exit_code == 1, name
            assert kafka_cluster.main(arguments) == 0, name
            assert capsys.readouterr().err.count(f"warning: {file}: {name}: ") == 1

    # Both clients use the JVM's trust store, and neither uses its key store.
    monkeypatch.chdir(STORES)
    monkeypatch.setenv("KAFKA_OPTS", " ".join(JVM_OPTIONS))
    for listener, exit_code in (("MODERN", 0), ("REQUIRED", 1)):
        arguments = write_config_and_build_arguments(listener, {})
        java, *command = tools.command(java_tool, *arguments)
        result = subprocess.run([java, *JVM_OPTIONS, *command], env=java_environment(), check=False)
        assert result.returncode == exit_code
        assert kafka_cluster.main(arguments) == exit_code
