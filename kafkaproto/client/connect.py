"""Opens connections: TCP, TLS, version negotiation and SASL.

A node that expects another security protocol just closes the connection, and Kafka's clients keep retrying. This module
probes the node once, to report what it expects.
"""

from __future__ import annotations

import os
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import replace
from typing import TypeVar

import trio

from kafkaproto.client.config import ClientConfig
from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import (
    AdminError,
    AuthenticationError,
    ClientError,
    NodeUnreachableError,
    ProtocolError,
    UnsupportedByServerError,
)
from kafkaproto.client.tls import NO_TLS, KeyRejectedError, with_tls
from kafkaproto.messages import SaslHandshakeRequest, SaslHandshakeResponse
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.security.client_context import ClientContext

C = TypeVar("C", bound=Connection)

Connector = Callable[[Address], Awaitable[trio.abc.Stream]]
"""A function that opens a stream to an address, or raises ``OSError``."""

_PROBE_TIMEOUT_S = 1.0
_INCONCLUSIVE_PROBE_ERRORS = (AdminError, NodeUnreachableError, ProtocolError, UnsupportedByServerError)


async def open_stream(address: Address) -> trio.abc.Stream:
    """Open a TCP connection to the first of the host's addresses that accepts it. Raises ``OSError`` if none does."""
    try:
        return await trio.open_tcp_stream(address.host, address.port)
    except UnicodeError:
        # A label of the name is empty or too long, so the name never reaches the resolver.
        raise OSError("invalid host name") from None


async def open_connection(
    connect: Connector,
    address: Address,
    config: ClientConfig,
    make: Callable[[trio.abc.Stream], C],
    deadline: float = float("inf"),
) -> C:
    """Open a connection and complete its handshake.

    ``make`` builds the connection object from the stream. If the node rejects the client's key, each other key of the
    key store is tried on a new connection. If it rejects a cached token or ticket, a new one is tried once.

    Raises ``NodeUnreachableError`` if no connection is established in time, ``AuthenticationError`` if one side rejects
    the other, and the errors of `Connection.handshake`.
    """
    try:
        return await _open_with_any_key(connect, address, config, make, deadline)
    except AuthenticationError as error:
        if not error.has_stale_credential:
            raise
    return await _open_with_any_key(connect, address, config, make, deadline)


async def _open_with_any_key(
    connect: Connector, address: Address, config: ClientConfig, make: Callable[[trio.abc.Stream], C], deadline: float
) -> C:
    if not isinstance(config.tls, ClientContext):
        return await _open_once(connect, address, config, make_connection=make, deadline=deadline)

    rejections = []
    for context in config.tls.list_candidates(address):
        key_config = replace(config, tls=context)
        try:
            # An attempt includes ApiVersions, because TLS 1.3 delivers the rejection after the TLS handshake.
            connection = await _open_once(connect, address, key_config, make_connection=make, deadline=deadline)
        except KeyRejectedError as error:
            # Only an alert leads to the next key: a lost connection must not change the client's principal.
            rejections.append(error)
        else:
            config.tls.remember(address, context)
            return connection
    raise rejections[0]


async def _open_once(
    connect: Connector,
    address: Address,
    config: ClientConfig,
    make_connection: Callable[[trio.abc.Stream], C],
    deadline: float,
) -> C:
    """Dial and complete the handshake, with only the config's own key."""
    setup_deadline = min(deadline, trio.current_time() + config.connection_setup_timeout_ms / 1000)
    stream = await _dial(connect, address, config, setup_deadline)
    connection = make_connection(stream)
    try:
        await connection.handshake(deadline)
    except BaseException:
        await connection.aclose()
        raise
    return connection


async def _dial(connect: Connector, address: Address, config: ClientConfig, deadline: float) -> trio.abc.Stream:
    """Open a stream, with TLS if the config has a TLS context."""
    try:
        with trio.fail_at(deadline):
            stream = await connect(address)
            if config.tls is None:
                return stream
            try:
                return await with_tls(stream, address, config.tls)
            except trio.BrokenResourceError:
                if await _is_plaintext_listener(connect, address, config):
                    raise AuthenticationError(address, NO_TLS) from None
                raise NodeUnreachableError(address, "it closed the connection during the TLS handshake") from None
    except trio.TooSlowError:
        raise NodeUnreachableError(address, "no connection in time") from None
    except OSError as error:
        raise NodeUnreachableError(address, describe_os_error(error)) from error


async def _is_plaintext_listener(connect: Connector, address: Address, config: ClientConfig) -> bool:
    """Return whether the node responds to ApiVersions without TLS."""
    plaintext_config = replace(config, tls=None, login=None)
    with trio.move_on_after(_PROBE_TIMEOUT_S), suppress(OSError, ClientError):
        stream = await connect(address)
        connection = Connection(stream, address, plaintext_config)
        try:
            await connection.handshake()
        finally:
            await connection.aclose()
        return True
    return False


async def raise_if_sasl_required(connect: Connector, address: Address, config: ClientConfig) -> None:
    """Raise ``AuthenticationError`` if the node requires SASL and the config has no credentials."""
    if config.login is not None:
        return

    # If the probe itself fails, the caller's original error stands.
    with trio.move_on_after(_PROBE_TIMEOUT_S), suppress(OSError, *_INCONCLUSIVE_PROBE_ERRORS):
        connection = await open_connection(connect, address, config, lambda stream: Connection(stream, address, config))
        try:
            mechanisms = await read_sasl_mechanisms(connection)
        finally:
            await connection.aclose()

        if mechanisms is not None:
            protocol = "SASL_PLAINTEXT" if config.tls is None else "SASL_SSL"
            raise AuthenticationError(
                address, f"requires SASL authentication ({', '.join(mechanisms)}); security.protocol must be {protocol}"
            )


async def read_sasl_mechanisms(connection: Connection) -> list[str] | None:
    """Return a listener's mechanisms, or ``None`` if it has no SASL. The connection is of no use afterwards."""
    # The request names no mechanism, so a SASL listener rejects it and lists its own.
    response = await connection.request(SaslHandshakeRequest(), SaslHandshakeResponse)
    return response.mechanisms if response.error_code == ErrorCode.UNSUPPORTED_SASL_MECHANISM else None


def describe_os_error(error: OSError) -> str:
    """Return the operating system's message for a failure to connect."""
    # For a host name, trio collects one failure for each address. The first is reported.
    cause = error.__cause__
    while isinstance(cause, BaseExceptionGroup) and cause.exceptions:
        cause = cause.exceptions[0]
    os_error = cause if isinstance(cause, OSError) else error

    # Resolver errors have negative numbers and their own messages; trio replaces the messages of all other errors.
    if os_error.errno and os_error.errno > 0:
        return os.strerror(os_error.errno)
    return os_error.strerror or str(os_error)
