"""A client's TLS context, with alternatives for the other keys of its key store.

Java picks a key by the CAs that the server lists during the handshake. Python's ``ssl`` does not expose that list, so
each key gets its own context, and the client tries them in turn.
"""

from __future__ import annotations

import ssl
from collections.abc import Hashable, Sequence
from datetime import UTC, datetime
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from cryptography.x509 import Certificate

_SHARED_ATTRIBUTES = ("check_hostname", "verify_mode", "verify_flags", "minimum_version", "maximum_version", "options")


class ClientContext(ssl.SSLContext):
    """An ordinary context that presents the first key, if there is one."""

    warnings: tuple[str, ...] = ()
    """Where Kafka's Java client may behave differently with the same settings. Each begins with a setting's name."""
    other_keys: Sequence[ssl.SSLContext] = ()
    without_key: ssl.SSLContext | None = None
    """For ``ssl.client.auth=requested``, where Java presents no key if the server trusts none of their CAs."""
    certificates: Sequence[Certificate] = ()
    """The leaf certificates of all keys."""

    def __init__(self, protocol: int) -> None:
        # SSLContext takes the protocol in __new__.
        self._accepted: dict[Hashable, ssl.SSLContext] = {}

    def list_candidates(self, server: Hashable) -> list[ssl.SSLContext]:
        """The contexts to try in order, beginning with the key that ``server`` accepted last."""
        alternatives = list(self.other_keys)
        # Java presents an expired certificate and fails. Connecting anonymously would hide the expiry.
        if self.without_key is not None and self._are_certificates_current():
            alternatives.append(self.without_key)
        # The caller may have changed how this context verifies servers, and that must hold for every attempt.
        for alternative in alternatives:
            for attribute in _SHARED_ATTRIBUTES:
                setattr(alternative, attribute, getattr(self, attribute))
        preferred = self._accepted.get(server, self)
        others = [context for context in (self, *alternatives) if context is not preferred]
        return [preferred, *others]

    def remember(self, server: Hashable, accepted: ssl.SSLContext) -> None:
        """Begin the next connection to ``server`` with this key."""
        # A client that began without a key would stay anonymous even after the server starts to trust its CA.
        if accepted is not self.without_key:
            self._accepted[server] = accepted

    def _are_certificates_current(self) -> bool:
        now = datetime.now(UTC)
        return all(leaf.not_valid_before_utc <= now <= leaf.not_valid_after_utc for leaf in self.certificates)
