"""What a run remembers of a node's listeners, and the changes that may or may not cut off their clients."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from typing import NotRequired, TypedDict

from kafkaupgrade.facts.endpoints import SASL_PROTOCOLS
from kafkaupgrade.rollout.cluster.listener_probe import ListenerStage, ProbeResult
from kafkaupgrade.text.wording import format_names


class ListenerTerms(TypedDict):
    """What the clients of a listener are configured for, as in `ProbeResult`."""

    protocol: str
    is_for_brokers: bool
    port_owner: str | None
    mechanisms: list[str] | None
    issuer: str | None
    authorities: list[str]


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


def list_changes_of_trust(terms: ListenerTerms | None, result: ProbeResult | None) -> list[str]:
    """Return the changes that may cut off other clients. They stop nothing, since a rotation of a CA has them."""
    if terms is None or result is None or result.issuer is None:
        return []
    changes = []
    if terms["issuer"] not in (None, result.issuer):
        changes.append(f'has a certificate of another issuer, "{result.issuer}"')
    # A renewed CA may have the name of the old one.
    lost = Counter(terms["authorities"]) - Counter(result.authorities)
    if lost and result.asks_for_certificate:
        quoted_names = [f'"{authority}"' for authority in lost]
        changes.append(f"no longer lists {format_names('CA', quoted_names)}")
    return changes
