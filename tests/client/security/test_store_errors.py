"""Tests the errors for unusable key stores, trust stores and TLS settings.

Ids such as C8 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

from pathlib import Path

import pytest
import trustme

from kafkaproto.config import ConfigError
from kafkaproto.security.stores import ssl_context
from tests.client.security.pem import encode_pem
from tests.support.certificates import PASSWORD, Certificates

Settings = dict[str, str]

JCEKS_MAGIC = b"\xce\xce\xce\xce"
WRONG_PASSWORD = "wrong-password-77"


@pytest.fixture(scope="module")
def certificates(tmp_path_factory: pytest.TempPathFactory) -> Certificates:
    return Certificates(tmp_path_factory.mktemp("certificates"), trustme.CA())


@pytest.fixture(scope="module")
def stores(certificates: Certificates, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A directory of valid, incomplete and damaged stores. Their keys are encrypted with ``PASSWORD``."""
    directory = tmp_path_factory.mktemp("stores")
    key, chain = encode_pem(certificates.authority.issue_cert("localhost"), PASSWORD)
    broken_pem = "-----BEGIN CERTIFICATE-----\nAAA\n-----END CERTIFICATE-----"
    pkcs12_data = Path(certificates.write_key_store("localhost")["ssl.keystore.location"]).read_bytes()
    files = {
        "old store.jks": JCEKS_MAGIC + b"\0\0",
        "text": b"hello",
        "good.p12": pkcs12_data,
        "cut.p12": pkcs12_data[:99],
        "key.pem": key.encode(),
        "chain.pem": chain.encode(),
        "both.pem": (key + chain).encode(),
        "no-base64.pem": broken_pem.encode(),
        "no-certificate.pem": broken_pem.replace("AAA", "AAAA").encode(),
    }
    for name, data in files.items():
        (directory / name).write_bytes(data)
    return directory


def check_rejected(settings: Settings, reason: str) -> None:
    """Check that a client's settings are rejected in one line that has the reason and no password (C8)."""
    with pytest.raises(ConfigError) as error:
        ssl_context(settings, server_side=False)
    message = str(error.value)
    assert reason in message
    assert "\n" not in message
    assert PASSWORD not in message
    assert WRONG_PASSWORD not in message


def test_jceks_store_is_rejected_with_a_command_that_converts_it(stores: Path) -> None:
    path = stores / "old store.jks"
    settings = {"ssl.truststore.location": str(path), "ssl.truststore.password": ""}
    check_rejected(settings, f"{path} is a JCEKS key store, which only Java reads")
    check_rejected(settings, f"; convert it: keytool -importkeystore -srckeystore '{path}' ")
    check_rejected(settings, f"-srcstoretype JCEKS -destkeystore '{stores}/old store.p12' -deststoretype PKCS12")


@pytest.mark.parametrize(
    ("name", "password", "reason"),
    [
        ("nowhere", "", "ssl.truststore.location: {path} can't be read: No such file or directory"),
        ("text", "", "{path} is not PEM, PKCS12 or JKS"),
        ("good.p12", "", "{path} can't be opened: ssl.truststore.password is missing"),
        ("good.p12", WRONG_PASSWORD, "{path} can't be opened: ssl.truststore.password is wrong"),
        ("cut.p12", PASSWORD, "or the file is damaged"),
        ("key.pem", "", "{path} has no certificate"),
        ("no-base64.pem", "", "{path} has PEM whose base64 is broken"),
        ("no-certificate.pem", "", "{path} has a certificate that can't be read"),
    ],
)
def test_unusable_trust_store_is_rejected(stores: Path, name: str, password: str, reason: str) -> None:
    path = str(stores / name)
    check_rejected({"ssl.truststore.location": path, "ssl.truststore.password": password}, reason.format(path=path))


@pytest.mark.parametrize(
    ("name", "password", "reason"),
    [
        ("chain.pem", "", "has no private key"),
        ("both.pem", "", "has an encrypted private key, and ssl.key.password is missing"),
        ("both.pem", WRONG_PASSWORD, "has an encrypted private key, and ssl.key.password is wrong"),
    ],
)
def test_unusable_key_store_is_rejected(stores: Path, name: str, password: str, reason: str) -> None:
    settings = {"ssl.keystore.location": str(stores / name), "ssl.key.password": password}
    check_rejected(settings, f"ssl.keystore.location: {stores / name} {reason}")


def test_inline_key_without_a_chain_is_rejected(stores: Path) -> None:
    settings = {"ssl.keystore.key": (stores / "key.pem").read_text()}
    check_rejected(settings, "ssl.keystore.certificate.chain: is missing, though ssl.keystore.key is set")


def test_password_in_place_of_an_inline_key_is_rejected(stores: Path) -> None:
    chain = (stores / "chain.pem").read_text()
    settings = {"ssl.keystore.key": WRONG_PASSWORD, "ssl.keystore.certificate.chain": chain}
    check_rejected(settings, "ssl.keystore.key: has no private key")


def test_invalid_inline_chain_is_rejected(stores: Path) -> None:
    settings = {"ssl.keystore.key": (stores / "key.pem").read_text(), "ssl.key.password": PASSWORD}
    broken_chain = (stores / "chain.pem").read_text().replace("MII", "…")
    check_rejected(settings | {"ssl.keystore.certificate.chain": "x"}, "chain: has no certificate in the form PEM")
    check_rejected(settings | {"ssl.keystore.certificate.chain": broken_chain}, "chain: has PEM whose base64 is broken")


@pytest.mark.parametrize(
    ("settings", "reason"),
    [
        ({"ssl.enabled.protocols": "TLSv1.1"}, "ssl.enabled.protocols: must have TLSv1.2 or TLSv1.3"),
        ({"ssl.enabled.protocols": "TLSv1.2,TLSv9"}, "ssl.enabled.protocols: must have TLSv1.2 or TLSv1.3"),
        ({"ssl.cipher.suites": "TLS_NONE"}, "ssl.cipher.suites: has a suite that OpenSSL doesn't have"),
        (
            {"ssl.cipher.suites": "TLS_AES_256_GCM_SHA384", "ssl.enabled.protocols": "TLSv1.2"},
            "ssl.cipher.suites: has no suite for the versions",
        ),
        ({"ssl.endpoint.identification.algorithm": "ldaps"}, "ssl.endpoint.identification.algorithm: must be https"),
        ({"ssl.engine.factory.class": "a.B"}, "ssl.engine.factory.class: is a class for Java"),
    ],
)
def test_unsupported_client_settings_are_rejected(settings: Settings, reason: str) -> None:
    check_rejected(settings, reason)


def test_invalid_server_settings_are_rejected() -> None:
    for settings, text in (
        ({}, "ssl.keystore.location: is missing"),
        ({"ssl.client.auth": "maybe"}, "ssl.client.auth: must be one of none, requested, required"),
    ):
        with pytest.raises(ConfigError, match=text):
            ssl_context(settings, server_side=True)
