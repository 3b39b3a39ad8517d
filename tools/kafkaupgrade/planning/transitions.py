"""Computes the facts that result from each kind of step. The plan stage checks the invariants on those results.

``kafkaupgrade`` defines the terms *situation* and *layout*.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from typing import TypedDict, Unpack

from kafkaproto.common.constants import STATIC_VOTERS, ConfigResourceType
from kafkaproto.kraft.controller_rules.features import Update
from kafkaproto.kraft.controller_rules.release_changes import FULL_BROKER_REGISTRATION
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION, is_since
from kafkaupgrade.facts.cluster import ClusterFacts, Properties, StaticConfig, UnreplayableRecord
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.facts.members import Member, find_release_ranges
from kafkaupgrade.facts.node_settings import read_advertised_address, read_listener_name, read_voter_list
from kafkaupgrade.facts.partitions import NO_BROKERS, Layout
from kafkaupgrade.facts.roles import Broker, Controller, Ranges
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.planning.steps import Restart


def start_node(situation: Situation, restart: Restart) -> ClusterFacts:
    """Return the facts after the node has started with the restart's release and properties, and has registered."""
    member = situation.members[restart.node_id]
    config = _start_with_edits(member.config, restart.properties)
    facts = situation.facts.with_static_configs({member.node_id: config})

    release = restart.release or member.release
    if member.controller is not None:
        facts = facts.with_controllers(_start_controller(situation, member.controller, release, config))
    if member.broker is not None:
        facts = facts.with_brokers(_start_broker(situation, member.broker, release))

    if STATIC_VOTERS in restart.properties:
        member = replace(member, config=replace(member.config, next=config.next))
    listed_ids = list_next_voters(situation, member).difference(restart.drop_voters)
    planned_voter_ids = {**facts.quorum.planned_voter_ids, member.node_id: listed_ids}
    return replace(facts, quorum=replace(facts.quorum, planned_voter_ids=planned_voter_ids))


def list_next_voters(situation: Situation, member: Member) -> frozenset[int]:
    """Return the ids in the ``controller.quorum.voters`` that a node starts with."""
    voter_list = read_voter_list(member.config.next)
    is_file_unchanged = member.config.next == member.config.current
    if isinstance(voter_list, Unknown) or is_file_unchanged:
        # No edit is known, so the node keeps the list that it runs with.
        return situation.list_configured_voters(member.node_id)
    if not voter_list and situation.facts.quorum.is_dynamic is False:
        # A static quorum needs a list, so the file shows only part of the node's configs.
        return situation.list_configured_voters(member.node_id)
    return frozenset(voter_list)


def _start_with_edits(config: StaticConfig, changes: Mapping[str, str | None]) -> StaticConfig:
    """Return the static configs of a node that has started with these changes to its file."""
    properties = _edit_properties(config.next, changes)
    return StaticConfig(current=properties, next=properties)


def _edit_properties(properties: Properties | Unknown, changes: Mapping[str, str | None]) -> Properties | Unknown:
    """Apply the changes, in which ``None`` removes a config. Unknown properties stay unknown."""
    if isinstance(properties, Unknown):
        return properties
    merged = {**properties, **changes}
    return {name: value for name, value in merged.items() if value is not None}


def edit_file(facts: ClusterFacts, node_id: int, changes: Mapping[str, str | None]) -> ClusterFacts:
    """Return the facts after a node's file has been changed, without a restart."""
    config = facts.get_static_config(node_id)
    edited_config = replace(config, next=_edit_properties(config.next, changes))
    return facts.with_static_configs({node_id: edited_config})


def _find_ranges(release: str | Unknown) -> Ranges | Unknown:
    return release if isinstance(release, Unknown) else find_release_ranges(release)


def _start_controller(
    situation: Situation, controller: Controller, release: str | Unknown, config: StaticConfig
) -> Controller:
    ranges = _find_ranges(release)
    registered_ranges = ranges if situation.level >= CONTROLLER_REGISTRATION_LEVEL else None
    return replace(
        controller,
        ranges=ranges,
        registered=registered_ranges,
        endpoints=_list_endpoints(config) or controller.endpoints,
        decommissioned=False,
        patched=controller.has_patch_with(release),
        running=True,
        caught_up=True,
        has_reported_kraft_version=True,
        last_fetch_age_ms=None,
    )


