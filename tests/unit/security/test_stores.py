"""L2, L3: TLS from Kafka's settings. The two sides shake hands in memory."""

from __future__ import annotations

import ssl
import tempfile
from collections.abc import Callable, Mapping
from pathlib import Path

import pytest
import trustme
from cryptography import x509
from cryptography.hazmat.primitives.serialization import (
    BestAvailableEncryption,
    Encoding,
    NoEncryption,
    PrivateFormat,
    load_pem_private_key,
    pkcs12,
)

from kafkaproto.config import ConfigError
from kafkaproto.security.store_files import load_identity
from kafkaproto.security.stores import ssl_context
from tests.certificates import PASSWORD, Certificates

Settings = dict[str, str]


@pytest.fixture(scope="module")
def certificates(tmp_path_factory: pytest.TempPathFactory) -> Certificates:
    return Certificates(tmp_path_factory.mktemp("certificates"), trustme.CA())


def shake_hands(client: Settings, server: Settings, host: str = "localhost") -> tuple[ssl.SSLObject, ssl.SSLObject]:
    """Both sides after a handshake. Raises what the first side to refuse raises."""
    to_server = ssl.MemoryBIO()
    to_client = ssl.MemoryBIO()
    sides = (
        ssl_context(client, server_side=False).wrap_bio(to_client, to_server, server_hostname=host),
        ssl_context(server, server_side=True).wrap_bio(to_server, to_client, server_side=True),
    )
    waiting = True
    while waiting:
        waiting = False
        for side in sides:
            try:
                side.do_handshake()
            except ssl.SSLWantReadError:
                waiting = True
    # With TLS 1.3 the client is done before the server has seen its certificate.
    for side in sides:
        with pytest.raises(ssl.SSLWantReadError):
            side.read()
    return sides


def _pem(signed: trustme.LeafCert, password: str = "") -> tuple[str, str]:
    """The key, in the form that Kafka reads, and the chain."""
    encryption = BestAvailableEncryption(password.encode()) if password else NoEncryption()
    key = load_pem_private_key(signed.private_key_pem.bytes(), None)
    text = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, encryption).decode()
    return text, "".join(one.bytes().decode() for one in signed.cert_chain_pems)


def _one_file(folder: Path, key: str, chain: str) -> Settings:
    path = folder / "key-store.pem"
    path.write_text(f"a comment\n{key}{chain}")
    return {"ssl.keystore.location": str(path), "ssl.keystore.type": "PEM"}


def _in_one_line(text: str) -> str:
    """As it is after lines of a properties file were joined."""
    return text.replace("\n", " ")


KEY_STORES: Mapping[str, Callable[[Path, trustme.LeafCert], Settings]] = {
    "one PEM file": lambda folder, signed: _one_file(folder, *_pem(signed)),
    "encrypted PEM": lambda folder, signed: {
        **_one_file(folder, *_pem(signed, PASSWORD)),
        "ssl.key.password": PASSWORD,
    },
    "texts": lambda _, signed: dict(
        zip(("ssl.keystore.key", "ssl.keystore.certificate.chain"), map(_in_one_line, _pem(signed)), strict=True)
    ),
}


@pytest.mark.parametrize("form", KEY_STORES)
def test_keys_in_pem(form: str, certificates: Certificates, tmp_path: Path) -> None:
    server = KEY_STORES[form](tmp_path, certificates.authority.issue_cert("localhost"))
    client, _ = shake_hands(certificates.trust(), server)
    assert client.version() == "TLSv1.3"


def test_stores_in_pkcs12(certificates: Certificates, tmp_path: Path) -> None:
    """Also without the setting for the type, which is JKS by default."""
    authority = x509.load_pem_x509_certificate(certificates.authority.cert_pem.bytes())
    path = tmp_path / "trust.p12"
    path.write_bytes(
        pkcs12.serialize_key_and_certificates(None, None, None, [authority], BestAvailableEncryption(PASSWORD.encode()))
    )
    trust = {"ssl.truststore.location": str(path), "ssl.truststore.password": PASSWORD}
    shake_hands(trust, certificates.key("localhost"))


