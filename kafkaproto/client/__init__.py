"""An admin client for trio, with the operations of Kafka's command-line tools.

Names, limits and retry rules follow Kafka's admin client.

    async with AdminClient(bootstrap_controllers=["127.0.0.1:9093"]) as admin:
        print((await admin.describe_cluster()).cluster_id)
        await admin.unregister_controller(9990)

``Admin`` is the general interface, and declares only calls that Kafka's own client has too. ``AdminClient`` also has
``decommission_controller``.

Every call, the constructor and ``ClientConfig`` check their arguments before anything is sent. A whole float may stand
for an integer, any iterable for a list, and a code for the member of an enum. An argument of another type raises
``TypeError``, and a value that can't be encoded raises one of the codec's errors. Every other failure raises a
``ClientError``.

The calls about topics and ACLs accept a single item in place of a list. They return each item's result or error, and
raise an error only if no item has a result. The config calls do the same for a list or mapping of resources.

After a lost response, the retry of a topic change may be rejected because the first attempt succeeded. With
``bootstrap_controllers``, the client then reads the metadata log, which needs DESCRIBE and CLUSTER_ACTION on the
cluster. The result is success if the log shows the requested change, the server's error if it applied before the call,
and otherwise ``OutcomeUnknownError``. With ``bootstrap_servers`` it is always ``OutcomeUnknownError``, because a
broker's metadata may be stale. The server's error is its ``__cause__``.

A broker also repeats a change by itself if it loses the controller's response, and the client sees only the second
result. The calls that change voters, unregister a broker or delete a credential then verify their outcome. With
``bootstrap_servers``, the other calls cannot: a topic change or ``unregister_controller`` may be rejected although it
was made, and ``delete_acls`` may return no ACLs although it has deleted some.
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
    ThrottledError,
    UnsupportedByServerError,
)
from kafkaproto.client.sasl_mechanisms import PasswordCredentials, SaslCredentials, TokenCredentials
from kafkaproto.client.views import ApiRange, ClusterDescription, Decommission, Node, NodeApiVersions
from kafkaproto.common.constants import (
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
    from kafkaproto.client.config_views import ConfigChange, ConfigEntry, Resource, Synonym
    from kafkaproto.client.features import FeatureUpdate
    from kafkaproto.client.quorum_info import QuorumInfo, RaftEndpoint, Replica
    from kafkaproto.client.quotas import ClientQuota
    from kafkaproto.client.topic_views import NewTopic, PartitionDescription, TopicDescription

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
    "NewTopic",
    "Node",
    "NodeApiVersions",
    "NodeUnreachableError",
    "NotReadyError",
    "OutcomeUnknownError",
    "PartitionDescription",
    "PasswordCredentials",
    "PatternType",
    "ProtocolError",
    "QuorumInfo",
    "RaftEndpoint",
    "Replica",
    "Resource",
    "SaslCredentials",
    "SecurityProtocol",
    "Synonym",
    "ThrottledError",
    "TokenCredentials",
    "TopicDescription",
    "UnsupportedByServerError",
    "UpgradeType",
    "parse_addresses",
]

# The names that are imported on first use, by submodule. Importing them lazily keeps the tools' start-up time low.
_LAZY_EXPORTS = {
    "acl_views": ("AclBinding", "AclBindingFilter"),
    "admin": ("Admin", "AdminClient"),
    "config_views": ("ConfigChange", "ConfigEntry", "Resource", "Synonym"),
    "features": ("FeatureUpdate",),
    "quorum_info": ("QuorumInfo", "RaftEndpoint", "Replica"),
    "quotas": ("ClientQuota",),
    "topic_views": ("NewTopic", "PartitionDescription", "TopicDescription"),
}

# Hidden from type checkers, which accept any name from a module with __getattr__.
if not TYPE_CHECKING:

    def __getattr__(name: str) -> object:
        for module, names in _LAZY_EXPORTS.items():
            if name in names:
                return getattr(import_module(f"{__name__}.{module}"), name)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")

    def __dir__() -> list[str]:
        return sorted({*globals(), *__all__})
