"""Converts a metadata image to facts. What only running nodes can show is unknown here, and inspectors add it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING

from kafkaproto.constants import ConfigResourceType
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION
from mockcontroller.decisions.features.validation import LACKS_IT, range_map
from mockcontroller.decisions.quorum.decommission import PERMISSIVE_HIGHEST
from mockcontroller.metadata.bootstrap import MIN_INSYNC_REPLICAS
from mockcontroller.metadata.configs import Resource
from mockcontroller.metadata.image import Image
from mockcontroller.metadata.quorum import Voter
from mockcontroller.metadata.registrations import ControllerRegistration
from mockcontroller.upgrade.facts import Broker, ClusterFacts, Controller, DynamicConfigs, LogFacts, Quorum, Ranges
from mockcontroller.upgrade.node_settings import parse_min_isr
from mockcontroller.upgrade.partitions import Layout, Partitions
from mockcontroller.upgrade.unknown import Unknown

if TYPE_CHECKING:
    from kafkaproto.messages import PartitionRecord

NOT_IN_THE_LOG = Unknown("a metadata directory does not show which nodes are running", inherent=True)
_NOT_REGISTERED = Unknown("there is no response, and no registration, as below 3.7-IV0", inherent=True)
_RANGES_REPLACED = Unknown("decommissioning has replaced the registered ranges", inherent=True)


def build_facts(image: Image, static_voter_ids: Iterable[int], leader_id: int | None) -> ClusterFacts:
    """``static_voter_ids`` are the voters of a static quorum, which the image lacks. They are empty if unknown."""
    is_dynamic = image.quorum.kraft_version > 0
    voters: tuple[Voter, ...] | Unknown = image.quorum.recorded_voters
    if not is_dynamic:
        voters = tuple(map(Voter, sorted(static_voter_ids)))
    assert not isinstance(voters, Unknown)
    controller_ids = {*image.registrations, *(voter.voter_id for voter in voters)}
    if not voters:
        voters = Unknown("the log names none; pass --static-voters")
    brokers = {}
    for node_id, broker in image.brokers.items():
        brokers[node_id] = Broker(
            node_id=node_id,
            ranges=range_map(broker.features),
            fenced=broker.fenced,
            running=broker.active,
            registered_configs=broker.static_configs,
        )
    configs = DynamicConfigs(image.configs)
    return ClusterFacts(
        cluster_id=Unknown("the source does not show it", inherent=True),
        # Kafka 3.9 and 4.0 store a kraft.version that has no effect.
        levels={name: level for name, level in image.features.items() if name != KRAFT_VERSION},
        quorum=Quorum(voters=voters, is_dynamic=is_dynamic, has_leader=NOT_IN_THE_LOG, leader_id=leader_id),
        controllers={
            node_id: build_controller(node_id, image.registrations.get(node_id)) for node_id in controller_ids
        },
        brokers=brokers,
        partitions=_group_partitions(image, configs),
        topic_names=tuple(image.topics.names()),
        dynamic_configs=configs,
        log=LogFacts(
            has_legacy_level=image.features.has_legacy_record,
            highest_level=image.features.get(METADATA_VERSION, 0),
            migration_state=image.features.migration_state,
        ),
    )


def build_controller(node_id: int, registration: ControllerRegistration | None = None) -> Controller:
    """A controller as far as its registration describes it."""
    if registration is None:
        return Controller(
            node_id=node_id, registered=None, ranges=_NOT_REGISTERED, running=NOT_IN_THE_LOG, caught_up=NOT_IN_THE_LOG
        )
    registered = range_map(registration.features)
    return Controller(
        node_id=node_id,
        registered=registered,
        ranges=_RANGES_REPLACED if is_open(registered) else registered,
        running=NOT_IN_THE_LOG,
        caught_up=NOT_IN_THE_LOG,
        endpoints=registration.endpoints,
        decommissioned=registration.decommissioned,
    )


def is_open(ranges: Ranges) -> bool:
    """Whether these are the ranges that decommissioning writes, which admit any level."""
    _, highest = ranges.get(METADATA_VERSION, LACKS_IT)
    return highest == PERMISSIVE_HIGHEST


def _group_partitions(image: Image, configs: DynamicConfigs) -> Partitions:
    own_minimums = _read_topic_minimums(configs)
    # Nearly all partitions are in sync. Their replicas are a much cheaper key for them than a layout.
    in_sync: dict[int | None, dict[frozenset[int], list[str]]] = defaultdict(lambda: defaultdict(list))
    topics_by_layout: dict[Layout, list[str]] = {}
    for topic in image.topics.all():
        name = topic.name
        min_isr = own_minimums.get(name)
        topics_by_replicas = in_sync[min_isr]
        for partition in topic.partitions.values():
            replicas = partition.replicas
            if len(partition.isr) == len(replicas) and partition.leader >= 0 and not partition.removing_replicas:
                topics_by_replicas[frozenset(replicas)].append(name)
            elif replicas:
                # A mock without brokers has partitions without replicas, which no step can affect.
                topics_by_layout.setdefault(_build_layout(partition, min_isr), []).append(name)
    for min_isr, topics_by_replicas in in_sync.items():
        for brokers, names in topics_by_replicas.items():
            known_names = topics_by_layout.setdefault(Layout(brokers, brokers, min_isr), names)
            if known_names is not names:
                known_names += names
    return Partitions(topics_by_layout)


def _read_topic_minimums(configs: DynamicConfigs) -> Mapping[str, int | None]:
    owners: Iterable[Resource] = configs.find_owners(MIN_INSYNC_REPLICAS)
    return {
        owner.name: parse_min_isr(configs[owner][MIN_INSYNC_REPLICAS])
        for owner in owners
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
    )
