"""Tests our clients against the TLS and SASL listeners of a real controller and a real broker.

The module `secured` gives both nodes these listeners:

    TLS         SSL with a valid certificate
    MUTUAL      SSL that requires a client certificate
    EXPIRED     SSL with an expired certificate
    ELSEWHERE   SSL with the certificate of another host
    LOGIN       SASL_SSL
    OPEN_LOGIN  SASL_PLAINTEXT

Alice has a password for PLAIN, and Carol for SCRAM. Covers L3 of docs/dev/requirements.md.
"""

from __future__ import annotations

import subprocess
import time
from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

import pytest
import trio
import trustme
from javaproperties import join_key_value

from kafkaproto.client import AdminClient
from kafkaproto.tools.kafka import kafka_cluster
from tests.support.certificates import PASSWORD, Certificates
from tests.support.real_kafka import secured
from tests.support.real_kafka.fixtures import RealCluster
from tests.support.real_kafka.nodes import CLUSTER_ID

Settings = dict[str, str]

ALICE = secured.build_password_settings("PLAIN", "alice", secured.ALICE_PASSWORD)
TOKEN = {
    "sasl.mechanism": "OAUTHBEARER",
    "sasl.jaas.config": secured.format_jaas_config("oauthbearer.OAuthBearer", "unsecuredLoginStringClaim_sub=dave"),
}
INVALID_PASSWORD = "wrong-9f60"
SSL = {"security.protocol": "SSL"}
SASL_SSL = {"security.protocol": "SASL_SSL"}
SASL_PLAINTEXT = {"security.protocol": "SASL_PLAINTEXT"}

NO_TLS = "speaks no TLS; security.protocol must be PLAINTEXT or SASL_PLAINTEXT"
SASL_REQUIRED = "requires SASL authentication (PLAIN, SCRAM-SHA-512, SCRAM-SHA-256, OAUTHBEARER); security.protocol"
MAX_FAILURE_S = 2
"""Kafka's own tools take 3 to 61 seconds to fail in these cases, and do not always report the reason."""


class Node(NamedTuple):
    """The settings by which a tool reaches a controller or a broker."""

    bootstrap_option: str
    ports: Mapping[str, int]
    plaintext_listener: str


class ClusterIdTool:
    """Runs our ``kafka-cluster cluster-id`` against the listeners of one node."""

    def __init__(self, node: Node, directory: Path, capsys: pytest.CaptureFixture[str]) -> None:
        self._node = node
        self._config = directory / "client.properties"
        self._capsys = capsys

    def _run(self, listener: str, settings: Settings) -> int:
        self._config.write_text("".join(f"{join_key_value(*entry)}\n" for entry in settings.items()))
        connection = (self._node.bootstrap_option, f"127.0.0.1:{self._node.ports[listener]}")
        return kafka_cluster.main(["cluster-id", *connection, "--command-config", str(self._config)])

    def assert_connects(self, listener: str, settings: Settings) -> None:
        exit_code = self._run(listener, settings)
        stdout, stderr = self._capsys.readouterr()
        assert stderr == ""
        assert exit_code == 0
        assert stdout == f"Cluster ID: {CLUSTER_ID}\n"

    def assert_fails(self, listener: str, settings: Settings, *, reason: str) -> None:
        """Assert that the tool fails quickly, with one line that gives the reason and no password."""
        start = time.monotonic()
        assert self._run(listener, settings) == 1
        stdout, stderr = self._capsys.readouterr()
        assert time.monotonic() - start < MAX_FAILURE_S, stderr
        assert stdout == ""
        assert stderr.count("\n") == 1
        assert reason in stderr
        assert INVALID_PASSWORD not in stderr


@pytest.fixture(scope="session")
def cluster_with_carol(real_cluster: RealCluster) -> RealCluster:
    """Add Carol's SCRAM credentials to the shared cluster."""

    async def add_carol() -> None:
        async with AdminClient(bootstrap_controllers=real_cluster.controller.bootstrap) as admin:
            await secured.add_carol(admin)

    trio.run(add_carol)
    return real_cluster


@pytest.fixture(scope="module", params=["controller", "broker"])
def node(request, cluster_with_carol):
    controller_ports, broker_ports = secured.read_ports(cluster_with_carol.controller)
    nodes = {
        "controller": Node(bootstrap_option="-C", ports=controller_ports, plaintext_listener="CONTROLLER"),
        "broker": Node(bootstrap_option="-b", ports=broker_ports, plaintext_listener="PLAINTEXT"),
    }
    return nodes[request.param]


@pytest.fixture
def tool(node, tmp_path, capsys):
    return ClusterIdTool(node, tmp_path, capsys)


@pytest.fixture(scope="session")
def trust(certificates):
    """The settings for a PEM trust store with the authority that signed the nodes' certificates."""
    return certificates.write_trust_store()


