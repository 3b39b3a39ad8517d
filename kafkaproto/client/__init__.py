"""An admin client on trio, for what Kafka's command-line tools do. Names, limits and retries are Kafka's.

    async with AdminClient(bootstrap_controllers=["127.0.0.1:9093"]) as admin:
        print((await admin.describe_cluster()).cluster_id)
        await admin.unregister_controller(9990)

``Admin`` is the general interface, with only those calls that Kafka's own client has too. ``AdminClient`` also has
``decommission_controller``. Every error is a ``ClientError``.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from kafkaproto.client.config import ClientConfig
from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import (
    AdminError,
    AuthenticationError,
    ClientError,
    ClusterIdError,
    ConfigError,
    ConnectionClosedError,
    ConnectionLostError,
    DeadlineError,
    GuardError,
    NodeUnreachableError,
    NotReadyError,
    OutcomeUnknownError,
    ProtocolError,
    UnsupportedByServerError,
)
from kafkaproto.client.sasl_mechanisms import PasswordCredentials, SaslCredentials, TokenCredentials
from kafkaproto.client.views import ApiRange, ClusterDescription, Decommission, Node, NodeApiVersions
from kafkaproto.protocol.addresses import Address, parse_addresses

if TYPE_CHECKING:
    from kafkaproto.client.admin import Admin, AdminClient

# Released names of the same classes.
Login = SaslCredentials
PasswordLogin = PasswordCredentials
TokenLogin = TokenCredentials

__all__ = [
    "Address",
    "Admin",
    "AdminClient",
    "AdminError",
    "ApiRange",
    "AuthenticationError",
    "ClientConfig",
    "ClientError",
    "ClusterDescription",
    "ClusterIdError",
    "ConfigError",
    "Connection",
    "ConnectionClosedError",
    "ConnectionLostError",
    "DeadlineError",
    "Decommission",
    "GuardError",
    "Login",
    "Node",
    "NodeApiVersions",
    "NodeUnreachableError",
    "NotReadyError",
    "OutcomeUnknownError",
    "PasswordCredentials",
    "PasswordLogin",
    "ProtocolError",
    "SaslCredentials",
    "TokenCredentials",
    "TokenLogin",
    "UnsupportedByServerError",
    "parse_addresses",
]


def __getattr__(name: str) -> object:
    # Imported lazily to keep the tools' start-up time low.
    if name in ("Admin", "AdminClient"):
        from kafkaproto.client import admin

        return getattr(admin, name)
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
