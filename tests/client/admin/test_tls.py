"""Tests the client's TLS handshake with the mock: which key it presents, and how it reports a rejection."""

import pytest
import trio

from kafkaproto.client import ClientConfig
from kafkaproto.client.connect import open_connection, open_stream
from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import AuthenticationError, NodeUnreachableError
from kafkaproto.protocol.addresses import Address
from mockcontroller import running
from tests.support.stores import use_key_store, use_trust_store

# The key stores come from tests/support/stores/generate.sh. Of the client keys, the mock trusts only alice's.
TRUSTED_KEY = "alice.p12"
UNTRUSTED_KEY = "bob.p12"
EXPIRED_KEY = "expired.p12"
TRUSTED_KEY_LAST_OF_THREE = "three-keys.p12"
TRUSTED_KEY_NOT_FIRST_JKS = "three-keys.jks"
WEAK_KEY_AND_TRUSTED_KEY = "weak-first.p12"
UNDECRYPTABLE_KEY_AND_TRUSTED_KEY = "two-passwords.jks"


def start_mock(client_auth):
    """Run a mock whose certificate is valid only for 127.0.0.1."""
    settings = {"listener.security.protocol.map": "CONTROLLER:SSL", "ssl.client.auth": client_auth}
    settings |= use_key_store("server.p12") | use_trust_store()
    return running(override=[f"{name}={value}" for name, value in settings.items()])


def build_config(key_store, version="TLSv1.2"):
    settings = {"security.protocol": "SSL", "ssl.enabled.protocols": version}
    return ClientConfig.from_properties(settings | use_trust_store() | use_key_store(key_store))


def connect_and_count_attempts(mock, config, host="127.0.0.1"):
    """Connect, and return the number of TCP connections needed. ``host`` is only the name that TLS verifies."""
    port = Address.parse(mock.bootstrap).port
    address = Address(host, port)
    attempts = []

    async def open_counted(requested):
        attempts.append(requested)
        return await open_stream(Address("127.0.0.1", port))

    async def run():
        connection = await open_connection(
            open_counted, address, config, lambda stream: Connection(stream, address, config)
        )
        await connection.aclose()

    trio.run(run)
    return len(attempts)


@pytest.mark.extended
@pytest.mark.parametrize("client_auth", ["required", "requested"])
@pytest.mark.parametrize("version", ["TLSv1.2", "TLSv1.3"])
@pytest.mark.parametrize("store", [TRUSTED_KEY_LAST_OF_THREE, TRUSTED_KEY_NOT_FIRST_JKS])
def test_trusted_key_is_found_and_remembered(store, version, client_auth):
    config = build_config(store, version)
    with start_mock(client_auth) as mock:
        assert connect_and_count_attempts(mock, config) > 1
        assert connect_and_count_attempts(mock, config) == 1
        assert [request.principal for request in mock.received] == ["User:CN=alice"] * 2


@pytest.mark.parametrize("store", [WEAK_KEY_AND_TRUSTED_KEY, UNDECRYPTABLE_KEY_AND_TRUSTED_KEY])
def test_unusable_key_is_skipped(store):
    with start_mock(client_auth="required") as mock:
        assert connect_and_count_attempts(mock, build_config(store)) == 1
        assert mock.received[-1].principal == "User:CN=alice"


def test_untrusted_key_is_tried_before_each_anonymous_connection():
    config = build_config(UNTRUSTED_KEY)
    with start_mock(client_auth="requested") as mock:
        # Each connection takes one attempt with the key, and one without.
        assert connect_and_count_attempts(mock, config) == 2
        assert connect_and_count_attempts(mock, config) == 2
        assert mock.received[-1].principal == "User:ANONYMOUS"


@pytest.mark.parametrize(("store", "client_auth"), [(UNTRUSTED_KEY, "required"), (EXPIRED_KEY, "requested")])
def test_rejected_key_is_an_error_that_names_the_key_store(store, client_auth):
    with start_mock(client_auth) as mock, pytest.raises(AuthenticationError, match=r"ssl\.keystore\.location"):
        connect_and_count_attempts(mock, build_config(store))


def test_network_failure_does_not_lead_to_another_key():
    attempts = []

    async def fail(address):
        attempts.append(address)
        raise ConnectionResetError

    with pytest.raises(NodeUnreachableError):
        trio.run(open_connection, fail, Address("127.0.0.1", 1), build_config(TRUSTED_KEY_LAST_OF_THREE), Connection)
    assert len(attempts) == 1


def test_name_mismatch_gives_the_remedy():
    remedy = r"mismatch.*bootstrap with the name in the certificate.*--connect-to ADVERTISED=LOCAL"
    with start_mock(client_auth="none") as mock:
        for host in ("localhost", "127.0.0.2"):
            with pytest.raises(AuthenticationError, match=remedy):
                connect_and_count_attempts(mock, build_config(TRUSTED_KEY), host)


def test_disabled_host_name_verification_applies_to_every_key():
    config = build_config(TRUSTED_KEY_LAST_OF_THREE)
    config.tls.check_hostname = False
    with start_mock(client_auth="required") as mock:
        assert connect_and_count_attempts(mock, config, host="localhost") == 3
