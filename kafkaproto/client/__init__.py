"""An admin client on trio, for what Kafka's command-line tools do. Names, limits and retries are Kafka's.

    async with AdminClient(bootstrap_controllers=["127.0.0.1:9093"]) as admin:
        print((await admin.describe_cluster()).cluster_id)
        await admin.unregister_controller(9990)

``Admin`` is the general interface, with only those calls that Kafka's own client has too. ``AdminClient`` also has
``decommission_controller``. An argument of an invalid type raises ``TypeError``, a value that can't be encoded one of
the codec's errors, and everything else a ``ClientError``.
"""

from __future__ import annotations

from importlib import import_module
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
from kafkaproto.constants import (
    AclOperation,
    AclPermission,
    AclResourceType,
    ConfigOperation,
    ConfigResourceType,
    ConfigSource,
    PatternType,
    SecurityProtocol,
    UpgradeType,
)
from kafkaproto.protocol.addresses import Address, parse_addresses
from kafkaproto.protocol.error_codes import ErrorCode

if TYPE_CHECKING:
    from kafkaproto.client.acl_views import AclBinding, AclBindingFilter
    from kafkaproto.client.admin import Admin, AdminClient
    from kafkaproto.client.configs import ConfigChange, ConfigEntry, Resource, Synonym
    from kafkaproto.client.features import FeatureUpdate
    from kafkaproto.client.quorum_info import QuorumInfo, RaftEndpoint, Replica
    from kafkaproto.client.quotas import ClientQuota
    from kafkaproto.client.topic_views import NewTopic, PartitionDescription, TopicDescription

# Released names of the same classes.
Login = SaslCredentials
PasswordLogin = PasswordCredentials
TokenLogin = TokenCredentials

__all__ = [
    "AclBinding",
    "AclBindingFilter",
    "AclOperation",
    "AclPermission",
    "AclResourceType",
    "Address",
    "Admin",
    "AdminClient",
    "AdminError",
    "ApiRange",
    "AuthenticationError",
    "ClientConfig",
    "ClientError",
    "ClientQuota",
    "ClusterDescription",
    "ClusterIdError",
    "ConfigChange",
    "ConfigEntry",
    "ConfigError",
    "ConfigOperation",
    "ConfigResourceType",
    "ConfigSource",
    "Connection",
    "ConnectionClosedError",
    "ConnectionLostError",
    "DeadlineError",
    "Decommission",
    "ErrorCode",
    "FeatureUpdate",
    "GuardError",
    "Login",
    "NewTopic",
    "Node",
    "NodeApiVersions",
    "NodeUnreachableError",
    "NotReadyError",
    "OutcomeUnknownError",
    "PartitionDescription",
    "PasswordCredentials",
    "PasswordLogin",
    "PatternType",
    "ProtocolError",
    "QuorumInfo",
    "RaftEndpoint",
    "Replica",
    "Resource",
    "SaslCredentials",
    "SecurityProtocol",
    "Synonym",
    "TokenCredentials",
    "TokenLogin",
    "TopicDescription",
    "UnsupportedByServerError",
    "UpgradeType",
    "parse_addresses",
]

# These are imported lazily to keep the tools' start-up time low.
_HOMES = {
    "acl_views": ("AclBinding", "AclBindingFilter"),
    "admin": ("Admin", "AdminClient"),
    "configs": ("ConfigChange", "ConfigEntry", "Resource", "Synonym"),
    "features": ("FeatureUpdate",),
    "quorum_info": ("QuorumInfo", "RaftEndpoint", "Replica"),
    "quotas": ("ClientQuota",),
    "topic_views": ("NewTopic", "PartitionDescription", "TopicDescription"),
}

# Hidden from type checkers, which accept any name from a module with __getattr__.
if not TYPE_CHECKING:

    def __getattr__(name: str) -> object:
        for module, names in _HOMES.items():
            if name in names:
                return getattr(import_module(f"{__name__}.{module}"), name)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")

    def __dir__() -> list[str]:
        return sorted({*globals(), *__all__})
