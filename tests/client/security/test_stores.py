"""Tests TLS contexts built from Kafka's settings, with handshakes in memory (L2, L3).

Ids such as L2 refer to docs/dev/requirements.md.
"""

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
    pkcs12,
)

from kafkaproto.security.store_files import load_identity
from kafkaproto.security.stores import ssl_context
from tests.client.security.pem import encode_pem
from tests.support.certificates import PASSWORD, Certificates

Settings = dict[str, str]


@pytest.fixture(scope="module")
def certificates(tmp_path_factory: pytest.TempPathFactory) -> Certificates:
    return Certificates(tmp_path_factory.mktemp("certificates"), trustme.CA())


def advance_handshake(side: ssl.SSLObject) -> bool:
    """Process the bytes that one side has received, and return whether its handshake is complete."""
    try:
        side.do_handshake()
    except ssl.SSLWantReadError:
        return False
    return True


def shake_hands(client: Settings, server: Settings, host: str = "localhost") -> tuple[ssl.SSLObject, ssl.SSLObject]:
    """Complete a handshake, and return the client's and the server's side. Raise the first side's error."""
    to_server = ssl.MemoryBIO()
    to_client = ssl.MemoryBIO()
    sides = (
        ssl_context(client, server_side=False).wrap_bio(to_client, to_server, server_hostname=host),
        ssl_context(server, server_side=True).wrap_bio(to_server, to_client, server_side=True),
    )
    completed = [False, False]
    while not all(completed):
        completed = [advance_handshake(side) for side in sides]
    # With TLS 1.3 the client is done before the server has seen its certificate.
    for side in sides:
        with pytest.raises(ssl.SSLWantReadError):
            side.read()
    return sides


def _write_pem_store(directory: Path, key: str, chain: str) -> Settings:
    """Write a key store, and return the settings that use it."""
    path = directory / "key-store.pem"
    path.write_text(f"a comment\n{key}{chain}")
    return {"ssl.keystore.location": str(path), "ssl.keystore.type": "PEM"}


def _use_pem_file(directory: Path, leaf: trustme.LeafCert) -> Settings:
    return _write_pem_store(directory, *encode_pem(leaf))


def _use_encrypted_pem_file(directory: Path, leaf: trustme.LeafCert) -> Settings:
    return _write_pem_store(directory, *encode_pem(leaf, PASSWORD)) | {"ssl.key.password": PASSWORD}


def _use_inline_pem(_directory: Path, leaf: trustme.LeafCert) -> Settings:
    key, chain = encode_pem(leaf)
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
    key, chain = encode_pem(intermediate.issue_cert("localhost"))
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
    key, chain = encode_pem(leaf)
    server = {"ssl.keystore.key": key, "ssl.keystore.certificate.chain": chain}
    shake_hands({"ssl.truststore.certificates": leaf.cert_chain_pems[0].bytes().decode()}, server)


def test_client_verifies_the_host_name_unless_disabled(certificates: Certificates) -> None:
    server = certificates.write_key_store("elsewhere.example")
    client = certificates.write_trust_store()
    with pytest.raises(ssl.SSLCertVerificationError, match="Hostname mismatch"):
        shake_hands(client, server)
    shake_hands(client | {"ssl.endpoint.identification.algorithm": ""}, server)


def receive_client_certificate(certificates: Certificates, client_auth: str):
    """Connect a client that has a certificate, and return what the server receives of it."""
    alice = certificates.write_trust_store() | certificates.write_key_store("alice")
    server = certificates.write_trust_store() | certificates.write_key_store("localhost")
    _, server_side = shake_hands(alice, server | {"ssl.client.auth": client_auth})
    return server_side.getpeercert()


@pytest.mark.extended
def test_client_certificate_is_sent_only_on_request(certificates: Certificates) -> None:
    assert receive_client_certificate(certificates, client_auth="required") is not None
    assert receive_client_certificate(certificates, client_auth="requested") is not None
    assert receive_client_certificate(certificates, client_auth="none") is None


def test_client_without_a_certificate_is_rejected_only_if_one_is_required(certificates: Certificates) -> None:
    server = certificates.write_trust_store() | certificates.write_key_store("localhost")
    with pytest.raises(ssl.SSLError, match="PEER_DID_NOT_RETURN_A_CERTIFICATE"):
        shake_hands(certificates.write_trust_store(), server | {"ssl.client.auth": "required"})

    for client_auth in ("requested", "none"):
        _, server_side = shake_hands(certificates.write_trust_store(), server | {"ssl.client.auth": client_auth})
        assert server_side.getpeercert() is None


def negotiate(certificates: Certificates, settings: Settings) -> ssl.SSLObject:
    """Complete a handshake with these settings on both sides, and return the client's side."""
    client, _ = shake_hands(
        client=certificates.write_trust_store() | settings, server=certificates.write_key_store("localhost") | settings
    )
    return client


@pytest.mark.parametrize(
    ("settings", "version"),
    [
        ({"ssl.enabled.protocols": "TLSv1.2"}, "TLSv1.2"),
        ({"ssl.enabled.protocols": "TLSv1.1, TLSv1.2,TLSv1.3"}, "TLSv1.3"),
        ({"ssl.cipher.suites": "TLS_AES_256_GCM_SHA384"}, "TLSv1.3"),
    ],
)
def test_settings_select_the_version(settings: Settings, version: str, certificates: Certificates) -> None:
    assert negotiate(certificates, settings).version() == version


@pytest.mark.parametrize(
    ("java_name", "openssl_name"),
    [
        ("TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "ECDHE-ECDSA-AES128-GCM-SHA256"),
        ("TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-ECDSA-CHACHA20-POLY1305"),
        ("TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA", "ECDHE-ECDSA-AES256-SHA"),
    ],
)
def test_tls_1_2_suite_is_selected_by_its_java_name(java_name: str, openssl_name: str, certificates) -> None:
    client = negotiate(certificates, {"ssl.cipher.suites": java_name})
    cipher, _, _ = client.cipher()
    assert client.version() == "TLSv1.2"
    assert cipher == openssl_name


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
