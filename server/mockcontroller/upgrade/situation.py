"""A cluster's facts together with the operator's goal: the only input of a rule."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property

from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION, RELEASES, is_since, release_number
from mockcontroller.metadata.quorum import Voter
from mockcontroller.upgrade.facts import Broker, ClusterFacts, Controller, LogFacts
from mockcontroller.upgrade.goal import Goal
from mockcontroller.upgrade.members import Member, find_release
from mockcontroller.upgrade.node_settings import has_controller_role, read_voter_list
from mockcontroller.upgrade.partitions import Partitions
from mockcontroller.upgrade.remedies import Connection
from mockcontroller.upgrade.unknown import Unknown, require

STRIMZI_LISTENER = "CONTROLPLANE-9090"


@dataclass(frozen=True)
class Situation:
    """The present cluster, or a moment of a plan. Properties raise ``UnknownFactError`` for an unknown fact."""

    facts: ClusterFacts
    goal: Goal
    stopped_id: int | None = None
    """The node that is being stopped. Rules then report only what its absence causes."""
    started: Member | None = None
    """The node that has just been started, as it was before. Rules about starting then judge only that node."""

    def focus_on(self, *, stopped_id: int | None = None, started: Member | None = None) -> Situation:
        """The same cluster at one node's stop or start. It shares the members, which take long to derive."""
        focused = Situation(self.facts, self.goal, stopped_id, started)
        vars(focused)["members"] = self.members
        return focused

    # -- facts that a rule cannot do without

    @property
    def log(self) -> LogFacts:
        return require("the metadata log", self.facts.log)

    @property
    def partitions(self) -> Partitions:
        return require("the partitions", self.facts.partitions)

    @property
    def is_dynamic(self) -> bool:
        return require("whether the quorum is dynamic", self.facts.quorum.is_dynamic)

    @property
    def voters(self) -> Mapping[int, Voter]:
        """The voter set as the leader has it."""
        return {voter.voter_id: voter for voter in require("which controllers are voters", self.facts.quorum.voters)}

    @property
    def is_copy(self) -> bool:
        """Whether the facts come from files, which cannot show what runs."""
        has_leader = self.facts.quorum.has_leader
        return isinstance(has_leader, Unknown) and has_leader.inherent

    @property
    def levels(self) -> Mapping[str, int]:
        return require("the finalized levels", self.facts.levels)

    def get_level(self, feature: str) -> int:
        if feature == KRAFT_VERSION:
            return int(self.is_dynamic)
        return self.levels.get(feature, 0)

    @property
    def level(self) -> int:
        return self.get_level(METADATA_VERSION)

    # -- who belongs to the cluster

    def list_configured_voters(self, node_id: int) -> frozenset[int]:
        """The ids in the ``controller.quorum.voters`` that a node runs with.

        An unknown list is taken for the leader's. The rule ``voter_lists_are_known`` reports that.
        """
        quorum = self.facts.quorum
        if node_id in quorum.planned_lists:
            return quorum.planned_lists[node_id]
        if node_id == quorum.leader_id:
            return self._leader_list
        listed = self._read_list(node_id)
        return self._leader_list if listed is None else listed

    @cached_property
    def _leader_list(self) -> frozenset[int]:
        quorum = self.facts.quorum
        if quorum.declared_voter_ids is not None:
            return quorum.declared_voter_ids
        listed = None if quorum.leader_id is None else self._read_list(quorum.leader_id)
        if listed is not None:
            return listed
        if quorum.is_dynamic is False and not isinstance(quorum.voters, Unknown):
            return frozenset(self.voters)
        return frozenset()

    def _read_list(self, node_id: int) -> frozenset[int] | None:
        config = self.facts.get_static_config(node_id)
        listed = read_voter_list(config.current)
        if isinstance(listed, Unknown):
            return None
        # No node runs in a static quorum without a list, so such a file shows only part of its configs.
        if not listed and self.facts.quorum.is_dynamic is False:
            return None
        quorum = self.facts.quorum
        if config.is_from_file and quorum.is_dynamic is False and quorum.has_leader is True:
            # The file may have dropped voters already that the running node still counts.
            return frozenset(listed).union(self.voters)
        return frozenset(listed)

    @cached_property
    def voter_ids(self) -> frozenset[int]:
        """The ids that count as voters under some leader. If the voters are unknown, every controller may be one."""
        quorum = self.facts.quorum
        if isinstance(quorum.voters, Unknown):
            return frozenset(self.facts.controllers)
        voter_ids = set(self.voters)
        if quorum.is_dynamic is not True:
            for voter_id in self.voters.keys() - self.goal.gone:
                voter_ids |= self.list_configured_voters(voter_id)
        return frozenset(voter_ids)

    @cached_property
    def listed_ids(self) -> frozenset[int]:
        """The ids in the ``controller.quorum.voters`` of any voter that may lead."""
        return frozenset().union(*(self.list_configured_voters(member.node_id) for member in self.voting_members))

    def is_gone(self, role: Controller | Broker) -> bool:
        """A running broker may have the id of a controller that is gone, so each role is judged alone."""
        return role.node_id in self.goal.gone and role.running is not True

    def is_stale(self, controller: Controller) -> bool:
        """Whether it is neither a voter nor known to be running."""
        if controller.node_id in self.voter_ids or controller.running is True:
            return False
        return not self._starts_with_its_broker(controller)

    def _starts_with_its_broker(self, controller: Controller) -> bool:
        """Whether it is part of a combined node that is down, rather than a predecessor of the broker with its id."""
        broker = self.facts.brokers.get(controller.node_id)
        if broker is None or broker.running is not False or self.is_gone(broker):
            return False
        has_role = has_controller_role(self.facts.get_static_config(controller.node_id).next)
        if isinstance(has_role, Unknown):
            # A wrong guess only leaves the registration for the next plan.
            return find_release(controller.ranges) == find_release(broker.ranges)
        return has_role

    @cached_property
    def members(self) -> Mapping[int, Member]:
        """The nodes that are to run after the plan, by id."""
        facts = self.facts
        controllers = {
            node_id: controller
            for node_id, controller in facts.controllers.items()
            if not self.is_gone(controller) and not self.is_stale(controller)
        }
        brokers = {node_id: broker for node_id, broker in facts.brokers.items() if not self.is_gone(broker)}
        members = {}
        for node_id in sorted({*controllers, *brokers}):
            members[node_id] = Member(
                node_id=node_id,
                controller=controllers.get(node_id),
                broker=brokers.get(node_id),
                is_voter=node_id in controllers and node_id in self.voter_ids,
                config=facts.get_static_config(node_id),
            )
        return members

    @cached_property
    def voting_members(self) -> tuple[Member, ...]:
        return tuple(member for member in self.members.values() if member.is_voter)

    @cached_property
    def broker_members(self) -> tuple[Member, ...]:
        return tuple(member for member in self.members.values() if member.broker is not None)

    @cached_property
    def broker_releases(self) -> frozenset[str | Unknown]:
        """Each release once, since rules ask about them for every topic."""
        return frozenset(member.release for member in self.broker_members)

    @property
    def is_strimzi(self) -> bool:
        """Strimzi gives every controller a listener of this name."""
        controllers = [member.controller for member in self.voting_members if member.controller is not None]
        names = {endpoint.name for controller in controllers for endpoint in controller.endpoints}
        if not isinstance(self.facts.quorum.voters, Unknown):
            names.update(name for voter in self.facts.quorum.voters for name, _, _ in voter.endpoints)
        return STRIMZI_LISTENER in names

    # -- the way to the target

    def raises(self, feature: str) -> bool:
        return any(update.feature == feature and update.level > self.get_level(feature) for update in self.goal.updates)

    @property
    def is_downgrade(self) -> bool:
        """With ``--downgrade`` nothing is raised, even once metadata.version has reached the target."""
        return self.goal.downgrade or (self.goal.level is not None and self.goal.level < self.level)

    def is_outdated(self, member: Member) -> bool:
        """Whether it must restart before the target can be finalized, or may have to."""
        if self.goal.release is None:
            return False
        # A patched leader takes a listed controller that is marked for unregistered. A restart removes the mark.
        is_marked = member.controller is not None and member.controller.decommissioned
        return not member.supports(self.goal.updates) or (is_marked and member.node_id in self.listed_ids)

    @cached_property
    def outdated(self) -> tuple[Member, ...]:
        return tuple(filter(self.is_outdated, self.members.values()))

    def needs_new_binaries(self, member: Member) -> bool:
        return self.goal.release is not None and self.is_outdated(member) and member.predates(self.goal.release)

    def get_next_release(self, member: Member) -> str | Unknown:
        """The release that a node starts with."""
        if self.started is None and self.goal.release is not None and self.needs_new_binaries(member):
            return self.goal.release
        return member.release

    @property
    def starting_members(self) -> tuple[Member, ...]:
        """The nodes whose ability to start is in question."""
        if self.started is None:
            return tuple(self.members.values())
        return (self.members[self.started.node_id],)

    @cached_property
    def final_release(self) -> str:
        """The oldest release that a voter runs after the rolling restart."""
        releases = map(self.get_next_release, self.voting_members)
        known = [release for release in releases if isinstance(release, str)]
        return min(known, key=release_number, default=self.goal.release or RELEASES[-1])

    def crosses(self, release: str) -> bool:
        """Whether the plan may take a node from before that release to it or beyond, or this start has."""
        if self.started is not None:
            return self.started.predates(release) and not self.members[self.started.node_id].predates(release)
        if self.goal.release is None or not is_since(self.goal.release, release):
            return False
        return any(member.predates(release) for member in self._outdated_by_release.values())

    @cached_property
    def _outdated_by_release(self) -> Mapping[str | Unknown, Member]:
        """One node of each release, since rules ask about them for every topic."""
        return {member.release: member for member in self.outdated}

    @property
    def connection(self) -> Connection:
        """How commands reach the cluster."""
        cluster_id = self.facts.cluster_id
        if isinstance(cluster_id, Unknown) or not cluster_id:
            return self.facts.connection
        # Released scripts pass the commands of explain-upgrade to Kafka's own tools, which reject the option.
        return self.facts.connection.pin(cluster_id, every_command=not self.goal.predicts_kafka)
