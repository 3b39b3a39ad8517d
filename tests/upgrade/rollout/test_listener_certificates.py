"""Which changes of a listener's certificate and chain are defects, as seen in real handshakes."""

from datetime import UTC, datetime

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding
from OpenSSL import SSL

from kafkaproto.common.constants import SecurityProtocol
from kafkaproto.protocol.addresses import Address
from kafkaupgrade.facts.listeners import Listener
from kafkaupgrade.rollout.cluster.listener_probe import ProbeResult
from kafkaupgrade.rollout.cluster.tls_offers import describe_traits
from kafkaupgrade.rollout.verification.listener_records import (
    build_record,
    find_certificate_defect,
    list_changes_of_trust,
)
from tests.support.server_certificates import (
    FOR_ANYTHING,
    FOR_BOTH,
    FOR_CLIENTS,
    FOR_SERVERS,
    HOST,
    Identity,
    build_context,
    build_key_usage,
    get_server_key,
    issue_authority,
    issue_server,
    read_offer_of,
)

ROOT = issue_authority("root")
OLD_ROOT = issue_authority("old root")
CROSS_SIGNED_ROOT = issue_authority("root", OLD_ROOT, key=ROOT.key)
CROSS_SIGNED_OLD_ROOT = issue_authority("old root", ROOT, key=OLD_ROOT.key)
ISSUER = issue_authority("issuer", ROOT)
RENEWED = issue_authority("issuer", ROOT, key=ISSUER.key)
RESPELLED = issue_authority("ISSUER", ROOT, key=ISSUER.key)
EXPIRED = issue_authority("issuer", ROOT, key=ISSUER.key, days_left=-1)
CROSS_SIGNED = issue_authority("issuer", OLD_ROOT, key=ISSUER.key)
ONLY_FOR_CLIENTS = issue_authority("issuer", ROOT, FOR_CLIENTS, key=ISSUER.key)
REKEYED = issue_authority("issuer", ROOT)
REKEYED_AS_RSA = issue_authority("issuer", ROOT, key=get_server_key())
OTHER = issue_authority("other", ROOT)
SERVER = issue_server(ISSUER, FOR_BOTH)
UNDER_ROOT = issue_server(ROOT)

LOST = 'it no longer sends a valid certificate of the intermediate CA that issued its own, "CN=issuer"'
LISTENER = Listener(1, "APPS", Address(HOST, 9094), SecurityProtocol.SSL, is_for_brokers=True)


@pytest.fixture(
    params=[
        (version, is_mutual) for version in (SSL.TLS1_2_VERSION, SSL.TLS1_3_VERSION) for is_mutual in (False, True)
    ],
    ids=["TLS 1.2", "mutual TLS 1.2", "TLS 1.3", "mutual TLS 1.3"],
)
def compare(request):
    """Return a function that gives the defect and the warnings of a listener that changes its chain."""
    version, is_mutual = request.param

    async def probe(chain):
        context = build_context(chain, version)
        if is_mutual:
            context.set_verify(SSL.VERIFY_PEER | SSL.VERIFY_FAIL_IF_NO_PEER_CERT)
        offer = await read_offer_of(context)
        return ProbeResult(LISTENER, {}, issuer=offer.issuer, certificate=describe_traits(offer, datetime.now(UTC)))

    async def compare_chains(before, after):
        terms = build_record({"APPS": await probe(before)})["terms"]["APPS"]
        result = await probe(after)
        return find_certificate_defect(terms, result), list_changes_of_trust(terms, result)

    return compare_chains


def parametrize(names, cases):
    return pytest.mark.parametrize(names, cases.values(), ids=cases)


@pytest.mark.extended
@parametrize(
    ("before", "after", "reason", "clients"),
    {
        "client's": ([FOR_BOTH], [FOR_CLIENTS], "extended key usage lacks serverAuth", "Java, OpenSSL, Go"),
        "was unrestricted": ([], [FOR_CLIENTS], "extended key usage lacks serverAuth", "Java, OpenSSL, Go"),
        "any usage": ([FOR_SERVERS], [FOR_ANYTHING], "extended key usage lacks serverAuth", "OpenSSL"),
        "worse than before": ([FOR_ANYTHING], [FOR_CLIENTS], "extended key usage lacks serverAuth", "Java, Go"),
        "no signatures": ([], [build_key_usage("key_encipherment")], "key usage lacks digitalSignature", "Java"),
        "no TLS": ([], [build_key_usage("crl_sign")], "key usage lacks digitalSignature", "Java, OpenSSL"),
    },
)
async def test_purpose_that_further_clients_reject_is_a_defect(compare, before, after, reason, clients):
    defect, _ = await compare([issue_server(ROOT, *before)], [issue_server(ROOT, *after)])

    assert (
        defect
        == f"its certificate is no longer valid for servers, since its {reason} (clients that reject it: {clients})"
    )


async def test_issuer_that_is_only_for_clients_is_a_defect(compare):
    defect, _ = await compare([SERVER, ISSUER], [SERVER, ONLY_FOR_CLIENTS])

    assert defect.endswith("usage of its issuer lacks serverAuth (clients that reject it: OpenSSL, Go)")


