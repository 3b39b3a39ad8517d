"""Tests how clients authenticate under a mock's security options, and which principals they get.

Covers L2 and L4 of docs/dev/requirements.md.
"""

from __future__ import annotations

import datetime
import hashlib
import stat
import time
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from pathlib import Path

import pytest
import trio
import trio.testing
import trustme

from kafkaproto.client import Address, AdminClient, AdminError, AuthenticationError, ClientConfig, ClientError
from kafkaproto.config.static import read_properties
from kafkaproto.messages import AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse
from kafkaproto.messages.alter_user_scram_credentials_request import ScramCredentialUpsertion
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.security.jaas import build_sasl_properties
from mockcontroller import AsyncMockController, arunning
from mockcontroller.embedded.start import arunning_cluster
from mockcontroller.node.peer_client import probe_api_versions
from mockcontroller.node.plan import Plan
from tests.support.certificates import Certificates

SECRET = "secret-of-alice-0d51"
USER = f"alice={SECRET}"
PROBE_TIMEOUT_S = 5
SCRAM_SHA_256 = 1  # The mechanism's id in AlterUserScramCredentials.


def get_file_mode(path: str | Path) -> int:
    return stat.S_IMODE(Path(path).stat().st_mode)


@asynccontextmanager
async def open_client(
    mock: AsyncMockController, settings: Mapping[str, str], host: str = "127.0.0.1"
) -> AsyncIterator[AdminClient]:
    """Open a client that connects to the mock, but verifies its certificate against ``host``."""

    async def connect(_: Address) -> trio.SocketStream:
        return await trio.open_tcp_stream("127.0.0.1", mock.port)

    config = ClientConfig.from_properties({"retries": "0", "security.protocol": "SSL", **settings})
    address = str(Address(host, mock.port))
    async with AdminClient(bootstrap_controllers=address, config=config, connect=connect) as client:
        yield client


async def authenticate(mock: AsyncMockController, settings: Mapping[str, str], host: str = "127.0.0.1") -> str:
    """Send a request with these client settings, and return the principal that the mock saw."""
    mock.clear()
    async with open_client(mock, settings, host) as client:
        await client.describe_cluster()
    (principal,) = {request.principal for request in mock.received}
    return principal


def build_credentials(mechanism: str, password: str = SECRET) -> dict[str, str]:
    """Build alice's SASL settings."""
    return build_sasl_properties("alice", password, [mechanism])


async def test_generated_certificate_covers_loopback_and_the_advertised_host() -> None:
    async with arunning(tls="auto", broker_listen="127.0.0.1:0", advertise="kafka.example:0") as mock:
        ca = {"ssl.truststore.location": mock.ca_file}
        for host in ("127.0.0.1", "localhost", "::1", "kafka.example"):
            assert await authenticate(mock, ca, host) == "User:ANONYMOUS"
        with pytest.raises(AuthenticationError, match="Hostname mismatch"):
            await authenticate(mock, ca, "other.example")


async def test_generated_client_properties_are_sufficient_to_connect() -> None:
    async with arunning(tls="auto", broker_listen="127.0.0.1:0", advertise="kafka.example:0") as mock:
        assert await authenticate(mock, read_properties(Path(mock.client_properties))) == "User:ANONYMOUS"


async def test_generated_files_are_private_and_temporary() -> None:
    async with arunning(tls="auto") as mock:
        assert get_file_mode(mock.client_properties) == 0o600
        directory = Path(mock.ca_file).parent
    assert directory not in directory.parent.iterdir()


async def test_client_certificate_is_generated_if_required() -> None:
    async with arunning(tls="auto", override="ssl.client.auth=required") as mock:
        settings = read_properties(Path(mock.client_properties))
        assert await authenticate(mock, settings) == "User:CN=client,OU=mock-controller,O=mock-controller"


