"""Tests Kafka's tools, clients and brokers against a mock with TLS and SASL.

Covers L2 and N1 of docs/dev/requirements.md.
"""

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
from tests.support.certificates import Certificates
from tests.support.real_kafka.java_programs import run_java
from tests.support.releases import NEWEST

SECRET = "secret-of-alice-5b20"
USER = f"alice={SECRET}"
TLS_ERROR = "SslAuthenticationException"
CLIENT_AUTH = {"ssl.client.auth": "required"}
SSL = {"security.protocol": "SSL"}
PAST = datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC)


class JavaClient(NamedTuple):
    address: str
    settings: Mapping[str, str]


class Rejection(NamedTuple):
    """A client that cannot connect, the exception that it gets, and the reason that the mock logs."""

    client: JavaClient
    exception: str
    reason: str


def test_kafkas_tool_authenticates_with_the_generated_client_properties(
    make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools
) -> None:
    mock = make_mock_controller(tls="auto", sasl_user=USER)
    result = kafka_tools(NEWEST).cluster(
        "cluster-id", "--bootstrap-controller", mock.bootstrap, "--command-config", mock.client_properties
    )
    assert result.returncode == 0, result.stderr
    assert result.stdout.strip() == f"Cluster ID: {mock.cluster_id}", result.stderr
    assert {request.principal for request in mock.received} == {"User:alice"}


def run_java_clients(kafka_tools: GetKafkaTools, clients: list[JavaClient], tmp_path: Path) -> list[str]:
    """Run all clients in one JVM, and return each one's cluster id or exception."""
    lines = []
    for index, client in enumerate(clients):
        file = tmp_path / f"{index}.properties"
        file.write_text("".join(f"{join_key_value(*entry)}\n" for entry in client.settings.items()))
        lines.append(f"{client.address} {file}")
    return run_java(kafka_tools(NEWEST), "Admins.java", lines)


def list_warnings(caplog: pytest.LogCaptureFixture) -> list[str]:
    records = [*caplog.get_records("setup"), *caplog.records]
    return [record.getMessage() for record in records if record.levelno > logging.INFO]


def test_java_clients_connect_with_the_generated_certificates(make_mock_controller, kafka_tools, tmp_path, caplog):
    tls_mock = make_mock_controller(tls="auto")
    mutual_tls_mock = make_mock_controller(tls="auto", override="ssl.client.auth=required")
    mocks = [tls_mock, mutual_tls_mock]
    clients = [JavaClient(mock.bootstrap, read_properties(Path(mock.client_properties))) for mock in mocks]

    assert run_java_clients(kafka_tools, clients, tmp_path) == [mock.cluster_id for mock in mocks]

    principals = {request.principal for request in mutual_tls_mock.received}
    assert principals == {"User:CN=client,OU=mock-controller,O=mock-controller"}
    assert list_warnings(caplog) == []


@pytest.fixture
def authority(tmp_path):
    """The certificate authority that the mocks of `start_tls_mock` trust."""
    return Certificates(tmp_path, trustme.CA())


@pytest.fixture
def start_tls_mock(make_mock_controller, authority):
    """A function that starts a mock with the given TLS settings, and returns its address."""

    def start(settings):
        properties = {"listener.security.protocol.map": "CONTROLLER:SSL", **authority.write_trust_store(), **settings}
        return make_mock_controller(override=[f"{name}={value}" for name, value in properties.items()]).bootstrap

    return start


@pytest.fixture
def invalid_password(make_mock_controller):
    """A client that sends an invalid password to a running mock."""
    mock = make_mock_controller(tls="auto", sasl_user=USER)
    settings = {**read_properties(Path(mock.client_properties)), **build_sasl_properties("alice", "wrong", ["PLAIN"])}
    reason = "its PLAIN authentication failed: 'alice' sent an invalid password"
    return Rejection(JavaClient(mock.bootstrap, settings), exception="SaslAuthenticationException", reason=reason)


