"""Tries a listener as a new client would. It may present the run's certificate, but never sends SASL credentials.

A certificate is no secret, and its proof holds for one handshake. So any server may see it, and no chain is verified:
each listener's clients have their own trust stores.
"""

from __future__ import annotations

import math
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime
from enum import StrEnum
from functools import cache, lru_cache, partial

import trio

from kafkaproto.client import ClientError
from kafkaproto.client.connect import describe_os_error, read_sasl_mechanisms
from kafkaproto.client.connection import Connection
from kafkaproto.client.tls import with_tls
from kafkaproto.protocol.addresses import AddressMap
from kafkaproto.security.client_context import ClientContext
from kafkaupgrade.facts.endpoints import SASL_PROTOCOLS, TLS_PROTOCOLS
from kafkaupgrade.facts.listeners import Listener
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.inspection.listeners import confirm_listener, require_broker_apis
from kafkaupgrade.rollout.cluster.tls_offers import (
    CIPHERS,
    CertificateTraits,
    describe_traits,
    find_date_defect,
    find_name_defect,
    read_offer,
)

CONNECTION_S = 3
"""A firewall may drop the packets for some listeners, and each restart waits this long for those."""
_RESPONSE_S = 10
"""A node that has just started is slow at its first handshakes."""


class ListenerStage(StrEnum):
    """What a probe can find out about a listener."""

    OWN_ADDRESS = "own-address"
    """No other node advertises its endpoint."""
    OWN_LISTENER = "own-listener"
    """Nothing shows that its endpoint leads to another listener."""
    CONNECTION = "connection"
    NAMES = "names"
    DATES = "dates"
    API_VERSIONS = "api-versions"
    """It responds to a client without a certificate."""
    CLIENT_CERTIFICATE = "client-certificate"
    """It responds to a client with the run's certificate. This is tried only if it asks for one."""


@dataclass
class ProbeResult:
    """What one listener has shown."""

    listener: Listener
    stages: dict[ListenerStage, str | None]
    """The reason why each stage that was tried has failed, or ``None`` if it has passed."""
    mechanisms: list[str] | None = None
    """Its SASL mechanisms, if it has listed them."""
    issuer: str | None = None
    """The issuer of its own certificate."""
    certificate: CertificateTraits | None = None
    authorities: list[str] = field(default_factory=list)
    client_issuer: str | None = None
    """The issuer of the certificate that it has accepted, unless a program has built the run's TLS context."""
    has_confirmed_id: bool | None = None
    """Whether the broker that responded has shown its id. Only a broker listener without SASL is asked."""

    @classmethod
    def without_probe(cls, listener: Listener) -> ProbeResult:
        """Return the stages that need no connection."""
        stages = {
            ListenerStage.OWN_ADDRESS: listener.node_conflict,
            ListenerStage.OWN_LISTENER: listener.listener_conflict,
        }
        return cls(listener, stages)

    @property
    def passed(self) -> list[ListenerStage]:
        """The stages that have passed."""
        return [stage for stage, reason in self.stages.items() if reason is None]

    @property
    def has_responded(self) -> bool:
        """Whether it has responded to a request."""
        return ListenerStage.API_VERSIONS in self.passed or ListenerStage.CLIENT_CERTIFICATE in self.passed

    @property
    def asks_for_certificate(self) -> bool:
        """Whether it seems to request or require a client certificate."""
        rejects_anonymous = self.issuer is not None and ListenerStage.API_VERSIONS not in self.passed
        return bool(self.authorities) or rejects_anonymous


async def probe_listeners(inputs: Inputs, listeners: Iterable[Listener]) -> dict[str, ProbeResult]:
    """Try all these listeners at once, through ``--connect-to``. Returns their results by name."""
    results = {listener.name: ProbeResult.without_probe(listener) for listener in listeners}
    async with trio.open_nursery() as nursery:
        for result in results.values():
            nursery.start_soon(_Probe(inputs, result).run, name=probe_listeners)
    return results


