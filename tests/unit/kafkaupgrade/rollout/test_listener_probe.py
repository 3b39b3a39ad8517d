"""What a client without credentials finds out about a listener."""

from datetime import UTC, datetime, timedelta

import pytest
import trustme
from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding

from kafkaproto.client import ClientConfig
from kafkaproto.constants import SecurityProtocol
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.protocol.addresses import Address
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.rollout.cluster.listener_probe import ListenerStage, check_certificate, probe_listeners
from mockcontroller import running
from tests.certificates import Certificates

AUTHORITY = trustme.CA()
YESTERDAY = datetime.now(UTC) - timedelta(days=1)
TOMORROW = datetime.now(UTC) + timedelta(days=1)


def list_failures(results):
    return [str(stage) for stage, reason in results.items() if reason is not None]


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
    der = x509.load_pem_x509_certificate(pem).public_bytes(Encoding.DER)

    assert list_failures(check_certificate(der, host, datetime.now(UTC))) == failures


def test_a_certificate_that_cannot_be_parsed_passes_nothing():
    assert list_failures(check_certificate(b"text", "kafka1", datetime.now(UTC))) == ["names", "dates"]


async def probe(mock, host, protocol, config=None):
    """Probe a mock under this advertised host, which only ``--connect-to`` leads to."""
    port = Address.parse(mock.bootstrap).port
    config = config or ClientConfig(connect_to={f"{host}:{port}": mock.bootstrap})
    results = await probe_listeners(Inputs(config=config), {"A": Endpoint("A", host, port, protocol)})
    return results["A"]


@pytest.mark.parametrize(
    ("host", "client_auth", "failures"),
    [("kafka1.test", "none", []), ("kafka2.test", "none", ["names"]), ("kafka1.test", "required", ["api-versions"])],
)
async def test_a_tls_listener_shows_its_certificate_to_an_untrusting_client(tmp_path, host, client_auth, failures):
    properties = Certificates(tmp_path, AUTHORITY).write_controller_properties("kafka1.test", client_auth=client_auth)
    with running(config=properties) as mock:
        assert list_failures(await probe(mock, host, SecurityProtocol.SSL)) == failures


async def test_a_sasl_listener_gets_no_credentials():
    with running(sasl_user="alice=secret") as mock:
        jaas = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="secret";'
        properties = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.jaas.config": jaas}

        results = await probe(
            mock, "127.0.0.1", SecurityProtocol.SASL_PLAINTEXT, ClientConfig.from_properties(properties)
        )

        assert list_failures(results) == []
        assert {request.body.NAME for request in mock.received} <= {"ApiVersionsRequest"}


async def test_a_listener_with_another_protocol_only_accepts_the_connection():
    with running() as mock:
        results = await probe(mock, "kafka1.test", SecurityProtocol.SSL)

    assert [stage for stage in results if results[stage] is None] == [ListenerStage.CONNECTION]