@pytest.mark.extended
@parametrize(
    ("before", "after"),
    {
        "loses clientAuth": ([FOR_BOTH], [FOR_SERVERS]),
        "loses its restriction": ([FOR_SERVERS], []),
        "gets a key usage": ([], [FOR_SERVERS, build_key_usage("digital_signature")]),
        "was a client's before": ([FOR_CLIENTS], [FOR_CLIENTS]),
        "is less invalid": ([FOR_CLIENTS], [FOR_ANYTHING]),
    },
)
async def test_purpose_that_no_further_client_rejects_is_no_defect(compare, before, after):
    assert await compare([issue_server(ROOT, *before)], [issue_server(ROOT, *after)]) == (None, [])


@parametrize(
    ("before", "after"),
    {
        "alone": ([SERVER, ISSUER], [SERVER]),
        "renewed alone": ([SERVER, ISSUER, ROOT], [issue_server(ISSUER)]),
        "only the root remains": ([SERVER, ISSUER, ROOT], [SERVER, ROOT]),
        "was out of order": ([SERVER, ROOT, OTHER, ISSUER], [SERVER, ROOT, OTHER]),
        "expired copy": ([SERVER, ISSUER], [SERVER, EXPIRED]),
        "copy with the old key": ([SERVER, ISSUER], [issue_server(REKEYED), ISSUER]),
        "copy with the old type of key": ([SERVER, ISSUER], [issue_server(REKEYED_AS_RSA), ISSUER]),
        "both cross-signed copies": ([SERVER, ISSUER, CROSS_SIGNED], [SERVER]),
    },
)
async def test_lost_intermediate_is_a_defect(compare, before, after):
    defect, _ = await compare(before, after)

    assert defect == LOST


@pytest.mark.extended
@parametrize(
    ("before", "after"),
    {
        "drops the root": ([SERVER, ISSUER, ROOT], [SERVER, ISSUER]),
        "drops the root that issued it": ([UNDER_ROOT, ROOT], [UNDER_ROOT]),
        "drops an unrelated CA": ([SERVER, ISSUER, OTHER], [SERVER, ISSUER]),
        "drops an expired intermediate": ([SERVER, EXPIRED], [SERVER]),
        "never had the intermediate": ([SERVER], [SERVER]),
        "gains the intermediate": ([SERVER], [SERVER, ISSUER]),
        "changes the order": ([SERVER, ISSUER, ROOT], [SERVER, ROOT, SERVER, ISSUER]),
        "renews the intermediate": ([SERVER, ISSUER], [SERVER, EXPIRED, RENEWED]),
        "respells the intermediate": ([SERVER, ISSUER], [SERVER, RESPELLED]),
        "renews the intermediate's key": ([SERVER, ISSUER], [issue_server(REKEYED), REKEYED]),
        "is self-signed": ([issue_server(None)], [issue_server(None)]),
        "has roots that sign each other": ([UNDER_ROOT, ROOT], [UNDER_ROOT, CROSS_SIGNED_ROOT, CROSS_SIGNED_OLD_ROOT]),
    },
)
async def test_chain_that_leads_to_the_same_cas_is_no_change(compare, before, after):
    assert await compare(before, after) == (None, [])


@pytest.mark.extended
@parametrize(
    ("before", "after"),
    {
        "above the intermediate": ([SERVER, ISSUER, CROSS_SIGNED_ROOT], [SERVER, ISSUER]),
        "of the intermediate": ([SERVER, CROSS_SIGNED, ISSUER], [SERVER, ISSUER]),
        "replaced by the root": ([UNDER_ROOT, CROSS_SIGNED_ROOT], [UNDER_ROOT, ROOT]),
        "dropped with the root": ([UNDER_ROOT, CROSS_SIGNED_ROOT, ROOT], [UNDER_ROOT]),
    },
)
async def test_dropped_cross_signed_certificate_is_only_a_warning(compare, before, after):
    assert await compare(before, after) == (None, ['no longer sends a chain to CA "CN=old root"'])


@pytest.mark.parametrize(("rest", "is_doubtful"), [([OTHER], False), ([], True), ([ISSUER], True)])
async def test_new_issuer_is_only_a_warning_since_it_may_be_a_root(compare, rest, is_doubtful):
    defect, [change, *doubts] = await compare([SERVER, ISSUER], [issue_server(OTHER), *rest])

    assert (defect, change) == (None, 'has a certificate of another issuer, "CN=other"')
    assert ["does not send the certificate of its new issuer" in doubt for doubt in doubts] == [True] * is_doubtful


async def test_certificate_that_cannot_be_parsed_hides_no_other(compare):
    # A T61String in Latin-1, as old tools wrote it, replaces the UTF8String.
    encoded = (
        issue_authority("Koln").certificate.public_bytes(Encoding.DER).replace(b"\x0c\x04Koln", b"\x14\x04K\xf6ln")
    )
    invalid = Identity(ROOT.key, x509.load_der_x509_certificate(encoded))

    assert await compare([SERVER, ISSUER], [SERVER, invalid, ISSUER]) == (None, [])