async def test_tls_dir_keeps_the_authority_for_later_mocks(tmp_path: Path) -> None:
    directory = tmp_path / "new" / "directory"
    async with arunning(tls="auto", tls_dir=directory, sasl_user=USER) as mock:
        assert Path(mock.ca_file) == directory / "ca.pem"
        earlier_settings = read_properties(Path(mock.client_properties))
    async with arunning(tls="auto", tls_dir=directory, sasl_user=USER, advertise="later.example:0") as mock:
        assert await authenticate(mock, earlier_settings, "later.example") == "User:alice"
    modes = {file.name: get_file_mode(file) for file in directory.iterdir()}
    assert modes == {"authority.pem": 0o600, "ca.pem": 0o644, "client.properties": 0o600}


async def test_own_pkcs12_stores_work_with_principal_mapping(tmp_path: Path) -> None:
    certificates = Certificates(tmp_path, trustme.CA())
    settings = {
        **certificates.write_key_store("127.0.0.1"),
        **certificates.write_trust_store(),
        "listener.security.protocol.map": "CONTROLLER:SSL",
        "ssl.client.auth": "requested",
        "ssl.principal.mapping.rules": "RULE:^.*OU=Testing cert .*$/operator/",
    }
    async with arunning(override=[f"{name}={value}" for name, value in settings.items()]) as mock:
        trust_store = certificates.write_trust_store()
        key_store = certificates.write_key_store("client")
        assert await authenticate(mock, trust_store | key_store) == "User:operator"
        assert await authenticate(mock, trust_store) == "User:ANONYMOUS"


async def test_every_node_requires_credentials() -> None:
    async with arunning_cluster(nodes="3000=4.4,3001=4.4", tls="auto", sasl_user=[USER]) as cluster:
        settings = read_properties(Path(cluster.client_properties))
        for node in cluster.nodes.values():
            assert await authenticate(node, settings) == "User:alice"
            with pytest.raises(AuthenticationError):
                await authenticate(node, settings | build_credentials("PLAIN", "wrong"))


async def test_credentials_survive_a_reset() -> None:
    async with arunning_cluster(nodes="3000=4.4,3001=4.4", tls="auto", sasl_user=[USER]) as cluster:
        settings = read_properties(Path(cluster.client_properties))
        await cluster.reset()
        assert await authenticate(cluster.active, settings) == "User:alice"


async def check_peer_authentication(caplog: pytest.LogCaptureFixture, **options: object) -> None:
    """Check that a leader can probe a new voter with the same options, but not with an invalid password."""
    peer_settings = Plan.of(options).security.to_others
    async with arunning(**options) as mock:
        response = await probe_api_versions(peer_settings, "127.0.0.1", mock.port, PROBE_TIMEOUT_S)
        assert response is not None
        assert response.api_keys

        invalid_settings = {**peer_settings, **build_credentials("PLAIN", "wrong")}
        assert await probe_api_versions(invalid_settings, "127.0.0.1", mock.port, PROBE_TIMEOUT_S) is None
        assert "a request to a quorum member failed: " in caplog.text


async def test_nodes_authenticate_to_each_other_with_generated_settings(tmp_path, caplog) -> None:
    await check_peer_authentication(caplog, tls="auto", tls_dir=tmp_path, sasl_user=USER)


async def test_nodes_authenticate_to_each_other_with_a_jaas_config(caplog) -> None:
    module = "org.apache.kafka.common.security.plain.PlainLoginModule"
    settings = {
        "listener.security.protocol.map": "CONTROLLER:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "PLAIN",
        "sasl.mechanism.controller.protocol": "PLAIN",
        "listener.name.controller.plain.sasl.jaas.config": f'{module} required username="n" password="p" user_n="p";',
    }
    await check_peer_authentication(caplog, override=[f"{name}={value}" for name, value in settings.items()])


