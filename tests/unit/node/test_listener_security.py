"""L2, L4: how clients get in at a mock by its options, and who they are then."""

from __future__ import annotations

import datetime
import hashlib
import re
import stat
import time
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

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
from tests.certificates import Certificates

SECRET = "secret-of-alice-0d51"
USER = f"alice={SECRET}"


def mode_of(path: str | Path) -> int:
    """Who may read and write the file."""
    return stat.S_IMODE(Path(path).stat().st_mode)


@asynccontextmanager
async def client_of(
    mock: AsyncMockController, settings: Mapping[str, str], host: str = "127.0.0.1"
) -> AsyncIterator[AdminClient]:
    """A client that knows the mock by the name of that host."""

    async def connect(_: Address) -> trio.SocketStream:
        return await trio.open_tcp_stream("127.0.0.1", mock.port)

    config = ClientConfig.from_properties({"retries": "0", "security.protocol": "SSL", **settings})
    address = str(Address(host, mock.port))
    async with AdminClient(bootstrap_controllers=address, config=config, connect=connect) as client:
        yield client


async def principal_of(mock: AsyncMockController, settings: Mapping[str, str], host: str = "127.0.0.1") -> str:
    """Who such a client is for the mock."""
    mock.clear()
    async with client_of(mock, settings, host) as client:
        await client.describe_cluster()
    (found,) = {one.principal for one in mock.received}
    return found


def password(mechanism: str, text: str = SECRET) -> dict[str, str]:
    """The settings by which alice logs in."""
    return build_sasl_properties("alice", text, [mechanism])


async def test_a_certificate_made_on_the_spot() -> None:
    async with arunning(tls="auto", broker_listen="127.0.0.1:0", advertise="kafka.example:0") as mock:
        ca = {"ssl.truststore.location": mock.ca_file}
        for host in ("127.0.0.1", "localhost", "::1", "kafka.example"):
            assert await principal_of(mock, ca, host) == "User:ANONYMOUS"
        assert await principal_of(mock, read_properties(Path(mock.client_properties))) == "User:ANONYMOUS"
        with pytest.raises(AuthenticationError, match="Hostname mismatch"):
            await principal_of(mock, ca, "other.example")
        assert mode_of(mock.client_properties) == 0o600
        folder = Path(mock.ca_file).parent
    assert folder not in folder.parent.iterdir()


async def test_client_certificates_made_on_the_spot() -> None:
    async with arunning(tls="auto", override="ssl.client.auth=required") as mock:
        settings = read_properties(Path(mock.client_properties))
        assert await principal_of(mock, settings) == "User:CN=client,OU=mock-controller,O=mock-controller"


async def test_files_that_are_kept(tmp_path: Path) -> None:
    """Clients trust later mocks with the same folder as well."""
    folder = tmp_path / "new" / "folder"
    async with arunning(tls="auto", tls_dir=folder, sasl_user=USER) as mock:
        assert Path(mock.ca_file) == folder / "ca.pem"
        before = read_properties(Path(mock.client_properties))
    async with arunning(tls="auto", tls_dir=folder, sasl_user=USER, advertise="later.example:0") as mock:
        assert await principal_of(mock, before, "later.example") == "User:alice"
    modes = {one.name: mode_of(one) for one in folder.iterdir()}
    assert modes == {"authority.pem": 0o600, "ca.pem": 0o644, "client.properties": 0o600}


async def test_certificates_of_a_company(tmp_path: Path) -> None:
    """PKCS12, client certificates, and rules for the names in them."""
    certificates = Certificates(tmp_path, trustme.CA())
    settings = {
        **certificates.key("127.0.0.1"),
        **certificates.trust(),
        "listener.security.protocol.map": "CONTROLLER:SSL",
        "ssl.client.auth": "requested",
        "ssl.principal.mapping.rules": "RULE:^.*OU=Testing cert .*$/operator/",
    }
    async with arunning(override=[f"{name}={value}" for name, value in settings.items()]) as mock:
        assert await principal_of(mock, certificates.trust() | certificates.key("client")) == "User:operator"
        assert await principal_of(mock, certificates.trust()) == "User:ANONYMOUS"


async def test_each_node_of_a_cluster_wants_a_login() -> None:
    async with arunning_cluster(nodes="3000=4.4,3001=4.4", tls="auto", sasl_user=[USER]) as cluster:
        settings = read_properties(Path(cluster.client_properties))
        for node in cluster.nodes.values():
            assert await principal_of(node, settings) == "User:alice"
            with pytest.raises(AuthenticationError):
                await principal_of(node, settings | password("PLAIN", "wrong"))
        await cluster.reset()
        assert await principal_of(cluster.active, settings) == "User:alice"


