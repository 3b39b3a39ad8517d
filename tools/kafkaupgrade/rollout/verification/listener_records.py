"""What a run remembers of a node's listeners, and the changes that may or may not cut off their clients."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from typing import NotRequired, TypedDict

from kafkaproto.common.wording import format_names
from kafkaupgrade.facts.endpoints import SASL_PROTOCOLS
from kafkaupgrade.rollout.cluster.listener_probe import ListenerStage, ProbeResult
from kafkaupgrade.rollout.cluster.tls_offers import CertificateTraits


class ListenerTerms(TypedDict):
    """What the clients of a listener are configured for, as in `ProbeResult`."""

    protocol: str
    is_for_brokers: bool
    port_owner: str | None
    mechanisms: list[str] | None
    issuer: str | None
    authorities: list[str]
    certificate: NotRequired[CertificateTraits | None]


class ListenerRecord(TypedDict):
    """The stages that each listener has passed, and its terms, by its name."""

    listeners: dict[str, list[ListenerStage]]
    terms: NotRequired[dict[str, ListenerTerms]]


def build_record(results: Mapping[str, ProbeResult]) -> ListenerRecord:
    """Return the stored form of these results."""
    terms = {
        name: ListenerTerms(
            protocol=result.listener.protocol.name,
            is_for_brokers=result.listener.is_for_brokers,
            port_owner=result.listener.port_owner,
            mechanisms=result.mechanisms,
            issuer=result.issuer,
            authorities=result.authorities,
            certificate=result.certificate,
        )
        for name, result in results.items()
    }
    return ListenerRecord(listeners={name: result.passed for name, result in results.items()}, terms=terms)


def find_doubtful_port(terms: ListenerTerms | None, result: ProbeResult) -> str | None:
    """Return why a new address may lead to another listener, unless Metadata has shown where it leads."""
    listener = result.listener
    has_metadata = result.has_responded and listener.is_for_brokers and listener.protocol not in SASL_PROTOCOLS
    if terms is None or has_metadata or listener.port_owner in (None, terms["port_owner"]):
        return None
    return f"it now advertises the port that listener {listener.port_owner} binds"


def find_certificate_defect(terms: ListenerTerms | None, result: ProbeResult) -> str | None:
    """Return why clients that could verify the recorded certificate cannot verify the present one."""
    if terms is None:
        return None
    before, after = terms.get("certificate"), result.certificate
    if before is None or after is None:
        return None
    rejections = {name: reason for name, reason in after["rejections"].items() if name not in before["rejections"]}
    if rejections:
        return f"its certificate is no longer valid for servers, since {describe_rejections(rejections)}"
    # Another issuer may be a root, which need not be sent.
    if terms["issuer"] == result.issuer and _has_lost_intermediate(before, after):
        return f'it no longer sends a valid certificate of the intermediate CA that issued its own, "{result.issuer}"'
    return None


def describe_rejections(rejections: Mapping[str, str]) -> str:
    """Return the reasons of these TLS libraries, and their names."""
    reasons = " and ".join(dict.fromkeys(rejections.values()))
    return f"{reasons} (clients that reject it: {', '.join(rejections)})"


def _has_lost_intermediate(before: CertificateTraits, after: CertificateTraits) -> bool:
    return before["has_intermediate"] and not after["sends_issuer"]


def list_changes_of_trust(terms: ListenerTerms | None, result: ProbeResult | None) -> list[str]:
    """Return the changes that may cut off other clients. They stop nothing, since a rotation of a CA has them."""
    if terms is None or result is None or result.issuer is None:
        return []
    changes = []
    if terms["issuer"] not in (None, result.issuer):
        changes.append(f'has a certificate of another issuer, "{result.issuer}"')
    changes += _list_changes_of_chain(terms, result)
    # A renewed CA may have the name of the old one.
    lost = Counter(terms["authorities"]) - Counter(result.authorities)
    if lost and result.asks_for_certificate:
        changes.append(f"no longer lists {_format_authorities(lost)}")
    return changes


def _list_changes_of_chain(terms: ListenerTerms, result: ProbeResult) -> list[str]:
    before, after = terms.get("certificate"), result.certificate
    if before is None or after is None:
        return []
    if terms["issuer"] != result.issuer:
        is_doubtful = _has_lost_intermediate(before, after)
        return ["does not send the certificate of its new issuer, which only a root may omit"] if is_doubtful else []
    lost = [anchor for anchor in before["anchors"] if anchor not in after["anchors"]]
    return [f"no longer sends a chain to {_format_authorities(lost)}"] if lost else []


def _format_authorities(names: Iterable[str]) -> str:
    return format_names("CA", [f'"{name}"' for name in names])
