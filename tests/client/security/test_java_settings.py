"""Tests that TLS settings have the same effect as in the Java client, or cause a warning.

The named stores are samples in ``tests/support/stores``. In ``three-keys``, only the key of alice is from the trusted
CA.
"""

import ssl

import pytest
from asn1crypto.pkcs12 import Pfx
from cryptography.hazmat.primitives.serialization import NoEncryption, pkcs12

from kafkaproto.config import ConfigError
from kafkaproto.security.store_files import load_identities, load_trusted
from kafkaproto.security.stores import ssl_context
from kafkaproto.security.system_properties import read_system_properties
from tests.support.stores import STORES, use_key_store, use_trust_store

CA = ssl.PEM_cert_to_DER_cert((STORES / "ca.pem").read_text())
SUITE = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"
JAVA_ONLY_SUITES = [
    "TLS_EMPTY_RENEGOTIATION_INFO_SCSV",
    "TLS_ECDH_RSA_WITH_AES_128_GCM_SHA256",
    "SSL_RSA_WITH_RC4_128_SHA",
]
TRUST_STORE_OPTION = "-Djavax.net.ssl.trustStore"


def list_warned_settings(settings):
    """Return the name of the setting with which each warning starts."""
    context = ssl_context(settings, server_side=False)
    return [warning.split()[0].rstrip(":") for warning in context.warnings]


def list_subjects(identity):
    return [certificate.subject.rfc4514_string() for certificate in identity.chain]


@pytest.mark.parametrize("store", ["three-keys.p12", "three-keys-legacy.p12", "three-keys.jks"])
def test_every_key_is_loaded_with_its_chain(store):
    identities = load_identities(use_key_store(store))
    chains = [list_subjects(identity) for identity in identities]
    assert sorted(chains) == [["CN=alice", "CN=ca"], ["CN=bob", "CN=other-ca"], ["CN=carol", "CN=other-ca"]]
    assert chains[0][0] != "CN=alice", "the tests of key selection need an untrusted first key"


def test_invalid_certificate_version_is_a_config_error(tmp_path):
    [identity] = load_identities(use_key_store("alice.p12"))
    data = pkcs12.serialize_key_and_certificates(
        name=None, key=identity.key, cert=identity.chain[0], cas=None, encryption_algorithm=NoEncryption()
    )
    # The certificate's version field in DER. Its last byte is the version minus one.
    version_3 = bytes.fromhex("a003020102")
    version_9 = bytes.fromhex("a003020108")
    store = Pfx.load(data.replace(version_3, version_9))
    del store["mac_data"]
    file = tmp_path / "damaged.p12"
    file.write_bytes(store.dump())
    with pytest.raises(ConfigError, match="has a certificate that can't be read"):
        load_identities({"ssl.keystore.location": str(file)})


@pytest.mark.filterwarnings("error")
def test_ca_with_serial_number_zero_loads_silently():
    """The sample CA has serial number 0, about which the cryptography package warns."""
    assert load_trusted(use_trust_store("trust.p12")).certificates == [CA]


@pytest.mark.parametrize(
    ("settings", "warned"),
    [
        # Java trusts only the certificates that a store marks as trusted, and those of its keys.
        (use_trust_store("trust.p12"), []),
        (use_trust_store("key-and-trust.p12"), []),
        (use_trust_store("key-and-trust-legacy.p12"), []),
        (use_trust_store("alice.p12"), ["ssl.truststore.location"]),
        (use_trust_store("openssl-trust.p12"), ["ssl.truststore.location"]),
        (use_trust_store("three-keys-legacy.p12"), ["ssl.truststore.location"]),
        # A key that cannot be used is skipped with a warning.
        (use_key_store("three-keys.p12"), []),
        (use_key_store("weak-first.p12"), ["ssl.keystore.location"]),
        (use_key_store("two-passwords.jks"), ["ssl.keystore.location"]),
        # Protocols and suites that Java would treat differently, and similar settings that it would not.
        ({"ssl.protocol": "TLS"}, []),
        ({"ssl.protocol": "TLSv1.3"}, []),
        ({"ssl.protocol": "TLSv1.2", "ssl.enabled.protocols": "TLSv1.2"}, []),
        ({"ssl.protocol": "TLSv1.2", "ssl.cipher.suites": "TLS_AES_128_GCM_SHA256"}, []),
        ({"ssl.protocol": "TLSv1.2"} | use_key_store("three-keys.p12"), ["ssl.protocol"]),
        ({"ssl.protocol": "TLSv1.1"}, ["ssl.protocol"]),
        ({"ssl.cipher.suites": "ECDHE-RSA-AES256-GCM-SHA384"}, ["ssl.cipher.suites"]),
    ],
)
def test_only_differences_from_java_get_a_warning(settings, warned):
    assert list_warned_settings(use_trust_store() | settings) == warned


