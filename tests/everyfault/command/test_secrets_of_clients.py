"""Tests that a secured mock prints no password, key or token, whether authentication succeeds or fails.

Covers L4, C8 of docs/dev/requirements.md.
"""

from __future__ import annotations

import json
from base64 import b64encode, urlsafe_b64encode
from collections.abc import Iterator
from pathlib import Path

import pytest
import trio
import trustme

from kafkaproto.client import AdminClient, ClientConfig, ClientError
from kafkaproto.client.sasl_mechanisms import PasswordCredentials, SaslCredentials, TokenCredentials
from kafkaproto.security.stores import ssl_context
from mockcontroller.command.main import main
from mockcontroller.security.oauth_tokens import UNSECURED
from tests.support.certificates import PASSWORD, Certificates
from tests.support.mocks.controller_process import MockProcess

CANARY = "canary-7e1f"
"""Part of every password and token."""
LOGIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule"
MAX_PUBLIC_SEGMENT_LENGTH = 20
"""Token segments up to this length are headers and placeholders."""
MALFORMED_TOKEN = f"x.{CANARY}.y"


def build_unsigned_token(**claims: object) -> str:
    segments = []
    for part in ({"alg": "none"}, claims):
        encoded = urlsafe_b64encode(json.dumps(part).encode())
        segments.append(encoded.decode().rstrip("="))
    header, payload = segments
    return f"{header}.{payload}."


def build_valid_token() -> str:
    distant_future_s = 2**33
    return build_unsigned_token(sub="carol", exp=distant_future_s, note=CANARY)


def build_expired_token() -> str:
    return build_unsigned_token(sub="carol", exp=1, note=CANARY)


def build_valid_credentials() -> list[SaslCredentials]:
    return [
        PasswordCredentials("alice", f"{CANARY}-alice", "PLAIN"),
        PasswordCredentials("alice", f"{CANARY}-alice", "SCRAM-SHA-256"),
        PasswordCredentials("alice", f"{CANARY}-alice", "SCRAM-SHA-512"),
        PasswordCredentials("bob", f"{CANARY}-bob", "PLAIN"),
        TokenCredentials(build_valid_token),
    ]


def build_invalid_credentials() -> list[SaslCredentials]:
    return [
        PasswordCredentials("alice", f"{CANARY}-wrong", "PLAIN"),
        PasswordCredentials("alice", f"{CANARY}-wrong", "SCRAM-SHA-512"),
        PasswordCredentials(f"nobody\0{CANARY}\0", f"{CANARY}-malformed", "PLAIN"),
        TokenCredentials(build_expired_token),
        TokenCredentials(lambda: MALFORMED_TOKEN),
    ]


def iter_secrets() -> Iterator[str]:
    """Yield the canary in each form in which it is sent, and the secrets of the key store."""
    yield from (CANARY, PASSWORD, b64encode(CANARY.encode()).decode().rstrip("="), "PRIVATE KEY")
    for token in (build_valid_token(), build_expired_token(), MALFORMED_TOKEN):
        yield from (segment for segment in token.split(".") if len(segment) > MAX_PUBLIC_SEGMENT_LENGTH)


def write_server_properties(file: Path, certificates: Certificates) -> None:
    """Configure a SASL_SSL listener that accepts the user bob and unsigned tokens."""
    settings = {
        **certificates.write_key_store("127.0.0.1"),
        **certificates.write_trust_store(),
        "listener.security.protocol.map": "CONTROLLER:SASL_SSL",
        "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
        "listener.name.controller.plain.sasl.jaas.config": f'{LOGIN_MODULE} required user_bob="{CANARY}-bob";',
        "listener.name.controller.oauthbearer.sasl.server.callback.handler.class": UNSECURED,
    }
    file.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))


async def can_authenticate(port: int, certificates: Certificates, credentials: SaslCredentials) -> bool:
    tls = ssl_context(certificates.write_trust_store(), server_side=False)
    config = ClientConfig(tls=tls, login=credentials, retries=0)
    try:
        async with AdminClient(bootstrap_controllers=f"127.0.0.1:{port}", config=config) as client:
            await client.describe_cluster()
    except ClientError:
        return False
    return True


@pytest.mark.extended
@pytest.mark.parametrize("log_format", ["text", "json"])
def test_authentication_leaks_no_secret(log_format: str, tmp_path: Path) -> None:
    certificates = Certificates(tmp_path, trustme.CA())
    file = tmp_path / "server.properties"
    write_server_properties(file, certificates)
    invalid_credentials = build_invalid_credentials()
    options = ("--config", str(file), "--sasl-user", f"alice={CANARY}-alice", "--log-format", log_format)
    with MockProcess(*options, "--log-level", "debug") as mock:
        for credentials in build_valid_credentials():
            assert trio.run(can_authenticate, mock.port, certificates, credentials)
        for credentials in invalid_credentials:
            assert not trio.run(can_authenticate, mock.port, certificates, credentials)
        result = mock.end()
        output = json.dumps(mock.ready) + result.stdout + result.stderr
    assert output.count("authentication failed") == len(invalid_credentials)
    assert [secret for secret in iter_secrets() if secret in output] == []


@pytest.mark.parametrize(
    "options",
    [
        pytest.param(["--sasl-user", CANARY], id="user without a separator"),
        pytest.param(["--sasl-user", f"={CANARY}"], id="user without a name"),
        pytest.param(
            ["--sasl-user", f"alice={CANARY}", "--override", "listener.security.protocol.map=CONTROLLER:SSL"],
            id="user without a SASL listener",
        ),
        pytest.param(["--sasl-users", f"alice={CANARY}"], id="misspelled option"),
        pytest.param(["--override", CANARY], id="override without a name"),
        pytest.param(["--override", f"ssl.key.pasword={CANARY}"], id="misspelled property"),
        pytest.param(
            ["--override", "listener.security.protocol.map=CONTROLLER:SSL", "--override", f"ssl.keystore.key={CANARY}"],
            id="private key without a certificate chain",
        ),
        pytest.param(
            ["--sasl-user", "a=b", "--override", f"listener.name.controller.plain.sasl.jaas.config={CANARY}"],
            id="malformed JAAS config",
        ),
        pytest.param(
            ["--sasl-user", "a=b", "--override", f"sasl.jaas.config=x required password={CANARY};"],
            id="JAAS config without a listener prefix",
        ),
        pytest.param(
            ["--sasl-user", "a=b", "--override", f"sasl.server.max.receive.size={CANARY}"], id="non-numeric size"
        ),
        pytest.param(["--sasl-user", "a=b", "--override", f"sasl.enabled.mechanisms={CANARY}"], id="unknown mechanism"),
    ],
)
def test_invalid_options_are_reported_without_their_values(
    options: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(SystemExit) as raised:
        main(["--listen", "127.0.0.1:0", *options])
    out, err = capsys.readouterr()
    assert raised.value.code == 2
    assert out == ""
    assert err.count("\n") == 1
    assert CANARY not in err
