"""Tries a listener as a new client would, but without credentials: neither SASL nor a client certificate."""

from __future__ import annotations

import ssl
from collections.abc import Mapping
from datetime import UTC, datetime
from enum import StrEnum
from fnmatch import fnmatchcase
from functools import cache

import trio
from cryptography import x509

from kafkaproto.client import ClientError
from kafkaproto.client.connect import describe_os_error
from kafkaproto.client.connection import Connection
from kafkaproto.client.tls import with_tls
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.protocol.addresses import Address, AddressMap
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.rollout.cluster.endpoints import TLS_PROTOCOLS, is_address, normalize_host

CONNECTION_S = 3
"""A firewall may drop the packets for some listeners, and each restart waits this long for those."""
_RESPONSE_S = 10
"""A node that has just started is slow at its first handshakes."""


class ListenerStage(StrEnum):
    """What a client without credentials can find out about a listener."""

    OWN_ADDRESS = "own-address"
    """No other node advertises its endpoint."""
    CONNECTION = "connection"
    NAMES = "names"
    DATES = "dates"
    API_VERSIONS = "api-versions"


StageResults = Mapping[ListenerStage, str | None]
"""The reason why each stage of a listener has failed, or ``None`` if it has passed."""


async def probe_listeners(inputs: Inputs, endpoints: Mapping[str, Endpoint]) -> dict[str, StageResults]:
    """Try all these listeners at once, through ``--connect-to``. Returns their results by name."""
    results: dict[str, StageResults] = {name: {} for name in endpoints}

    async def probe(name: str) -> None:
        results[name] = await _probe(inputs, endpoints[name])

    async with trio.open_nursery() as nursery:
        for name in endpoints:
            nursery.start_soon(probe, name)
    return results


async def _probe(inputs: Inputs, endpoint: Endpoint) -> StageResults:
    address = Address(endpoint.host, endpoint.port)
    has_tls = endpoint.security_protocol in TLS_PROTOCOLS
    certificate_stages = [ListenerStage.NAMES, ListenerStage.DATES] if has_tls else []
    stages = [ListenerStage.CONNECTION, *certificate_stages, ListenerStage.API_VERSIONS]
    results: dict[ListenerStage, str | None] = {}
    reason = None
    try:
        await _pass_stages(inputs, address, results, has_tls=has_tls)
    except trio.TooSlowError:
        reason = "it did not respond in time"
    except OSError as error:
        reason = describe_os_error(error)
    except trio.BrokenResourceError:
        reason = "it closed the connection during the TLS handshake"
    except ClientError as error:
        reason = str(error)
    return {stage: results.get(stage, reason) for stage in stages}


async def _pass_stages(
    inputs: Inputs, address: Address, results: dict[ListenerStage, str | None], *, has_tls: bool
) -> None:
    """Add the result of each stage that is reached."""
    if address.is_wildcard:
        raise OSError("its host is unknown")
    with trio.fail_after(CONNECTION_S):
        stream = await inputs.connect(AddressMap.parse(inputs.config.connect_to).to_local(address))
    results[ListenerStage.CONNECTION] = None
    try:
        with trio.fail_after(_RESPONSE_S):
            if has_tls:
                stream = await with_tls(stream, address, _make_tls_context())
                assert isinstance(stream, trio.SSLStream)
                results |= check_certificate(stream.getpeercert(binary_form=True), address.host, datetime.now(UTC))
            await Connection(stream, address).handshake()
        results[ListenerStage.API_VERSIONS] = None
    finally:
        await trio.aclose_forcefully(stream)


@cache
def _make_tls_context() -> ssl.SSLContext:
    """Accept any chain, since each listener's clients have their own trust store, and nothing secret is sent."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    # Python's defaults are stricter than Java's.
    context.set_ciphers("DEFAULT:@SECLEVEL=1")
    return context


def check_certificate(der: bytes | None, host: str, now: datetime) -> dict[ListenerStage, str | None]:
    """Judge the names and the dates of a certificate as Kafka's Java client does."""
    try:
        certificate = x509.load_der_x509_certificate(der or b"")
        names = _list_names(certificate)
    except (ValueError, x509.DuplicateExtension, x509.InvalidVersion, x509.UnsupportedGeneralNameType):
        return dict.fromkeys([ListenerStage.NAMES, ListenerStage.DATES], "its certificate cannot be parsed")

    results: dict[ListenerStage, str | None] = {ListenerStage.NAMES: None, ListenerStage.DATES: None}
    if not any(_matches(name, normalize_host(host)) for name in names):
        results[ListenerStage.NAMES] = f"its certificate is for {', '.join(names[:5]) or 'no host'}, not for {host}"
    if now > certificate.not_valid_after_utc:
        results[ListenerStage.DATES] = f"its certificate expired at {certificate.not_valid_after_utc:%F %R} UTC"
    elif now < certificate.not_valid_before_utc:
        results[ListenerStage.DATES] = (
            f"its certificate is not valid before {certificate.not_valid_before_utc:%F %R} UTC"
        )
    return results


def _list_names(certificate: x509.Certificate) -> list[str]:
    """Return the hosts of a certificate. Its common name counts only if it has no DNS name, and never as an address."""
    try:
        alternatives = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound:
        alternatives = x509.SubjectAlternativeName([])
    common_names = [str(name.value) for name in certificate.subject.get_attributes_for_oid(x509.NameOID.COMMON_NAME)]
    host_names = alternatives.get_values_for_type(x509.DNSName) or common_names
    addresses = map(str, alternatives.get_values_for_type(x509.IPAddress))
    return [*(name for name in host_names if not is_address(name)), *addresses]


def _matches(name: str, host: str) -> bool:
    """Match label by label, since a wildcard stands for no dot."""
    if is_address(host):
        return normalize_host(name) == host
    patterns, labels = normalize_host(name).split("."), host.split(".")
    return len(patterns) == len(labels) and all(map(fnmatchcase, labels, patterns))