async def test_nodes_get_in_at_one_another(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    """A controller that is to become a voter is asked first, and it has the same security as the one that asks."""
    module = "org.apache.kafka.common.security.plain.PlainLoginModule"
    settings = {
        "listener.security.protocol.map": "CONTROLLER:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "PLAIN",
        "sasl.mechanism.controller.protocol": "PLAIN",
        "listener.name.controller.plain.sasl.jaas.config": f'{module} required username="n" password="p" user_n="p";',
    }
    cases: list[dict[str, Any]] = [
        {"override": [f"{name}={value}" for name, value in settings.items()]},
        {"tls": "auto", "tls_dir": tmp_path, "sasl_user": USER},
    ]
    for options in cases:
        other = Plan.of(options).security.to_others
        async with arunning(**options) as mock:
            answer = await probe_api_versions(other, "127.0.0.1", mock.port, 5)
            assert answer is not None
            assert answer.api_keys
            assert await probe_api_versions({**other, **password("PLAIN", "wrong")}, "127.0.0.1", mock.port, 5) is None
            assert "a request to a quorum member failed: " in caplog.text


async def test_passwords_in_the_log_count_from_their_commit_on() -> None:
    """As at a real controller. They go before those of options, since clients can change them."""
    protocol = {"security.protocol": "SASL_PLAINTEXT"}
    async with arunning(sasl_user=USER, authorizer="standard", super_users="User:alice") as mock:
        old, new = (protocol | password("SCRAM-SHA-256", text) for text in (SECRET, "changed"))
        async with client_of(mock, old) as client:
            salt, salted = b"salt" * 4, hashlib.pbkdf2_hmac("sha256", b"changed", b"salt" * 4, 4096)
            entry = ScramCredentialUpsertion(
                name="alice", mechanism=1, iterations=4096, salt=salt, salted_password=salted
            )
            request = AlterUserScramCredentialsRequest(upsertions=[entry])
            answer = await client.request(request, AlterUserScramCredentialsResponse)
            assert [one.error_code for one in answer.results] == [ErrorCode.NONE]
        assert await principal_of(mock, new) == "User:alice"
        with pytest.raises(AuthenticationError):
            await principal_of(mock, old)


async def test_super_users_and_acls_see_who_logged_in() -> None:
    protocol = {"security.protocol": "SASL_PLAINTEXT"}
    async with arunning(sasl_user=[USER, "bob=b"], authorizer="standard", super_users="User:alice") as mock:
        assert await principal_of(mock, protocol | password("PLAIN")) == "User:alice"
        with pytest.raises(AdminError, match="CLUSTER_AUTHORIZATION_FAILED"):
            await principal_of(mock, protocol | build_sasl_properties("bob", "b", ["PLAIN"]))


async def test_a_refusal_is_a_line_in_the_log_at_once(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    company = Certificates(tmp_path, trustme.CA())
    expired = company.key("client", not_after=datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC))
    server = {**company.key("127.0.0.1"), **company.trust(), "ssl.client.auth": "required"}
    tls = ["listener.security.protocol.map=CONTROLLER:SSL", *(f"{name}={value}" for name, value in server.items())]
    wrong = {"security.protocol": "SASL_PLAINTEXT", **password("PLAIN", "wrong")}
    cases: list[tuple[dict[str, Any], Mapping[str, str], str]] = [
        ({"sasl_user": USER}, wrong, "its PLAIN authentication failed: 'alice' sent an invalid password"),
        ({"tls": "auto"}, {}, "the TLS handshake; it may not trust this listener's certificate"),
        ({"override": tls}, {**company.trust(), **expired}, "its certificate is rejected: certificate has expired"),
        ({"tls": "auto"}, {"security.protocol": "PLAINTEXT"}, "it does not use TLS, which this listener requires"),
        ({}, {}, "it looks like TLS (a ClientHello), and this listener is plaintext"),
    ]
    for options, settings, line in cases:
        caplog.clear()
        async with arunning(**options) as mock:
            began = time.time()
            with pytest.raises(ClientError):
                await principal_of(mock, settings)
            await trio.testing.wait_all_tasks_blocked(0.01)
        found = [one for one in caplog.records if one.name == "mockcontroller.server"]
        assert found[0].created - began < 2
        # This client looks once more what the other side expects, after some of the refusals.
        assert {one.getMessage().endswith(line) for one in found} == {True}, caplog.text


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"tls": "yes"}, "--tls: must be auto"),
        ({"tls_dir": "x"}, "--tls-dir requires --tls auto"),
        ({"sasl_user": SECRET}, "--sasl-user: expected NAME=PASSWORD"),
        ({"sasl_user": f"={SECRET}"}, "--sasl-user: expected NAME=PASSWORD"),
        (
            {"sasl_user": USER, "override": "listener.security.protocol.map=CONTROLLER:SSL"},
            "ssl.keystore.location: is missing",
        ),
        (
            {"sasl_user": USER, "override": "listener.security.protocol.map=CONTROLLER:PLAINTEXT"},
            "--sasl-user: no",
        ),
        ({"tls": "auto", "override": "ssl.keystore.location=/a"}, "--tls: no listener needs a key"),
        ({"tls": "auto", "advertise": "a_b:1"}, "--tls: a certificate can't name one of the hosts"),
        ({"override": f"ssl.engine.factory.class={SECRET}"}, "ssl.engine.factory.class: is not supported here"),
        ({"override": f"sasl.enabld.mechanisms={SECRET}"}, "sasl.enabld.mechanisms: Kafka has no such setting"),
        ({"override": f"principal.builder.class={SECRET}"}, "principal.builder.class: is not supported here"),
        (
            {"override": "listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT"},
            "sasl.enabled.mechanisms: must have",
        ),
    ],
)
def test_what_is_wrong(options: dict[str, Any], text: str) -> None:
    with pytest.raises(ValueError, match=f"^{re.escape(text)}") as told:
        Plan.of(options)
    assert SECRET not in str(told.value)


def test_a_damaged_authority(tmp_path: Path) -> None:
    (tmp_path / "authority.pem").write_text("nothing")
    with pytest.raises(ValueError, match=r"^--tls-dir: .*authority\.pem is damaged"):
        Plan.of({"tls": "auto", "tls_dir": tmp_path})
    with pytest.raises(ValueError, match=r"^--tls-dir: /dev/null"):
        Plan.of({"tls": "auto", "tls_dir": "/dev/null/x"})


def test_other_settings_with_kafkas_default_are_no_error() -> None:
    default = "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder"
    assert (
        Plan.of({"override": [f"principal.builder.class={default}", "ssl.engine.factory.class="]}).security.access == {}
    )
