"""Takes the steps that have a command, with the admin client's calls that their tools make.

A program's credentials need not be in a file, so the tools themselves cannot be run.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

from kafkaproto.client import AdminClient, Resource
from kafkaproto.client.errors import AdminError, ClientError, GuardError
from kafkaproto.common.constants import ConfigResourceType
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.planning.steps import ConfigChange, RemovalKind, Step
from kafkaupgrade.rollout.cluster.access import ClusterAccess


async def validate_levels(access: ClusterAccess, situation: Situation, step: Step) -> None:
    """Send the dry run of a step that raises levels. Raises ``ClientError`` if Kafka rejects it."""
    async with access.make_admin(situation.facts) as admin:
        await _update_features(admin, step, validate_only=True)


async def take_step(access: ClusterAccess, situation: Situation, step: Step, notify: Callable[[str], object]) -> None:
    """Make the change of the step's command. Raises ``ClientError``."""
    is_decommissioning = step.removal is not None and step.removal.kind is RemovalKind.DECOMMISSION_CONTROLLER
    async with access.make_admin(situation.facts, needs_controllers=is_decommissioning) as admin:
        match step.removal:
            case (RemovalKind.REMOVE_VOTER, node_id):
                await admin.remove_raft_voter(node_id, situation.voters[node_id].directory_id)
            case (RemovalKind.UNREGISTER_BROKER, node_id):
                await admin.unregister_broker(node_id)
            case (RemovalKind.DECOMMISSION_CONTROLLER, node_id):
                await admin.decommission_controller(node_id, reregister=True, on_progress=notify, on_warning=notify)
            case (RemovalKind.UNREGISTER_CONTROLLER, node_id):
                await admin.unregister_controller(node_id)
        if step.config_change is not None:
            await _alter_configs(admin, step.config_change)
        if step.updates:
            await _update_features(admin, step, validate_only=False)


def has_changed_nothing(step: Step, error: ClientError) -> bool:
    """Return whether `take_step` is known to have failed without any effect."""
    if isinstance(error, GuardError):
        return True
    # Kafka may apply some of the features of a request, and a decommissioning goes on reading after its write.
    is_decommissioning = step.removal is not None and step.removal.kind is RemovalKind.DECOMMISSION_CONTROLLER
    has_several_resources = step.config_change is not None and len(step.config_change.resources) > 1
    if step.updates or is_decommissioning or has_several_resources:
        return False
    return isinstance(error, AdminError) and not error.outcome_unknown and not error.after_lost_connection


async def _alter_configs(admin: AdminClient, change: ConfigChange) -> None:
    resources = [Resource(ConfigResourceType(resource_type), name) for resource_type, name in change.resources]
    errors = await admin.alter_configs(dict.fromkeys(resources, change.values))
    _raise_first(errors.values())


async def _update_features(admin: AdminClient, step: Step, *, validate_only: bool) -> None:
    levels = dict(sorted((update.feature, update.level) for update in step.updates))
    errors = await admin.update_features(levels, validate_only=validate_only)
    _raise_first(errors.values())


def _raise_first(errors: Iterable[ClientError | None]) -> None:
    for error in errors:
        if error is not None:
            raise error
