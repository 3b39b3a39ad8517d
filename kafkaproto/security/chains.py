"""Builds certificate chains from the unordered certificates of a store."""

from __future__ import annotations

from collections.abc import Sequence

from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.x509 import Certificate


def build_chain(leaf: Certificate, certificates: Sequence[Certificate]) -> Sequence[Certificate]:
    """Return the chain of ``leaf``, in the order in which TLS sends it: each certificate followed by its issuer.

    The chain ends at a self-issued certificate, or where ``certificates`` lacks the next issuer.
    """
    chain = [leaf]
    while chain[-1].issuer != chain[-1].subject:
        certificate = chain[-1]
        issuers = [issuer for issuer in certificates if issuer.subject == certificate.issuer and issuer not in chain]
        if not issuers:
            break
        # A renewed CA often keeps its name. The name alone decides only if no signature can be verified.
        verified_issuers = (issuer for issuer in issuers if _is_signed_by(certificate, issuer))
        chain.append(next(verified_issuers, issuers[0]))
    return chain


def _is_signed_by(certificate: Certificate, issuer: Certificate) -> bool:
    try:
        certificate.verify_directly_issued_by(issuer)
    except (InvalidSignature, UnsupportedAlgorithm, TypeError, ValueError):
        return False
    return True