async def test_committed_scram_credential_overrides_the_option() -> None:
    protocol = {"security.protocol": "SASL_PLAINTEXT"}
    async with arunning(sasl_user=USER, authorizer="standard", super_users="User:alice") as mock:
        old = protocol | build_credentials("SCRAM-SHA-256")
        new = protocol | build_credentials("SCRAM-SHA-256", "changed")
        async with open_client(mock, old) as client:
            salt = b"salt" * 4
            salted = hashlib.pbkdf2_hmac("sha256", b"changed", salt, iterations=4096)
            entry = ScramCredentialUpsertion(
                name="alice", mechanism=SCRAM_SHA_256, iterations=4096, salt=salt, salted_password=salted
            )
            request = AlterUserScramCredentialsRequest(upsertions=[entry])
            response = await client.request(request, AlterUserScramCredentialsResponse)
            assert [result.error_code for result in response.results] == [ErrorCode.NONE]
        assert await authenticate(mock, new) == "User:alice"
        with pytest.raises(AuthenticationError):
            await authenticate(mock, old)


async def test_authorizer_sees_the_authenticated_principal() -> None:
    protocol = {"security.protocol": "SASL_PLAINTEXT"}
    async with arunning(sasl_user=[USER, "bob=b"], authorizer="standard", super_users="User:alice") as mock:
        assert await authenticate(mock, protocol | build_credentials("PLAIN")) == "User:alice"
        with pytest.raises(AdminError, match="CLUSTER_AUTHORIZATION_FAILED"):
            await authenticate(mock, protocol | build_sasl_properties("bob", "b", ["PLAIN"]))


async def check_rejection_is_logged(caplog, *, options, client_settings, reason) -> None:
    """Check that a mock with these options rejects the client, and logs the reason within two seconds."""
    async with arunning(**options) as mock:
        start = time.time()
        with pytest.raises(ClientError):
            await authenticate(mock, client_settings)
        await trio.testing.wait_all_tasks_blocked(0.01)
    records = [record for record in caplog.records if record.name == "mockcontroller.server"]
    assert records[0].created - start < 2
    # After some rejections the client connects again, to detect the listener's protocol.
    assert all(record.getMessage().endswith(reason) for record in records), caplog.text


@pytest.mark.parametrize(
    ("options", "client_settings", "reason"),
    [
        pytest.param(
            {"sasl_user": USER},
            {"security.protocol": "SASL_PLAINTEXT", **build_credentials("PLAIN", "wrong")},
            "its PLAIN authentication failed: 'alice' sent an invalid password",
            id="invalid password",
        ),
        pytest.param(
            {"tls": "auto"},
            {},
            "the TLS handshake; it may not trust this listener's certificate",
            id="untrusted listener",
        ),
        pytest.param(
            {"tls": "auto"},
            {"security.protocol": "PLAINTEXT"},
            "it does not use TLS, which this listener requires",
            id="plaintext client",
        ),
        pytest.param(
            {}, {}, "it looks like TLS (a ClientHello), and this listener is plaintext", id="plaintext listener"
        ),
    ],
)
async def test_rejected_connection_is_logged_promptly(options, client_settings, reason, caplog) -> None:
    await check_rejection_is_logged(caplog, options=options, client_settings=client_settings, reason=reason)


async def test_expired_client_certificate_is_logged_promptly(tmp_path, caplog) -> None:
    certificates = Certificates(tmp_path, trustme.CA())
    expired = certificates.write_key_store("client", not_after=datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC))
    server = {
        **certificates.write_key_store("127.0.0.1"),
        **certificates.write_trust_store(),
        "ssl.client.auth": "required",
    }
    tls = ["listener.security.protocol.map=CONTROLLER:SSL", *(f"{name}={value}" for name, value in server.items())]
    await check_rejection_is_logged(
        caplog,
        options={"override": tls},
        client_settings=certificates.write_trust_store() | expired,
        reason="certificate has expired; renew it, or its CA in the trust store if that has expired",
    )
