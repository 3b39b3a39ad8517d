"""The complete admin client.

Each command-line tool imports only the base class that it needs, which keeps its start-up time low.
"""

from __future__ import annotations

from typing import Protocol

from kafkaproto.client.acls import AclsAdmin
from kafkaproto.client.configs import ConfigsAdmin
from kafkaproto.client.features import FeaturesAdmin
from kafkaproto.client.quorum import QuorumAdmin
from kafkaproto.client.quotas import QuotasAdmin
from kafkaproto.client.scram_credentials import ScramAdmin
from kafkaproto.client.topics import TopicsAdmin
from kafkaproto.client.views import ClusterDescription, Node, NodeApiVersions


class Admin(Protocol):
    """The interface of the node calls that Kafka's own client also has. `AdminClient` documents each call."""

    async def describe_cluster(self, *, include_fenced_brokers: bool = False) -> ClusterDescription: ...

    async def api_versions(self, node: Node) -> NodeApiVersions: ...

    async def unregister_broker(self, broker_id: int) -> None: ...

    async def unregister_controller(self, controller_id: int) -> None: ...


class AdminClient(QuorumAdmin, FeaturesAdmin, AclsAdmin, TopicsAdmin, ConfigsAdmin, QuotasAdmin, ScramAdmin):
    """An admin client for trio.

    The client is an async context manager, and closes all connections on exit. It takes these keyword arguments:

    * ``bootstrap_controllers`` or ``bootstrap_servers`` has ``host:port`` entries, which are tried in turn. Exactly one
      of the two must be given. An invalid address raises ``ConfigError``.
    * ``config`` is a ``ClientConfig``, or a mapping with Kafka's names of the settings.
    * ``connect`` opens a stream to an address. The default is TCP.
    * ``on_retry`` is called with each failure that is retried.
    """
