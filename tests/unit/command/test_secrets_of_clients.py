"""Tests that a secured mock prints no password, key or token, whether authentication succeeds or fails (L4, C8)."""

from __future__ import annotations

import json
from base64 import b64encode, urlsafe_b64encode
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest
import trio
import trustme

from kafkaproto.client import AdminClient, ClientConfig, ClientError
from kafkaproto.client.sasl_mechanisms import PasswordCredentials, SaslCredentials, TokenCredentials
from kafkaproto.security.stores import ssl_context
from mockcontroller.command.main import main
from mockcontroller.security.oauth_tokens import UNSECURED
from tests.certificates import PASSWORD, Certificates

from .process import MockProcess

CANARY = "canary-7e1f"
LOGIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule"


def build_unsigned_token(**claims: object) -> str:
    segments = []
    for part in ({"alg": "none"}, claims):
        encoded = urlsafe_b64encode(json.dumps(part).encode())
        segments.append(encoded.decode().rstrip("="))
    header, payload = segments
    return f"{header}.{payload}."


VALID_TOKEN = build_unsigned_token(sub="carol", exp=2**33, note=CANARY)
EXPIRED_TOKEN = build_unsigned_token(sub="carol", exp=1, note=CANARY)
MALFORMED_TOKEN = f"x.{CANARY}.y"
TOKENS = (VALID_TOKEN, EXPIRED_TOKEN, MALFORMED_TOKEN)
CREDENTIALS: tuple[SaslCredentials, ...] = (
    *(PasswordCredentials("alice", f"{CANARY}-alice", name) for name in ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")),
    PasswordCredentials("bob", f"{CANARY}-bob", "PLAIN"),
    PasswordCredentials("alice", f"{CANARY}-wrong", "PLAIN"),
    PasswordCredentials("alice", f"{CANARY}-wrong", "SCRAM-SHA-512"),
    PasswordCredentials(f"nobody\0{CANARY}\0", f"{CANARY}-malformed", "PLAIN"),
    *(TokenCredentials(lambda text=text: text) for text in TOKENS),  # type: ignore[misc]
)
"""Five credentials that are accepted, and five that are rejected."""


def iter_secrets() -> Iterator[str]:
    """The canary in each form in which it is sent, and the passwords of the stores."""
    yield from (CANARY, PASSWORD, b64encode(CANARY.encode()).decode().rstrip("="), "PRIVATE KEY")
    for token in TOKENS:
        # The short segments are headers and placeholders.
        yield from (segment for segment in token.split(".") if len(segment) > 20)


@pytest.mark.parametrize("log_format", ["text", "json"])
def test_authentication_leaks_no_secret(log_format: str, tmp_path: Path) -> None:
    certificates = Certificates(tmp_path, trustme.CA())
    settings = {
        **certificates.write_key_store("127.0.0.1"),
        **certificates.write_trust_store(),
        "listener.security.protocol.map": "CONTROLLER:SASL_SSL",
        "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
        "listener.name.controller.plain.sasl.jaas.config": f'{LOGIN_MODULE} required user_bob="{CANARY}-bob";',
        "listener.name.controller.oauthbearer.sasl.server.callback.handler.class": UNSECURED,
    }
    file = tmp_path / "server.properties"
    file.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))

    async def count_successful_authentications(port: int) -> int:
        successes = 0
        for credentials in CREDENTIALS:
            config = ClientConfig(
                tls=ssl_context(certificates.write_trust_store(), server_side=False), login=credentials, retries=0
            )
            with suppress(ClientError):
                async with AdminClient(bootstrap_controllers=f"127.0.0.1:{port}", config=config) as client:
                    await client.describe_cluster()
                    successes += 1
        return successes

    options = ("--config", str(file), "--sasl-user", f"alice={CANARY}-alice", "--log-format", log_format)
    with MockProcess(*options, "--log-level", "debug") as mock:
        assert trio.run(count_successful_authentications, mock.port) == 5
        result = mock.end()
        output = json.dumps(mock.ready) + result.stdout + result.stderr
    assert output.count("authentication failed") == 5
    assert [secret for secret in iter_secrets() if secret in output] == []


@pytest.mark.parametrize(
    "options",
    [
        ["--sasl-user", CANARY],
        ["--sasl-user", f"={CANARY}"],
        ["--sasl-user", f"alice={CANARY}", "--override", "listener.security.protocol.map=CONTROLLER:SSL"],
        ["--sasl-users", f"alice={CANARY}"],
        ["--override", CANARY],
        ["--override", f"ssl.key.pasword={CANARY}"],
        ["--override", "listener.security.protocol.map=CONTROLLER:SSL", "--override", f"ssl.keystore.key={CANARY}"],
        ["--sasl-user", "a=b", "--override", f"listener.name.controller.plain.sasl.jaas.config={CANARY}"],
        ["--sasl-user", "a=b", "--override", f"sasl.jaas.config=x required password={CANARY};"],
        ["--sasl-user", "a=b", "--override", f"sasl.server.max.receive.size={CANARY}"],
        ["--sasl-user", "a=b", "--override", f"sasl.enabled.mechanisms={CANARY}"],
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
