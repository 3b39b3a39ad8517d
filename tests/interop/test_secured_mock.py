"""Tests Kafka's tools, clients and brokers against a mock with TLS and SASL (L2)."""

from __future__ import annotations

import datetime
import logging
from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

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
TLS_ERROR = "SslAuthenticationException"
CLIENT_AUTH = "ssl.client.auth=required"


class ClientCase(NamedTuple):
    """A Java client, its exception or the cluster id that it reads, and the reason that the mock logs."""

    address: str
    settings: Mapping[str, str]
    java_result: str
    logged_reason: str = ""


def test_kafkas_tool_authenticates_with_the_generated_client_properties(
    make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools
) -> None:
    mock = make_mock_controller(tls="auto", sasl_user=USER)
    result = kafka_tools("4.4.0").cluster(
        "cluster-id", "--bootstrap-controller", mock.bootstrap, "--command-config", mock.client_properties
    )
    assert result.returncode == 0, result.stderr
    assert result.stdout.strip() == f"Cluster ID: {mock.cluster_id}", result.stderr
    assert {request.principal for request in mock.received} == {"User:alice"}


def build_rejected_cases(make_mock_controller: MakeMockController, tmp_path: Path) -> list[ClientCase]:
    """Start a mock for each client with an invalid password, certificate or security protocol."""
    past = datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC)
    (tmp_path / "strangers").mkdir()
    company = Certificates(tmp_path, trustme.CA())
    strangers = Certificates(tmp_path / "strangers", trustme.CA())
    trust = company.write_trust_store()
    tls = {"security.protocol": "SSL"}
    expired_key = company.write_key_store("127.0.0.1", not_after=past)
    valid_key = company.write_key_store("127.0.0.1")

    def start_tls_mock(*extra_overrides: str, **settings: str) -> str:
        """Start a mock with TLS, and return its address."""
        overrides = [f"{name}={value}" for name, value in {**trust, **settings}.items()]
        return make_mock_controller(
            override=["listener.security.protocol.map=CONTROLLER:SSL", *overrides, *extra_overrides]
        ).bootstrap

    sasl_mock = make_mock_controller(tls="auto", sasl_user=USER)
    plaintext_address = make_mock_controller().bootstrap
    invalid_password = {
        **read_properties(Path(sasl_mock.client_properties)),
        **build_sasl_properties("alice", "wrong", ["PLAIN"]),
    }
    # Java keeps retrying if only one side uses TLS.
    short_timeouts = {"request.timeout.ms": "2000", "default.api.timeout.ms": "2000"}
    untrusted_reason = "it doesn't accept this listener's certificate"
    no_tls_reason = "it does not use TLS, which this listener requires"
    return [
        ClientCase(
            sasl_mock.bootstrap,
            invalid_password,
            "SaslAuthenticationException",
            "its PLAIN authentication failed: 'alice' sent an invalid",
        ),
        ClientCase(start_tls_mock(**valid_key), tls | strangers.write_trust_store(), TLS_ERROR, untrusted_reason),
        ClientCase(start_tls_mock(**expired_key), tls | trust, TLS_ERROR, untrusted_reason),
        ClientCase(
            start_tls_mock(CLIENT_AUTH, **valid_key),
            tls | trust | expired_key,
            TLS_ERROR,
            "its certificate is rejected: certificate has exp",
        ),
        ClientCase(
            start_tls_mock(CLIENT_AUTH, **valid_key),
            tls | trust,
            TLS_ERROR,
            "it has no certificate, and this listener requires one",
        ),
        ClientCase(start_tls_mock(**valid_key), short_timeouts, "TimeoutException", no_tls_reason),
        ClientCase(
            plaintext_address,
            tls | trust | short_timeouts,
            "TimeoutException",
            "it looks like TLS (a ClientHello), and this listener is",
        ),
    ]


def run_java_clients(kafka_tools: GetKafkaTools, cases: list[ClientCase], tmp_path: Path) -> list[str]:
    """Run all clients in one JVM, and return each one's cluster id or exception."""
    lines = []
    for index, case in enumerate(cases):
        file = tmp_path / f"{index}.properties"
        file.write_text("".join(f"{join_key_value(*entry)}\n" for entry in case.settings.items()))
        lines.append(f"{case.address} {file}")
    return run_java(kafka_tools("4.4.0"), "Admins.java", lines)


def test_mock_accepts_valid_java_clients_and_logs_why_it_rejects_others(
    make_mock_controller: MakeMockController,
    kafka_tools: GetKafkaTools,
    tmp_path: Path,
    caplog: pytest.LogCaptureFixture,
) -> None:
    """As with a real node, Java fails immediately if both sides use TLS."""
    cases = build_rejected_cases(make_mock_controller, tmp_path)
    tls_mock = make_mock_controller(tls="auto")
    mutual_tls_mock = make_mock_controller(tls="auto", override=CLIENT_AUTH)
    for mock in (tls_mock, mutual_tls_mock):
        settings = read_properties(Path(mock.client_properties))
        cases.append(ClientCase(mock.bootstrap, settings, java_result=mock.cluster_id))

    results = run_java_clients(kafka_tools, cases, tmp_path)

    assert results == [case.java_result for case in cases]
    principals = {request.principal for request in mutual_tls_mock.received}
    assert principals == {"User:CN=client,OU=mock-controller,O=mock-controller"}
    # Retries repeat a warning, so compare the distinct reasons in order.
    warnings = [record.getMessage() for record in caplog.records if record.levelno > logging.INFO]
    logged_reasons = dict.fromkeys(warning.partition(" closed: ")[2] for warning in warnings)
    expected_reasons = dict.fromkeys(case.logged_reason for case in cases if case.logged_reason)
    for logged_reason, expected_reason in zip(logged_reasons, expected_reasons, strict=True):
        assert expected_reason in logged_reason
    assert SECRET not in caplog.text


class SecuredBroker(JoiningNode):
    """A broker that authenticates to a secured mock with the mock's generated client properties."""

    def __init__(self, version: str, mock: MockController) -> None:
        quorum_property = ("controller.quorum.bootstrap.servers", mock.bootstrap)
        address = Address(mock.host, mock.port)
        super().__init__(
            version, "broker", Quorum(mock.cluster_id, frozenset({3000}), address, "CONTROLLER", quorum_property)
        )
        self._client_properties = read_properties(Path(mock.client_properties))

    def properties(self) -> dict[str, str]:
        mechanism = self._client_properties["sasl.mechanism"]
        jaas_config = self._client_properties["sasl.jaas.config"]
        return {
            **super().properties(),
            **{name: value for name, value in self._client_properties.items() if name.startswith("ssl.")},
            "listener.security.protocol.map": "CONTROLLER:SASL_SSL,PLAINTEXT:PLAINTEXT",
            "sasl.mechanism.controller.protocol": mechanism,
            f"listener.name.controller.{mechanism.lower()}.sasl.jaas.config": jaas_config,
        }


def test_real_broker_authenticates_to_the_mock(
    make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools
) -> None:
    """N1 over SASL_SSL. It is ready once the mock has unfenced it."""
    mock = make_mock_controller(tls="auto", sasl_user=USER)
    kafka_tools("4.4.0")
    with SecuredBroker("4.4.0", mock):
        assert {request.principal for request in list(mock.received)} == {"User:alice"}
