"""Tests our clients against the TLS and SASL listeners of a real controller and a real broker (L3)."""

from __future__ import annotations

import subprocess
import time
from collections.abc import Callable, Mapping
from pathlib import Path

import pytest
import trio
import trustme
from javaproperties import join_key_value

from kafkaproto.client import AdminClient
from kafkaproto.tools.kafka import kafka_cluster
from tests.certificates import PASSWORD, Certificates

from . import secured
from .conftest import RealCluster
from .real_kafka import CLUSTER_ID

Capture = pytest.CaptureFixture[str]
Settings = dict[str, str]

ALICE = secured.build_password_settings("PLAIN", "alice", secured.ALICE_PASSWORD)
TOKEN = {
    "sasl.mechanism": "OAUTHBEARER",
    "sasl.jaas.config": secured.format_jaas_config("oauthbearer.OAuthBearer", "unsecuredLoginStringClaim_sub=dave"),
}
INVALID_PASSWORD = "wrong-9f60"
PLAINTEXT_LISTENERS = {"-C": "CONTROLLER", "-b": "PLAINTEXT"}


@pytest.fixture(scope="session")
def ports(real_cluster: RealCluster) -> Mapping[str, Mapping[str, int]]:
    """The ports of the controller (``-C``) and of the broker (``-b``), by the names of their listeners."""

    async def prepare() -> None:
        async with AdminClient(bootstrap_controllers=real_cluster.controller.bootstrap) as admin:
            await secured.add_carol(admin)

    trio.run(prepare)
    controller_ports, broker_ports = secured.read_ports(real_cluster.controller)
    return {"-C": controller_ports, "-b": broker_ports}


@pytest.fixture
def run_cluster_id(ports: Mapping[str, Mapping[str, int]], tmp_path: Path) -> Callable[..., int]:
    """Runs ``kafka-cluster cluster-id`` with these settings. Returns its exit code."""

    def run(option: str, listener: str, settings: Settings) -> int:
        file = tmp_path / "client.properties"
        file.write_text("".join(f"{join_key_value(*entry)}\n" for entry in settings.items()))
        port = ports[option][listener]
        return kafka_cluster.main(["cluster-id", option, f"127.0.0.1:{port}", "--command-config", str(file)])

    return run


@pytest.fixture(scope="session")
def java_stores(certificates: Certificates) -> Mapping[str, Settings]:
    """The settings for trust stores that ``keytool`` wrote, by store type."""
    authority = certificates.write_trust_store()["ssl.truststore.location"]
    stores = {}
    for store_type in ("PKCS12", "JKS"):
        store = str(certificates.directory / f"trust.{store_type.lower()}")
        command = ["keytool", "-importcert", "-noprompt", "-alias", "ca", "-file", authority, "-keystore", store]
        subprocess.run([*command, "-storetype", store_type, "-storepass", PASSWORD], check=True, capture_output=True)
        stores[store_type] = {"ssl.truststore.location": store, "ssl.truststore.password": PASSWORD}
    return stores


@pytest.mark.parametrize("option", ["-C", "-b"])
def test_valid_security_settings_connect(
    option: str,
    run_cluster_id: Callable[..., int],
    certificates: Certificates,
    java_stores: Mapping[str, Settings],
    capsys: Capture,
) -> None:
    trust = certificates.write_trust_store()
    for listener, settings in (
        ("TLS", {"security.protocol": "SSL", **trust}),
        ("TLS", {"security.protocol": "SSL", **java_stores["PKCS12"]}),
        ("TLS", {"security.protocol": "SSL", **java_stores["JKS"]}),
        ("MUTUAL", {"security.protocol": "SSL", **trust, **certificates.write_key_store("operator")}),
        ("ELSEWHERE", {"security.protocol": "SSL", **trust, "ssl.endpoint.identification.algorithm": ""}),
        ("LOGIN", {"security.protocol": "SASL_SSL", **trust, **ALICE}),
        ("LOGIN", {"security.protocol": "SASL_SSL", **trust, **TOKEN}),
        (
            "LOGIN",
            {
                "security.protocol": "SASL_SSL",
                **trust,
                **secured.build_password_settings("SCRAM-SHA-256", "carol", secured.CAROL_PASSWORD),
            },
        ),
        (
            "OPEN_LOGIN",
            {
                "security.protocol": "SASL_PLAINTEXT",
                **secured.build_password_settings("SCRAM-SHA-512", "carol", secured.CAROL_PASSWORD),
            },
        ),
    ):
        assert run_cluster_id(option, listener, settings) == 0, (listener, capsys.readouterr())
        assert capsys.readouterr() == (f"Cluster ID: {CLUSTER_ID}\n", "")


