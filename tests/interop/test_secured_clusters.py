"""L3: this project's clients at a real controller and a real broker, whose listeners are secured in each way."""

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

ALICE = secured.password("PLAIN", "alice", secured.ALICE)
TOKEN = {"sasl.mechanism": "OAUTHBEARER",
         "sasl.jaas.config": secured.jaas("oauthbearer.OAuthBearer", "unsecuredLoginStringClaim_sub=dave")}  # fmt: skip
WRONG = "wrong-9f60"


@pytest.fixture(scope="session")
def ports(real_cluster: RealCluster) -> Mapping[str, Mapping[str, int]]:
    """The ports of the controller (``-C``) and of the broker (``-b``), by the names of their listeners."""

    async def prepare() -> None:
        async with AdminClient(bootstrap_controllers=real_cluster.controller.bootstrap) as admin:
            await secured.add_carol(admin)

    trio.run(prepare)
    return dict(zip(("-C", "-b"), secured.ports(real_cluster.controller), strict=True))


@pytest.fixture
def cluster_id(ports: Mapping[str, Mapping[str, int]], tmp_path: Path) -> Callable[..., int]:
    """Runs ``kafka-cluster cluster-id`` with these settings. Returns its exit code."""

    def run(option: str, listener: str, settings: Settings) -> int:
        file = tmp_path / "client.properties"
        file.write_text("".join(f"{join_key_value(*entry)}\n" for entry in settings.items()))
        port = ports[option].get(listener) or ports[option][{"-C": "CONTROLLER", "-b": "PLAINTEXT"}[option]]
        return kafka_cluster.main(["cluster-id", option, f"127.0.0.1:{port}", "--command-config", str(file)])

    return run


@pytest.fixture(scope="session")
def java_stores(certificates: Certificates) -> Mapping[str, Settings]:
    """Trust stores that Java's own tool wrote, by their form."""
    authority = certificates.trust()["ssl.truststore.location"]
    found = {}
    for form in ("PKCS12", "JKS"):
        store = str(certificates.folder / f"trust.{form.lower()}")
        command = ["keytool", "-importcert", "-noprompt", "-alias", "ca", "-file", authority, "-keystore", store]
        subprocess.run([*command, "-storetype", form, "-storepass", PASSWORD], check=True, capture_output=True)
        found[form] = {"ssl.truststore.location": store, "ssl.truststore.password": PASSWORD}
    return found


@pytest.mark.parametrize("option", ["-C", "-b"])
def test_what_gets_in(
    option: str, cluster_id: Callable[..., int], certificates: Certificates, java_stores: Mapping[str, Settings],
    capsys: Capture,
) -> None:  # fmt: skip
    trust = certificates.trust()
    for listener, settings in (
        ("TLS", {"security.protocol": "SSL", **trust}),
        ("TLS", {"security.protocol": "SSL", **java_stores["PKCS12"]}),
        ("TLS", {"security.protocol": "SSL", **java_stores["JKS"]}),
        ("MUTUAL", {"security.protocol": "SSL", **trust, **certificates.key("operator")}),
        ("ELSEWHERE", {"security.protocol": "SSL", **trust, "ssl.endpoint.identification.algorithm": ""}),
        ("LOGIN", {"security.protocol": "SASL_SSL", **trust, **ALICE}),
        ("LOGIN", {"security.protocol": "SASL_SSL", **trust, **TOKEN}),
        (
            "LOGIN",
            {"security.protocol": "SASL_SSL", **trust, **secured.password("SCRAM-SHA-256", "carol", secured.CAROL)},
        ),
        (
            "OPEN_LOGIN",
            {"security.protocol": "SASL_PLAINTEXT", **secured.password("SCRAM-SHA-512", "carol", secured.CAROL)},
        ),
    ):
        assert cluster_id(option, listener, settings) == 0, (listener, capsys.readouterr())
        assert capsys.readouterr() == (f"Cluster ID: {CLUSTER_ID}\n", "")


@pytest.mark.parametrize("option", ["-C", "-b"])
def test_what_does_not_is_one_line_at_once(
    option: str, cluster_id: Callable[..., int], certificates: Certificates, java_stores: Mapping[str, Settings],
    tmp_path: Path, capsys: Capture,
) -> None:  # fmt: skip
    """Kafka's own tools take from 3 to 61 seconds for these, and some say nothing of the reason."""
    trust = certificates.trust()
    ssl = {"security.protocol": "SSL", **trust}
    sasl = {"security.protocol": "SASL_SSL", **trust}
    foreign = Certificates(tmp_path, trustme.CA())
    cases: list[tuple[str, Settings, str]] = [
        ("LOGIN", sasl | secured.password("PLAIN", "alice", WRONG), "rejected authentication with PLAIN: "),
        (
            "LOGIN",
            sasl | secured.password("SCRAM-SHA-512", "carol", WRONG),
            "rejected authentication with SCRAM-SHA-512: ",
        ),
        (
            "LOGIN",
            sasl | secured.password("SCRAM-SHA-512", "nobody", WRONG),
            "rejected authentication with SCRAM-SHA-512: ",
        ),
        ("TLS", ssl | foreign.trust(), "unable to get local issuer certificate; the trust store (ssl.truststore"),
        ("TLS", {"security.protocol": "SSL"}, "has an invalid certificate: "),
        ("EXPIRED", ssl, "has an invalid certificate: certificate has expired"),
        ("ELSEWHERE", ssl, "IP address mismatch, certificate is not valid for '127.0.0.1'"),
        ("MUTUAL", ssl, "rejected the TLS handshake: bad certificate; it requires a trusted client certificate"),
        ("MUTUAL", ssl | foreign.key("mallory"), "rejected the TLS handshake: certificate unknown; it requires"),
        ("TLS", {}, "speaks TLS; security.protocol must be SSL or SASL_SSL"),
        ("", ssl, "speaks no TLS; security.protocol must be PLAINTEXT or SASL_PLAINTEXT"),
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
    for listener, settings, text in cases:
        begin = time.monotonic()
        assert cluster_id(option, listener, settings) == 1
        out, err = capsys.readouterr()
        assert out == "", err
        assert err.count("\n") == 1, err
        assert text in err, err
        assert time.monotonic() - begin < 2, err
        assert WRONG not in err
