"""Keeps an OAuth token or a Kerberos ticket for all connections of one client config."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Generic, TypeVar

from kafkaproto.client.errors import AuthenticationError, SaslError

if TYPE_CHECKING:
    from concurrent.futures import Future

T = TypeVar("T")

_RENEWAL_FRACTION = 0.8
"""The fraction of the remaining lifetime after which a credential is renewed, as in Kafka.

It is below the fraction at which sessions reauthenticate, so a session that ends with its token gets a new one.
"""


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

    def __reduce__(self) -> tuple[object, ...]:
        # A lock can't be copied or pickled, so a copy starts empty.
        return type(self), (self.acquire,)

    def __call__(self) -> T:
        """Return a valid credential. This may block. Raises ``SaslError``."""
        from concurrent.futures import Future

        with self._lock:
            pending = self._pending
            current = self._get_unexpired()
            if current is not None and (pending is not None or time.time() < self._renew_at):
                self._is_reused = True
                return current.value
            result = self._pending = pending or Future()

        if pending is None:
            try:
                result.set_result(self._renew())
            except BaseException as error:
                result.set_exception(error)
            finally:
                with self._lock:
                    self._pending = None
        return result.result()

    @contextmanager
    def discard_if_rejected(self, credential: T) -> Iterator[None]:
        """Discard the credential if the block raises ``AuthenticationError``.

        The error is marked if the credential was not new, since it may have been revoked or its key rotated.
        """
        try:
            yield
        except AuthenticationError as error:
            error.has_stale_credential = self._discard(credential)
            raise

    def _discard(self, rejected: T) -> bool:
        """Forget the credential, and return whether another connection has used it too."""
        with self._lock:
            if self._current is None or self._current.value != rejected:
                return True
            self._current = None
            return self._is_reused

    def _get_unexpired(self) -> Issued[T] | None:
        current = self._current
        return current if current is not None and time.time() < current.expires_at else None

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
            self._current = issued
            self._renew_at = now + (issued.expires_at - now) * _RENEWAL_FRACTION
            self._is_reused = False
        return issued.value
