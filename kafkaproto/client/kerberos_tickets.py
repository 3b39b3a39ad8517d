"""Acquires and uses Kerberos tickets through python-gssapi, the extra ``kerberos``. Calls may block on the KDC.

Tickets are kept in memory. The library never opens the user's ticket cache, because it writes even to a cache that it
is only asked to read.
"""

from __future__ import annotations

import re
import tempfile
import time
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

import gssapi
from gssapi import raw

from kafkaproto.client.credential_cache import Issued
from kafkaproto.client.errors import SaslError
from kafkaproto.security.krb5_config import Krb5Config

HAS_CREDENTIAL_STORES = hasattr(raw, "acquire_cred_from")
"""Whether the system's library can use a given keytab and cache. MIT's can, and that of macOS cannot."""

_NO_KEYTAB = "MEMORY:none"
"""An empty keytab. It keeps the library from using the default client keytab, which may have another principal."""
_KEYTAB_PREFIXES = (b"\5\1", b"\5\2")

# The minor status codes of MIT Kerberos.
_KDC_UNREACHABLE = 2529639068
_KDC_UNAVAILABLE = 2529638941
_PREAUTHENTICATION_FAILED = 2529638936
_REALM_UNKNOWN = 2529639066
_NO_CREDENTIALS = (2529639053, 2529639107, 39756044)


class Tickets(NamedTuple):
    """A principal, and the name of the cache in memory that has its tickets."""

    principal: str
    cache: str

    @property
    def realm(self) -> str:
        _, _, realm = self.principal.rpartition("@")
        return realm


@dataclass(frozen=True, slots=True)
class TicketSource:
    """Acquires a ticket-granting ticket when called: from ``ticket_cache``, or else with ``keytab``, as Java does.

    Either path may be empty. Without a ``principal``, that of the ticket cache is used.
    """

    principal: str
    ticket_cache: str
    keytab: str
    config: Krb5Config

    def __call__(self) -> Issued[Tickets]:
        reasons = []
        is_outage = False
        for path, acquire in ((self.ticket_cache, self._copy_ticket_cache), (self.keytab, self._use_keytab)):
            if not path:
                continue
            try:
                return acquire(f"MEMORY:{uuid.uuid4()}")
            except OSError as error:
                kind = "keytab" if path == self.keytab else "ticket cache"
                reasons.append(f"{kind} {path}: {error.strerror}")
            except SaslError as error:
                reasons.append(str(error))
                is_outage = error.is_outage

        if not self.keytab:
            reasons.append("run kinit -c with that file, or use a keytab")
        owner = f" for {self.principal}" if self.principal else ""
        raise SaslError(f"there is no Kerberos ticket{owner}: {'; '.join(reasons)}", is_outage=is_outage)

    def _copy_ticket_cache(self, memory_cache: str) -> Issued[Tickets]:
        subject = f"ticket cache {self.ticket_cache}"
        if re.match(r"[A-Z]{3,}:", self.ticket_cache):
            raise SaslError(f"{subject}: as in Java, KRB5CCNAME or ticketCache must name a file")

        # Only the user can read the copy.
        with tempfile.NamedTemporaryFile() as copy, _translate_errors(subject, self.config):
            copy.write(Path(self.ticket_cache).read_bytes())
            copy.flush()
            credentials = _acquire(self.principal, f"FILE:{copy.name}", _NO_KEYTAB)
            issued = _describe(credentials, memory_cache)
            credentials.store({"ccache": memory_cache}, usage="initiate", overwrite=True)
        return issued

    def _use_keytab(self, memory_cache: str) -> Issued[Tickets]:
        subject = f"keytab {self.keytab}"
        if not self.principal:
            raise SaslError(f"{subject}: the JAAS option principal is missing")
        # The library reports every unusable file like a keytab without the principal.
        with Path(self.keytab).open("rb") as file:
            if file.read(2) not in _KEYTAB_PREFIXES:
                raise SaslError(f"{self.keytab} is not a keytab")

        with _translate_errors(subject, self.config, if_not_found="it has no key of that principal"):
            return _describe(_acquire(self.principal, memory_cache, f"FILE:{self.keytab}"), memory_cache)


class SecurityContext:
    """The GSSAPI context of one connection. The constructor gets the service ticket. All calls raise ``SaslError``."""

    def __init__(self, tickets: Tickets, service_principal: str, config: Krb5Config) -> None:
        self._config = config
        with _translate_errors(f"there is no Kerberos ticket for the service {service_principal}", config):
            self._context = gssapi.SecurityContext(
                name=_parse_principal(service_principal),
                creds=_acquire(tickets.principal, tickets.cache, _NO_KEYTAB),
                mech=gssapi.MechType.kerberos,
                flags=[gssapi.RequirementFlag.mutual_authentication, gssapi.RequirementFlag.integrity],
                usage="initiate",
            )
            self.first_token = bytes(self._context.step())

    def verify_server(self, token: bytes) -> None:
        """Check the server's proof that it has the key of the service principal."""
        with _translate_errors("its GSSAPI message is invalid", self._config):
            self._context.step(token)

    def unwrap(self, token: bytes) -> bytes:
        """Verify a message from the server, and return its content."""
        with _translate_errors("its GSSAPI message is invalid", self._config):
            return bytes(self._context.unwrap(token).message)

    def wrap(self, content: bytes) -> bytes:
        """Sign a message to the server."""
        with _translate_errors("a GSSAPI message can't be signed", self._config):
            return bytes(self._context.wrap(content, encrypt=False).message)


def _acquire(principal: str, cache: str, keytab: str) -> gssapi.Credentials:
    return gssapi.Credentials(
        name=_parse_principal(principal) if principal else None,
        store={"ccache": cache, "client_keytab": keytab},
        mechs=[gssapi.MechType.kerberos],
        usage="initiate",
    )


def _describe(credentials: gssapi.Credentials, cache: str) -> Issued[Tickets]:
    # The library counts whole seconds, so the lifetime is from the start of this second.
    now = int(time.time())
    return Issued(Tickets(str(credentials.name), cache), expires_at=now + credentials.lifetime)


def _parse_principal(text: str) -> gssapi.Name:
    return gssapi.Name(text, gssapi.NameType.kerberos_principal)


@contextmanager
def _translate_errors(subject: str, config: Krb5Config, if_not_found: str = "") -> Iterator[None]:
    """Raise the library's errors as ``SaslError``. Its messages name principals and realms, but no secrets."""
    try:
        yield
    except raw.ExpiredCredentialsError:
        raise SaslError(f"{subject}: the ticket has expired") from None
    except raw.GSSError as error:
        is_major = not error.min_code
        reason = ", ".join(error.get_all_statuses(error.min_code or error.maj_code, is_major))
        if error.min_code in (_KDC_UNREACHABLE, _REALM_UNKNOWN):
            # With trust between realms, only the message shows which one has failed.
            if realm := re.search(r"""['"](.+)['"]""", reason):
                reason += f" ({config.describe_kdcs(realm[1])})"
        elif error.min_code in _NO_CREDENTIALS:
            reason = if_not_found or reason
        elif error.min_code == _PREAUTHENTICATION_FAILED:
            reason += "; the principal may have a newer key"
        else:
            # The library does not name a file that it can't parse.
            reason += f" (with the settings in {config.location})"
        is_outage = error.min_code in (_KDC_UNREACHABLE, _KDC_UNAVAILABLE)
        raise SaslError(f"{subject}: {reason}", is_outage=is_outage) from None