@pytest.mark.parametrize("option", ["-C", "-b"])
def test_invalid_security_settings_fail_quickly_with_one_line(
    option: str,
    run_cluster_id: Callable[..., int],
    certificates: Certificates,
    java_stores: Mapping[str, Settings],
    tmp_path: Path,
    capsys: Capture,
) -> None:
    """Kafka's own tools take 3 to 61 seconds for these cases, and do not always report the reason."""
    trust = certificates.write_trust_store()
    ssl = {"security.protocol": "SSL", **trust}
    sasl = {"security.protocol": "SASL_SSL", **trust}
    foreign = Certificates(tmp_path, trustme.CA())
    cases: list[tuple[str, Settings, str]] = [
        (
            "LOGIN",
            sasl | secured.build_password_settings("PLAIN", "alice", INVALID_PASSWORD),
            "rejected authentication with PLAIN: ",
        ),
        (
            "LOGIN",
            sasl | secured.build_password_settings("SCRAM-SHA-512", "carol", INVALID_PASSWORD),
            "rejected authentication with SCRAM-SHA-512: ",
        ),
        (
            "LOGIN",
            sasl | secured.build_password_settings("SCRAM-SHA-512", "nobody", INVALID_PASSWORD),
            "rejected authentication with SCRAM-SHA-512: ",
        ),
        (
            "TLS",
            ssl | foreign.write_trust_store(),
            "unable to get local issuer certificate; the trust store (ssl.truststore",
        ),
        ("TLS", {"security.protocol": "SSL"}, "has an invalid certificate: "),
        ("EXPIRED", ssl, "has an invalid certificate: certificate has expired"),
        ("ELSEWHERE", ssl, "IP address mismatch, certificate is not valid for '127.0.0.1'"),
        ("MUTUAL", ssl, "rejected the TLS handshake: bad certificate; it requires a trusted client certificate"),
        (
            "MUTUAL",
            ssl | foreign.write_key_store("mallory"),
            "rejected the TLS handshake: certificate unknown; it requires",
        ),
        ("TLS", {}, "speaks TLS; security.protocol must be SSL or SASL_SSL"),
        (PLAINTEXT_LISTENERS[option], ssl, "speaks no TLS; security.protocol must be PLAINTEXT or SASL_PLAINTEXT"),
        ("OPEN_LOGIN", sasl | ALICE, "speaks no TLS; security.protocol must be PLAINTEXT or SASL_PLAINTEXT"),
        ("TLS", sasl | ALICE, "does not use SASL; security.protocol must be PLAINTEXT or SSL"),
        (
            "LOGIN",
            ssl,
            "requires SASL authentication (PLAIN, SCRAM-SHA-512, SCRAM-SHA-256, OAUTHBEARER); security.protocol",
        ),
        (
            "OPEN_LOGIN",
            {},
            "requires SASL authentication (PLAIN, SCRAM-SHA-512, SCRAM-SHA-256, OAUTHBEARER); security.protocol must",
        ),
    ]
    for listener, settings, reason in cases:
        start = time.monotonic()
        assert run_cluster_id(option, listener, settings) == 1
        out, err = capsys.readouterr()
        assert out == "", err
        assert err.count("\n") == 1, err
        assert reason in err, err
        assert time.monotonic() - start < 2, err
        assert INVALID_PASSWORD not in err