def _list_endpoints(config: StaticConfig) -> tuple[Endpoint, ...]:
    """Return the endpoint that a running controller advertises, or an empty tuple if that is unknown."""
    listener = read_listener_name(config.current)
    address = read_advertised_address(config.current)
    if isinstance(listener, Unknown) or isinstance(address, Unknown):
        return ()
    return (Endpoint(listener, address.host, address.port),)


def _start_broker(situation: Situation, broker: Broker, release: str | Unknown) -> Broker:
    ranges = _find_ranges(release)
    other_voters = [voter for voter in situation.voting_members if voter.node_id != broker.node_id]
    may_have_old_leader = any(_may_drop_features(situation, voter) for voter in other_voters)
    is_new_broker = isinstance(release, str) and is_since(release, FULL_BROKER_REGISTRATION)
    if may_have_old_leader and is_new_broker and not isinstance(ranges, Unknown):
        # A broker that registers at an old controller omits every feature but metadata.version (KAFKA-17492).
        ranges = {METADATA_VERSION: ranges[METADATA_VERSION]}
    return replace(broker, ranges=ranges, fenced=False, running=True, last_fetch_age_ms=None)


def _may_drop_features(situation: Situation, voter: Member) -> bool:
    """Return whether a voter may be too old to register all features of a broker.

    A voter that cannot be asked for its release counts as upgraded once the rollout has restarted that voter.
    """
    is_upgraded = isinstance(voter.release, Unknown) and voter.node_id in situation.goal.restarted
    return voter.predates(FULL_BROKER_REGISTRATION) and not is_upgraded


def catch_up(situation: Situation, started_ids: Collection[int] = ()) -> ClusterFacts:
    """Return the facts once every running voter and replica is in sync, which ``ok-to-stop --wait`` waits for.

    ``started_ids`` are the nodes that have just been started. Only they can give a leader to an offline partition.
    """
    caught_up_controllers = []
    for member in situation.voting_members:
        controller = member.controller
        if controller is not None and controller.running is True and controller.caught_up is False:
            caught_up_controllers.append(replace(controller, caught_up=True))
    facts = situation.facts.with_controllers(*caught_up_controllers)
    if isinstance(facts.partitions, Unknown):
        return facts

    running_ids = set()
    for member in situation.broker_members:
        if member.broker is not None and member.broker.running is not False:
            running_ids.add(member.node_id)
    replacements = {layout: _catch_up_layout(layout, running_ids, started_ids) for layout in facts.partitions.unsettled}
    return replace(facts, partitions=facts.partitions.replace_layouts(replacements))


def _catch_up_layout(layout: Layout, running_ids: set[int], started_ids: Collection[int]) -> Layout:
    """Return the layout once its running replicas are in sync, or unchanged if no complete copy can serve them."""
    # If a partition has no leader although its replicas were already running, their disks may have failed.
    source_ids = running_ids if layout.has_leader else started_ids
    if layout.complete_copies.isdisjoint(source_ids):
        return layout

    replicas = layout.replicas
    removing = layout.removing
    final_replicas = replicas - removing
    if final_replicas <= running_ids:
        # An ongoing reassignment completes once all of its final replicas are in sync.
        replicas = final_replicas
        removing = NO_BROKERS
    return layout._replace(
        replicas=replicas,
        isr=(replicas - layout.failed) & running_ids,
        has_leader=True,
        eligible=NO_BROKERS,
        removing=removing,
    )


def reassign(situation: Situation, layouts: Iterable[Layout], departed_ids: frozenset[int]) -> ClusterFacts:
    """Return the facts after the replicas on departed brokers have been moved to the remaining brokers.

    If too few brokers remain, the replication factor of a partition drops.
    """
    remaining_ids = frozenset(member.node_id for member in situation.broker_members)
    replacements = {}
    for layout in layouts:
        final_replicas = layout.replicas - layout.removing
        kept_ids = final_replicas - departed_ids
        missing_count = len(final_replicas) - len(kept_ids)
        candidate_ids = remaining_ids - kept_ids

        settled = layout._replace(replicas=kept_ids, isr=kept_ids, eligible=NO_BROKERS, removing=NO_BROKERS)
        if len(candidate_ids) <= missing_count:
            # The operator has no choice, because every remaining broker needs a replica.
            replacements[layout] = settled._replace(replicas=remaining_ids, isr=remaining_ids)
        else:
            replacements[layout] = settled._replace(unplaced=missing_count)
    return replace(situation.facts, partitions=situation.partitions.replace_layouts(replacements))


