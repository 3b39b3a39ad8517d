"""Inspects a cluster without its metadata log: through a broker, without CLUSTER_ACTION, or without a leader.

``kafkaupgrade`` defines the term *inherent*.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from contextlib import aclosing
from dataclasses import replace
from functools import partial
from typing import NamedTuple

import trio

from kafkaproto.client.address_book import BROKER, CONTROLLER
from kafkaproto.client.cluster import describe_cluster
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import AdminError, ClientError, UnsupportedByServerError
from kafkaproto.client.fetch_activity import FetchActivity, watch_fetches
from kafkaproto.client.node_probe import parse_voters
from kafkaproto.client.quorum_info import QuorumInfo
from kafkaproto.client.router import RequestRouter
from kafkaproto.client.views import Node, NodeApiVersions
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION
from kafkaupgrade.facts.cluster import ClusterFacts, Quorum
from kafkaupgrade.facts.node_settings import read_bootstrap_servers
from kafkaupgrade.facts.roles import Broker, Controller
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection import file_facts
from kafkaupgrade.inspection.broker_partitions import add_partitions
from kafkaupgrade.inspection.command_options import add_connection
from kafkaupgrade.inspection.confluent_server import UNSUPPORTED_REASON, is_confluent_server
from kafkaupgrade.inspection.inspection_state import InspectionState
from kafkaupgrade.inspection.level_evidence import add_proven_levels, request_dry_run
from kafkaupgrade.inspection.observations import (
    LEADER_CHANGE,
    NEEDS_DESCRIBE,
    Responses,
    add_node_states,
    add_static_configs,
    compare_declared_voters,
    convert_static,
    list_unidentified_observers,
)
from kafkaupgrade.inspection.patch_detection import add_patch_state
from kafkaupgrade.inspection.probing import explain_failure
from kafkaupgrade.inspection.quorum_lookup import describe_quorum_anywhere
from kafkaupgrade.inspection.transient_errors import is_transient
from kafkaupgrade.inspection.unread_registrations import (
    add_inferred_brokers,
    list_registered_controllers,
    mark_described_controllers,
)
from kafkaupgrade.inspection.voter_survey import Survey, survey_voters

_UNREAD_STATIC_CONFIGS = Unknown("only the node itself shows them; pass --server-properties", inherent=True)
_FENCED = Unknown("a fenced broker is not asked", inherent=True)


class _QuorumLookup(NamedTuple):
    """The outcome of DescribeQuorum: a description, a rejection, or no leader.

    A rejection says nothing about the leader, so it has an unknown description but no ``no_leader_reason``.
    """

    description: QuorumInfo | Unknown
    no_leader_reason: Unknown | None = None

    @classmethod
    def without_leader(cls, reason: Unknown) -> _QuorumLookup:
        return cls(description=reason, no_leader_reason=reason)


class PartialInspection:
    """Collects the facts that ordinary requests reveal. ``no_log_reason`` says why the log was not read.

    With bootstrap servers, ``controllers`` leads to the controllers if those accept the client's credentials.
    """

    def __init__(
        self,
        client: RequestRouter,
        state: InspectionState,
        no_log_reason: Unknown,
        controllers: Discovery | None = None,
    ) -> None:
        self._client = client
        self._inputs = state.inputs
        self._files = state.files
        self._no_log_reason = no_log_reason
        self._prober = state.make_prober()
        self._bootstrap_role = client.discovery.book.role
        self._controllers = client.discovery if self._bootstrap_role == CONTROLLER else controllers
        self._described_ids: frozenset[int] | None = None
        """The controllers that DescribeCluster lists, if it could be asked."""

    async def run(self, no_leader_reason: Unknown | None) -> ClusterFacts | None:
        """Inspect the cluster, or return ``None`` if no bootstrap controller responds.

        ``no_leader_reason`` is set if the caller has already failed to find a leader, so that the wait is not repeated.
        """
        if no_leader_reason is None:
            lookup = await self._describe_quorum()
        else:
            lookup = _QuorumLookup.without_leader(no_leader_reason)
        facts = self._build_initial_facts(lookup.description)

        is_through_brokers = self._bootstrap_role == BROKER
        broker_responses = Responses()
        if is_through_brokers:
            facts, broker_responses = await self._add_brokers(facts)

        facts, controller_responses = await self._add_controllers(facts, lookup, broker_responses)
        if controller_responses is None and not is_through_brokers:
            return None

        # Where the caller found no leader, only a surveyed controller supplies the levels: a broker's may be stale.
        if isinstance(facts.levels, Unknown) and no_leader_reason is None:
            facts = await self._add_bootstrap_levels(facts)
        if is_through_brokers:
            facts = await self._add_partitions(facts, broker_responses)
        activity = await self._watch_fetches(lookup.description)
        if _may_span_election(lookup.description, activity):
            facts = replace(facts, gaps=(*facts.gaps, LEADER_CHANGE))
        if lookup.no_leader_reason is None and not self._inputs.for_gate:
            facts = replace(facts, dry_run=await request_dry_run(self._client, self._inputs, facts))

        facts = self._add_cluster_id_and_quorum(facts, activity)
        facts = self._add_node_facts(facts, activity, controller_responses or Responses(), broker_responses)
        return add_proven_levels(facts)

    async def _describe_quorum(self) -> _QuorumLookup:
        """Describe the quorum, and wait for a leader only as long as the inputs allow."""
        # Without a leader, a broker holds the request until it times out.
        with trio.move_on_after(self._inputs.leader_wait_s):
            try:
                return _QuorumLookup(await describe_quorum_anywhere(self._client))
            except ClientError as error:
                return self._interpret_quorum_error(error)
        timeout = Unknown(f"no leader described the quorum within {self._inputs.leader_wait_s:g} s")
        return _QuorumLookup.without_leader(timeout)

    def _interpret_quorum_error(self, error: ClientError) -> _QuorumLookup:
        if isinstance(error, AdminError) and error.code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED:
            return _QuorumLookup(NEEDS_DESCRIBE)
        reason = explain_failure(self._bootstrap_role, error)
        is_rejected = isinstance(error, AdminError | UnsupportedByServerError) and not is_transient(error)
        return _QuorumLookup(reason) if is_rejected else _QuorumLookup.without_leader(reason)

    async def _add_controllers(
        self, facts: ClusterFacts, lookup: _QuorumLookup, broker_responses: Responses
    ) -> tuple[ClusterFacts, Responses | None]:
        """Probe the described voters, or survey the controllers if no leader was reached.

        Returns the facts and the controllers' responses, which are ``None`` if the survey found no controller.
        """
        if isinstance(lookup.description, QuorumInfo):
            return facts, await self._query_voters(lookup.description)
        if lookup.no_leader_reason is None:
            # DescribeQuorum was rejected, so no voter is known.
            return facts, Responses()

        survey = await self._survey_voters(broker_responses, lookup.no_leader_reason)
        if survey is None:
            return facts, None
        return self._add_survey(facts, survey), survey.responses

    async def _watch_fetches(self, description: QuorumInfo | Unknown) -> FetchActivity | Unknown:
        if isinstance(description, Unknown):
            return description
        try:
            return await watch_fetches(description, partial(describe_quorum_anywhere, self._client))
        except ClientError as error:
            return explain_failure(self._bootstrap_role, error)

    def _build_initial_facts(self, description: QuorumInfo | Unknown) -> ClusterFacts:
        """Build facts in which everything is unknown, except for the described quorum."""
        if isinstance(description, Unknown):
            quorum = Quorum(voters=description, is_dynamic=description, has_leader=description)
            voter_ids = []
        else:
            quorum = _convert_quorum(description)
            voter_ids = [voter.replica_id for voter in description.voters]
        no_partitions_reason = self._no_log_reason
        if self._bootstrap_role == CONTROLLER and self._inputs.for_gate:
            no_partitions_reason = Unknown(f"{self._no_log_reason.reason}; to ask the brokers, use --bootstrap-server")
        return ClusterFacts(
            cluster_id=Unknown("no node has returned it"),
            levels=self._no_log_reason,
            quorum=quorum,
            controllers={node_id: self._build_unknown_controller(node_id) for node_id in voter_ids},
            brokers={},
            partitions=no_partitions_reason,
            dynamic_configs=self._no_log_reason,
            log=self._no_log_reason,
        )

    def _build_unknown_controller(self, node_id: int) -> Controller:
        unknown = self._no_log_reason
        return Controller(node_id=node_id, registered=unknown, ranges=unknown, running=unknown, caught_up=unknown)

    def _add_unknown_controllers(self, facts: ClusterFacts, node_ids: Iterable[int]) -> ClusterFacts:
        controllers = [self._build_unknown_controller(node_id) for node_id in node_ids]
        return facts.with_controllers(*controllers)

    async def _query_voters(self, description: QuorumInfo) -> Responses:
        """Probe the voters that fetch from the leader, and ask the leader for the registered controllers.

        No other controller is probed. An unlisted broker may fetch with its id, and credentials must not go to a stale
        address.
        """
        discovery = self._controllers
        if discovery is None:
            # The controllers have already failed to respond, or have rejected these credentials.
            return Responses()

        quorum_addresses = description.list_addresses()
        addresses = {}
        for voter in description.voters:
            node_id = voter.replica_id
            if description.is_fetching(node_id):
                addresses[node_id] = discovery.book.find_addresses(node_id) or quorum_addresses.get(node_id, [])
        responses = await self._prober.ask(discovery, CONTROLLER, addresses)
        self._described_ids = await list_registered_controllers(discovery, responses, description.leader_id)
        if self._bootstrap_role == CONTROLLER:
            return responses
        # Gates pass through brokers alone, so some access to the controllers must not be worse than none.
        return Responses(responses.probes, are_optional=True)

    async def _survey_voters(self, broker_responses: Responses, no_leader_reason: Unknown) -> Survey | None:
        """Survey the bootstrap controllers, or else the controllers that the brokers' configs name."""
        possible_ids = set(self._inputs.static_voters or ())
        possible_ids.update(file.node_id for file in self._files)
        if self._bootstrap_role == CONTROLLER:
            return await survey_voters(self._client.discovery, self._inputs, possible_ids, no_leader_reason)

        addresses: list[Address] = []
        for probe in broker_responses.probes.values():
            voter_addresses = parse_voters(probe.static)
            possible_ids.update(voter_addresses)
            addresses += voter_addresses.values()
            bootstrap_servers = read_bootstrap_servers(convert_static(probe))
            if not isinstance(bootstrap_servers, Unknown):
                addresses += bootstrap_servers

        config = replace(self._inputs.for_controllers, expect_cluster_id=self._client.known_cluster_id)
        seeds = [address for address in addresses if not address.is_wildcard]
        async with aclosing(Discovery(seeds, CONTROLLER, config, self._inputs.connect)) as discovery:
            return await survey_voters(discovery, self._inputs, possible_ids, no_leader_reason)

    def _add_survey(self, facts: ClusterFacts, survey: Survey) -> ClusterFacts:
        facts = self._add_unknown_controllers(facts, survey.candidate_ids)
        facts = replace(facts, quorum=survey.quorum, gaps=(*facts.gaps, *survey.gaps))
        return _add_levels(facts, survey.probe.versions)

    async def _add_bootstrap_levels(self, facts: ClusterFacts) -> ClusterFacts:
        """Add the finalized levels that any bootstrap node reports."""
        discovery = self._client.discovery
        connection = await discovery.connect_to_any(discovery.pool.make_node_deadline())
        await discovery.learn_from(connection, discovery.pool.make_node_deadline())
        return _add_levels(facts, connection.versions)

    async def _add_brokers(self, facts: ClusterFacts) -> tuple[ClusterFacts, Responses]:
        """Probe the unfenced brokers. Returns the facts with all brokers added, and the responses."""
        nodes = await self._list_brokers()
        addresses = {node.id: [node.address] for node in nodes if not node.is_fenced}
        responses = await self._prober.ask(self._client.discovery, BROKER, addresses)

        brokers = []
        for node in nodes:
            probe = responses.probes.get(node.id)
            failure = responses.failures.get(node.id, _FENCED)
            ranges = failure if probe is None else probe.versions.supported_features
            brokers.append(
                Broker(
                    node_id=node.id,
                    ranges=ranges,
                    fenced=node.is_fenced,
                    running=not node.is_fenced,
                    hosts=(node.address.host,),
                    rack=node.rack,
                )
            )
        return facts.with_brokers(*brokers), responses

    async def _list_brokers(self) -> Collection[Node]:
        """List the brokers, including the fenced ones if the cluster supports that."""
        try:
            cluster = await describe_cluster(self._client, include_fenced_brokers=True)
        except UnsupportedByServerError:
            cluster = await describe_cluster(self._client)
        return cluster.nodes

    async def _add_partitions(self, facts: ClusterFacts, broker_responses: Responses) -> ClusterFacts:
        try:
            return await add_partitions(facts, self._client.discovery, broker_responses.probes)
        except ClientError as error:
            return replace(facts, partitions=explain_failure(BROKER, error))

    def _add_cluster_id_and_quorum(self, facts: ClusterFacts, activity: FetchActivity | Unknown) -> ClusterFacts:
        """Add the cluster id, the latest description of the quorum, and the voters that the operator declared."""
        if self._client.known_cluster_id is not None:
            facts = replace(facts, cluster_id=self._client.known_cluster_id)
        if isinstance(activity, FetchActivity):
            facts = replace(facts, quorum=_convert_quorum(activity.after))
            voter_ids = {voter.replica_id for voter in activity.after.voters}
            facts = self._add_unknown_controllers(facts, voter_ids - facts.controllers.keys())
        if self._inputs.static_voters is not None:
            quorum = replace(facts.quorum, declared_voter_ids=frozenset(self._inputs.static_voters))
            facts = replace(facts, quorum=quorum)
        return facts

    def _add_node_facts(
        self,
        facts: ClusterFacts,
        activity: FetchActivity | Unknown,
        controller_responses: Responses,
        broker_responses: Responses,
    ) -> ClusterFacts:
        """Add each node's configs and state, and the options by which commands reach the nodes."""
        facts = add_static_configs(facts, controller_responses, broker_responses, otherwise=_UNREAD_STATIC_CONFIGS)
        facts, needed_files = file_facts.add_files_of_live_nodes(facts, self._files)
        if isinstance(activity, FetchActivity):
            facts = compare_declared_voters(facts, (voter.replica_id for voter in activity.after.voters))

        # Without the log, nothing is known about a controller that only a voter list names.
        previous_ids = facts.controllers.keys()
        facts = file_facts.add_listed_controllers(facts, running=False)
        facts = self._add_unknown_controllers(facts, facts.controllers.keys() - previous_ids)

        if isinstance(activity, FetchActivity):
            facts, broker_responses = self._add_non_voters(facts, activity, broker_responses)
        facts = add_node_states(facts, activity, controller_responses, broker_responses)
        if facts.quorum.has_leader is False:
            # No leader reports fetches, so a controller that did not respond counts as stopped.
            stopped = [replace(facts.controllers[node_id], running=False) for node_id in controller_responses.failures]
            facts = facts.with_controllers(*stopped)
        facts = file_facts.report_unused_files(facts, self._files)
        facts = add_patch_state(facts, self._inputs.patched, controller_responses.probes)

        addresses = [probe.address for probe in controller_responses.probes.values()]
        # Brokers are discovered here only if the operator gave their addresses, which the commands then use.
        return add_connection(facts, self._inputs, controllers=addresses, brokers=(), needed_files=needed_files)

    def _add_non_voters(
        self, facts: ClusterFacts, activity: FetchActivity, broker_responses: Responses
    ) -> tuple[ClusterFacts, Responses]:
        """Add the other registered controllers and the observers. Returns the facts and the brokers' responses."""
        if self._described_ids is not None:
            others = map(self._build_unknown_controller, self._described_ids - facts.controllers.keys())
            facts = facts.with_controllers(*(replace(other, may_be_decommissioned=True) for other in others))
            facts = mark_described_controllers(facts, self._described_ids)

        observer_ids = list_unidentified_observers(facts, activity)
        if observer_ids and self._bootstrap_role == CONTROLLER:
            return add_inferred_brokers(facts, observer_ids)
        if self._described_ids is None:
            # Nothing shows that these nodes lack a registration, as `add_node_states` would report.
            facts = self._add_unknown_controllers(facts, observer_ids)
        return facts, broker_responses


