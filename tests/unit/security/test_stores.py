"""Tests TLS contexts built from Kafka's settings, with handshakes in memory (L2, L3)."""

from __future__ import annotations

import ssl
import tempfile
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

JCEKS_MAGIC = b"\xce\xce\xce\xce"


@pytest.fixture(scope="module")
def certificates(tmp_path_factory: pytest.TempPathFactory) -> Certificates:
    return Certificates(tmp_path_factory.mktemp("certificates"), trustme.CA())


def shake_hands(client: Settings, server: Settings, host: str = "localhost") -> tuple[ssl.SSLObject, ssl.SSLObject]:
    """Complete a handshake, and return the client's and the server's side. Raise the first side's error."""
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


def _encode_pem(leaf: trustme.LeafCert, password: str = "") -> tuple[str, str]:
    """Return the key, in the format that Kafka reads, and the certificate chain."""
    encryption = BestAvailableEncryption(password.encode()) if password else NoEncryption()
    key = load_pem_private_key(leaf.private_key_pem.bytes(), password=None)
    text = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, encryption).decode()
    return text, "".join(pem.bytes().decode() for pem in leaf.cert_chain_pems)


def _write_pem_store(directory: Path, key: str, chain: str) -> Settings:
    path = directory / "key-store.pem"
    path.write_text(f"a comment\n{key}{chain}")
    return {"ssl.keystore.location": str(path), "ssl.keystore.type": "PEM"}


def _use_pem_file(directory: Path, leaf: trustme.LeafCert) -> Settings:
    return _write_pem_store(directory, *_encode_pem(leaf))


def _use_encrypted_pem_file(directory: Path, leaf: trustme.LeafCert) -> Settings:
    return _write_pem_store(directory, *_encode_pem(leaf, PASSWORD)) | {"ssl.key.password": PASSWORD}


def _use_inline_pem(_directory: Path, leaf: trustme.LeafCert) -> Settings:
    key, chain = _encode_pem(leaf)
    # A properties file joins the lines of a value.
    return {"ssl.keystore.key": key.replace("\n", " "), "ssl.keystore.certificate.chain": chain.replace("\n", " ")}


@pytest.mark.parametrize("use_key_store", [_use_pem_file, _use_encrypted_pem_file, _use_inline_pem])
def test_pem_key_store_is_loaded(use_key_store, certificates: Certificates, tmp_path: Path) -> None:
    server = use_key_store(tmp_path, certificates.authority.issue_cert("localhost"))
    client, _ = shake_hands(certificates.write_trust_store(), server)
    assert client.version() == "TLSv1.3"


def test_pkcs12_store_is_detected_without_its_type_setting(certificates: Certificates, tmp_path: Path) -> None:
    """The type is JKS by default."""
    authority = x509.load_pem_x509_certificate(certificates.authority.cert_pem.bytes())
    path = tmp_path / "trust.p12"
    path.write_bytes(
        pkcs12.serialize_key_and_certificates(
            name=None,
            key=None,
            cert=None,
            cas=[authority],
            encryption_algorithm=BestAvailableEncryption(PASSWORD.encode()),
        )
    )
    trust_store = {"ssl.truststore.location": str(path), "ssl.truststore.password": PASSWORD}
    shake_hands(trust_store, certificates.write_key_store("localhost"))


def test_chain_is_sorted_from_leaf_to_root(certificates: Certificates, tmp_path: Path) -> None:
    """Java accepts a chain only in this order."""
    intermediate = certificates.authority.create_child_ca().create_child_ca()
    key, chain = _encode_pem(intermediate.issue_cert("localhost"))
    end_marker = "-----END CERTIFICATE-----\n"
    first, *others = [block + end_marker for block in chain.split(end_marker) if block]
    assert len(others) == 2
    settings = _write_pem_store(tmp_path, key, "".join([first, *reversed(others)]))
    identity = load_identity(settings)
    assert identity is not None
    assert "".join(certificate.public_bytes(Encoding.PEM).decode() for certificate in identity.chain) == chain
    shake_hands(certificates.write_trust_store(), settings)


def test_leaf_certificate_in_a_trust_store_is_trusted(certificates: Certificates) -> None:
    """As in Java, where a trust store may have the server's own certificate instead of its authority's."""
    leaf = certificates.authority.issue_cert("localhost")
    key, chain = _encode_pem(leaf)
    server = {"ssl.keystore.key": key, "ssl.keystore.certificate.chain": chain}
    shake_hands({"ssl.truststore.certificates": leaf.cert_chain_pems[0].bytes().decode()}, server)


def test_client_verifies_the_host_name_unless_disabled(certificates: Certificates) -> None:
    server = certificates.write_key_store("elsewhere.example")
    client = certificates.write_trust_store()
    with pytest.raises(ssl.SSLCertVerificationError, match="Hostname mismatch"):
        shake_hands(client, server)
    shake_hands(client | {"ssl.endpoint.identification.algorithm": ""}, server)


@pytest.mark.parametrize(("client_auth", "is_sent"), [("required", True), ("requested", True), ("none", False)])
def test_client_certificate_is_sent_on_request(certificates: Certificates, client_auth: str, is_sent: bool) -> None:
    alice = certificates.write_trust_store() | certificates.write_key_store("alice")
    server = certificates.write_trust_store() | certificates.write_key_store("localhost")
    _, server_side = shake_hands(alice, server | {"ssl.client.auth": client_auth})
    assert (server_side.getpeercert() is not None) is is_sent


