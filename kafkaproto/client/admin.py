"""The admin client's public calls, with their documentation and the check of their arguments.

Each call is implemented in the module of its subject, by a function that takes the `RequestRouter`. A command-line tool
imports only the subjects that it needs, which keeps its start-up time low.
"""

from __future__ import annotations

import uuid
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from typing import Protocol, Self, overload

from kafkaproto.client import acls as acl_calls
from kafkaproto.client import cluster, configs, features, listings, quorum, quotas, scram_credentials, unregistration
from kafkaproto.client import topics as topic_calls
from kafkaproto.client.acl_views import AclBinding, AclBindingFilter
from kafkaproto.client.arguments import check_arguments
from kafkaproto.client.config import ClientConfig, Settings
from kafkaproto.client.config_views import ConfigEntry, Resource
from kafkaproto.client.configs import Changes, K
from kafkaproto.client.connect import Connector, open_stream
from kafkaproto.client.errors import AdminError, ClientError
from kafkaproto.client.features import FeatureUpdate
from kafkaproto.client.item_calls import get_only_result
from kafkaproto.client.quorum_info import QuorumInfo, RaftEndpoint
from kafkaproto.client.quotas import ClientQuota
from kafkaproto.client.router import R, RequestRouter
from kafkaproto.client.topic_views import NewTopic, TopicDescription
from kafkaproto.client.views import ClusterDescription, Decommission, Node, NodeApiVersions
from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.messages.base import Message
from kafkaproto.protocol.addresses import Address
from kafkaproto.sets import SchemaSet


class Admin(Protocol):
    """The interface of the node calls that Kafka's own client also has. `AdminClient` documents each call."""

    async def describe_cluster(self, *, include_fenced_brokers: bool = False) -> ClusterDescription: ...

    async def api_versions(self, node: Node) -> NodeApiVersions: ...

    async def unregister_broker(self, broker_id: int) -> None: ...

    async def unregister_controller(self, controller_id: int) -> None: ...