@pytest.fixture(scope="session")
def java_stores(certificates, trust):
    """The settings for trust stores that ``keytool`` wrote, by store type."""
    authority = trust["ssl.truststore.location"]
    stores = {}
    for store_type in ("PKCS12", "JKS"):
        store = str(certificates.directory / f"trust.{store_type.lower()}")
        command = ["keytool", "-importcert", "-noprompt", "-alias", "ca", "-file", authority, "-keystore", store]
        subprocess.run([*command, "-storetype", store_type, "-storepass", PASSWORD], check=True, capture_output=True)
        stores[store_type] = {"ssl.truststore.location": store, "ssl.truststore.password": PASSWORD}
    return stores


def test_client_connects_with_a_pem_trust_store(tool, trust):
    tool.assert_connects("TLS", SSL | trust)


@pytest.mark.parametrize("store_type", ["PKCS12", "JKS"])
def test_client_connects_with_a_java_trust_store(tool, java_stores, store_type):
    tool.assert_connects("TLS", SSL | java_stores[store_type])


def test_client_connects_with_a_client_certificate(tool, trust, certificates):
    tool.assert_connects("MUTUAL", SSL | trust | certificates.write_key_store("operator"))


def test_client_without_host_name_verification_accepts_the_certificate_of_another_host(tool, trust):
    tool.assert_connects("ELSEWHERE", SSL | trust | {"ssl.endpoint.identification.algorithm": ""})


@pytest.mark.parametrize(
    "credentials",
    [
        pytest.param(ALICE, id="PLAIN"),
        pytest.param(TOKEN, id="OAUTHBEARER"),
        pytest.param(secured.build_password_settings("SCRAM-SHA-256", "carol", secured.CAROL_PASSWORD), id="SCRAM"),
    ],
)
def test_client_authenticates_over_tls(tool, trust, credentials):
    tool.assert_connects("LOGIN", SASL_SSL | trust | credentials)


def test_client_authenticates_without_tls(tool):
    credentials = secured.build_password_settings("SCRAM-SHA-512", "carol", secured.CAROL_PASSWORD)
    tool.assert_connects("OPEN_LOGIN", SASL_PLAINTEXT | credentials)


@pytest.mark.parametrize(
    ("mechanism", "user"),
    [
        pytest.param("PLAIN", "alice", id="invalid PLAIN password"),
        pytest.param("SCRAM-SHA-512", "carol", id="invalid SCRAM password"),
        pytest.param("SCRAM-SHA-512", "nobody", id="unknown user"),
    ],
)
def test_invalid_credentials_are_reported(tool, trust, mechanism, user):
    credentials = secured.build_password_settings(mechanism, user, INVALID_PASSWORD)
    tool.assert_fails("LOGIN", SASL_SSL | trust | credentials, reason=f"rejected authentication with {mechanism}: ")


def test_trust_store_of_another_authority_is_reported(tool, tmp_path):
    other_trust = Certificates(tmp_path, trustme.CA()).write_trust_store()
    reason = "unable to get local issuer certificate; the trust store (ssl.truststore"
    tool.assert_fails("TLS", SSL | other_trust, reason=reason)


def test_client_without_a_trust_store_rejects_the_certificate(tool):
    tool.assert_fails("TLS", SSL, reason="has an invalid certificate: ")


def test_expired_certificate_is_reported(tool, trust):
    tool.assert_fails("EXPIRED", SSL | trust, reason="has an invalid certificate: certificate has expired")


def test_certificate_of_another_host_is_reported(tool, trust):
    tool.assert_fails("ELSEWHERE", SSL | trust, reason="IP address mismatch, certificate is not valid for '127.0.0.1'")


def test_missing_client_certificate_is_reported(tool, trust):
    # The name of the alert depends on the update of the JDK.
    reason = "; it requires a trusted client certificate"
    tool.assert_fails("MUTUAL", SSL | trust, reason=reason)


def test_untrusted_client_certificate_is_reported(tool, trust, tmp_path):
    key_store = Certificates(tmp_path, trustme.CA()).write_key_store("mallory")
    reason = "rejected the TLS handshake: certificate unknown; it requires"
    tool.assert_fails("MUTUAL", SSL | trust | key_store, reason=reason)


def test_plaintext_client_reports_a_tls_listener(tool):
    tool.assert_fails("TLS", settings={}, reason="speaks TLS; security.protocol must be SSL or SASL_SSL")


def test_plaintext_client_reports_a_sasl_listener(tool):
    tool.assert_fails("OPEN_LOGIN", settings={}, reason=f"{SASL_REQUIRED} must")


def test_tls_client_reports_a_plaintext_listener(tool, node, trust):
    tool.assert_fails(node.plaintext_listener, SSL | trust, reason=NO_TLS)


def test_tls_client_reports_a_sasl_listener(tool, trust):
    tool.assert_fails("LOGIN", SSL | trust, reason=SASL_REQUIRED)


def test_sasl_ssl_client_reports_a_listener_without_tls(tool, trust):
    tool.assert_fails("OPEN_LOGIN", SASL_SSL | trust | ALICE, reason=NO_TLS)


def test_sasl_ssl_client_reports_a_listener_without_sasl(tool, trust):
    reason = "does not use SASL; security.protocol must be PLAINTEXT or SSL"
    tool.assert_fails("TLS", SASL_SSL | trust | ALICE, reason=reason)