def test_client_without_a_certificate_is_rejected_only_if_one_is_required(certificates: Certificates) -> None:
    server = certificates.write_trust_store() | certificates.write_key_store("localhost")
    with pytest.raises(ssl.SSLError, match="PEER_DID_NOT_RETURN_A_CERTIFICATE"):
        shake_hands(certificates.write_trust_store(), server | {"ssl.client.auth": "required"})

    for client_auth in ("requested", "none"):
        _, server_side = shake_hands(certificates.write_trust_store(), server | {"ssl.client.auth": client_auth})
        assert server_side.getpeercert() is None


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
def test_settings_select_the_version_and_cipher(
    settings: Settings, version: str, cipher: str | None, certificates: Certificates
) -> None:
    client, _ = shake_hands(
        certificates.write_trust_store() | settings, certificates.write_key_store("localhost") | settings
    )
    negotiated_cipher, _, _ = client.cipher()
    assert client.version() == version
    if cipher is not None:
        assert negotiated_cipher == cipher


def test_no_key_stays_on_the_disk(certificates: Certificates, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """C8: the temporary key file is encrypted, and only its owner can read it."""
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    deleted_files: list[tuple[int, str]] = []
    unlink = Path.unlink

    def record_and_unlink(path: Path) -> None:
        deleted_files.append((path.stat().st_mode & 0o777, path.read_text()))
        unlink(path)

    monkeypatch.setattr(Path, "unlink", record_and_unlink)
    ssl_context(certificates.write_key_store("localhost"), server_side=True)
    [(mode, text)] = deleted_files
    assert mode == 0o600
    assert "BEGIN ENCRYPTED PRIVATE KEY" in text
    assert "BEGIN PRIVATE KEY" not in text
    assert not list(tmp_path.iterdir())


def test_errors_are_one_line_and_name_the_setting(certificates: Certificates, tmp_path: Path) -> None:
    """C8: neither a password nor a part of a key is in them."""
    key, chain = _encode_pem(certificates.authority.issue_cert("localhost"), PASSWORD)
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
        (tmp_path / name).write_bytes(data)

    def trust_store(name: str, password: str = "") -> Settings:
        return {"ssl.truststore.location": str(tmp_path / name), "ssl.truststore.password": password}

    def key_store(name: str, password: str = "") -> Settings:
        return {"ssl.keystore.location": str(tmp_path / name), "ssl.key.password": password}

    wrong_password = "wrong-password-77"
    cases: list[tuple[Settings, str]] = [
        (
            trust_store("nowhere"),
            f"ssl.truststore.location: {tmp_path}/nowhere can't be read: No such file or directory",
        ),
        (trust_store("old store.jks"), f"{tmp_path}/old store.jks is a JCEKS key store, which only Java reads"),
        (
            trust_store("old store.jks"),
            f"; convert it: keytool -importkeystore -srckeystore '{tmp_path}/old store.jks' ",
        ),
        (
            trust_store("old store.jks"),
            f"-srcstoretype JCEKS -destkeystore '{tmp_path}/old store.p12' -deststoretype PKCS12",
        ),
        (trust_store("text"), "text is not PEM, PKCS12 or JKS"),
        (trust_store("good.p12"), "good.p12 can't be opened: ssl.truststore.password is missing"),
        (trust_store("good.p12", wrong_password), "good.p12 can't be opened: ssl.truststore.password is wrong"),
        (trust_store("cut.p12", PASSWORD), "or the file is damaged"),
        (trust_store("key.pem"), "key.pem has no certificate"),
        (trust_store("no-base64.pem"), "no-base64.pem has PEM whose base64 is broken"),
        (trust_store("no-certificate.pem"), "no-certificate.pem has a certificate that can't be read"),
        (key_store("chain.pem"), f"ssl.keystore.location: {tmp_path}/chain.pem has no private key"),
        (key_store("both.pem"), "both.pem has an encrypted private key, and ssl.key.password is missing"),
        (key_store("both.pem", wrong_password), "both.pem has an encrypted private key, and ssl.key.password is wrong"),
        ({"ssl.keystore.key": key}, "ssl.keystore.certificate.chain: is missing, though ssl.keystore.key is set"),
        (
            {"ssl.keystore.key": wrong_password, "ssl.keystore.certificate.chain": chain},
            "ssl.keystore.key: has no private key",
        ),
        (
            {"ssl.keystore.key": key, "ssl.key.password": PASSWORD, "ssl.keystore.certificate.chain": "x"},
            "chain: has no certificate in the form PEM",
        ),
        (
            {
                "ssl.keystore.key": key,
                "ssl.key.password": PASSWORD,
                "ssl.keystore.certificate.chain": chain.replace("MII", "…"),
            },
            "chain: has PEM whose base64 is broken",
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
        assert wrong_password not in str(error.value)


def test_invalid_server_settings_are_rejected() -> None:
    for settings, text in (
        ({}, "ssl.keystore.location: is missing"),
        ({"ssl.client.auth": "maybe"}, "ssl.client.auth: must be one of none, requested, required"),
    ):
        with pytest.raises(ConfigError, match=text):
            ssl_context(settings, server_side=True)
