"""Inspects a running cluster whose metadata log can be read."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import AsyncExitStack, aclosing
from dataclasses import replace
from pathlib import Path

from kafkaproto.client.address_book import BROKER, CONTROLLER
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import ClusterIdError
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.client.quorum_info import QuorumInfo
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaproto.tools.connection_options import EXPECT_CLUSTER_ID
from mockcontroller.metadata.image import Image
from mockcontroller.planner import file_facts
from mockcontroller.planner.command_options import add_connection, choose_registered_addresses, list_matching_addresses
from mockcontroller.planner.inputs import Inputs
from mockcontroller.planner.liveness import FetchActivity, watch_fetches
from mockcontroller.planner.log_facts import describe_log, supply_levels
from mockcontroller.planner.node_files import NodeFile
from mockcontroller.planner.observations import (
    NEEDS_DESCRIBE,
    Responses,
    add_node_states,
    add_static_configs,
    compare_declared_voters,
    convert_static,
)
from mockcontroller.planner.patch_detection import add_patch_state
from mockcontroller.planner.probing import Prober
from mockcontroller.storage.errors import DirectoryError
from mockcontroller.storage.node_probe import parse_voters
from mockcontroller.storage.remote_log import ImageConsumer, describe_quorum_if_permitted, find_leader_address
from mockcontroller.upgrade.facts import ClusterFacts, Gap
from mockcontroller.upgrade.node_settings import has_controller_role
from mockcontroller.upgrade.unknown import Unknown


class LogInspection:
    """Reads the log from the leader, and asks the nodes that fetch from it.

    ``broker_discovery`` is that of the bootstrap brokers, if the operator gave such.
    """

    def __init__(
        self, observer: MetadataObserver, broker_discovery: Discovery | None, inputs: Inputs, files: Sequence[NodeFile]
    ) -> None:
        self._observer = observer
        self._broker_discovery = broker_discovery
        self._inputs = inputs
        self._files = files
        self._prober = Prober(inputs)
        self._source = Path(inputs.bootstrap_controllers or inputs.bootstrap_servers or "")
        self._unverified: set[Address] = set()

    async def run(self) -> ClusterFacts:
        """Raises ``ClientError`` or ``DirectoryError``."""
        observer, inputs = self._observer, self._inputs
        unknown_records = inputs.make_unknown_records()
        consumer = ImageConsumer(
            self._source, inputs.make_codec(), inputs.on_progress, unknown_records, inputs.record_copy
        )
        loaded = await consumer.catch_up(observer)
        quorum = await describe_quorum_if_permitted(observer)
        controllers, brokers = await self._ask_nodes(loaded.image, quorum)
        activity: FetchActivity | Unknown = NEEDS_DESCRIBE
        voter_ids = loaded.announced_voters
        if quorum is not None:
            activity = await watch_fetches(quorum, observer.describe_metadata_quorum)
            voter_ids = tuple(voter.replica_id for voter in activity.after.voters)
        # Reading and asking may have taken a while, and the ISRs must be current.
        loaded = await consumer.catch_up(observer)
        facts = describe_log(loaded, unknown_records, voter_ids, observer.leader_id, inputs)
        facts = replace(facts, quorum=replace(facts.quorum, has_leader=True))
        facts = self._add_identity(facts)
        if quorum is not None:
            facts = compare_declared_voters(facts, voter_ids)
        if loaded.image.features.metadata_version is None:
            facts = supply_levels(facts, self._get_leaders_levels(controllers), "the active controller")
        if quorum is None:
            facts = add_static_configs(facts, controllers, otherwise=NEEDS_DESCRIBE)
        else:
            facts = add_static_configs(facts, controllers, brokers)
        facts, needed_files = file_facts.add_files_of_live_nodes(facts, self._files)
        facts = file_facts.add_listed_controllers(facts, running=False)
        facts = add_node_states(facts, activity, controllers, brokers)
        facts = file_facts.report_unused_files(facts, self._files)
        facts = add_patch_state(facts, inputs.patched, controllers.probes)
        if isinstance(facts.cluster_id, Unknown):
            # A command could not pin the cluster, so the operator must choose its address.
            return add_connection(facts, inputs, (), (), needed_files)
        controller_addresses = [probe.address for probe in controllers.probes.values()]
        return add_connection(
            facts, inputs, controller_addresses, self._list_broker_addresses(loaded.image, brokers), needed_files
        )

    async def _ask_nodes(self, image: Image, quorum: QuorumInfo | None) -> tuple[Responses, Responses]:
        """Ask the leader, and the nodes that fetch from it. Another process may have a silent node's address by now."""
        discovery = self._observer.discovery
        leader_address = await find_leader_address(self._observer)
        leader_id = self._observer.leader_id
        controllers = await self._prober.ask(discovery, CONTROLLER, {leader_id: [leader_address]})
        brokers = Responses()
        if quorum is not None:
            brokers = await self._ask_brokers(image, quorum)
            addresses = self._list_controller_addresses(image, quorum, controllers, brokers)
            addresses.pop(leader_id, None)
            followers = await self._prober.ask(discovery, CONTROLLER, addresses)
            controllers = Responses(
                {**controllers.probes, **followers.probes}, {**controllers.failures, **followers.failures}
            )
        if leader_address in discovery.identity.unverified:
            await self._recheck_leader(leader_address)
        self._unverified |= discovery.identity.unverified
        return controllers, brokers

    async def _ask_brokers(self, image: Image, quorum: QuorumInfo) -> Responses:
        listed = {}
        if self._broker_discovery is not None:
            listed = {node.id: [node.address] for node in self._broker_discovery.book.nodes}
        addresses = {}
        for node_id, broker in image.brokers.items():
            if not broker.fenced and quorum.find_fetch_age_ms(node_id) is not None:
                # The bootstrap broker lists the listener that is known to accept these credentials.
                addresses[node_id] = listed.get(node_id) or list_matching_addresses(
                    broker.endpoints, self._inputs.for_brokers
                )
        async with AsyncExitStack() as stack:
            discovery = self._broker_discovery or self._observer.discovery
            if self._broker_discovery is None and self._inputs.for_brokers is not self._inputs.for_controllers:
                config = replace(self._inputs.for_brokers, expect_cluster_id=discovery.identity.cluster_id)
                discovery = await stack.enter_async_context(
                    aclosing(Discovery((), BROKER, config, self._inputs.connect))
                )
            responses = await self._prober.ask(discovery, BROKER, addresses)
        if discovery is not self._observer.discovery:
            self._unverified |= discovery.identity.unverified
        return responses

    def _list_controller_addresses(
        self, image: Image, quorum: QuorumInfo, controllers: Responses, brokers: Responses
    ) -> dict[int, Sequence[Address]]:
        """A registration has the client's listener. Without one, the voter set or a node's list has the first."""
        addresses: dict[int, Sequence[Address]] = {}
        for probe in (*brokers.probes.values(), *controllers.probes.values()):
            addresses.update({node_id: [address] for node_id, address in parse_voters(probe.static).items()})
        addresses.update(quorum.list_addresses())
        for node_id, registration in image.registrations.items():
            addresses[node_id] = list_matching_addresses(registration.endpoints, self._inputs.for_controllers)
        voter_ids = {voter.replica_id for voter in quorum.voters}
        return {
            node_id: candidates
            for node_id, candidates in addresses.items()
            if quorum.is_fetching(node_id) and (node_id in voter_ids or _may_be_controller(node_id, image, brokers))
        }

    async def _recheck_leader(self, address: Address) -> None:
        """The log was read before any id was known. The nodes that it names may since have shown whose it is."""
        discovery = self._observer.discovery
        if discovery.identity.cluster_id is not None:
            deadline = discovery.pool.make_node_deadline()
            await discovery.connect_to_advertised(CONTROLLER, self._observer.leader_id, [address], deadline)
        if address not in discovery.identity.unverified:
            return
        if discovery.identity.cluster_id is not None or self._prober.found_other_node:
            error = ClusterIdError(
                address, f"seems to belong to another cluster (pass {EXPECT_CLUSTER_ID} to verify it)"
            )
            discovery.book.explain(error)
            raise error

    def _add_identity(self, facts: ClusterFacts) -> ClusterFacts:
        if self._observer.known_cluster_id is not None:
            facts = replace(facts, cluster_id=self._observer.known_cluster_id)
        if not self._unverified:
            return facts
        addresses = ", ".join(map(str, sorted(self._unverified)))
        subject = f"whether the nodes at {addresses} belong to this cluster"
        gap = Gap(subject, Unknown(f"pass {EXPECT_CLUSTER_ID}"), concerns_stops=True)
        return replace(facts, gaps=(*facts.gaps, gap))

    def _get_leaders_levels(self, controllers: Responses) -> Mapping[str, int]:
        leader = controllers.probes.get(self._observer.leader_id)
        if leader is None or not leader.versions.finalized_features.get(METADATA_VERSION):
            reason = (
                "neither the log nor the active controller has a metadata.version, so the upgrade cannot be checked"
            )
            raise DirectoryError(self._source, reason)
        return leader.versions.finalized_features

    def _list_broker_addresses(self, image: Image, brokers: Responses) -> list[Address]:
        if brokers.probes:
            return [probe.address for probe in brokers.probes.values()]
        registered = (broker.endpoints for broker in image.brokers.values())
        return choose_registered_addresses(registered, self._inputs.for_brokers)


def _may_be_controller(node_id: int, image: Image, brokers: Responses) -> bool:
    """Credentials must not go to the address of a stale controller whose id a broker has taken over."""
    if node_id not in image.brokers:
        return True
    probe = brokers.probes.get(node_id)
    return probe is not None and has_controller_role(convert_static(probe)) is True
