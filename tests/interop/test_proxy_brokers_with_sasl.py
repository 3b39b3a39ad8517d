"""Tests SASL clients of a real broker that the mock proxies (``--proxy-brokers``).

docs/reference/faults.md describes the syntax of faults.
"""

import subprocess
import sys
from http import HTTPStatus

import pytest
from confluent_kafka import KafkaError, KafkaException, Producer

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running
from tests.support.mocks.control_port import control_port
from tests.support.real_kafka.proxy_clients import (
    DELIVERED,
    TIMEOUT_S,
    build_settings,
    create_topic,
    list_requests,
    produce,
)
from tests.support.releases import NEWEST

BROKER_ID = 1
"""Real brokers get the lowest free ids."""

OLD_PRODUCER = """
import sys, kafka
producer = kafka.KafkaProducer(
    bootstrap_servers=sys.argv[1], api_version=(0, 10, 0), retries=5, enable_idempotence=False,
    security_protocol="SASL_PLAINTEXT", sasl_mechanism="PLAIN", sasl_plain_username="alice", sasl_plain_password="x",
)
print(producer.send("orders", b"a").get().offset)
producer.close()
"""
"""A kafka-python program that uses the API versions of Kafka 0.10.0, and prints the offset of its record."""


@pytest.fixture(scope="module")
def mock(kafka_tools):
    """A mock with one proxied broker. Alice is a super user, and Bob has no permissions."""
    kafka_tools(NEWEST)  # Skips the test if this release cannot run.
    with running(
        real_brokers=1,
        proxy_brokers=True,
        topic="orders",
        sasl_user=["alice=wonderland", "bob=builder"],
        authorizer="standard",
        super_users="User:alice",
    ) as mock:
        yield mock


def build_sasl_settings(mock, *, user, password, mechanism="PLAIN"):
    sasl = {"sasl.username": user, "sasl.password": password, "sasl.mechanism": mechanism}
    return build_settings(mock, **{"security.protocol": "SASL_PLAINTEXT", **sasl})


@pytest.mark.parametrize("mechanism", ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"])
def test_fault_matches_the_authenticated_principal(mock, mechanism):
    fault = mock.fault("Produce principal=User:alice delay=0.01 times=always")
    settings = build_sasl_settings(mock, user="alice", password="wonderland", mechanism=mechanism)
    assert produce(settings, "orders", [b"a"]) == [DELIVERED]
    fault.remove()
    assert fault.hits == 1


def test_user_without_permission_is_denied(mock):
    with pytest.raises(KafkaException) as caught:
        create_topic(build_sasl_settings(mock, user="bob", password="builder"), "denied")
    assert caught.value.args[0].code() == KafkaError.TOPIC_AUTHORIZATION_FAILED
    assert [request.principal for request in list_requests(mock, "CreateTopics")] == ["User:bob"]


def test_invalid_password_is_rejected(mock):
    errors = []
    intruder = Producer({**build_sasl_settings(mock, user="alice", password="wrong"), "error_cb": errors.append})
    while not errors:
        intruder.poll(TIMEOUT_S)
    assert errors[0].code() == KafkaError._AUTHENTICATION


def test_an_old_client_with_raw_sasl_tokens_reaches_the_oldest_release(make_mock_controller, kafka_tools):
    kafka_tools("3.9.1")  # Skips the test if this release cannot run.
    mock = make_mock_controller(real_brokers=1, proxy_brokers=True, release="3.9", topic="orders", sasl_user="alice=x")
    # The test fails unless this fault triggers, so the proxy must find the principal in the raw tokens.
    mock.fault("Produce version=2 principal=User:alice error=NOT_LEADER_OR_FOLLOWER")
    command = [sys.executable, "-c", OLD_PRODUCER, mock.bootstrap_server]
    assert subprocess.check_output(command, text=True, timeout=TIMEOUT_S) == "0\n"
    assert {request.api_version for request in list_requests(mock, "SaslHandshake")} == {0}


def test_the_control_port_shows_proxied_requests_without_passwords(kafka_tools):
    kafka_tools(NEWEST)  # Skips the test if this release cannot run.
    with control_port() as port:
        cluster = port.start_cluster(real_brokers=1, proxy_brokers=True, topic="orders", sasl_user="alice=wonderland")
        path = f"/clusters/{cluster['id']}"
        response = port.request("POST", f"{path}/faults", {"api": "Produce", "error": "INVALID_RECORD"})
        assert response.status == HTTPStatus.CREATED
        settings = {
            "bootstrap.servers": cluster["bootstrap_server"],
            "security.protocol": "SASL_PLAINTEXT",
            "sasl.mechanism": "PLAIN",
            "sasl.username": "alice",
            "sasl.password": "wonderland",
        }
        assert produce(settings, "orders", [b"a"]) == ["INVALID_RECORD"]
        (request,) = port.request("GET", f"{path}/requests?api=Produce").body
        assert request["node"] == BROKER_ID
        assert request["principal"] == "User:alice"
        assert request["errors"] == {"INVALID_RECORD": ErrorCode.INVALID_RECORD}
        authentications = port.request("GET", f"{path}/requests?api=SaslAuthenticate").body
        assert {request["body"]["authBytes"] for request in authentications} == {"[hidden]"}
