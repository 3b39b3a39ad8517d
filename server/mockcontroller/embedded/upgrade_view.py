"""Builds the live page's upgrade report directly from the state of a mock in this process.

A paused node counts as down, and the only step is then to resume it. A quorum whose leader has lost its majority counts
as one without a leader. The commands in the report name all controllers of the mock, and expect its cluster id.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple, cast

from kafkaproto.common.command_options import OptionError
from kafkaproto.common.wording import format_names
from kafkaproto.kraft.diagnosis.blockers import rules_if_checked
from kafkaproto.kraft.diagnosis.remedies import Connection
from kafkaupgrade.assessment import plan_upgrade
from kafkaupgrade.facts.cluster import ClusterFacts, StaticConfig
from kafkaupgrade.facts.goal import Goal, GoalError
from kafkaupgrade.facts.image_facts import build_facts
from kafkaupgrade.facts.roles import Broker, Controller
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.file_facts import add_listed_controllers
from kafkaupgrade.planning.steps import Step
from kafkaupgrade.rendering.headlines import describe_prediction
from kafkaupgrade.rendering.json_report import list_obstacles_json, validate_target
from kafkaupgrade.rendering.report import build_sections, iter_text_lines
from mockcontroller.decisions.configs.static_configs import list_static_configs
from mockcontroller.handlers.update_features import build_feature_context
from mockcontroller.node.cluster import Cluster
from mockcontroller.node.cluster_status import describe_controllers, lacks_majority, list_silent_broker_ids
from mockcontroller.node.node_life import UP_STATUSES, NodeStatus, OutsideStatus
from mockcontroller.state.raft import UNKNOWN_ADDRESS

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.image import Image
    from kafkaproto.kraft.metadata.quorum import Voter
    from mockcontroller.embedded.json_views import UpgradeShape
    from mockcontroller.node.base_cluster import BaseCluster
    from mockcontroller.node.real_nodes.cluster import RealCluster
    from mockcontroller.options.node import NodeConfig

_NOT_SEEN = Unknown("only the leader sees who fetches, and no node of the mock leads")


class _NodeFacts(NamedTuple):
    """What a report needs besides the plan of a cluster."""

    leader: NodeConfig
    """The leader's config, or another controller's if there is no leader."""
    image: Image
    static_configs: Mapping[int, Mapping[str, str]]
    """The static configs of the running nodes."""
    unreported_voter_ids: Collection[int] = ()
    lagging_ids: Collection[int] = ()


def _read_mock_nodes(cluster: Cluster) -> _NodeFacts:
    states = {node_id: node.controller.state for node_id, node in cluster.nodes.items()}
    controllers = {node_id: state for node_id, state in states.items() if state.config.is_controller}
    node = controllers.get(cluster.active_id) or next(reversed(controllers.values()), cluster.state)
    return _NodeFacts(
        node.config,
        node.pending,
        static_configs={node_id: list_static_configs(state) for node_id, state in states.items()},
        unreported_voter_ids=build_feature_context(node).silent_voters,
        lagging_ids=set(cluster.raft.lagging),
    )


def _read_real_nodes(cluster: RealCluster) -> _NodeFacts:
    static_configs = {node_id: cluster.runners[node_id].process.properties() for node_id in cluster.running_ids}
    return _NodeFacts(cluster.leader_config, cluster.committed, static_configs)


class UpgradeView:
    """Plans an upgrade on a copy of the leader's state, or of another controller's if there is no leader.

    Creating a view is cheap, and raises ``OptionError`` for an invalid ``release_version``. `render` visits every
    partition, and may run in another thread.
    """

    def __init__(self, cluster: BaseCluster, release_version: str | None) -> None:
        self._nodes = (
            _read_mock_nodes(cluster)
            if isinstance(cluster, Cluster)
            else _read_real_nodes(cast("RealCluster", cluster))
        )
        self._goal = _build_goal(self._nodes.leader, release_version)
        self._image = self._nodes.image.clone()
        self._image.abort_transaction()
        self._cluster_id = cluster.cluster_id
        self._voter_ids = tuple(cluster.voter_ids)
        self._controller_statuses = describe_controllers(cluster)
        leader_id = cluster.responsive_leader_id
        # A leader that has lost its majority commits no upgrade, and is about to resign.
        self._leader_id = None if leader_id < 0 or lacks_majority(self._controller_statuses) else leader_id
        self._silent_broker_ids = list_silent_broker_ids(cluster)
        statuses = cluster.statuses
        self._paused_ids = frozenset(node_id for node_id, status in statuses.items() if status is NodeStatus.PAUSED)
        self._controller_configs = {
            node.node_id: node
            for node in cluster.plan.nodes
            if node.is_controller and statuses[node.node_id] in UP_STATUSES
        }
        self._bootstrap_arguments = ("--bootstrap-controller", str(cluster.ready_facts["bootstrap_controller"]))

    def render(self) -> UpgradeShape:
        """Plan the upgrade, and return the report in its JSON form. Raises ``OptionError`` for a slow pattern."""
        try:
            assessment = plan_upgrade(self._build_facts(), self._goal)
        except GoalError as error:
            raise OptionError(str(error)) from None
        if self._paused_ids:
            # The planner's steps would start a paused node, which is not possible.
            text = f"Resume {format_names('node', sorted(self._paused_ids))}. The further steps are known only then."
            assessment = replace(assessment, steps=(Step(command="", about=text, needs_decision=True),))
        has_metadata = self._image.features.metadata_version is not None
        return {
            "blocked": bool(assessment.blockers),
            "headline": describe_prediction(assessment) if has_metadata else "No metadata is committed yet",
            "lines": list(iter_text_lines(assessment)),
            "obstacles": list(list_obstacles_json(assessment, validate_target(assessment.situation))),
            "sections": [section.as_json() for section in build_sections(assessment)],
        }

    def _build_facts(self) -> ClusterFacts:
        facts = build_facts(self._image, self._voter_ids, self._leader_id)
        facts = replace(
            facts,
            cluster_id=self._cluster_id,
            quorum=replace(facts.quorum, has_leader=self._leader_id is not None, voters=_omit_placeholders(facts)),
            brokers={node_id: self._add_broker_state(broker) for node_id, broker in facts.brokers.items()},
            static_configs={
                node_id: StaticConfig(current=values, next=values)
                for node_id, values in self._nodes.static_configs.items()
            },
            connection=Connection(
                options=self._bootstrap_arguments,
                controller_options=self._bootstrap_arguments,
                planner_options=self._bootstrap_arguments,
            ),
        )
        facts = add_listed_controllers(facts, running=False)
        return facts.with_controllers(*map(self._add_controller_state, facts.controllers.values()))

    def _add_broker_state(self, broker: Broker) -> Broker:
        """Return the broker as not running if its node does not respond, even while it is still unfenced."""
        if broker.node_id not in self._silent_broker_ids:
            return broker
        return replace(broker, running=False, is_paused=broker.node_id in self._paused_ids)

    def _add_controller_state(self, controller: Controller) -> Controller:
        """Return the controller with the facts that the metadata lacks, such as whether it is running."""
        node_id = controller.node_id
        is_running = self._is_running(node_id)
        controller = replace(
            controller,
            running=is_running,
            caught_up=False if node_id in self._nodes.lagging_ids else is_running,
            has_reported_kraft_version=node_id not in self._nodes.unreported_voter_ids,
            patched=self._nodes.leader.behaviour.patched,
            # A mock node keeps its behaviour when it starts with another release.
            keeps_patch=True,
        )
        if node_id not in self._controller_configs:
            return controller
        config = self._controller_configs[node_id]
        return replace(
            controller,
            is_paused=node_id in self._paused_ids,
            new_directory_id=self._controller_statuses[node_id].new_directory_id,
            ranges=config.facts.feature_ranges(),
            patched=config.behaviour.patched,
            follows_trunk=config.behaviour.follows_trunk,
        )

    def _is_running(self, controller_id: int) -> bool | Unknown:
        # The leader's image also has the registrations that are not committed yet.
        controller = self._controller_statuses.get(controller_id)
        if controller is None:
            return False
        return _NOT_SEEN if controller.status is OutsideStatus.UNKNOWN else controller.responds


def _omit_placeholders(facts: ClusterFacts) -> tuple[Voter, ...] | Unknown:
    """Return the voters without the address that the mock records for one that it simulates."""
    voters = facts.quorum.voters
    if isinstance(voters, Unknown):
        return voters
    return tuple(
        voter._replace(endpoints=tuple(endpoint for endpoint in voter.endpoints if endpoint[1:] != UNKNOWN_ADDRESS))
        for voter in voters
    )


def _build_goal(node: NodeConfig, release_version: str | None) -> Goal:
    """Build the goal of an upgrade to that version, by default the node's own release. Raises ``OptionError``."""
    rules = rules_if_checked(node.configs)
    try:
        return Goal(release_version=release_version or node.facts.release, config_rules=rules, predicts_kafka=True)
    except GoalError as error:
        raise OptionError(str(error).replace("--release-version", "release_version")) from None