class AdminClient:
    """An admin client for trio.

    The client is an async context manager, and closes all connections on exit. It takes these keyword arguments:

    * ``bootstrap_controllers`` or ``bootstrap_servers`` has ``host:port`` entries, which are tried in turn. Exactly one
      of the two must be given. An invalid address raises ``ConfigError``.
    * ``config`` is a ``ClientConfig``, or a mapping with Kafka's names of the settings.
    * ``connect`` opens a stream to an address. The default is TCP.
    * ``on_retry`` is called with each failure that is retried.
    """

    @check_arguments
    def __init__(
        self,
        *,
        bootstrap_controllers: str | Address | Iterable[str | Address] | None = None,
        bootstrap_servers: str | Address | Iterable[str | Address] | None = None,
        config: ClientConfig | Settings | None = None,
        connect: Connector = open_stream,
        schema_set: SchemaSet | None = None,
        on_retry: Callable[[ClientError], None] | None = None,
    ) -> None:
        self._router = RequestRouter(
            bootstrap_controllers=bootstrap_controllers,
            bootstrap_servers=bootstrap_servers,
            config=config,
            connect=connect,
            schema_set=schema_set,
            on_retry=on_retry,
        )

    async def __aenter__(self) -> Self:
        await self._router.__aenter__()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self._router.__aexit__()

    @property
    def known_cluster_id(self) -> str | None:
        """The cluster id that connections are verified against, or ``None`` if it has not been learned."""
        return self._router.known_cluster_id

    @check_arguments
    async def request(
        self,
        message: Message,
        answer: type[R],
        *,
        final: Collection[int] = (),
        version: int | None = None,
        node: int | None = None,
    ) -> R:
        """Send any request to the active controller, or to a broker if the client has bootstrap servers.

            await admin.request(CreateTopicsRequest(topics=[...]), CreateTopicsResponse)

        ``answer`` is the class of the response. Without ``version``, the request is sent in the highest common version
        that carries all its fields, or else in the highest common version. Raises ``UnsupportedVersionError`` if the
        message lacks ``version``, and ``UnsupportedByServerError`` if the server lacks it.

        Raises ``AdminError`` for a top-level error code. The caller must check nested error codes, such as the code of
        each topic. Error codes in ``final`` are not retried.

        ``node`` is the id of the node to send to instead, such as a partition's leader. It is a controller if the
        client has bootstrap controllers, and otherwise a broker. The call waits until the cluster lists that node. An
        error that refers to another node, such as NOT_COORDINATOR, is not retried.
        """
        return await self._router.request(message, answer, final=final, version=version, node=node)

    @check_arguments
    async def describe_cluster(self, *, include_fenced_brokers: bool = False) -> ClusterDescription:
        """Return the cluster's id and nodes.

        The nodes are controllers if the client has bootstrap controllers, and brokers otherwise. The call waits until
        there are nodes and, for controllers, until one is active. The errors are CLUSTER_AUTHORIZATION_FAILED,
        UNSUPPORTED_VERSION if a controller is asked and metadata.version is below 3.7-IV0, and
        MISMATCHED_ENDPOINT_TYPE if a broker is asked as a controller.
        """
        return await cluster.describe_cluster(self._router, include_fenced_brokers=include_fenced_brokers)

    @check_arguments
    async def api_versions(self, node: Node | int) -> NodeApiVersions:
        """Return the APIs and features that a node supports.

        ``node`` is a ``Node`` or a node id. The call is not retried.
        """
        return await cluster.read_api_versions(self._router, node)

    async def find_active_controller(self) -> Node:
        """Return the active controller, with the address at which this client reaches it.

        Requires bootstrap controllers.
        """
        return await cluster.find_active_controller(self._router)

    @check_arguments
    async def unregister_broker(self, broker_id: int) -> None:
        """Delete a broker's registration. The error can be BROKER_ID_NOT_REGISTERED."""
        await unregistration.unregister_broker(self._router, broker_id)

    @check_arguments
    async def unregister_controller(self, controller_id: int) -> None:
        """Delete a controller's registration (KIP-1312, Kafka 4.4).

        The errors are CONTROLLER_ID_NOT_REGISTERED, INVALID_REQUEST for the active controller, and UNSUPPORTED_VERSION
        below metadata.version 4.4-IV2. Raises ``UnsupportedByServerError`` if the cluster does not have the request.
        """
        await unregistration.unregister_controller(self._router, controller_id)

    @check_arguments
    async def decommission_controller(
        self,
        controller_id: int,
        *,
        reregister: bool = False,
        dry_run: bool = False,
        assume_stopped: bool = False,
        on_progress: Callable[[str], object] | None = None,
        on_warning: Callable[[str], object] | None = None,
    ) -> Decommission | None:
        """Exclude a controller from all feature decisions (KAFKA-20295), with API key 94.

        The registration is either deleted, or marked and still listed. The errors are INVALID_REQUEST for the active
        controller and, on the fork, for static voters; CONTROLLER_ID_NOT_REGISTERED; and UNSUPPORTED_VERSION below
        metadata.version 3.7-IV0 (4.4-IV2 on stock 4.4). Raises ``UnsupportedByServerError`` if the cluster does not
        have the API. ``on_warning`` is called before the request if the target is a voter or is fetching.

        With ``reregister``, a cluster that cannot serve key 94 gets a registration with ranges that the node never had,
        which Apache Kafka does not endorse. The client first checks that the controller is stopped and is not a voter,
        and raises ``GuardError`` otherwise. It returns the checks and the written record; ``dry_run`` writes nothing.
        This takes about 15 s, and needs bootstrap controllers and ALTER, DESCRIBE_CONFIGS and CLUSTER_ACTION on the
        cluster. ``on_progress`` gets a line for each check. ``assume_stopped`` overrides an inconclusive check, but
        never evidence that the controller is running.
        """
        return await unregistration.decommission_controller(
            self._router,
            controller_id,
            reregister=reregister,
            dry_run=dry_run,
            assume_stopped=assume_stopped,
            on_progress=on_progress,
            on_warning=on_warning,
        )

    async def describe_metadata_quorum(self) -> QuorumInfo:
        """Return the state of the quorum, as its leader sees it. The error can be CLUSTER_AUTHORIZATION_FAILED."""
        return await quorum.describe_metadata_quorum(self._router)

    @check_arguments
    async def add_raft_voter(
        self, voter_id: int, directory_id: uuid.UUID | str, endpoints: Sequence[RaftEndpoint]
    ) -> None:
        """Promote an observer to a voter, and wait until the change is committed.

        The errors are DUPLICATE_VOTER, INVALID_REQUEST, UNSUPPORTED_VERSION in a static quorum, and REQUEST_TIMED_OUT
        if the leader can't reach the observer or another change is still under way.
        """
        await quorum.add_raft_voter(self._router, voter_id, directory_id, endpoints)

    @check_arguments
    async def remove_raft_voter(self, voter_id: int, directory_id: uuid.UUID | str) -> None:
        """Demote a voter to an observer, and wait until the change is committed.

        The errors are VOTER_NOT_FOUND, also for the only voter, UNSUPPORTED_VERSION in a static quorum, and
        REQUEST_TIMED_OUT if another change is still under way.
        """
        await quorum.remove_raft_voter(self._router, voter_id, directory_id)

    @check_arguments
    async def describe_features(self, node_id: int | None = None) -> NodeApiVersions:
        """Return one node's view of the features.

        Without ``node_id``, the active controller or any broker is asked. Raises ``NotReadyError`` if no node of that
        id is listed.
        """
        return await features.describe_features(self._router, node_id)

    async def has_dynamic_quorum(self) -> bool:
        """Return whether kraft.version 1 is in effect.

        The finalized level does not show this, since Kafka 3.9 and 4.0 accept level 1 and keep a static quorum.
        """
        return await features.has_dynamic_quorum(self._router)

    @check_arguments
    async def update_features(
        self, updates: Sequence[FeatureUpdate] | Mapping[str, int], *, validate_only: bool = False
    ) -> Mapping[str, AdminError | None]:
        """Finalize feature levels, and return the error of each feature.

        The error is ``None`` if the controller accepted the level. A mapping from features to levels is an upgrade.

        Kafka raises kraft.version irreversibly even when it rejects another feature of the request, so such a request
        is validated first. `has_dynamic_quorum` shows whether kraft.version took effect.

        Raises ``AdminError`` if the whole request is rejected; INVALID_UPDATE_VERSION names the first blocked feature
        and the blocking node. Raises ``UnsupportedByServerError`` for servers before 3.3.
        """
        return await features.update_features(self._router, updates, validate_only=validate_only)

    @check_arguments
    async def create_topics(
        self, topics: NewTopic | str | Iterable[NewTopic | str], *, validate_only: bool = False
    ) -> Mapping[str, ClientError | None]:
        """Create topics, and return the error of each topic by name.

        The error is ``None`` if the controller has created the topic. A topic that is given only by name takes the
        cluster's defaults. The errors include TOPIC_ALREADY_EXISTS, INVALID_REPLICATION_FACTOR, INVALID_CONFIG and
        TOPIC_AUTHORIZATION_FAILED.
        """
        return await topic_calls.create_topics(self._router, topics, validate_only=validate_only)

    @check_arguments
    async def describe_topics(self, names: str | Iterable[str]) -> Mapping[str, TopicDescription | ClientError]:
        """Return the description of each topic, or its error, such as UNKNOWN_TOPIC_OR_PARTITION.

        Requires bootstrap servers. A broker may show a change a moment after the call that made it has returned.
        """
        return await topic_calls.describe_topics(self._router, names)

    @check_arguments
    async def create_partitions(
        self, counts: Mapping[str, int], *, validate_only: bool = False
    ) -> Mapping[str, ClientError | None]:
        """Increase each topic's partition count to the given total, and return the error of each topic by name.

        The error is ``None`` on success. The errors include UNKNOWN_TOPIC_OR_PARTITION, and INVALID_PARTITIONS if the
        topic already has that many partitions or more.
        """
        return await topic_calls.create_partitions(self._router, counts, validate_only=validate_only)

    @check_arguments
    async def delete_topics(self, names: str | Iterable[str]) -> Mapping[str, ClientError | None]:
        """Delete topics, and return the error of each topic by name.

        The error is ``None`` if the controller has deleted the topic. The errors include UNKNOWN_TOPIC_OR_PARTITION,
        TOPIC_AUTHORIZATION_FAILED and TOPIC_DELETION_DISABLED.
        """
        return await topic_calls.delete_topics(self._router, names)

    @overload
    async def describe_configs(self, resource: Resource | str) -> Sequence[ConfigEntry]: ...

    @overload
    async def describe_configs(self, resource: Iterable[K]) -> Mapping[K, Sequence[ConfigEntry] | ClientError]: ...

    @overload
    async def describe_configs(
        self, resource: Iterable[Resource | str]
    ) -> Mapping[Resource | str, Sequence[ConfigEntry] | ClientError]: ...

    @check_arguments
    async def describe_configs(
        self, resource: Resource | str | Iterable[K]
    ) -> Sequence[ConfigEntry] | Mapping[K, Sequence[ConfigEntry] | ClientError]:
        """Return all configs of a resource, ordered by name, or those of each resource in a list.

        A string is the name of a topic. The errors are ``AdminError`` with UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST
        or CLUSTER_AUTHORIZATION_FAILED, and ``NotReadyError`` if no node of that id is listed.

        The error of a single resource is raised. For a list, the result maps each resource, as it was given, to its
        configs or its error. A type of resource that a node does not know fails all resources of that request.
        """
        if isinstance(resource, Resource | str):
            return get_only_result(await configs.describe_configs(self._router, [resource]))
        return await configs.describe_configs(self._router, resource)

    @overload
    async def alter_configs(
        self, resource: Resource | str, changes: Changes, *, validate_only: bool = False
    ) -> None: ...

    @overload
    async def alter_configs(
        self, resource: Mapping[K, Changes], *, validate_only: bool = False
    ) -> Mapping[K, ClientError | None]: ...

    @overload
    async def alter_configs(
        self, resource: Mapping[Resource | str, Changes], *, validate_only: bool = False
    ) -> Mapping[Resource | str, ClientError | None]: ...

    @check_arguments
    async def alter_configs(
        self,
        resource: Resource | str | Mapping[K, Changes],
        changes: Changes | None = None,
        *,
        validate_only: bool = False,
    ) -> Mapping[K, ClientError | None] | None:
        """Apply changes to the configs of a resource atomically, or to those of each resource in a mapping.

        A string is the name of a topic. The changes are a list of ``ConfigChange``, or a mapping that sets its values
        and deletes the configs whose value is ``None``.

        The errors are ``AdminError`` with INVALID_CONFIG for a value, INVALID_REQUEST for a config that is given twice,
        UNKNOWN_TOPIC_OR_PARTITION or BROKER_ID_NOT_REGISTERED. The error message never contains the value of a
        sensitive or unknown config, even if the server's message did.

        The error of a single resource is raised. For a mapping from resources to their changes, the result has the
        error of each resource, or ``None``. Some resources may be changed although others fail.
        """
        if isinstance(resource, Mapping):
            if changes is not None:
                raise TypeError("changes: expected None, since the mapping of resources has the changes")
            return await configs.alter_configs(self._router, resource, validate_only=validate_only)
        if changes is None:
            raise TypeError("changes: expected the changes of the resource, got None")
        return get_only_result(
            await configs.alter_configs(self._router, {resource: changes}, validate_only=validate_only)
        )

    async def list_topics(self) -> Sequence[str]:
        """Return the names of all topics, including Kafka's internal topics.

        Raises ``UnsupportedByServerError`` if a controller is asked.
        """
        return await listings.list_topics(self._router)

    @check_arguments
    async def list_config_resources(self, resource_type: ConfigResourceType) -> Sequence[str]:
        """Return the names of all resources of this type that have configs (KIP-1142).

        The type is GROUP or CLIENT_METRICS. Raises ``UnsupportedByServerError`` if a controller is asked, or a broker
        that is too old.
        """
        return await listings.list_config_resources(self._router, resource_type)

    async def list_groups(self) -> Sequence[str]:
        """Return the ids of all groups that any broker coordinates.

        Raises ``UnsupportedByServerError`` if a controller is asked.
        """
        return await listings.list_groups(self._router)

    @check_arguments
    async def create_acls(self, acls: AclBinding | Iterable[AclBinding]) -> Mapping[AclBinding, ClientError | None]:
        """Create ACLs, and return the error of each.

        The error is ``None`` if the ACL was created or already existed. The errors include INVALID_REQUEST,
        CLUSTER_AUTHORIZATION_FAILED, and SECURITY_DISABLED without an authorizer.
        """
        return await acl_calls.create_acls(self._router, acls)

    @check_arguments
    async def describe_acls(self, acl_filter: AclBindingFilter | AclBinding | None = None) -> Sequence[AclBinding]:
        """Return the ACLs that match the filter, or all ACLs, ordered by resource.

        The errors are CLUSTER_AUTHORIZATION_FAILED, and SECURITY_DISABLED without an authorizer. A node may show a
        change a moment after the call that made it has returned.
        """
        return await acl_calls.describe_acls(self._router, acl_filter)

    @check_arguments
    async def delete_acls(
        self, filters: AclBindingFilter | AclBinding | Iterable[AclBindingFilter | AclBinding]
    ) -> Mapping[AclBindingFilter | AclBinding, Sequence[AclBinding] | ClientError]:
        """Delete every ACL that a filter matches, and return the deleted ACLs or the error of each filter.

        An ``AclBinding`` matches only itself, and ``AclBindingFilter()`` matches every ACL. The errors are the same as
        for ``create_acls``, plus ``OutcomeUnknownError`` if the ACLs are gone but the response that listed them was
        lost.
        """
        return await acl_calls.delete_acls(self._router, filters)

    @check_arguments
    async def describe_client_quotas(
        self, entity: Mapping[str, str | None], *, any_name: str | Collection[str] = ()
    ) -> Sequence[ClientQuota]:
        """Return the quotas of the entities that match.

        An entity matches if it has the names in ``entity``, any name for each entity type in ``any_name``, and no
        other entity type. Requires bootstrap servers.
        """
        return await quotas.describe_client_quotas(self._router, entity, any_name=any_name)

    @check_arguments
    async def alter_client_quotas(self, entity: Mapping[str, str | None], values: Mapping[str, float | None]) -> None:
        """Set quotas of an entity such as ``{"user": "alice"}``. The value ``None`` removes a quota."""
        await quotas.alter_client_quotas(self._router, entity, values)

    @check_arguments
    async def describe_scram_credentials(self, user: str | None = None) -> Mapping[str, Mapping[str, int]]:
        """Return the iteration count of each credential, by user and mechanism.

        Without ``user``, all users are described. Requires bootstrap servers.
        """
        return await scram_credentials.describe_scram_credentials(self._router, user)

    @check_arguments
    async def set_scram_credential(self, user: str, mechanism: str, password: str, *, iterations: int = 4096) -> None:
        """Create or replace a credential. ``mechanism`` is SCRAM-SHA-256 or SCRAM-SHA-512."""
        await scram_credentials.set_scram_credential(self._router, user, mechanism, password, iterations=iterations)

    @check_arguments
    async def delete_scram_credential(self, user: str, mechanism: str) -> None:
        """Delete a credential. The error can be RESOURCE_NOT_FOUND."""
        await scram_credentials.delete_scram_credential(self._router, user, mechanism)
