"""L2: Kafka's own tools and clients at a mock with TLS and logins, and what its log says of those that it refuses."""

from __future__ import annotations

import datetime
from collections.abc import Mapping
from pathlib import Path

import pytest
import trustme
from javaproperties import join_key_value

from kafkaproto.config.static import read_properties
from kafkaproto.protocol.addresses import Address
from kafkaproto.security.jaas import build_sasl_properties
from mockcontroller import MockController
from mockcontroller.real_kafka.quorum_member import JoiningNode, Quorum
from mockcontroller.testing.plugin import GetKafkaTools, MakeMockController
from tests.certificates import Certificates

from .java_programs import run_java

SECRET = "secret-of-alice-5b20"
USER = f"alice={SECRET}"
REFUSED = "SslAuthenticationException"
REQUIRED = "ssl.client.auth=required"


def test_a_real_tool_logs_in(make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools) -> None:
    """By SASL_SSL with SCRAM, and with what the mock made for that."""
    mock = make_mock_controller(tls="auto", sasl_user=USER)
    done = kafka_tools("4.4.0").cluster(
        "cluster-id", "--bootstrap-controller", mock.bootstrap, "--command-config", mock.client_properties
    )
    assert done.returncode == 0, done.stderr
    assert done.stdout.strip() == f"Cluster ID: {mock.cluster_id}", done.stderr
    assert {one.principal for one in mock.received} == {"User:alice"}


def test_who_gets_in_by_tls_and_why_others_do_not(
    make_mock_controller: MakeMockController,
    kafka_tools: GetKafkaTools,
    tmp_path: Path,
    caplog: pytest.LogCaptureFixture,
) -> None:
    """Each refusal is a line in the mock's log. As at a real node, Java hears of it at once if both sides have TLS."""
    past = datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC)
    (tmp_path / "strangers").mkdir()
    company, strangers = (Certificates(folder, trustme.CA()) for folder in (tmp_path, tmp_path / "strangers"))
    trust = company.trust()
    tls = {"security.protocol": "SSL"}
    expired = company.key("127.0.0.1", not_after=past)
    good = company.key("127.0.0.1")

    def secured(*more: str, **settings: str) -> str:
        """The address of a mock with TLS."""
        named = [f"{name}={value}" for name, value in {**trust, **settings}.items()]
        return make_mock_controller(override=["listener.security.protocol.map=CONTROLLER:SSL", *named, *more]).bootstrap

    logins = make_mock_controller(tls="auto", sasl_user=USER)
    plain = make_mock_controller().bootstrap
    wrong = {**read_properties(Path(logins.client_properties)), **build_sasl_properties("alice", "wrong", ["PLAIN"])}
    # Java goes on trying where one side speaks no TLS.
    short = {"request.timeout.ms": "2000", "default.api.timeout.ms": "2000"}
    no_ca = "it doesn't accept this listener's certificate"
    no_tls = "it does not use TLS, which this listener requires"
    cases: list[tuple[str, Mapping[str, str], str, str]] = [
        (
            logins.bootstrap,
            wrong,
            "SaslAuthenticationException",
            "its PLAIN authentication failed: 'alice' sent an invalid",
        ),
        (secured(**good), tls | strangers.trust(), REFUSED, no_ca),
        (secured(**expired), tls | trust, REFUSED, no_ca),
        (secured(REQUIRED, **good), tls | trust | expired, REFUSED, "its certificate is rejected: certificate has exp"),
        (secured(REQUIRED, **good), tls | trust, REFUSED, "it has no certificate, and this listener requires one"),
        (secured(**good), short, "TimeoutException", no_tls),
        (plain, tls | trust | short, "TimeoutException", "it looks like TLS (a ClientHello), and this listener is"),
    ]
    mocks = [make_mock_controller(tls="auto"), make_mock_controller(tls="auto", override=REQUIRED)]
    cases += [(one.bootstrap, read_properties(Path(one.client_properties)), one.cluster_id, "") for one in mocks]
    lines = []
    for number, (address, settings, _, _) in enumerate(cases):
        file = tmp_path / f"{number}.properties"
        file.write_text("".join(f"{join_key_value(*entry)}\n" for entry in settings.items()))
        lines.append(f"{address} {file}")
    assert run_java(kafka_tools("4.4.0"), "Admins.java", lines) == [answer for _, _, answer, _ in cases]
    assert {one.principal for one in mocks[1].received} == {"User:CN=client,OU=mock-controller,O=mock-controller"}
    reasons = [reason for reason in dict.fromkeys(reason for *_, reason in cases) if reason]
    said = dict.fromkeys(one.getMessage().partition(" closed: ")[2] for one in caplog.records if one.levelno > 20)
    assert [reason in line for line, reason in zip(said, reasons, strict=True)] == [True] * len(reasons), said
    assert SECRET not in caplog.text


class SecuredBroker(JoiningNode):
    """A broker that gets in at a secured mock with what this has made for clients."""

    def __init__(self, version: str, mock: MockController) -> None:
        found_by = ("controller.quorum.bootstrap.servers", mock.bootstrap)
        address = Address(mock.host, mock.port)
        super().__init__(version, "broker", Quorum(mock.cluster_id, frozenset({3000}), address, "CONTROLLER", found_by))
        self._client = read_properties(Path(mock.client_properties))

    def properties(self) -> dict[str, str]:
        mechanism = self._client["sasl.mechanism"]
        return {
            **super().properties(),
            **{name: value for name, value in self._client.items() if name.startswith("ssl.")},
            "listener.security.protocol.map": "CONTROLLER:SASL_SSL,PLAINTEXT:PLAINTEXT",
            "sasl.mechanism.controller.protocol": mechanism,
            f"listener.name.controller.{mechanism.lower()}.sasl.jaas.config": self._client["sasl.jaas.config"],
        }


def test_a_real_broker_logs_in(make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools) -> None:
    """N1 over SASL_SSL. It is ready once the mock has unfenced it."""
    mock = make_mock_controller(tls="auto", sasl_user=USER)
    kafka_tools("4.4.0")
    with SecuredBroker("4.4.0", mock):
        assert {one.principal for one in list(mock.received)} == {"User:alice"}
