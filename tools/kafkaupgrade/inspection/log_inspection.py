"""Inspects a running cluster whose metadata log can be read."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from kafkaproto.client.address_book import BROKER, CONTROLLER
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import ClusterIdError
from kafkaproto.client.fetch_activity import FetchActivity, watch_fetches
from kafkaproto.client.node_probe import parse_voters
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.client.quorum import describe_metadata_quorum
from kafkaproto.client.quorum_info import QuorumInfo
from kafkaproto.client.remote_log import describe_quorum_if_permitted, find_leader_address
from kafkaproto.common.command_options import EXPECT_CLUSTER_ID
from kafkaproto.kraft.log_reading.errors import DirectoryError
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaupgrade.facts.cluster import ClusterFacts, Gap
from kafkaupgrade.facts.node_settings import has_controller_role
from kafkaupgrade.facts.unknown import Unknown, require
from kafkaupgrade.inspection import file_facts
from kafkaupgrade.inspection.command_options import add_connection, choose_registered_addresses, list_matching_addresses
from kafkaupgrade.inspection.config_history import add_config_history
from kafkaupgrade.inspection.inspection_state import InspectionState
from kafkaupgrade.inspection.log_directories import add_directories, select_online_replicas
from kafkaupgrade.inspection.log_facts import describe_log, supply_levels
from kafkaupgrade.inspection.log_history import LogHistory
from kafkaupgrade.inspection.node_files import NodeFile
from kafkaupgrade.inspection.observations import (
    LEADER_CHANGE,
    NEEDS_DESCRIBE,
    Responses,
    add_node_states,
    add_static_configs,
    compare_declared_voters,
    convert_static,
)
from kafkaupgrade.inspection.patch_detection import add_patch_state


class LogInspection:
    """Reads the log from the leader, and probes the nodes that fetch from it.

    ``broker_discovery`` reaches the bootstrap brokers, and is ``None`` if the operator gave controllers instead.
    """

    def __init__(self, observer: MetadataObserver, broker_discovery: Discovery | None, state: InspectionState) -> None:
        self._observer = observer
        self._broker_discovery = broker_discovery
        self._state = state
        self._inputs = state.inputs
        self._files = state.files
        self._prober = state.make_prober()
        self._unverified_addresses: set[Address] = set()
        """The addresses of the nodes that responded, but whose cluster id could not be verified."""

    async def run(self) -> ClusterFacts:
        """Inspect the cluster.

        Raises ``ClientError`` or ``UnreadableLogError`` if the log cannot be read, and ``DirectoryError`` if it is
        invalid.
        """
        observer = self._observer
        inputs = self._inputs
        follower = self._state.log
        log = await follower.catch_up(observer)
        first_leader_id = observer.leader_id
        quorum = await describe_quorum_if_permitted(observer)
        controller_responses, broker_responses = await self._probe_nodes(log.image, quorum)
        directories = await self._state.directory_reader.ask(self._get_broker_discovery(), broker_responses)
        if quorum is not None:
            await watch_fetches(quorum, partial(describe_metadata_quorum, observer.router))

        # All that may have taken a while, and the ISRs and the fetches must be current.
        log = await follower.catch_up(observer)
        activity: FetchActivity | Unknown = NEEDS_DESCRIBE
        voter_ids = log.announced_voters
        has_leader_changed = observer.leader_id != first_leader_id
        if quorum is not None:
            activity = FetchActivity(before=quorum, after=await describe_metadata_quorum(observer.router))
            voter_ids = tuple(voter.replica_id for voter in activity.after.voters)
            has_leader_changed = activity.after.leader_epoch != quorum.leader_epoch

        facts = describe_log(
            log,
            follower.unknown_records,
            voter_ids=voter_ids,
            leader_id=observer.leader_id,
            inputs=inputs,
            online_replicas=select_online_replicas(directories),
        )
        facts = add_directories(facts, directories)
        self._state.log_history = LogHistory(observer, log, inputs)
        facts = await add_config_history(facts, self._state.log_history, inputs)
        if has_leader_changed:
            facts = replace(facts, gaps=(*facts.gaps, LEADER_CHANGE))
        facts = replace(facts, quorum=replace(facts.quorum, has_leader=True))
        facts = self._add_cluster_identity(facts)
        if quorum is not None:
            facts = compare_declared_voters(facts, voter_ids)
        if METADATA_VERSION not in require("the finalized levels", facts.levels):
            facts = self._add_leader_levels(facts, controller_responses)

        facts, needed_files = self._add_node_facts(facts, activity, controller_responses, broker_responses)
        if isinstance(facts.cluster_id, Unknown):
            # Without a cluster id, a command cannot verify a discovered address, so the operator must choose one.
            return add_connection(facts, inputs, controllers=(), brokers=(), needed_files=needed_files)
        return add_connection(
            facts,
            inputs,
            controllers=[probe.address for probe in controller_responses.probes.values()],
            brokers=self._choose_bootstrap_brokers(log.image, broker_responses),
            needed_files=needed_files,
        )

    def _add_node_facts(
        self,
        facts: ClusterFacts,
        activity: FetchActivity | Unknown,
        controller_responses: Responses,
        broker_responses: Responses,
    ) -> tuple[ClusterFacts, list[NodeFile]]:
        """Add each node's configs and state. Returns the new facts, and the files that replace a node's response."""
        if isinstance(activity, Unknown):
            # Without a description of the quorum, only the leader was probed.
            facts = add_static_configs(facts, controller_responses, otherwise=NEEDS_DESCRIBE)
        else:
            facts = add_static_configs(facts, controller_responses, broker_responses)
        facts, needed_files = file_facts.add_files_of_live_nodes(facts, self._files)
        facts = file_facts.add_listed_controllers(facts, running=False)
        facts = add_node_states(facts, activity, controller_responses, broker_responses)
        facts = file_facts.report_unused_files(facts, self._files)
        facts = add_patch_state(facts, self._inputs.patched, controller_responses.probes)
        return facts, needed_files

    async def _probe_nodes(self, image: Image, quorum: QuorumInfo | None) -> tuple[Responses, Responses]:
        """Probe the leader and the nodes that fetch from it, and return the responses of controllers and of brokers.

        A node that does not fetch is not probed, because another process may have its address by now.
        """
        discovery = self._observer.discovery
        leader_address = await find_leader_address(self._observer)
        leader_id = self._observer.leader_id
        controller_responses = await self._prober.ask(discovery, CONTROLLER, {leader_id: [leader_address]})

        broker_responses = Responses()
        if quorum is not None:
            broker_responses = await self._probe_brokers(image, quorum)
            addresses = self._list_controller_candidates(image, quorum, controller_responses, broker_responses)
            addresses.pop(leader_id, None)
            followers = await self._prober.ask(discovery, CONTROLLER, addresses)
            controller_responses = Responses(
                probes={**controller_responses.probes, **followers.probes},
                failures={**controller_responses.failures, **followers.failures},
            )

        if leader_address in discovery.identity.unverified:
            await self._verify_leader_cluster(leader_address)
        self._unverified_addresses |= discovery.identity.unverified
        return controller_responses, broker_responses

    async def _probe_brokers(self, image: Image, quorum: QuorumInfo) -> Responses:
        """Probe the unfenced brokers that have fetched from the leader."""
        addresses = self._list_broker_candidates(image, quorum)
        discovery = self._get_broker_discovery()
        responses = await self._prober.ask(discovery, BROKER, addresses)

        # The observer's addresses are collected later, because further probes may still verify them.
        if discovery is not self._observer.discovery:
            self._unverified_addresses |= discovery.identity.unverified
        return responses

    def _get_broker_discovery(self) -> Discovery:
        """Return a discovery that has the brokers' credentials."""
        if self._broker_discovery is not None:
            return self._broker_discovery
        if self._inputs.for_brokers is self._inputs.for_controllers:
            return self._observer.discovery
        return self._state.get_broker_discovery(self._observer.router.known_cluster_id)

    def _list_broker_candidates(self, image: Image, quorum: QuorumInfo) -> dict[int, list[Address]]:
        """Return the addresses to try for each broker that is to be probed."""
        advertised: dict[int, Address] = {}
        if self._broker_discovery is not None:
            advertised = {node.id: node.address for node in self._broker_discovery.book.nodes}

        addresses = {}
        for node_id, broker in image.brokers.items():
            if broker.fenced or quorum.find_fetch_age_ms(node_id) is None:
                continue
            if node_id in advertised:
                # The bootstrap broker advertises the listener that is known to accept these credentials.
                addresses[node_id] = [advertised[node_id]]
            else:
                addresses[node_id] = list_matching_addresses(broker.endpoints, self._inputs.for_brokers)
        return addresses

    def _list_controller_candidates(
        self, image: Image, quorum: QuorumInfo, controller_responses: Responses, broker_responses: Responses
    ) -> dict[int, Sequence[Address]]:
        """Return the addresses to try for each controller that fetches from the leader.

        A registration takes precedence, because it shows which listener has the client's security protocol. The voter
        set and the nodes' ``controller.quorum.voters`` are the fallback, and name only the first listener.
        """
        addresses: dict[int, Sequence[Address]] = {}
        for probe in (*broker_responses.probes.values(), *controller_responses.probes.values()):
            for node_id, address in parse_voters(probe.static).items():
                addresses[node_id] = [address]
        addresses.update(quorum.list_addresses())
        for node_id, registration in image.registrations.items():
            addresses[node_id] = list_matching_addresses(registration.endpoints, self._inputs.for_controllers)

        voter_ids = {voter.replica_id for voter in quorum.voters}
        return {
            node_id: candidates
            for node_id, candidates in addresses.items()
            if quorum.is_fetching(node_id)
            and (node_id in voter_ids or _may_be_controller(node_id, image, broker_responses))
        }

    async def _verify_leader_cluster(self, address: Address) -> None:
        """Raise ``ClusterIdError`` if the leader seems to belong to another cluster than the nodes that its log names.

        The log was read before any cluster id was known, but the probes of those nodes may since have revealed one.
        """
        discovery = self._observer.discovery
        is_cluster_id_known = discovery.identity.cluster_id is not None
        if is_cluster_id_known:
            # Connecting compares the leader's cluster id with the known id. A match removes it from ``unverified``.
            deadline = discovery.pool.make_node_deadline()
            await discovery.connect_to_advertised(CONTROLLER, self._observer.leader_id, [address], deadline)
        if address not in discovery.identity.unverified:
            return

        # Without either sign of a second cluster, the report only lists the leader as unverified.
        if is_cluster_id_known or self._prober.found_other_node:
            reason = f"seems to belong to another cluster (pass {EXPECT_CLUSTER_ID} to verify it)"
            error = ClusterIdError(address, reason)
            discovery.book.explain(error)
            raise error

    def _add_cluster_identity(self, facts: ClusterFacts) -> ClusterFacts:
        """Add the cluster id, and a gap for the nodes that could not be verified to belong to the cluster."""
        if self._observer.router.known_cluster_id is not None:
            facts = replace(facts, cluster_id=self._observer.router.known_cluster_id)
        if not self._unverified_addresses:
            return facts

        addresses = ", ".join(map(str, sorted(self._unverified_addresses)))
        subject = f"whether the nodes at {addresses} belong to this cluster"
        gap = Gap(subject, Unknown(f"pass {EXPECT_CLUSTER_ID}"), affects_stop_safety=True)
        return replace(facts, gaps=(*facts.gaps, gap))

    def _add_leader_levels(self, facts: ClusterFacts, controller_responses: Responses) -> ClusterFacts:
        """Add the levels that the leader reports. Raises ``DirectoryError`` if a needed metadata.version is missing."""
        leader = controller_responses.probes.get(self._observer.leader_id)
        if leader is not None and leader.versions.finalized_features.get(METADATA_VERSION):
            return supply_levels(facts, leader.versions.finalized_features, source="the active controller")
        reason = "neither the log nor the active controller has a metadata.version"
        if self._inputs.for_gate:
            # A vendor's build may finalize a feature of its own instead.
            return replace(facts, levels=Unknown(reason))
        raise DirectoryError(self._state.log.source, f"{reason}, so the upgrade cannot be checked")

    def _choose_bootstrap_brokers(self, image: Image, broker_responses: Responses) -> list[Address]:
        """Return the addresses at which brokers responded, or their registered addresses if none did."""
        if broker_responses.probes:
            return [probe.address for probe in broker_responses.probes.values()]
        registered = (broker.endpoints for broker in image.brokers.values())
        return choose_registered_addresses(registered, self._inputs.for_brokers)


def _may_be_controller(node_id: int, image: Image, broker_responses: Responses) -> bool:
    """Return whether the node that fetches with this id may be a controller, rather than only a broker.

    Credentials must not go to the address of a stale controller whose id a broker has taken over.
    """
    if node_id not in image.brokers:
        return True
    probe = broker_responses.probes.get(node_id)
    return probe is not None and has_controller_role(convert_static(probe)) is True
