"""Finds the metadata.version that a node must support, for the nodes whose feature ranges cannot be read.

Without that, each new plan would restart those nodes again. There are two kinds of evidence:

* A node exits on a level that it does not support, so one that keeps up with the log supports the finalized level.
* Kafka checks the registrations in a dry run, as ``facts.dry_runs`` describes.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace

import trio

from kafkaproto.client.errors import AdminError, ClientError
from kafkaproto.client.features import FeatureUpdate, update_features
from kafkaproto.client.router import RequestRouter
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaupgrade.facts.cluster import ClusterFacts, DryRun
from kafkaupgrade.facts.dry_runs import find_accepted_level, find_named_node
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.facts.roles import Broker, Controller
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.inputs import Inputs


async def request_dry_run(client: RequestRouter, inputs: Inputs, facts: ClusterFacts) -> DryRun | Unknown | None:
    """Send a validate-only update to the target level. Returns ``None`` unless that level is known to be higher.

    The update has only metadata.version, because even a dry run can raise kraft.version. The client never uses
    request version 0, which has no validate-only flag and would make the change.
    """
    level = Goal(release_version=inputs.release_version).level
    if level is None or isinstance(facts.levels, Unknown):
        return None
    if level <= facts.levels[METADATA_VERSION]:
        return None

    update = FeatureUpdate(METADATA_VERSION, level)
    with trio.move_on_after(inputs.leader_wait_s):
        try:
            errors = await update_features(client, [update], validate_only=True)
        except ClientError as error:
            return _interpret_dry_run(level, error)
        return _interpret_dry_run(level, errors[METADATA_VERSION])
    return Unknown("the dry run got no response")


def _interpret_dry_run(level: int, error: ClientError | None) -> DryRun | Unknown:
    """Return Kafka's verdict on the level, or an ``Unknown`` if the request failed for another reason."""
    if error is None:
        return DryRun(level, rejection=None)
    if isinstance(error, AdminError) and error.code == ErrorCode.INVALID_UPDATE_VERSION:
        return DryRun(level, rejection=error.server_message or error.name)
    if isinstance(error, AdminError) and error.code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED:
        return Unknown("a dry run needs ALTER permission on the cluster")
    return Unknown(str(error))


def add_proven_levels(facts: ClusterFacts) -> ClusterFacts:
    """Add the proven level of each node that keeps up with the log. The nodes' states must have been added."""
    if isinstance(facts.levels, Unknown):
        return facts
    finalized_level = facts.levels[METADATA_VERSION]
    controller_level = broker_level = finalized_level
    # Below this level, a dry run may skip the other controllers, and its order differs between releases.
    if finalized_level >= CONTROLLER_REGISTRATION_LEVEL:
        controller_level = max(finalized_level, find_accepted_level(facts))
        broker_level = max(finalized_level, _find_level_of_brokers(facts))

    controllers = [
        replace(controller, proven_level=finalized_level if _may_be_skipped(controller) else controller_level)
        for controller in facts.controllers.values()
        if controller.caught_up is True
    ]
    brokers = [replace(broker, proven_level=broker_level) for broker in facts.brokers.values() if _keeps_up(broker)]
    return facts.with_controllers(*controllers).with_brokers(*brokers)


def disregard_dry_run(facts: ClusterFacts, node_ids: Collection[int]) -> ClusterFacts:
    """Return the facts in which these nodes have proven no more than the finalized level."""
    if isinstance(facts.levels, Unknown):
        return facts
    level = facts.levels[METADATA_VERSION]

    def is_affected(role: Controller | Broker) -> bool:
        return role.node_id in node_ids and role.proven_level > level

    controllers = [replace(role, proven_level=level) for role in facts.controllers.values() if is_affected(role)]
    brokers = [replace(role, proven_level=level) for role in facts.brokers.values() if is_affected(role)]
    return facts.with_controllers(*controllers).with_brokers(*brokers)


def _find_level_of_brokers(facts: ClusterFacts) -> int:
    """Return the level of the dry run if all registered brokers have passed it, or else 0."""
    named = find_named_node(facts)
    if named is None or not isinstance(facts.dry_run, DryRun):
        return find_accepted_level(facts)
    is_leader = named.is_leader or named.node_id == facts.quorum.leader_id
    return 0 if named.is_broker or is_leader else facts.dry_run.level


def _may_be_skipped(controller: Controller) -> bool:
    """Return whether there is a sign that the controller has no registration for a dry run to check."""
    return controller.registered is None or controller.is_described is False


def _keeps_up(broker: Broker) -> bool:
    return broker.is_fetching and not broker.is_lagging and not broker.fenced
