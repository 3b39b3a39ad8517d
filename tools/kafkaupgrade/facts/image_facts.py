"""Converts a metadata image to facts.

An image cannot show the state of the running nodes. That state is unknown here, and the inspectors add it.

``kafkaupgrade`` defines the terms *layout* and *inherent*.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING

from kafkaproto.common.constants import MIN_INSYNC_REPLICAS, ConfigResourceType
from kafkaproto.kraft.controller_rules.decommission import PERMISSIVE_HIGHEST
from kafkaproto.kraft.controller_rules.features import LACKS_IT, range_map
from kafkaproto.kraft.metadata.acls import CLUSTER, Acl
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.kraft.metadata.registrations import ControllerRegistration
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION
from kafkaupgrade.facts.cluster import ClusterFacts, LogFacts, Quorum
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.facts.node_settings import parse_min_isr
from kafkaupgrade.facts.partitions import Layout, OnlineReplicas, Partitions
from kafkaupgrade.facts.roles import Broker, Controller, Ranges
from kafkaupgrade.facts.scram_users import ScramUsers
from kafkaupgrade.facts.unknown import Unknown

if TYPE_CHECKING:
    from kafkaproto.messages import PartitionRecord

NOT_IN_THE_LOG = Unknown("a metadata directory does not show which nodes are running", inherent=True)
_NOT_REGISTERED = Unknown("there is no response, and no registration, as below 3.7-IV0", inherent=True)
_RANGES_REPLACED = Unknown("decommissioning has replaced the registered ranges", inherent=True)


def build_facts(
    image: Image, static_voter_ids: Iterable[int], leader_id: int | None, online_replicas: OnlineReplicas | None = None
) -> ClusterFacts:
    """Build the facts that a metadata image shows.

    ``static_voter_ids`` are the voters of a static quorum, which the image lacks. They are empty if they are unknown.
    """
    is_dynamic = image.quorum.kraft_version > 0
    if is_dynamic:
        voters = image.quorum.recorded_voters
    else:
        voters = tuple(map(Voter, sorted(static_voter_ids)))
    quorum = Quorum(
        voters=voters or Unknown("the log names none; pass --static-voters"),
        is_dynamic=is_dynamic,
        has_leader=NOT_IN_THE_LOG,
        leader_id=leader_id,
    )

    controller_ids = {*image.registrations, *(voter.voter_id for voter in voters)}
    controllers = {node_id: build_controller(node_id, image.registrations.get(node_id)) for node_id in controller_ids}

    configs = DynamicConfigs(image.configs)
    return ClusterFacts(
        cluster_id=Unknown("the source does not show it", inherent=True),
        # Kafka 3.9 and 4.0 store a kraft.version that has no effect.
        levels={name: level for name, level in image.features.items() if name != KRAFT_VERSION},
        quorum=quorum,
        controllers=controllers,
        brokers=_build_brokers(image),
        partitions=_group_partitions(image, configs, online_replicas or {}),
        topic_names=tuple(image.topics.names()),
        dynamic_configs=configs,
        log=LogFacts(
            has_legacy_level=image.features.has_legacy_record,
            highest_level=image.features.get(METADATA_VERSION, 0),
            migration_state=image.features.migration_state,
            cluster_acls=tuple(_iter_cluster_acls(image)),
            scram_users=ScramUsers(image.credentials.clone()),
            acl_count=len(image.acls),
            token_count=len(image.tokens),
        ),
    )


def _iter_cluster_acls(image: Image) -> Iterator[Acl]:
    for acls_by_caller in image.acls.list_for_resource(CLUSTER.resource_type, CLUSTER.name):
        for acls_by_id in acls_by_caller.values():
            yield from acls_by_id.values()


def _build_brokers(image: Image) -> dict[int, Broker]:
    brokers = {}
    for node_id, registration in image.brokers.items():
        brokers[node_id] = Broker(
            node_id=node_id,
            ranges=range_map(registration.features),
            fenced=registration.fenced,
            running=registration.active,
            hosts=tuple(endpoint.host for endpoint in registration.endpoints),
            rack=registration.rack,
            epoch=registration.epoch,
            directory_ids=registration.log_dirs,
            endpoints=registration.endpoints,
            registered_configs=registration.static_configs,
        )
    return brokers


def build_controller(node_id: int, registration: ControllerRegistration | None = None) -> Controller:
    """Build the facts about a controller that its registration shows, if it has a registration."""
    if registration is None:
        return Controller(
            node_id=node_id, registered=None, ranges=_NOT_REGISTERED, running=NOT_IN_THE_LOG, caught_up=NOT_IN_THE_LOG
        )

    registered_ranges = range_map(registration.features)
    binary_ranges = _RANGES_REPLACED if is_open(registered_ranges) else registered_ranges
    return Controller(
        node_id=node_id,
        registered=registered_ranges,
        ranges=binary_ranges,
        running=NOT_IN_THE_LOG,
        caught_up=NOT_IN_THE_LOG,
        endpoints=registration.endpoints,
        incarnation_id=registration.incarnation_id,
        decommissioned=registration.decommissioned,
    )


def is_open(ranges: Ranges) -> bool:
    """Return whether these are the ranges that decommissioning writes, which admit any level."""
    _, highest = ranges.get(METADATA_VERSION, LACKS_IT)
    return highest == PERMISSIVE_HIGHEST


def _group_partitions(image: Image, configs: DynamicConfigs, online_replicas: OnlineReplicas) -> Partitions:
    """Group the names of the image's topics by the layouts of their partitions."""
    topic_min_isrs = _read_topic_min_isrs(configs)
    # Nearly all partitions are in sync. They are first grouped by their min.insync.replicas and replica set, because
    # those are much cheaper keys than a layout.
    in_sync_topics: dict[int | None, dict[frozenset[int], list[str]]] = defaultdict(lambda: defaultdict(list))
    topics_by_layout: dict[Layout, list[str]] = {}
    for topic in image.topics.all():
        name = topic.name
        min_isr = topic_min_isrs.get(name)
        topics_by_replicas = in_sync_topics[min_isr]
        for partition in topic.partitions.values():
            replicas = partition.replicas
            has_full_isr = len(partition.isr) == len(replicas)
            if online_replicas and not online_replicas.keys().isdisjoint(replicas):
                key = (name, partition.partition_id)
                layout = _build_layout(partition, min_isr).exclude_failed_replicas(
                    key, partition.leader, online_replicas
                )
                topics_by_layout.setdefault(layout, []).append(name)
            elif has_full_isr and partition.leader >= 0 and not partition.removing_replicas:
                topics_by_replicas[frozenset(replicas)].append(name)
            elif replicas:
                # A mock without brokers has partitions without replicas, which no step can affect.
                topics_by_layout.setdefault(_build_layout(partition, min_isr), []).append(name)

    for min_isr, topics_by_replicas in in_sync_topics.items():
        for replica_ids, names in topics_by_replicas.items():
            layout = Layout(replicas=replica_ids, isr=replica_ids, min_isr=min_isr)
            # Looking up a layout is costly, so one call both finds an existing list and inserts a new one.
            stored_names = topics_by_layout.setdefault(layout, names)
            if stored_names is not names:
                stored_names.extend(names)
    return Partitions(topics_by_layout)


def _read_topic_min_isrs(configs: DynamicConfigs) -> Mapping[str, int | None]:
    """Return the min.insync.replicas of each topic that sets its own, by topic name. An invalid value is ``None``."""
    return {
        owner.name: parse_min_isr(configs[owner][MIN_INSYNC_REPLICAS])
        for owner in configs.find_owners(MIN_INSYNC_REPLICAS)
        if owner.type == ConfigResourceType.TOPIC
    }


def _build_layout(partition: PartitionRecord, min_isr: int | None) -> Layout:
    eligible = partition.eligible_leader_replicas or []
    if not partition.isr and not eligible:
        # After an unclean shutdown of all eligible replicas, Kafka waits for the last known leader.
        eligible = partition.last_known_elr or []
    return Layout(
        replicas=frozenset(partition.replicas),
        isr=frozenset(partition.isr),
        min_isr=min_isr,
        has_leader=partition.leader >= 0,
        eligible=frozenset(eligible),
        removing=frozenset(partition.removing_replicas),
        adding=frozenset(partition.adding_replicas),
    )
