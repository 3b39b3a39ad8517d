"""Builds the steps that remove or repair voters, move the replicas of departed brokers, and retire controllers."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from kafkaproto.common.wording import format_names
from kafkaproto.kraft.diagnosis import remedies
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaupgrade.checks.rules.quorum import SMALLEST_REDUNDANT_QUORUM
from kafkaupgrade.checks.rules.startup import WITH_CLUSTER_ACTION
from kafkaupgrade.facts.members import supports
from kafkaupgrade.facts.partitions import Layout
from kafkaupgrade.facts.roles import Controller
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.planning.steps import Phase, Reassignment, Removal, RemovalKind, Step, VoterRepair
from kafkaupgrade.text.document import Detail

_IS_GONE = "--gone names it."


def plan_voter_removal(situation: Situation, voter: Voter) -> Step:
    """Plan the removal of a gone voter from a dynamic quorum."""
    command = remedies.remove_controller(voter, situation.connection)
    about = f"Remove voter {voter.voter_id} from the quorum."
    if len(situation.voting_members) < SMALLEST_REDUNDANT_QUORUM:
        about += " Too few voters remain to survive a restart: to avoid that, add a controller before going on."
    removal = Removal(RemovalKind.REMOVE_VOTER, voter.voter_id)
    return Step(command, about, phase=Phase.STALE_NODES, removal=removal, reason=_IS_GONE)


def plan_voter_repair(situation: Situation, voter: Voter) -> Step:
    """Plan the manual work that replaces a voter's old directory by the one that its node runs with."""
    new_directory_id = situation.facts.controllers[voter.voter_id].new_directory_id
    assert new_directory_id is not None
    about = (
        f"Make controller {voter.voter_id} a voter again: remove its old directory, then add it from its own "
        "machine, with its server.properties and your client settings in one file. Wait until it is listed as "
        "a voter."
    )
    remove_command = remedies.remove_controller(voter, situation.connection)
    add_command = remedies.add_controller(situation.connection)
    return Step(
        command="",
        about=about,
        repair=VoterRepair(voter.voter_id, voter.directory_id, new_directory_id),
        instructions=(remove_command, add_command),
        reason="It runs with another directory id than the voter set has.",
    )


def plan_reassignment(situation: Situation, layouts: Sequence[Layout], departed_ids: frozenset[int]) -> Step:
    """Plan the manual work that moves these layouts' replicas from the departed brokers to the remaining ones."""
    source_ids = tuple(sorted(departed_ids))
    target_ids = tuple(member.node_id for member in situation.broker_members)
    topics = situation.partitions.list_topics(layouts)
    about = (
        f"Reassign the replicas of {format_names('topic', topics)} from {format_names('broker', source_ids)} "
        f"to {format_names('broker', target_ids)}, with Kafka's kafka-reassign-partitions. Wait until its --verify "
        "reports completion."
    )
    has_too_few_brokers = any(len(layout.replicas - layout.removing) > len(target_ids) for layout in layouts)
    if has_too_few_brokers:
        about += " Where too few brokers remain, add one first. A lower replication factor may cause outages."
    elif situation.outdated:
        about += " The announced outages assume that any of those brokers may receive a replica."
    reassignment = Reassignment(source_ids, target_ids, topics)
    return Step(command="", about=about, reassignment=reassignment, reason="Those brokers are gone or unregistered.")


def needs_decommissioning(situation: Situation, controller: Controller) -> bool:
    """Return whether a gone or stale controller needs the decommission command."""
    if situation.may_block_unread(controller):
        return True
    # A marked registration stays in DescribeCluster, so each new plan would repeat the step.
    if controller.may_be_decommissioned or controller.is_described is False:
        return False
    if situation.is_gone(controller) and not controller.decommissioned:
        return True

    # A patched leader skips a registration that is marked as decommissioned.
    voters = [member.controller for member in situation.voting_members if member.controller is not None]
    if controller.decommissioned and all(voter.patched for voter in voters):
        return False

    registered = controller.registered
    if registered is None or isinstance(registered, Unknown):
        return False
    return not all(supports(registered, update) for update in situation.goal.updates)


def plan_decommissioning(situation: Situation, node_id: int) -> Step:
    """Plan the guarded command that stops the controller's registration from blocking upgrades."""
    about = f"Decommission controller {node_id}. The command first checks for signs that it is running."
    if isinstance(situation.facts.log, Unknown):
        about += f" Run it {WITH_CLUSTER_ACTION}."
    removal = Removal(RemovalKind.DECOMMISSION_CONTROLLER, node_id)
    step = Step(remedies.decommission(node_id, situation.connection), about, phase=Phase.STALE_NODES, removal=removal)
    if situation.facts.controllers[node_id].decommissioned:
        explanation = "It is marked already, but its ranges block the target on controllers without the patch."
        return replace(
            step, details=(Detail(explanation),), reason="Only a patched leader skips a marked registration."
        )
    if node_id in situation.goal.gone:
        return replace(step, reason=_IS_GONE)
    caution = Detail("Its registration looks stale. If it is to run again, upgrade it instead.")
    return replace(step, details=(caution,), reason="It does not run, and its registration may block the target.")


def plan_broker_unregistration(situation: Situation, node_id: int) -> Step:
    """Plan the command that deletes a gone broker's registration."""
    command = remedies.unregister_broker(node_id, situation.connection)
    removal = Removal(RemovalKind.UNREGISTER_BROKER, node_id)
    return Step(command, f"Unregister broker {node_id}.", phase=Phase.STALE_NODES, removal=removal, reason=_IS_GONE)


def plan_controller_unregistration(situation: Situation, node_id: int) -> Step:
    """Plan the command that deletes a decommissioned registration."""
    command = remedies.unregister_controller(node_id, situation.connection)
    removal = Removal(RemovalKind.UNREGISTER_CONTROLLER, node_id)
    about = f"Delete the registration of controller {node_id}."
    return Step(command, about, phase=Phase.CLEANUP, removal=removal, reason="It is decommissioned.")