def _may_span_election(first: QuorumInfo | Unknown, activity: FetchActivity | Unknown) -> bool:
    """Return whether the leader that first described the quorum was replaced, or has stopped responding."""
    if isinstance(first, Unknown):
        return False
    return isinstance(activity, Unknown) or activity.after.leader_epoch != first.leader_epoch


def _convert_quorum(description: QuorumInfo) -> Quorum:
    voters = []
    for voter in description.voters:
        endpoints = description.endpoints.get(voter.replica_id, ())
        listeners = tuple((endpoint.listener, endpoint.host, endpoint.port) for endpoint in endpoints)
        voters.append(Voter(voter.replica_id, voter.directory_id, listeners))
    # Kafka 3.9 reports kraft.version=1 for a static quorum too, but only a dynamic one knows its voters' directories.
    is_dynamic = any(voter.directory_id.int != 0 for voter in voters)
    return Quorum(voters=tuple(voters), is_dynamic=is_dynamic, has_leader=True, leader_id=description.leader_id)


def _add_levels(facts: ClusterFacts, versions: NodeApiVersions) -> ClusterFacts:
    """Add the finalized levels from a node's ApiVersions response, if the node has loaded them."""
    if is_confluent_server(versions.finalized_features):
        return replace(facts, levels=Unknown(UNSUPPORTED_REASON))
    if not versions.has_loaded_metadata or METADATA_VERSION not in versions.finalized_features:
        return facts
    levels = {name: level for name, level in versions.finalized_features.items() if name != KRAFT_VERSION}
    return replace(facts, levels=levels)
