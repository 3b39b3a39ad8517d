"""A client's TLS context, with alternatives for the other keys of its key store.

Java picks a key by the CAs that the server lists during the handshake. Python's ``ssl`` does not expose that list, so
each key gets its own context, and the client tries them in turn.
"""

from __future__ import annotations

import ssl
from collections.abc import Callable, Hashable, Sequence
from datetime import UTC, datetime
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from cryptography.x509 import Certificate

_SHARED_ATTRIBUTES = ("check_hostname", "verify_mode", "verify_flags", "minimum_version", "maximum_version", "options")


class ClientContext(ssl.SSLContext):
    """A client's TLS context that presents the first key, if there is one, and holds contexts for the other keys."""

    warnings: tuple[str, ...] = ()
    """Warnings about settings with which Kafka's Java client may behave differently, each led by the setting's name."""
    other_keys: Sequence[ssl.SSLContext] = ()
    """A context for each further key of the key store."""
    without_key: ssl.SSLContext | None = None
    """A context without a key, for servers with ``ssl.client.auth=requested``.

    Java presents no key to such a server if the server trusts none of the keys' CAs.
    """
    certificates: Sequence[Certificate] = ()
    """The leaf certificates of all keys."""
    certificate: Certificate | None = None
    """The leaf certificate that this context presents."""
    rebuild: Callable[[], ClientContext] | None = None
    """Builds another context with the same keys, for a caller that must change its settings. None can be copied."""

    def __init__(self, protocol: int) -> None:
        # SSLContext takes the protocol in __new__.
        self._accepted: dict[Hashable, ssl.SSLContext] = {}

    def list_candidates(self, server: Hashable) -> list[ssl.SSLContext]:
        """Return the contexts to try in order, beginning with the one whose key ``server`` accepted last.

        This also copies the verification settings of this context to the alternatives.
        """
        alternatives = list(self.other_keys)
        # Java presents an expired certificate and fails. Connecting anonymously would hide the expiry.
        if self.without_key is not None and self._are_certificates_current():
            alternatives.append(self.without_key)

        # The caller may have changed how this context verifies servers, and that must hold for every attempt.
        for alternative in alternatives:
            for attribute in _SHARED_ATTRIBUTES:
                setattr(alternative, attribute, getattr(self, attribute))

        preferred = self._accepted.get(server, self)
        fallbacks = [context for context in (self, *alternatives) if context is not preferred]
        return [preferred, *fallbacks]

    def remember(self, server: Hashable, accepted: ssl.SSLContext) -> None:
        """Record the context that ``server`` has accepted, so that the next connection tries it first."""
        # A client that began without a key would stay anonymous even after the server starts to trust its CA.
        if accepted is not self.without_key:
            self._accepted[server] = accepted

    def _are_certificates_current(self) -> bool:
        now = datetime.now(UTC)
        return all(leaf.not_valid_before_utc <= now <= leaf.not_valid_after_utc for leaf in self.certificates)