def test_a_chain_is_sent_in_its_order(certificates: Certificates, tmp_path: Path) -> None:
    """Whatever order the store has: Java reads a chain only in this one."""
    lower = certificates.authority.create_child_ca().create_child_ca()
    key, chain = _pem(lower.issue_cert("localhost"))
    first, *others = (f"{one}-----END CERTIFICATE-----\n" for one in chain.split("-----END CERTIFICATE-----\n")[:-1])
    assert len(others) == 2
    settings = _one_file(tmp_path, key, "".join([first, *reversed(others)]))
    found = load_identity(settings)
    assert found is not None
    assert "".join(one.public_bytes(Encoding.PEM).decode() for one in found.chain) == chain
    shake_hands(certificates.trust(), settings)


def test_whatever_is_in_a_trust_store_is_trusted(certificates: Certificates) -> None:
    """As in Java, where a trust store may have the server's own certificate instead of its authority's."""
    signed = certificates.authority.issue_cert("localhost")
    key, chain = _pem(signed)
    server = {"ssl.keystore.key": key, "ssl.keystore.certificate.chain": chain}
    shake_hands({"ssl.truststore.certificates": signed.cert_chain_pems[0].bytes().decode()}, server)


def test_a_client_compares_the_name(certificates: Certificates) -> None:
    server = certificates.key("elsewhere.example")
    client = certificates.trust()
    with pytest.raises(ssl.SSLCertVerificationError, match="Hostname mismatch"):
        shake_hands(client, server)
    shake_hands(client | {"ssl.endpoint.identification.algorithm": ""}, server)


def test_certificates_of_clients(certificates: Certificates) -> None:
    alice = certificates.trust() | certificates.key("alice")
    server = certificates.trust() | certificates.key("localhost")
    for wanted, with_one, without in (("required", True, None), ("requested", True, False), ("none", False, False)):
        setting = {"ssl.client.auth": wanted}
        assert (shake_hands(alice, server | setting)[1].getpeercert() is not None) is with_one
        if without is None:
            with pytest.raises(ssl.SSLError, match="PEER_DID_NOT_RETURN_A_CERTIFICATE"):
                shake_hands(certificates.trust(), server | setting)
        else:
            assert shake_hands(certificates.trust(), server | setting)[1].getpeercert() is None


@pytest.mark.parametrize(
    ("settings", "version", "cipher"),
    [
        ({"ssl.enabled.protocols": "TLSv1.2"}, "TLSv1.2", None),
        ({"ssl.enabled.protocols": "TLSv1.1, TLSv1.2,TLSv1.3"}, "TLSv1.3", None),
        ({"ssl.cipher.suites": "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"}, "TLSv1.2", "ECDHE-ECDSA-AES128-GCM-SHA256"),
        (
            {"ssl.cipher.suites": "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256"},
            "TLSv1.2",
            "ECDHE-ECDSA-CHACHA20-POLY1305",
        ),
        ({"ssl.cipher.suites": "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA"}, "TLSv1.2", "ECDHE-ECDSA-AES256-SHA"),
        ({"ssl.cipher.suites": "TLS_AES_256_GCM_SHA384"}, "TLSv1.3", None),
    ],
    ids=str,
)
def test_versions_and_ciphers(settings: Settings, version: str, cipher: str | None, certificates: Certificates) -> None:
    client, _ = shake_hands(certificates.trust() | settings, certificates.key("localhost") | settings)
    found = client.cipher()
    assert client.version() == version
    assert found is not None
    assert cipher in (None, found[0])


