"""The client side of GSSAPI (RFC 4752). `kerberos_tickets` has the calls to the optional Kerberos library."""

from __future__ import annotations

import ipaddress
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, TypeVar

import trio

from kafkaproto.client.errors import SaslError
from kafkaproto.client.host_names import find_canonical_names
from kafkaproto.client.sasl_mechanisms import KERBEROS_MECHANISM, Ask

if TYPE_CHECKING:
    from kafkaproto.client.credential_cache import CredentialCache
    from kafkaproto.client.kerberos_tickets import Tickets
    from kafkaproto.security.krb5_config import Krb5Config

T = TypeVar("T")

_NO_SECURITY_LAYER = 1
"""The bit for authentication only. Kafka never wraps requests, and leaves their protection to TLS."""
_LAYER_MESSAGE_BYTES = 4
"""One byte has a bit for each security layer, and three have a buffer size, which is 0 without a layer."""


@dataclass(frozen=True, slots=True)
class KerberosCredentials:
    """A client's tickets, for servers whose principals are ``service_name/host``.

    Each connection uses a copy with its own ``host``, the advertised name, and its ``deadline`` on trio's clock.
    """

    service_name: str
    client_realm: str
    tickets: CredentialCache[Tickets]
    config: Krb5Config
    host: str = ""
    deadline: float = float("inf")

    @property
    def mechanism(self) -> str:
        """The SASL mechanism name."""
        return KERBEROS_MECHANISM

    async def run(self, ask: Ask) -> None:
        """Authenticate a connection, as `SaslCredentials.run` describes."""
        from kafkaproto.client.kerberos_tickets import SecurityContext

        tickets = await self._wait_for_kdc(self.tickets, self.client_realm)
        host = await self._choose_host_name()
        realm = self.config.find_realm(host) or tickets.realm
        principal = f"{self.service_name}/{host}@{realm}"
        context = await self._wait_for_kdc(partial(SecurityContext, tickets, principal, self.config), realm)

        with self.tickets.discard_if_rejected(tickets):
            context.verify_server(await ask(context.first_token))
            offered_layers = context.unwrap(await ask(b""))
            if len(offered_layers) != _LAYER_MESSAGE_BYTES or not offered_layers[0] & _NO_SECURITY_LAYER:
                raise SaslError("it requires a GSSAPI security layer, which Kafka does not use")
            chosen_layer = bytes([_NO_SECURITY_LAYER]).ljust(_LAYER_MESSAGE_BYTES, b"\0")
            await ask(context.wrap(chosen_layer + tickets.principal.encode()))

    async def _wait_for_kdc(self, call: Callable[[], T], realm: str) -> T:
        with trio.move_on_at(self.deadline):
            return await trio.to_thread.run_sync(call, abandon_on_cancel=True)
        raise SaslError(f"no KDC responded in time ({self.config.describe_kdcs(realm)})", is_outage=True)

    async def _choose_host_name(self) -> str:
        """Return the host name of the service principal, by Java's rules.

        The Kerberos library would follow aliases and reverse lookups, and so choose other principals than Java does.
        """
        host = self.host.lower().removesuffix(".")
        is_address = _is_ip_address(host)
        if not is_address and not self.config.canonicalizes_hosts:
            return host

        # A slow resolver must leave time for the KDC.
        halfway = (trio.current_time() + self.deadline) / 2
        for name in await find_canonical_names(host, halfway):
            # A name is only ever completed with its domain, never replaced.
            if is_address or name.lower().startswith(f"{host}."):
                return name.lower()
        return host


def _is_ip_address(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True
