"""Keeps an OAuth token or a Kerberos ticket for all connections of one client config."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Generic, TypeVar

from kafkaproto.client.errors import AuthenticationError, SaslError

if TYPE_CHECKING:
    from concurrent.futures import Future

    from kafkaproto.protocol.addresses import Address

T = TypeVar("T")

_RENEWAL_FRACTION = 0.8
"""The fraction of the remaining lifetime after which a credential is renewed, as in Kafka.

It is below the fraction at which sessions reauthenticate, so a session that ends with its token gets a new one.
"""
_RENEWAL_WAIT_S = 1.0
"""How long a caller waits for a renewal before it uses the previous credential, which is still valid."""
_REPLACEMENT_INTERVAL_S = 30.0
"""How often a server that keeps rejecting credentials causes a new one. Providers limit the rate of requests."""


@dataclass(frozen=True, slots=True)
class Issued(Generic[T]):
    """A credential, and its expiry in seconds since the epoch."""

    value: T = field(repr=False)
    expires_at: float


@dataclass(unsafe_hash=True)
class CredentialCache(Generic[T]):
    """Calls ``acquire`` only if there is no credential, or if it expires soon. It is thread-safe.

    Concurrent callers share one call and its error, so an unresponsive issuer costs its timeout only once. Times are on
    the wall clock, because a credential also ages while the machine is suspended.
    """

    acquire: Callable[[], Issued[T]] = field(repr=False)

    def __post_init__(self) -> None:
        self._lock = threading.Lock()
        self._current: Issued[T] | None = None
        self._renew_at = 0.0
        self._is_reused = False
        self._pending: Future[T] | None = None
        self._rejected_at: dict[Address, float] = {}
        self.has_succeeded = False

    def __reduce__(self) -> tuple[object, ...]:
        # A lock can't be copied or pickled, so a copy starts empty.
        return type(self), (self.acquire,)

    def __call__(self) -> T:
        """Return a valid credential. This may block. Raises ``SaslError``."""
        from concurrent.futures import Future, wait

        with self._lock:
            pending = self._pending
            current = self._get_unexpired()
            if current is not None and (pending is not None or time.time() < self._renew_at):
                self._is_reused = True
                return current.value
            result = self._pending = pending or Future()

        if pending is None:
            threading.Thread(target=self._renew_into, args=(result,), daemon=True).start()
        if current is not None:
            wait([result], timeout=_RENEWAL_WAIT_S)
            with self._lock:
                if self._get_unexpired() is current:
                    self._is_reused = True
                    return current.value
        return result.result()

    def record_success(self, server: Address) -> None:
        """Record that the server has accepted a credential."""
        with self._lock:
            self.has_succeeded = True
            self._rejected_at.pop(server, None)

    @contextmanager
    def discard_if_rejected(self, credential: T) -> Iterator[None]:
        """Discard the credential if the block raises ``AuthenticationError``.

        The error is marked if the credential was not new, since it may have been revoked or its key rotated.
        """
        try:
            yield
        except AuthenticationError as error:
            error.has_stale_credential = self._discard(credential, error.address)
            raise

    def _discard(self, rejected: T, server: Address) -> bool:
        """Forget the credential, unless the server keeps rejecting them. Return whether a new one may succeed."""
        with self._lock:
            now = time.time()
            last_rejected_at = self._rejected_at.get(server, 0.0)
            is_repeated = last_rejected_at <= now < last_rejected_at + _REPLACEMENT_INTERVAL_S
            if not is_repeated:
                self._rejected_at[server] = now

            if self._current is None or self._current.value != rejected:
                return True
            if is_repeated:
                return False
            self._current = None
            return self._is_reused

    def _get_unexpired(self) -> Issued[T] | None:
        current = self._current
        return current if current is not None and time.time() < current.expires_at else None

    def _renew_into(self, result: Future[T]) -> None:
        try:
            publish = partial(result.set_result, self._renew())
        except BaseException as error:
            publish = partial(result.set_exception, error)
        # A caller that returns for another credential must not find this result.
        with self._lock:
            self._pending = None
        publish()

    def _renew(self) -> T:
        try:
            issued = self.acquire()
        except SaslError:
            # As in Java, an outage of the issuer does not matter until the credential expires.
            previous = self._get_unexpired()
            if previous is None:
                raise
            issued = previous

        now = time.time()
        with self._lock:
            self._is_reused = issued is self._current
            self._current = issued
            self._renew_at = now + (issued.expires_at - now) * _RENEWAL_FRACTION
        return issued.value