def test_no_key_stays_on_the_disk(certificates: Certificates, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """C8: while it is there, its file is for its owner alone, and the key in it is encrypted."""
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    seen: list[tuple[int, str]] = []
    unlink = Path.unlink

    def look_first(path: Path) -> None:
        seen.append((path.stat().st_mode & 0o777, path.read_text()))
        unlink(path)

    monkeypatch.setattr(Path, "unlink", look_first)
    ssl_context(certificates.key("localhost"), server_side=True)
    [(mode, text)] = seen
    assert mode == 0o600
    assert "BEGIN ENCRYPTED PRIVATE KEY" in text
    assert "BEGIN PRIVATE KEY" not in text
    assert not list(tmp_path.iterdir())


def test_errors_are_one_line_and_name_the_setting(certificates: Certificates, tmp_path: Path) -> None:
    """C8: neither a password nor a part of a key is in them."""
    key, chain = _pem(certificates.authority.issue_cert("localhost"), PASSWORD)
    broken = "-----BEGIN CERTIFICATE-----\nAAA\n-----END CERTIFICATE-----"
    in_pkcs12 = Path(certificates.key("localhost")["ssl.keystore.location"]).read_bytes()
    files = {
        "old store.jks": b"\xce\xce\xce\xce\0\0",
        "text": b"hello",
        "good.p12": in_pkcs12,
        "cut.p12": in_pkcs12[:99],
        "key.pem": key.encode(),
        "chain.pem": chain.encode(),
        "both.pem": (key + chain).encode(),
        "no-base64.pem": broken.encode(),
        "no-certificate.pem": broken.replace("AAA", "AAAA").encode(),
    }
    for name, data in files.items():
        (tmp_path / name).write_bytes(data)

    def trust(name: str, password: str = "") -> Settings:
        return {"ssl.truststore.location": str(tmp_path / name), "ssl.truststore.password": password}

    def own(name: str, password: str = "") -> Settings:
        return {"ssl.keystore.location": str(tmp_path / name), "ssl.key.password": password}

    wrong = "wrong-password-77"
    cases: list[tuple[Settings, str]] = [
        (trust("nowhere"), f"ssl.truststore.location: {tmp_path}/nowhere can't be read: No such file or directory"),
        (trust("old store.jks"), f"{tmp_path}/old store.jks is a JCEKS key store, which only Java reads"),
        (trust("old store.jks"), f"; convert it: keytool -importkeystore -srckeystore '{tmp_path}/old store.jks' "),
        (trust("old store.jks"), f"-srcstoretype JCEKS -destkeystore '{tmp_path}/old store.p12' -deststoretype PKCS12"),
        (trust("text"), "text is not PEM, PKCS12 or JKS"),
        (trust("good.p12"), "good.p12 can't be opened: ssl.truststore.password is missing"),
        (trust("good.p12", wrong), "good.p12 can't be opened: ssl.truststore.password is wrong"),
        (trust("cut.p12", PASSWORD), "or the file is damaged"),
        (trust("key.pem"), "key.pem has no certificate"),
        (trust("no-base64.pem"), "no-base64.pem has PEM whose base64 is broken"),
        (trust("no-certificate.pem"), "no-certificate.pem has a certificate that can't be read"),
        (own("chain.pem"), f"ssl.keystore.location: {tmp_path}/chain.pem has no private key"),
        (own("both.pem"), "both.pem has an encrypted private key, and ssl.key.password is missing"),
        (own("both.pem", wrong), "both.pem has an encrypted private key, and ssl.key.password is wrong"),
        ({"ssl.keystore.key": key}, "ssl.keystore.certificate.chain: is missing, though ssl.keystore.key is set"),
        ({"ssl.keystore.key": wrong, "ssl.keystore.certificate.chain": chain}, "ssl.keystore.key: has no private key"),
        (
            {"ssl.keystore.key": key, "ssl.key.password": PASSWORD, "ssl.keystore.certificate.chain": "x"},
            "chain: has no certificate in the form PEM",
        ),
        ({"ssl.enabled.protocols": "TLSv1.1"}, "ssl.enabled.protocols: must have TLSv1.2 or TLSv1.3"),
        ({"ssl.enabled.protocols": "TLSv1.2,TLSv9"}, "ssl.enabled.protocols: must have TLSv1.2 or TLSv1.3"),
        ({"ssl.cipher.suites": "TLS_NONE"}, "ssl.cipher.suites: has a suite that OpenSSL doesn't have"),
        (
            {"ssl.cipher.suites": "TLS_AES_256_GCM_SHA384", "ssl.enabled.protocols": "TLSv1.2"},
            "ssl.cipher.suites: has no suite for the versions",
        ),
        ({"ssl.endpoint.identification.algorithm": "ldaps"}, "ssl.endpoint.identification.algorithm: must be https"),
        ({"ssl.engine.factory.class": "a.B"}, "ssl.engine.factory.class: is a class for Java"),
    ]
    for settings, text in cases:
        with pytest.raises(ConfigError) as error:
            ssl_context(settings, server_side=False)
        assert text in str(error.value)
        assert "\n" not in str(error.value)
        assert PASSWORD not in str(error.value)
        assert wrong not in str(error.value)
    for settings, text in (
        ({}, "ssl.keystore.location: is missing"),
        ({"ssl.client.auth": "maybe"}, "ssl.client.auth: must be one of none, requested, required"),
    ):
        with pytest.raises(ConfigError, match=text):
            ssl_context(settings, server_side=True)
