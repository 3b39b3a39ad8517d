"""How each kind of step changes the facts. The plan stage checks the invariants on the results."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from typing import Any

from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION, is_since
from mockcontroller.decisions.features.validation import Update
from mockcontroller.decisions.release_changes import FULL_BROKER_REGISTRATION
from mockcontroller.metadata.configs import Resource
from mockcontroller.metadata.quorum import Voter
from mockcontroller.metadata.registrations import Endpoint
from mockcontroller.upgrade.facts import Broker, ClusterFacts, Controller, DynamicConfigs, Ranges, StaticConfig
from mockcontroller.upgrade.members import Member, find_release_ranges
from mockcontroller.upgrade.node_settings import read_advertised_address, read_listener_name, read_voter_list
from mockcontroller.upgrade.partitions import NO_BROKERS, Layout
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.steps import Restart
from mockcontroller.upgrade.unknown import Unknown


def start_node(situation: Situation, restart: Restart) -> ClusterFacts:
    """The node runs with the restart's release and properties, and has registered."""
    member = situation.members[restart.node_id]
    config = _edit_config(member.config, restart.properties)
    facts = situation.facts.with_static_configs({member.node_id: config})
    release = restart.release or member.release
    if member.controller is not None:
        facts = facts.with_controllers(_start_controller(situation, member.controller, release, config))
    if member.broker is not None:
        facts = facts.with_brokers(_start_broker(situation, member.broker, release))
    listed = list_next_voters(situation, member).difference(restart.drop_voters)
    quorum = replace(facts.quorum, planned_lists={**facts.quorum.planned_lists, member.node_id: listed})
    return replace(facts, quorum=quorum)


def list_next_voters(situation: Situation, member: Member) -> frozenset[int]:
    """The ids in the ``controller.quorum.voters`` that a node starts with."""
    listed = read_voter_list(member.config.next)
    if isinstance(listed, Unknown) or member.config.next == member.config.current:
        return situation.list_configured_voters(member.node_id)
    if not listed and situation.facts.quorum.is_dynamic is False:
        # The file shows only part of the node's configs.
        return situation.list_configured_voters(member.node_id)
    return frozenset(listed)


def _edit_config(config: StaticConfig, changes: Mapping[str, str | None]) -> StaticConfig:
    if isinstance(config.next, Unknown):
        return StaticConfig(config.next, config.next)
    edited = {name: value for name, value in {**config.next, **changes}.items() if value is not None}
    return StaticConfig(edited, edited)


def edit_file(facts: ClusterFacts, node_id: int, changes: Mapping[str, str | None]) -> ClusterFacts:
    """A node's file is changed, without a restart."""
    config = facts.get_static_config(node_id)
    return facts.with_static_configs({node_id: replace(config, next=_edit_config(config, changes).next)})


def _find_ranges(release: str | Unknown) -> Ranges | Unknown:
    return release if isinstance(release, Unknown) else find_release_ranges(release)


def _start_controller(
    situation: Situation, controller: Controller, release: str | Unknown, config: StaticConfig
) -> Controller:
    ranges = _find_ranges(release)
    registers = situation.level >= CONTROLLER_REGISTRATION_LEVEL
    return replace(
        controller,
        ranges=ranges,
        registered=ranges if registers else None,
        endpoints=_list_endpoints(config) or controller.endpoints,
        decommissioned=False,
        running=True,
        caught_up=True,
        has_reported=True,
        last_fetch_age_ms=None,
    )


def _list_endpoints(config: StaticConfig) -> tuple[Endpoint, ...]:
    listener, address = read_listener_name(config.current), read_advertised_address(config.current)
    if isinstance(listener, Unknown) or isinstance(address, Unknown):
        return ()
    return (Endpoint(listener, address.host, address.port),)


def _start_broker(situation: Situation, broker: Broker, release: str | Unknown) -> Broker:
    ranges = _find_ranges(release)
    other_voters = [voter for voter in situation.voting_members if voter.node_id != broker.node_id]
    may_meet_old_leader = any(voter.predates(FULL_BROKER_REGISTRATION) for voter in other_voters)
    is_new = isinstance(release, str) and is_since(release, FULL_BROKER_REGISTRATION)
    if may_meet_old_leader and is_new and not isinstance(ranges, Unknown):
        ranges = {METADATA_VERSION: ranges[METADATA_VERSION]}
    return replace(broker, ranges=ranges, fenced=False, running=True, last_fetch_age_ms=None)


