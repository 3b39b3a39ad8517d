"""A cluster's facts together with the operator's goal, which are the only input of a rule."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property

from kafkaproto.kraft.diagnosis.remedies import Connection
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.protocol.levels import CONTROLLER_UNREGISTRATION_LEVEL
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION, RELEASES, is_since, release_number
from kafkaupgrade.facts.cluster import ClusterFacts, Gap, LogFacts
from kafkaupgrade.facts.dry_runs import find_accepted_level, names_controller
from kafkaupgrade.facts.gate_terms import HealthTerms
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.facts.members import Member, find_release
from kafkaupgrade.facts.node_settings import has_controller_role, read_voter_list
from kafkaupgrade.facts.partitions import Partitions
from kafkaupgrade.facts.roles import Broker, Controller
from kafkaupgrade.facts.unknown import Unknown, require

STRIMZI_LISTENER = "CONTROLPLANE-9090"
"""The name of the listener that Strimzi gives to every controller."""


@dataclass(frozen=True)
class Situation:
    """The cluster and the goal, either at present or at some point in a plan.

    A property or method that needs an unknown fact raises ``UnknownFactError``.
    """

    facts: ClusterFacts
    goal: Goal
    stopped_ids: frozenset[int] = frozenset()
    """The nodes that are being stopped together. If there are any, rules report only what their absence causes."""
    started: Member | None = None
    """The node that has just been started, as it was before. If set, rules about starting judge only that node."""
    health: HealthTerms | None = None
    """The terms of the health check, if the rules are applied for one."""

    @property
    def stopped_id(self) -> int | None:
        """The node that is being stopped, or the lowest id if there are several."""
        return min(self.stopped_ids, default=None)

    @property
    def is_gate(self) -> bool:
        """Whether the rules judge a stop or the cluster's health, rather than a goal."""
        return bool(self.stopped_ids) or self.health is not None

    @property
    def excused_ids(self) -> frozenset[int]:
        """The nodes whose defects the rules about health leave out."""
        return frozenset() if self.health is None else self.health.excused_ids

    @property
    def judged_members(self) -> list[Member]:
        """The members that are not excused."""
        return [member for member in self.members.values() if member.node_id not in self.excused_ids]

    def focus_on(self, *, stopped_id: int | None = None, started: Member | None = None) -> Situation:
        """Return the same cluster at the stop or the start of one node."""
        stopped_ids = frozenset([] if stopped_id is None else [stopped_id])
        focused = Situation(self.facts, self.goal, stopped_ids, started)
        # The members take long to derive and do not depend on the focus, so fill the cached property with ours.
        vars(focused)["members"] = self.members
        return focused

    @property
    def log(self) -> LogFacts:
        """The facts about the metadata log."""
        return require("the metadata log", self.facts.log)

    @property
    def partitions(self) -> Partitions:
        """The partitions of all topics."""
        return require("the partitions", self.facts.partitions)

    @property
    def is_dynamic(self) -> bool:
        """Whether the quorum is dynamic (KIP-853)."""
        return require("whether the quorum is dynamic", self.facts.quorum.is_dynamic)

    @property
    def voters(self) -> Mapping[int, Voter]:
        """The leader's voter set, by voter id."""
        voters = require("which controllers are voters", self.facts.quorum.voters)
        return {voter.voter_id: voter for voter in voters}

    @property
    def is_copy(self) -> bool:
        """Whether the facts come from files, which cannot show which nodes are running."""
        has_leader = self.facts.quorum.has_leader
        return isinstance(has_leader, Unknown) and has_leader.inherent

    @property
    def levels(self) -> Mapping[str, int]:
        """The finalized levels of all features except kraft.version."""
        return require("the finalized levels", self.facts.levels)

    def get_level(self, feature: str) -> int:
        """Return the finalized level of a feature, which is 0 if the feature is disabled."""
        if feature == KRAFT_VERSION:
            return 1 if self.is_dynamic else 0
        return self.levels.get(feature, 0)

    @property
    def level(self) -> int:
        """The finalized metadata.version."""
        return self.get_level(METADATA_VERSION)

    def list_configured_voters(self, node_id: int) -> frozenset[int]:
        """Return the ids in the ``controller.quorum.voters`` that a node runs with.

        An unknown list is assumed to equal the leader's list. The rule ``voter_lists_are_known`` reports that.
        """
        quorum = self.facts.quorum
        if node_id in quorum.planned_voter_ids:
            return quorum.planned_voter_ids[node_id]
        if node_id == quorum.leader_id:
            return self._leader_voter_list
        voter_ids = self._read_running_voter_list(node_id)
        return self._leader_voter_list if voter_ids is None else voter_ids

    @cached_property
    def _leader_voter_list(self) -> frozenset[int]:
        """The ids in the leader's ``controller.quorum.voters``, from the most reliable source that has them."""
        quorum = self.facts.quorum
        if quorum.declared_voter_ids is not None:
            return quorum.declared_voter_ids
        if quorum.leader_id is not None:
            voter_ids = self._read_running_voter_list(quorum.leader_id)
            if voter_ids is not None:
                return voter_ids
        if quorum.is_dynamic is False and not isinstance(quorum.voters, Unknown):
            return frozenset(self.voters)
        return frozenset()

    def _read_running_voter_list(self, node_id: int) -> frozenset[int] | None:
        """Return the ids in a node's voter list according to its static configs, or ``None`` if those lack it."""
        config = self.facts.get_static_config(node_id)
        voter_list = read_voter_list(config.current)
        if isinstance(voter_list, Unknown):
            return None

        quorum = self.facts.quorum
        is_static = quorum.is_dynamic is False
        if is_static and not voter_list:
            # No node runs in a static quorum without a list, so such a file shows only part of the node's configs.
            return None
        if is_static and config.is_from_file and quorum.has_leader is True:
            # The file may already have dropped voters that the running node still counts.
            return frozenset(voter_list).union(self.voters)
        return frozenset(voter_list)

    @cached_property
    def voter_ids(self) -> frozenset[int]:
        """The ids that some possible leader counts as voters, or all controller ids if the voters are unknown."""
        quorum = self.facts.quorum
        if isinstance(quorum.voters, Unknown):
            return frozenset(self.facts.controllers)
        voter_ids = set(self.voters)
        if quorum.is_dynamic is not True:
            # In a static quorum, each voter counts by its own list.
            for voter_id in self.voters.keys() - self.goal.gone:
                voter_ids |= self.list_configured_voters(voter_id)
        return frozenset(voter_ids)

    @cached_property
    def listed_ids(self) -> frozenset[int]:
        """The ids in the ``controller.quorum.voters`` of any voter that may lead."""
        voter_lists = [self.list_configured_voters(member.node_id) for member in self.voting_members]
        return frozenset().union(*voter_lists)

    def is_gone(self, role: Controller | Broker) -> bool:
        """Return whether the role's id was declared gone, and the role is not known to be running.

        Each role is judged separately, because a running broker may have the id of a controller that is gone.
        """
        return role.node_id in self.goal.gone and role.running is not True

    def is_stale(self, controller: Controller) -> bool:
        """Return whether the controller is not a voter, is not known to run or be paused, and will not be started."""
        if controller.node_id in self.voter_ids or controller.running is True or controller.is_paused:
            return False
        return not self._starts_with_its_broker(controller)

    def may_block_unread(self, controller: Controller) -> bool:
        """Return whether the controller has a registration whose ranges are unknown, and may block the target."""
        if not isinstance(controller.registered, Unknown) or self.goal.level is None:
            return False
        if not controller.is_described and not names_controller(self.facts, controller.node_id):
            return False
        # A registration that admits a metadata.version also admits the other levels of that release.
        return self.goal.level > max(self.level, find_accepted_level(self.facts))

    def deletes_unread(self, controller: Controller) -> bool:
        """Return whether the plan deletes a registration that may be decommissioned already.

        The command for that has no guards, so the operator must have declared the controller gone.
        """
        if not controller.may_be_decommissioned or not self.is_gone(controller) or controller.running is not False:
            return False
        return max(self.level, self.goal.level or 0) >= CONTROLLER_UNREGISTRATION_LEVEL

    def _starts_with_its_broker(self, controller: Controller) -> bool:
        """Return whether the controller is part of a combined node that is down.

        Otherwise a broker with the same id is a separate process that has taken over the id.
        """
        broker = self.facts.brokers.get(controller.node_id)
        if broker is None or broker.running is not False or self.is_gone(broker):
            return False
        has_role = has_controller_role(self.facts.get_static_config(controller.node_id).next)
        if isinstance(has_role, Unknown):
            # Guess by the releases. An incorrect guess only leaves the registration for the next plan.
            if isinstance(controller.registered, Unknown):
                return True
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
        """The members that are voters."""
        return tuple(member for member in self.members.values() if member.is_voter)

    @cached_property
    def broker_members(self) -> tuple[Member, ...]:
        """The members that have the broker role."""
        return tuple(member for member in self.members.values() if member.broker is not None)

    @cached_property
    def broker_releases(self) -> frozenset[str | Unknown]:
        """The distinct releases of the brokers, which rules consult for every topic."""
        return frozenset(member.release for member in self.broker_members)

    def may_hold_only_copy(self, broker_id: int) -> bool:
        """Return whether a partition may have no complete copy without this broker. Any unseen partition may."""
        return self.partition_gap is not None or broker_id in self.indispensable_broker_ids

    @cached_property
    def partition_gap(self) -> Gap | None:
        """The first reason why the facts may lack a partition, or ``None`` if there is none."""
        if isinstance(self.facts.partitions, Unknown):
            return Gap("the partitions", self.facts.partitions)
        for gap in self.facts.gaps:
            # Doubt about the voters or the cluster's identity counts too, since the partitions came from those nodes.
            if gap.affects_stop_safety:
                return gap
        for broker_id, broker in self.facts.brokers.items():
            # A stopped broker cannot list its log directories.
            if broker.running is False:
                continue
            if isinstance(broker.hidden_topics, Unknown):
                return Gap(f"the log directories of broker {broker_id}", broker.hidden_topics)
            if broker.hidden_topics:
                return Gap("the partitions of the hidden topics", Unknown("that needs DESCRIBE permission on them"))
        return None

    @cached_property
    def indispensable_broker_ids(self) -> frozenset[int]:
        """The brokers with a replica of a visible partition that is not known to be complete on another running one."""
        running_ids = frozenset(node_id for node_id, broker in self.facts.brokers.items() if broker.running is True)
        broker_ids: set[int] = set()
        for layout in self.partitions.layouts:
            broker_ids |= layout.find_indispensable_brokers(running_ids)
        return frozenset(broker_ids)

    @property
    def is_strimzi(self) -> bool:
        """Whether Strimzi manages the cluster, judging by the names of the voters' listeners."""
        listener_names: set[str] = set()
        for member in self.voting_members:
            if member.controller is not None:
                listener_names.update(endpoint.name for endpoint in member.controller.endpoints)
        if not isinstance(self.facts.quorum.voters, Unknown):
            for voter in self.facts.quorum.voters:
                listener_names.update(name for name, _, _ in voter.endpoints)
        return STRIMZI_LISTENER in listener_names

    def raises(self, feature: str) -> bool:
        """Return whether the goal has a higher level for this feature than the finalized level."""
        return any(update.feature == feature and update.level > self.get_level(feature) for update in self.goal.updates)

    @property
    def is_downgrade(self) -> bool:
        """Whether a downgrade was requested, or the target is below the finalized metadata.version.

        With ``--downgrade`` no level is raised, even once metadata.version has reached the target.
        """
        if self.goal.downgrade:
            return True
        return self.goal.level is not None and self.goal.level < self.level

    def is_outdated(self, member: Member) -> bool:
        """Return whether the node must restart, or may have to, before the target can be finalized."""
        if self.goal.release is None:
            return False
        if not member.supports(self.goal.updates):
            return True
        # A patched leader treats a listed controller as unregistered while it is marked as decommissioned. A restart
        # removes that mark.
        is_decommissioned = member.controller is not None and member.controller.decommissioned
        return is_decommissioned and member.node_id in self.listed_ids

    @cached_property
    def outdated(self) -> tuple[Member, ...]:
        """The members that must restart, or may have to, before the target can be finalized."""
        return tuple(filter(self.is_outdated, self.members.values()))

    def needs_new_binaries(self, member: Member) -> bool:
        """Return whether the node is outdated, and may run an earlier release than the target."""
        return self.goal.release is not None and self.is_outdated(member) and member.predates(self.goal.release)

    def get_next_release(self, member: Member) -> str | Unknown:
        """Return the release that the node starts with. After a simulated start, that is the release that it runs."""
        if self.started is None and self.goal.release is not None and self.needs_new_binaries(member):
            return self.goal.release
        return member.release

    @property
    def starting_members(self) -> tuple[Member, ...]:
        """The nodes that the rules about starting judge: the node that has just started, or else all members."""
        if self.started is None:
            return tuple(self.members.values())
        return (self.members[self.started.node_id],)

    @cached_property
    def final_release(self) -> str:
        """The oldest release that a voter runs after the rolling restart."""
        releases = map(self.get_next_release, self.voting_members)
        known_releases = [release for release in releases if isinstance(release, str)]
        return min(known_releases, key=release_number, default=self.goal.release or RELEASES[-1])

    def crosses(self, release: str) -> bool:
        """Return whether the plan may take a node from before this release to this release or a later release.

        After a simulated start, only the node that has just started is considered.
        """
        if self.started is not None:
            member_after_start = self.members[self.started.node_id]
            return self.started.predates(release) and not member_after_start.predates(release)
        if self.goal.release is None or not is_since(self.goal.release, release):
            return False
        return any(member.predates(release) for member in self._outdated_by_release.values())

    @cached_property
    def _outdated_by_release(self) -> Mapping[str | None, Member]:
        """One outdated node for each release, which keeps `crosses` cheap enough to call for every topic."""
        return {member.oldest_possible_release: member for member in self.outdated}

    @property
    def connection(self) -> Connection:
        """The options by which the suggested commands reach the cluster, pinned to the cluster id if it is known."""
        cluster_id = self.facts.cluster_id
        if isinstance(cluster_id, Unknown) or not cluster_id:
            return self.facts.connection
        return self.facts.connection.pin(cluster_id)