class _Probe:
    """Fills in the result of one listener."""

    def __init__(self, inputs: Inputs, result: ProbeResult) -> None:
        self._inputs = inputs
        self._result = result
        self._listener = result.listener

    async def run(self) -> None:
        stages = self._result.stages
        has_tls = self._listener.protocol in TLS_PROTOCOLS
        if has_tls and (reason := await _find_failure(self._read_offer)):
            stages.setdefault(ListenerStage.CONNECTION, reason)
            stages |= {ListenerStage.NAMES: reason, ListenerStage.DATES: reason}
        if stages.get(ListenerStage.CONNECTION) is not None:
            return

        reason = await _find_failure(partial(self._ask, _make_anonymous_context() if has_tls else None))
        stages.setdefault(ListenerStage.CONNECTION, reason)
        stages[ListenerStage.API_VERSIONS] = reason
        if has_tls and (reason is not None or self._result.authorities):
            await self._present_certificates()

    @asynccontextmanager
    async def _connect(self) -> AsyncIterator[trio.abc.Stream]:
        address = self._listener.address
        if address.is_wildcard:
            raise OSError("its host is unknown")
        with trio.fail_after(CONNECTION_S):
            stream = await self._inputs.connect(AddressMap.parse(self._inputs.config.connect_to).to_local(address))
        self._result.stages[ListenerStage.CONNECTION] = None
        try:
            yield stream
        finally:
            await trio.aclose_forcefully(stream)

    async def _read_offer(self) -> None:
        result = self._result
        host = self._listener.address.host
        async with self._connect() as stream:
            offer = await read_offer(stream, host)
        now = datetime.now(UTC)
        result.stages[ListenerStage.NAMES] = find_name_defect(offer, host)
        result.stages[ListenerStage.DATES] = find_date_defect(offer, now)
        result.issuer = offer.issuer
        result.certificate = describe_traits(offer, now)
        result.authorities = offer.authorities

    async def _present_certificates(self) -> None:
        """Try the keys for the listener's role until one is accepted, or those for the other role if it has none."""
        of_brokers = _list_key_contexts(self._inputs.for_brokers.tls)
        of_controllers = _list_key_contexts(self._inputs.for_controllers.tls)
        of_role = of_brokers if self._listener.is_for_brokers else of_controllers
        for context in of_role or of_brokers or of_controllers:
            reason = await _find_failure(partial(self._ask, context))
            self._result.stages[ListenerStage.CLIENT_CERTIFICATE] = reason and f"with the run's certificate, {reason}"
            if reason is None:
                if isinstance(context, ClientContext) and context.certificate is not None:
                    self._result.client_issuer = context.certificate.issuer.rfc4514_string()
                return

    async def _ask(self, context: ssl.SSLContext | None) -> None:
        """Send ApiVersions, and then find out which listener has responded."""
        address = self._listener.address
        async with self._connect() as stream:
            connection = Connection(stream if context is None else await with_tls(stream, address, context), address)
            await connection.handshake()
            try:
                await self._identify(connection)
            except ClientError as error:
                self._result.stages[ListenerStage.OWN_LISTENER] = self._listener.listener_conflict or str(error)

    async def _identify(self, connection: Connection) -> None:
        listener = self._listener
        if listener.is_for_brokers:
            require_broker_apis(connection)
        if listener.protocol in SASL_PROTOCOLS:
            mechanisms = await read_sasl_mechanisms(connection)
            if mechanisms is None:
                raise ClientError("the listener that responds there does not use SASL")
            self._result.mechanisms = sorted(mechanisms)
        elif listener.is_for_brokers:
            has_id = await confirm_listener(connection, listener, math.inf)
            # The permission may be that of an anonymous client, or that of the run's certificate.
            self._result.has_confirmed_id = self._result.has_confirmed_id or has_id


async def _find_failure(attempt: Callable[[], Awaitable[None]]) -> str | None:
    try:
        with trio.fail_after(CONNECTION_S + _RESPONSE_S):
            await attempt()
    except trio.TooSlowError:
        return "it did not respond in time"
    except OSError as error:
        return describe_os_error(error)
    except trio.BrokenResourceError:
        return "it closed the connection during the TLS handshake"
    except ClientError as error:
        return str(error)
    return None


@cache
def _make_anonymous_context() -> ssl.SSLContext:
    return _accept_any_server(ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))


@lru_cache(maxsize=2)
def _list_key_contexts(context: ssl.SSLContext | None) -> list[ssl.SSLContext]:
    """Return a context for each key of a client. One that a program has built can only be used as it is."""
    if context is None:
        return []
    if not isinstance(context, ClientContext) or context.rebuild is None:
        return [context]
    if context.certificate is None:
        return []
    rebuilt = context.rebuild()
    return list(map(_accept_any_server, (rebuilt, *rebuilt.other_keys)))


def _accept_any_server(context: ssl.SSLContext) -> ssl.SSLContext:
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.set_ciphers(CIPHERS)
    return context
