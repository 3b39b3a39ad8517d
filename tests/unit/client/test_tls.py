"""The client's choice of a key, and its TLS errors and warnings, against the mock."""

import ssl

import pytest
import trio

from kafkaproto.client import ClientConfig
from kafkaproto.client.connect import open_connection, open_stream
from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import AuthenticationError, NodeUnreachableError
from kafkaproto.protocol.addresses import Address
from kafkaproto.tools.runner import read_config
from mockcontroller import running
from tests.stores import use_key_store, use_trust_store


def start_mock(client_auth):
    settings = {"listener.security.protocol.map": "CONTROLLER:SSL", "ssl.client.auth": client_auth}
    settings |= use_key_store("server.p12") | use_trust_store()
    return running(override=[f"{name}={value}" for name, value in settings.items()])


def build_config(key_store, version="TLSv1.2"):
    settings = {"security.protocol": "SSL", "ssl.enabled.protocols": version}
    return ClientConfig.from_properties(settings | use_trust_store() | use_key_store(key_store))


def count_connection_attempts(mock, config, host="127.0.0.1"):
    """Connect, and return the number of TCP connections needed. ``host`` is only the name that TLS verifies."""
    port = int(mock.bootstrap.rpartition(":")[2])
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


@pytest.mark.parametrize("client_auth", ["required", "requested"])
@pytest.mark.parametrize("version", ["TLSv1.2", "TLSv1.3"])
@pytest.mark.parametrize("store", ["three-keys.p12", "three-keys.jks"])
def test_trusted_key_is_found_and_remembered(store, version, client_auth):
    config = build_config(store, version)
    with start_mock(client_auth) as mock:
        assert count_connection_attempts(mock, config) > 1
        assert count_connection_attempts(mock, config) == 1
        assert [request.principal for request in mock.received] == ["User:CN=alice"] * 2


@pytest.mark.parametrize("store", ["weak-first.p12", "two-passwords.jks"])
def test_unusable_key_is_skipped(store):
    with start_mock("required") as mock:
        assert count_connection_attempts(mock, build_config(store)) == 1
        assert mock.received[-1].principal == "User:CN=alice"


def test_untrusted_key_is_tried_before_each_anonymous_connection():
    config = build_config("bob.p12")
    with start_mock("requested") as mock:
        assert [count_connection_attempts(mock, config), count_connection_attempts(mock, config)] == [2, 2]
        assert mock.received[-1].principal == "User:ANONYMOUS"


@pytest.mark.parametrize(("store", "client_auth"), [("bob.p12", "required"), ("expired.p12", "requested")])
def test_rejected_key_is_an_error_that_names_the_key_store(store, client_auth):
    with start_mock(client_auth) as mock, pytest.raises(AuthenticationError, match=r"ssl\.keystore\.location"):
        count_connection_attempts(mock, build_config(store))


def test_network_failure_does_not_lead_to_another_key():
    attempts = []

    async def fail(address):
        attempts.append(address)
        raise ConnectionResetError

    with pytest.raises(NodeUnreachableError):
        trio.run(open_connection, fail, Address("127.0.0.1", 1), build_config("three-keys.p12"), Connection)
    assert len(attempts) == 1


def test_name_mismatch_gives_the_remedy():
    remedy = r"mismatch.*bootstrap with the name in the certificate.*--connect-to ADVERTISED=LOCAL"
    with start_mock("none") as mock:
        for host in ("localhost", "127.0.0.2"):
            with pytest.raises(AuthenticationError, match=remedy):
                count_connection_attempts(mock, build_config("alice.p12"), host)


def test_changed_verification_applies_to_every_key():
    config = build_config("three-keys.p12")
    config.tls.check_hostname = False
    with start_mock("required") as mock:
        assert count_connection_attempts(mock, config, "localhost") == 3


def test_tools_print_each_warning_once(tmp_path, capsys):
    file = tmp_path / "client.properties"
    file.write_text("security.protocol=SSL\nssl.protocol=TLSv1.2\n")
    [warning] = read_config(str(file), "tool").warnings
    assert warning.startswith("ssl.protocol: limits Java to TLS 1.2")
    assert capsys.readouterr().err == f"tool: warning: {file}: {warning}\n"


def test_custom_tls_context_has_no_warnings():
    assert ClientConfig(tls=ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)).warnings == ()
