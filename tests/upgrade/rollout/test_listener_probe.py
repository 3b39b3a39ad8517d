"""What a probe finds out about a listener."""

import ssl
from datetime import UTC, datetime, timedelta

import pytest
import trustme
from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding
from OpenSSL import SSL

from kafkaproto.client import ClientConfig
from kafkaproto.common.constants import SecurityProtocol
from kafkaproto.protocol.addresses import Address
from kafkaupgrade.facts.listeners import Listener
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.rollout.cluster.listener_probe import ListenerStage, probe_listeners
from kafkaupgrade.rollout.cluster.tls_offers import describe_offer, find_date_defect, find_name_defect
from mockcontroller import running
from tests.support.certificates import Certificates
from tests.support.server_certificates import read_offer_of

AUTHORITY = trustme.CA()
YESTERDAY = datetime.now(UTC) - timedelta(days=1)
TOMORROW = datetime.now(UTC) + timedelta(days=1)


def list_failures(result):
    return [str(stage) for stage, reason in result.stages.items() if reason is not None]


@pytest.mark.parametrize(
    ("names", "options", "host", "failures"),
    [
        (["kafka1.example"], {}, "KAFKA1.example.", []),
        (["*.example.org"], {}, "kafka1.example.org", []),
        (["*.example.org"], {}, "a.kafka1.example.org", ["names"]),
        (["10.0.0.1"], {}, "10.0.0.1", []),
        (["2001:db8::1"], {}, "2001:db8:0:0:0:0:0:1", []),
        (["10.0.0.1"], {"common_name": "kafka1"}, "kafka1", []),
        (["other"], {"common_name": "kafka1"}, "kafka1", ["names"]),
        ([], {"common_name": "10.0.0.1"}, "10.0.0.1", ["names"]),
        (["kafka1"], {"not_after": YESTERDAY}, "kafka1", ["dates"]),
        (["kafka1"], {"not_before": TOMORROW}, "kafka1", ["dates"]),
    ],
)
def test_a_certificate_is_judged_as_by_the_java_client(names, options, host, failures):
    pem = AUTHORITY.issue_cert(*names, **options).cert_chain_pems[0].bytes()
    offer = describe_offer(x509.load_pem_x509_certificate(pem), [])

    defects = {"names": find_name_defect(offer, host), "dates": find_date_defect(offer, datetime.now(UTC))}
    assert [name for name in defects if defects[name]] == failures


async def read_offer_of_server(directory, authorities, version=SSL.TLS1_3_VERSION):
    path = str(directory / "server.pem")
    AUTHORITY.issue_cert("kafka1.test").private_key_and_cert_chain_pem.write_to_path(path)
    context = SSL.Context(SSL.TLS_SERVER_METHOD)
    context.set_max_proto_version(version)
    context.use_certificate_file(path)
    context.use_privatekey_file(path)
    context.set_verify(SSL.VERIFY_PEER | SSL.VERIFY_FAIL_IF_NO_PEER_CERT)
    for authority in authorities:
        context.add_client_ca(authority)
    return await read_offer_of(context, "kafka1.test")


def make_authority(name):
    return x509.load_pem_x509_certificate(trustme.CA(organization_name=name).cert_pem.bytes())


@pytest.mark.parametrize("version", [SSL.TLS1_2_VERSION, SSL.TLS1_3_VERSION])
async def test_a_server_that_rejects_the_client_shows_its_certificate_and_cas(tmp_path, version):
    authority = make_authority("apps")

    offer = await read_offer_of_server(tmp_path, [authority], version)

    assert (offer.names, offer.authorities) == (["kafka1.test"], [authority.subject.rfc4514_string()])


async def test_a_ca_with_an_invalid_name_neither_hides_nor_renames_another(tmp_path):
    valid = make_authority("Apps, Inc.")
    # A T61String in Latin-1, as old tools wrote it, replaces the UTF8String.
    encoded = make_authority("Koln").public_bytes(Encoding.DER).replace(b"\x0c\x04Koln", b"\x14\x04K\xf6ln")

    alone = await read_offer_of_server(tmp_path, [valid])
    both = await read_offer_of_server(tmp_path, [valid, x509.load_der_x509_certificate(encoded)])

    assert set(alone.authorities) < set(both.authorities)


async def probe(mock, host, protocol, config=None, *, is_for_brokers=False):
    """Probe a mock's controller listener under this advertised host, which only ``--connect-to`` leads to."""
    address = Address(host, Address.parse(mock.bootstrap).port)
    config = config or ClientConfig(connect_to={str(address): mock.bootstrap})
    results = await probe_listeners(Inputs(config=config), [Listener(1, "A", address, protocol, is_for_brokers)])
    return results["A"]


@pytest.mark.parametrize("is_trusted", [True, False])
async def test_the_certificate_of_the_run_is_presented_even_to_a_server_that_it_does_not_trust(tmp_path, is_trusted):
    properties = Certificates(tmp_path, AUTHORITY).write_controller_properties("127.0.0.1", client_auth="required")
    key_store = Certificates(tmp_path, AUTHORITY if is_trusted else trustme.CA()).write_key_store("run")
    config = ClientConfig.from_properties({"security.protocol": "SSL", **key_store})
    with running(config=properties) as mock:
        result = await probe(mock, "127.0.0.1", SecurityProtocol.SSL, config)

    assert (result.has_responded, result.client_issuer) == (is_trusted, result.issuer if is_trusted else None)
    assert result.certificate["anchors"] == [result.issuer]
    assert config.tls.verify_mode == ssl.CERT_REQUIRED


async def test_a_controller_listener_is_not_taken_for_that_of_a_broker():
    with running() as mock:
        result = await probe(mock, "kafka1.test", SecurityProtocol.PLAINTEXT, is_for_brokers=True)

    assert "does not offer Metadata and Produce" in result.stages[ListenerStage.OWN_LISTENER]


@pytest.mark.parametrize(
    ("host", "client_auth", "failures"),
    [("kafka1.test", "none", []), ("kafka2.test", "none", ["names"]), ("kafka1.test", "required", ["api-versions"])],
)
async def test_a_tls_listener_shows_its_certificate_to_an_untrusting_client(tmp_path, host, client_auth, failures):
    properties = Certificates(tmp_path, AUTHORITY).write_controller_properties("kafka1.test", client_auth=client_auth)
    with running(config=properties) as mock:
        assert list_failures(await probe(mock, host, SecurityProtocol.SSL)) == failures


async def test_a_sasl_listener_lists_its_mechanisms_and_gets_no_credentials():
    with running(sasl_user="alice=secret") as mock:
        jaas = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="secret";'
        properties = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.jaas.config": jaas}

        results = await probe(
            mock, "127.0.0.1", SecurityProtocol.SASL_PLAINTEXT, ClientConfig.from_properties(properties)
        )

        assert list_failures(results) == []
        assert {request.body.NAME for request in mock.received} <= {"ApiVersionsRequest", "SaslHandshakeRequest"}
        assert results.mechanisms == ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]


async def test_a_listener_with_another_protocol_only_accepts_the_connection():
    with running() as mock:
        results = await probe(mock, "kafka1.test", SecurityProtocol.SSL)

    assert list_failures(results) == ["names", "dates", "api-versions"]