@pytest.mark.parametrize("suite", JAVA_ONLY_SUITES)
def test_java_only_suite_is_skipped_if_another_remains(suite):
    context = ssl_context({"ssl.cipher.suites": f"{suite},{SUITE}"}, server_side=False)
    enabled = [cipher["name"] for cipher in context.get_ciphers() if cipher["protocol"] != "TLSv1.3"]
    # This is OpenSSL's name of SUITE. Without a suite for TLS 1.3, that version is disabled.
    assert enabled == ["ECDHE-ECDSA-AES128-GCM-SHA256"]
    assert context.maximum_version == ssl.TLSVersion.TLSv1_2
    assert context.warnings == ()


@pytest.mark.parametrize("suite", JAVA_ONLY_SUITES)
def test_java_only_suite_alone_is_an_error(suite):
    with pytest.raises(ConfigError, match=f"OpenSSL doesn't have {suite}"):
        ssl_context({"ssl.cipher.suites": suite}, server_side=False)


@pytest.mark.parametrize(("suite", "shown"), [("TLS_TYPO", "TLS_TYPO"), ("ssl.key.password=secret", "entry 2")])
def test_unknown_suite_is_an_error_that_identifies_it(suite, shown):
    """An entry that may be a secret, such as a joined line, is identified by its position."""
    with pytest.raises(ConfigError, match=f"doesn't have: {shown}$"):
        ssl_context({"ssl.cipher.suites": f"{SUITE},{suite}"}, server_side=False)


@pytest.mark.parametrize(
    ("options", "value"),
    [
        ("-Xmx1g -Dx=first\n-Dx=last", "last"),
        ('-Dx="a b"', "a b"),
        ("'-Dx=a b'", "a b"),
        (r"-Dx=a\b=c'", r"a\b=c'"),
        ('-Dx=""', ""),
    ],
)
def test_system_properties_lose_only_enclosing_quotes(options, value, monkeypatch):
    monkeypatch.setenv("KAFKA_OPTS", options)
    assert read_system_properties() == {"x": value}


@pytest.mark.parametrize(
    ("options", "warned"),
    [
        (f"{TRUST_STORE_OPTION}=trust.jks", []),
        (f"{TRUST_STORE_OPTION}=trust.p12 {TRUST_STORE_OPTION}Password=changeit {TRUST_STORE_OPTION}Type=jks", []),
        (f"{TRUST_STORE_OPTION}=trust.jks {TRUST_STORE_OPTION}Type=other", ["javax.net.ssl.trustStoreType"]),
        (f"{TRUST_STORE_OPTION}=ca.pem", ["javax.net.ssl.trustStore"]),
    ],
)
def test_trust_store_in_kafka_opts_replaces_the_system_cas(options, warned, monkeypatch):
    monkeypatch.chdir(STORES)
    monkeypatch.setenv("KAFKA_OPTS", options)
    assert ssl_context({}, server_side=False).get_ca_certs(binary_form=True) == [CA]
    assert list_warned_settings({}) == warned


def test_trust_store_setting_overrides_kafka_opts(monkeypatch):
    monkeypatch.chdir(STORES)
    monkeypatch.setenv("KAFKA_OPTS", f"{TRUST_STORE_OPTION}=other-ca.pem")
    assert load_trusted(use_trust_store()).certificates == [CA]


def test_key_store_in_kafka_opts_is_ignored(monkeypatch):
    monkeypatch.chdir(STORES)
    monkeypatch.setenv("KAFKA_OPTS", "-Djavax.net.ssl.keyStore=alice.p12")
    assert load_identities({}) == []


def test_missing_trust_store_in_kafka_opts_leaves_the_system_cas(monkeypatch):
    monkeypatch.setenv("KAFKA_OPTS", f"{TRUST_STORE_OPTION}=missing.jks")
    assert load_trusted({}) is None
    assert list_warned_settings({}) == ["javax.net.ssl.trustStore"]


def test_incorrect_password_in_kafka_opts_is_named_but_not_shown(monkeypatch):
    monkeypatch.chdir(STORES)
    monkeypatch.setenv("KAFKA_OPTS", f"{TRUST_STORE_OPTION}=trust.p12 {TRUST_STORE_OPTION}Password=secret")
    with pytest.raises(ConfigError, match=r"KAFKA_OPTS: trust\.p12 .* javax\.net\.ssl\.trustStorePassword") as error:
        load_trusted({})
    assert "secret" not in str(error.value)