def catch_up(situation: Situation, started_ids: Collection[int] = ()) -> ClusterFacts:
    """Every running voter and replica is in sync, which is what ``ok-to-stop --wait`` waits for."""
    facts = situation.facts
    controllers = (member.controller for member in situation.voting_members if member.controller is not None)
    lagging = [controller for controller in controllers if controller.running is True and controller.caught_up is False]
    facts = facts.with_controllers(*(replace(controller, caught_up=True) for controller in lagging))
    if isinstance(facts.partitions, Unknown):
        return facts
    running = set()
    for member in situation.broker_members:
        if member.broker is not None and member.broker.running is not False:
            running.add(member.node_id)
    successors = {layout: _catch_up_layout(layout, running, started_ids) for layout in facts.partitions.unsettled}
    return replace(facts, partitions=facts.partitions.change(successors))


def _catch_up_layout(layout: Layout, running: set[int], started_ids: Collection[int]) -> Layout:
    # If the replicas of a partition without a leader run already, their disks may have failed.
    sources = running if layout.has_leader else started_ids
    if layout.complete_copies.isdisjoint(sources):
        return layout
    replicas = layout.replicas
    removing = layout.removing
    if replicas - removing <= running:
        replicas, removing = replicas - removing, NO_BROKERS
    return layout._replace(
        replicas=replicas, isr=replicas & running, has_leader=True, eligible=NO_BROKERS, removing=removing
    )


def reassign(situation: Situation, layouts: Iterable[Layout], departed: frozenset[int]) -> ClusterFacts:
    """Each departed replica is replaced, as far as there are brokers without a replica of that partition."""
    remaining = frozenset(member.node_id for member in situation.broker_members)
    successors = {}
    for layout in layouts:
        kept = layout.replicas - departed - layout.removing
        wanted = len(layout.replicas - layout.removing) - len(kept)
        candidates = remaining - kept
        settled = layout._replace(replicas=kept, isr=kept, eligible=NO_BROKERS, removing=NO_BROKERS)
        if len(candidates) <= wanted:
            successors[layout] = settled._replace(replicas=remaining, isr=remaining)
        else:
            successors[layout] = settled._replace(unplaced=wanted)
    return replace(situation.facts, partitions=situation.partitions.change(successors))


def remove_voters(situation: Situation, voter_ids: Collection[int]) -> ClusterFacts:
    facts = situation.facts
    voters = tuple(voter for voter_id, voter in situation.voters.items() if voter_id not in voter_ids)
    return replace(facts, quorum=replace(facts.quorum, voters=voters))


def repair_voter(situation: Situation, voter_id: int) -> ClusterFacts:
    """The voter of this id has the directory that its node runs with."""
    facts = situation.facts
    controller = facts.controllers[voter_id]
    assert controller.new_directory_id is not None
    repaired = situation.voters[voter_id]._replace(directory_id=controller.new_directory_id)
    voters = tuple({**situation.voters, voter_id: repaired}.values())
    facts = facts.with_controllers(replace(controller, new_directory_id=None, caught_up=True))
    return replace(facts, quorum=replace(facts.quorum, voters=voters))


def remove_brokers(facts: ClusterFacts, node_ids: Collection[int]) -> ClusterFacts:
    return replace(facts, brokers={node_id: role for node_id, role in facts.brokers.items() if node_id not in node_ids})


def remove_controllers(facts: ClusterFacts, node_ids: Collection[int]) -> ClusterFacts:
    """A decommissioned registration blocks nothing, just like a deleted one."""
    controllers = {node_id: role for node_id, role in facts.controllers.items() if node_id not in node_ids}
    return replace(facts, controllers=controllers)


def alter_configs(facts: ClusterFacts, changes: Mapping[Resource, Mapping[str, str | None]]) -> ClusterFacts:
    if isinstance(facts.dynamic_configs, Unknown):
        return facts
    configs = dict(facts.dynamic_configs)
    for resource, change in changes.items():
        merged = {**configs.get(resource, {}), **change}
        configs[resource] = {name: value for name, value in merged.items() if value is not None}
    return replace(facts, dynamic_configs=DynamicConfigs(configs))


def change_log(facts: ClusterFacts, **changes: Any) -> ClusterFacts:
    if isinstance(facts.log, Unknown):
        return facts
    return replace(facts, log=replace(facts.log, **changes))


def finalize(situation: Situation, updates: Iterable[Update]) -> ClusterFacts:
    facts = situation.facts
    levels = {**situation.levels, **{update.feature: update.level for update in updates}}
    if levels.pop(KRAFT_VERSION, 0):
        voters = tuple(_record_endpoints(situation, voter) for voter in situation.voters.values())
        facts = replace(facts, quorum=replace(facts.quorum, is_dynamic=True, voters=voters))
    return replace(facts, levels={name: level for name, level in levels.items() if level})


def _record_endpoints(situation: Situation, voter: Voter) -> Voter:
    endpoints = _list_endpoints(situation.facts.get_static_config(voter.voter_id))
    return voter._replace(endpoints=tuple((name, host, port) for name, host, port, _ in endpoints))