def remove_voters(situation: Situation, voter_ids: Collection[int]) -> ClusterFacts:
    """Return the facts after these voters have left the voter set."""
    facts = situation.facts
    voters = tuple(voter for voter_id, voter in situation.voters.items() if voter_id not in voter_ids)
    return replace(facts, quorum=replace(facts.quorum, voters=voters))


def admit_listed_voters(situation: Situation) -> ClusterFacts:
    """Return the facts once every possible leader of a static quorum counts all voters that stay."""
    facts = situation.facts
    voters = {member.node_id: Voter(member.node_id) for member in situation.voting_members} | dict(situation.voters)
    return replace(facts, quorum=replace(facts.quorum, voters=tuple(voters[node_id] for node_id in sorted(voters))))


def repair_voter(situation: Situation, voter_id: int) -> ClusterFacts:
    """Return the facts after the voter has been added again with the directory that its node runs with."""
    controller = situation.facts.controllers[voter_id]
    assert controller.new_directory_id is not None
    voters = dict(situation.voters)
    voters[voter_id] = voters[voter_id]._replace(directory_id=controller.new_directory_id)

    facts = situation.facts.with_controllers(replace(controller, new_directory_id=None, caught_up=True))
    return replace(facts, quorum=replace(facts.quorum, voters=tuple(voters.values())))


def remove_brokers(facts: ClusterFacts, node_ids: Collection[int]) -> ClusterFacts:
    """Return the facts after these brokers have been unregistered."""
    brokers = {node_id: broker for node_id, broker in facts.brokers.items() if node_id not in node_ids}
    return replace(facts, brokers=brokers)


def remove_controllers(facts: ClusterFacts, node_ids: Collection[int]) -> ClusterFacts:
    """Return the facts after these controllers have been decommissioned or unregistered.

    Both cases remove the controller, since a decommissioned registration blocks nothing.
    """
    controllers = {node_id: controller for node_id, controller in facts.controllers.items() if node_id not in node_ids}
    return replace(facts, controllers=controllers)


def alter_configs(facts: ClusterFacts, changes: Mapping[Resource, Mapping[str, str | None]]) -> ClusterFacts:
    """Return the facts after these dynamic configs have been set. A value of ``None`` deletes the config."""
    if isinstance(facts.dynamic_configs, Unknown):
        return facts
    configs = dict(facts.dynamic_configs)
    for resource, resource_changes in changes.items():
        merged = {**configs.get(resource, {}), **resource_changes}
        configs[resource] = {name: value for name, value in merged.items() if value is not None}
    changes_brokers = any(resource.type == ConfigResourceType.BROKER for resource in changes)
    unchanged_ms = None if changes_brokers else facts.dynamic_configs.unchanged_ms
    return replace(facts, dynamic_configs=DynamicConfigs(configs, unchanged_ms=unchanged_ms))


class _LogChanges(TypedDict, total=False):
    """New values for the fields of `LogFacts`."""

    has_legacy_level: bool
    highest_level: int
    begins_with_snapshot: bool
    migration_state: int
    unreplayable: tuple[UnreplayableRecord, ...]


def change_log(facts: ClusterFacts, **changes: Unpack[_LogChanges]) -> ClusterFacts:
    """Return the facts with these fields of `LogFacts` replaced. An unknown log stays unknown."""
    if isinstance(facts.log, Unknown):
        return facts
    return replace(facts, log=replace(facts.log, **changes))


def finalize(situation: Situation, updates: Iterable[Update]) -> ClusterFacts:
    """Return the facts after these feature levels have been finalized."""
    levels = dict(situation.levels)
    for update in updates:
        levels[update.feature] = update.level

    facts = situation.facts
    # The facts represent kraft.version by the kind of the quorum rather than by a level.
    kraft_version = levels.pop(KRAFT_VERSION, 0)
    if kraft_version:
        voters = tuple(_record_endpoints(situation, voter) for voter in situation.voters.values())
        facts = replace(facts, quorum=replace(facts.quorum, is_dynamic=True, voters=voters))

    enabled_levels = {name: level for name, level in levels.items() if level != 0}
    return replace(facts, levels=enabled_levels)


def _record_endpoints(situation: Situation, voter: Voter) -> Voter:
    """Return the voter with its advertised endpoint, as the conversion to a dynamic quorum records it."""
    endpoints = _list_endpoints(situation.facts.get_static_config(voter.voter_id))
    return voter._replace(endpoints=tuple((endpoint.name, endpoint.host, endpoint.port) for endpoint in endpoints))