@pytest.fixture
def invalid_certificates(start_tls_mock, authority, tmp_path_factory):
    """Clients whose TLS handshake with a running mock fails. As with a real node, Java gives up immediately."""
    trust = authority.write_trust_store()
    other_trust = Certificates(tmp_path_factory.mktemp("other-authority"), trustme.CA()).write_trust_store()
    valid_key = authority.write_key_store("127.0.0.1")
    expired_key = authority.write_key_store("127.0.0.1", not_after=PAST)

    untrusted_server = JavaClient(start_tls_mock(valid_key), SSL | other_trust)
    expired_server = JavaClient(start_tls_mock(expired_key), SSL | trust)
    expired_client = JavaClient(start_tls_mock(valid_key | CLIENT_AUTH), SSL | trust | expired_key)
    anonymous_client = JavaClient(start_tls_mock(valid_key | CLIENT_AUTH), SSL | trust)
    return [
        Rejection(untrusted_server, TLS_ERROR, reason="it doesn't accept this listener's certificate"),
        Rejection(expired_server, TLS_ERROR, reason="it doesn't accept this listener's certificate"),
        Rejection(
            expired_client,
            TLS_ERROR,
            reason="certificate has expired; renew it, or its CA in the trust store if that has expired",
        ),
        Rejection(anonymous_client, TLS_ERROR, reason="it has no certificate, and this listener requires one"),
    ]


@pytest.fixture
def protocol_mismatches(make_mock_controller, start_tls_mock, authority):
    """Clients of running mocks where only one side uses TLS. Java retries until it times out."""
    short_timeouts = {"request.timeout.ms": "2000", "default.api.timeout.ms": "2000"}
    plaintext_client = JavaClient(start_tls_mock(authority.write_key_store("127.0.0.1")), short_timeouts)
    tls_client = JavaClient(make_mock_controller().bootstrap, SSL | authority.write_trust_store() | short_timeouts)
    return [
        Rejection(plaintext_client, "TimeoutException", reason="it does not use TLS, which this listener requires"),
        Rejection(
            tls_client, "TimeoutException", reason="it looks like TLS (a ClientHello), and this listener is plaintext"
        ),
    ]


def test_mock_logs_why_it_rejects_a_java_client(
    invalid_password, invalid_certificates, protocol_mismatches, kafka_tools, tmp_path, caplog
):
    rejections = [invalid_password, *invalid_certificates, *protocol_mismatches]

    results = run_java_clients(kafka_tools, [rejection.client for rejection in rejections], tmp_path)

    assert results == [rejection.exception for rejection in rejections]
    # Only recent updates of the JDK say that the certificate has expired.
    warnings = [
        warning.replace("this listener's certificate has expired", "it doesn't accept this listener's certificate")
        for warning in list_warnings(caplog)
    ]
    # Retries repeat a warning, so compare the distinct reasons in order.
    logged_reasons = dict.fromkeys(warning.partition(" closed: ")[2] for warning in warnings)
    expected_reasons = dict.fromkeys(rejection.reason for rejection in rejections)
    for logged_reason, expected_reason in zip(logged_reasons, expected_reasons, strict=True):
        assert expected_reason in logged_reason
    assert not any(SECRET in record.getMessage() for record in caplog.get_records("setup"))
    assert SECRET not in caplog.text


class SecuredBroker(JoiningNode):
    """A broker that authenticates to a secured mock with the mock's generated client properties."""

    def __init__(self, version: str, mock: MockController) -> None:
        quorum = Quorum(
            cluster_id=mock.cluster_id,
            voter_ids=frozenset({mock.node_id}),
            active=Address(mock.host, mock.port),
            listener="CONTROLLER",
            found_by=("controller.quorum.bootstrap.servers", mock.bootstrap),
        )
        super().__init__(version, "broker", quorum)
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
    """Entering the ``with`` block waits until the mock has unfenced the broker."""
    mock = make_mock_controller(tls="auto", sasl_user=USER)
    kafka_tools(NEWEST)  # Skips the test if this release cannot run.
    with SecuredBroker(NEWEST, mock):
        assert {request.principal for request in list(mock.received)} == {"User:alice"}
