"""Inspects a cluster without its metadata log: through a broker, without CLUSTER_ACTION, or without a leader."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import aclosing, suppress
from dataclasses import replace

import trio

from kafkaproto.client.address_book import BROKER, CONTROLLER
from kafkaproto.client.controller_lookup import ControllerLookup
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import AdminError, ClientError, DeadlineError, UnsupportedByServerError
from kafkaproto.client.features import FeaturesAdmin, FeatureUpdate
from kafkaproto.client.quorum_info import QuorumInfo, read_quorum
from kafkaproto.client.router import is_retriable
from kafkaproto.client.views import Node, NodeApiVersions
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION
from mockcontroller.metadata.quorum import Voter
from mockcontroller.planner import file_facts
from mockcontroller.planner.broker_partitions import add_partitions
from mockcontroller.planner.command_options import add_connection
from mockcontroller.planner.inputs import Inputs
from mockcontroller.planner.liveness import FetchActivity, watch_fetches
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
from mockcontroller.planner.probing import Prober, explain_failure
from mockcontroller.planner.voter_survey import Survey, survey_voters
from mockcontroller.storage.node_probe import parse_voters
from mockcontroller.upgrade.facts import Broker, ClusterFacts, Controller, DryRun, Quorum
from mockcontroller.upgrade.goal import Goal
from mockcontroller.upgrade.node_settings import read_bootstrap_servers
from mockcontroller.upgrade.unknown import Unknown

_NOT_AT_BROKERS = Unknown("only the node itself shows them; pass --server-properties", inherent=True)
_FENCED = Unknown("a fenced broker is not asked", inherent=True)


class PartialClient(ControllerLookup, FeaturesAdmin):
    """A client of the bootstrap nodes, which needs no CLUSTER_ACTION."""

    @property
    def discovery(self) -> Discovery:
        return self._discovery

    async def describe_quorum_anywhere(self) -> QuorumInfo:
        """Finding the leader among controllers needs ALTER permission, so without it each bootstrap node is tried."""
        try:
            return await self.describe_metadata_quorum()
        except (AdminError, UnsupportedByServerError) as error:
            if error.api != "DescribeCluster":
                raise
            for address in self._bootstrap:
                with suppress(ClientError):
                    deadline = self._discovery.pool.make_node_deadline()
                    return await read_quorum(await self._discovery.connect(address, deadline), deadline)
            raise


class PartialInspection:
    """Reports what the permitted requests reveal. ``no_log`` is why the log was not read."""

    def __init__(self, client: PartialClient, inputs: Inputs, files: Sequence[NodeFile], no_log: Unknown) -> None:
        self._client = client
        self._inputs = inputs
        self._files = files
        self._no_log = no_log
        self._prober = Prober(inputs)
        self._role = client.discovery.book.role

    async def run(self, no_leader: Unknown | None) -> ClusterFacts | None:
        """``no_leader`` is set if none was found already. Returns ``None`` if no node responds."""
        quorum = no_leader if no_leader is not None else await self._describe_quorum()
        facts = self._begin(quorum)
        controllers, brokers = Responses(), Responses()
        if self._role == BROKER:
            facts, brokers = await self._add_brokers(facts)
        if isinstance(quorum, QuorumInfo):
            controllers = await self._ask_voters(quorum)
        elif quorum is not NEEDS_DESCRIBE:
            survey = await self._survey_voters(brokers, quorum)
            if survey is not None:
                facts, controllers = self._add_survey(facts, survey), survey.responses
            elif self._role == CONTROLLER:
                return None
        if isinstance(facts.levels, Unknown) and no_leader is None:
            connection = await self._client.discovery.connect_to_any(self._client.discovery.pool.make_node_deadline())
            await self._client.discovery.learn_from(connection, self._client.discovery.pool.make_node_deadline())
            facts = _add_levels(facts, connection.versions)
        if self._role == BROKER:
            facts = await self._add_partitions(facts, brokers)
        activity = await self._watch_fetches(quorum)
        if isinstance(quorum, QuorumInfo) or quorum is NEEDS_DESCRIBE:
            facts = replace(facts, dry_run=await self._ask_kafka(facts))
        return self._finish(facts, activity, controllers, brokers)

    # -- the quorum

    async def _describe_quorum(self) -> QuorumInfo | Unknown:
        # Without a leader, a broker holds the request until it times out.
        with trio.move_on_after(self._inputs.leader_wait_s):
            try:
                return await self._client.describe_quorum_anywhere()
            except ClientError as error:
                if isinstance(error, AdminError | UnsupportedByServerError) and not is_transient(error):
                    return NEEDS_DESCRIBE
                return explain_failure(self._role, error)
        return Unknown(f"no leader described the quorum within {self._inputs.leader_wait_s:g} s")

    async def _watch_fetches(self, quorum: QuorumInfo | Unknown) -> FetchActivity | Unknown:
        if isinstance(quorum, Unknown):
            return quorum
        try:
            return await watch_fetches(quorum, self._client.describe_quorum_anywhere)
        except ClientError as error:
            return explain_failure(self._role, error)

    def _begin(self, described: QuorumInfo | Unknown) -> ClusterFacts:
        if isinstance(described, Unknown):
            quorum = Quorum(voters=described, is_dynamic=described, has_leader=described)
            voter_ids = []
        else:
            quorum = _convert_quorum(described)
            voter_ids = [voter.replica_id for voter in described.voters]
        return ClusterFacts(
            cluster_id=Unknown("no node has returned it"),
            levels=self._no_log,
            quorum=quorum,
            controllers={node_id: self._build_controller(node_id) for node_id in voter_ids},
            brokers={},
            partitions=self._no_log,
            dynamic_configs=self._no_log,
            log=self._no_log,
        )

    def _build_controller(self, node_id: int) -> Controller:
        unknown = self._no_log
        return Controller(node_id=node_id, registered=unknown, ranges=unknown, running=unknown, caught_up=unknown)

    async def _ask_voters(self, quorum: QuorumInfo) -> Responses:
        """Through a broker, the controllers have already failed to respond, or rejected these credentials."""
        if self._role == BROKER:
            return Responses()
        discovery = self._client.discovery
        known = quorum.list_addresses()
        addresses = {}
        for voter in quorum.voters:
            if quorum.is_fetching(voter.replica_id):
                addresses[voter.replica_id] = discovery.book.find_addresses(voter.replica_id) or known.get(
                    voter.replica_id, []
                )
        return await self._prober.ask(discovery, CONTROLLER, addresses)

    async def _survey_voters(self, brokers: Responses, no_leader: Unknown) -> Survey | None:
        possible_ids = {*(self._inputs.static_voters or ()), *(file.node_id for file in self._files)}
        if self._role == CONTROLLER:
            return await survey_voters(self._client.discovery, self._inputs, possible_ids, no_leader)
        addresses: list[Address] = []
        for probe in brokers.probes.values():
            listed = parse_voters(probe.static)
            servers = read_bootstrap_servers(convert_static(probe))
            possible_ids.update(listed)
            addresses += [*listed.values(), *(() if isinstance(servers, Unknown) else servers)]
        config = replace(self._inputs.for_controllers, expect_cluster_id=self._client.known_cluster_id)
        dialable = [address for address in addresses if not address.is_wildcard]
        async with aclosing(Discovery(dialable, CONTROLLER, config, self._inputs.connect)) as discovery:
            return await survey_voters(discovery, self._inputs, possible_ids, no_leader)

    def _add_survey(self, facts: ClusterFacts, survey: Survey) -> ClusterFacts:
        facts = facts.with_controllers(*map(self._build_controller, survey.candidate_ids))
        facts = replace(facts, quorum=survey.quorum, gaps=(*facts.gaps, *survey.gaps))
        return _add_levels(facts, survey.probe.versions)

    # -- the brokers

    async def _add_brokers(self, facts: ClusterFacts) -> tuple[ClusterFacts, Responses]:
        nodes = await self._list_brokers()
        addresses = {node.id: [node.address] for node in nodes if not node.is_fenced}
        responses = await self._prober.ask(self._client.discovery, BROKER, addresses)
        brokers = []
        for node in nodes:
            probe = responses.probes.get(node.id)
            ranges = responses.failures.get(node.id, _FENCED) if probe is None else probe.versions.supported_features
            brokers.append(Broker(node_id=node.id, ranges=ranges, fenced=node.is_fenced, running=not node.is_fenced))
        return facts.with_brokers(*brokers), responses

    async def _list_brokers(self) -> Collection[Node]:
        try:
            return (await self._client.describe_cluster(include_fenced_brokers=True)).nodes
        except UnsupportedByServerError:
            return (await self._client.describe_cluster()).nodes

    async def _add_partitions(self, facts: ClusterFacts, brokers: Responses) -> ClusterFacts:
        try:
            return await add_partitions(facts, self._client.discovery, brokers.probes)
        except ClientError as error:
            return replace(facts, partitions=explain_failure(BROKER, error))

    # -- the dry run

    async def _ask_kafka(self, facts: ClusterFacts) -> DryRun | Unknown | None:
        """Send a validate-only update. It has only metadata.version, since a dry run can raise kraft.version.

        The client never uses request version 0, which has no such flag and would make the change.
        """
        level = Goal(release_version=self._inputs.release_version).level
        if level is None or isinstance(facts.levels, Unknown) or level <= facts.levels[METADATA_VERSION]:
            return None
        with trio.move_on_after(self._inputs.leader_wait_s):
            try:
                results = await self._client.update_features(
                    [FeatureUpdate(METADATA_VERSION, level)], validate_only=True
                )
            except ClientError as error:
                return _interpret_dry_run(level, error)
            return _interpret_dry_run(level, results[METADATA_VERSION])
        return Unknown("the dry run got no response")

    def _finish(
        self, facts: ClusterFacts, activity: FetchActivity | Unknown, controllers: Responses, brokers: Responses
    ) -> ClusterFacts:
        if self._client.known_cluster_id is not None:
            facts = replace(facts, cluster_id=self._client.known_cluster_id)
        if isinstance(activity, FetchActivity):
            facts = replace(facts, quorum=_convert_quorum(activity.after))
            new_ids = {voter.replica_id for voter in activity.after.voters} - facts.controllers.keys()
            facts = facts.with_controllers(*map(self._build_controller, new_ids))
        if self._inputs.static_voters is not None:
            facts = replace(
                facts, quorum=replace(facts.quorum, declared_voter_ids=frozenset(self._inputs.static_voters))
            )
        facts = add_static_configs(facts, controllers, brokers, otherwise=_NOT_AT_BROKERS)
        facts, needed_files = file_facts.add_files_of_live_nodes(facts, self._files)
        if isinstance(activity, FetchActivity):
            facts = compare_declared_voters(facts, (voter.replica_id for voter in activity.after.voters))
        known_ids = facts.controllers.keys()
        facts = file_facts.add_listed_controllers(facts, running=False)
        facts = facts.with_controllers(*map(self._build_controller, facts.controllers.keys() - known_ids))
        facts = add_node_states(facts, activity, controllers, brokers)
        if facts.quorum.has_leader is False:
            silent = (facts.controllers[node_id] for node_id in controllers.failures)
            facts = facts.with_controllers(*(replace(controller, running=False) for controller in silent))
        facts = file_facts.report_unused_files(facts, self._files)
        facts = add_patch_state(facts, self._inputs.patched, controllers.probes)
        return add_connection(
            facts, self._inputs, [probe.address for probe in controllers.probes.values()], (), needed_files
        )


def is_transient(error: ClientError) -> bool:
    """Whether a call has given up on an error that the election of a leader could end."""
    return isinstance(error, DeadlineError) or is_retriable(error)


def _convert_quorum(quorum: QuorumInfo) -> Quorum:
    voters = []
    for voter in quorum.voters:
        endpoints = quorum.endpoints.get(voter.replica_id, ())
        listeners = tuple((endpoint.listener, endpoint.host, endpoint.port) for endpoint in endpoints)
        voters.append(Voter(voter.replica_id, voter.directory_id, listeners))
    # Kafka 3.9 reports kraft.version=1 for a static quorum too, but only a dynamic one knows its voters' directories.
    is_dynamic = any(voter.directory_id.int for voter in voters)
    return Quorum(voters=tuple(voters), is_dynamic=is_dynamic, has_leader=True, leader_id=quorum.leader_id)


def _add_levels(facts: ClusterFacts, versions: NodeApiVersions) -> ClusterFacts:
    if not versions.has_loaded_metadata or METADATA_VERSION not in versions.finalized_features:
        return facts
    levels = {name: level for name, level in versions.finalized_features.items() if name != KRAFT_VERSION}
    return replace(facts, levels=levels)


def _interpret_dry_run(level: int, error: ClientError | None) -> DryRun | Unknown:
    if error is None:
        return DryRun(level, None)
    if isinstance(error, AdminError) and error.code == ErrorCode.INVALID_UPDATE_VERSION:
        return DryRun(level, error.server_message or error.name)
    if isinstance(error, AdminError) and error.code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED:
        return Unknown("a dry run needs ALTER permission on the cluster")
    return Unknown(str(error))
