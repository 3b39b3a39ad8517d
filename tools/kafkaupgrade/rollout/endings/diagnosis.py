"""Takes a last look at the cluster after a failure, since a gate's own reason can mislead.

A node that is cut off from the leader looks as if it were down, a hung one like a lost leader, and a total outage like
a problem of one address.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

import trio

from kafkaproto.client import ClientError
from kafkaproto.common.wording import format_names
from kafkaproto.kraft.log_reading.errors import DirectoryError
from kafkaupgrade.assessment import assess_split
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.goal import Goal, GoalError
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.rendering.finding_items import describe_finding
from kafkaupgrade.rollout.cluster.roll_call import ROLL_CALL_S
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.endings.next_commands import list_missing_acceptances
from kafkaupgrade.rollout.errors import REPAIR, RESUME, CommandError, SplitError, StepError, merge_failures
from kafkaupgrade.rollout.state.accounts import UNCHECKED_PROCESS
from kafkaupgrade.rollout.state.records import Contact
from kafkaupgrade.rollout.verification.lost_followers import describe_repair, find_lost_followers
from kafkaupgrade.rollout.verification.node_states import is_serving
from kafkaupgrade.rollout.verification.process_watch import ProcessWatch
from kafkaupgrade.rollout.verification.verified_watch import SILENT, IncidentError
from kafkaupgrade.rollout.verification.voter_check import list_peer_listeners
from kafkaupgrade.text.phrases import capitalize, format_all_nodes

_LAST_INSPECTION_S = 60
"""Outlasts the timeouts of a hung node, after which an inspection shows the others."""
_UNCHECKED = "The other nodes could not be checked"
_MAX_PRINTED_ADDRESSES = 5


async def diagnose(context: RunContext, watch: ProcessWatch, failure: StepError) -> StepError:
    """Add to the failure what the cluster shows now. It keeps its own reasons, even if this is cancelled.

    Returns the failure to report, which begins with any verified node that has ended. A split quorum replaces it.
    """
    if isinstance(failure, CommandError):
        failure.seen.append(f"{_UNCHECKED}, since the run was interrupted.")
        failure.seen[-1:] = await _list_effects_of_command(context, watch, failure.node_id)

    facts = context.last_facts
    if facts is not None and (split := assess_split(Situation(facts, Goal(gone=context.gone_ids)))):
        return SplitError(map(describe_finding, split.blockers))
    contacts = context.list_contacts()
    if context.access.is_unreachable or (facts is not None and facts.quorum.has_leader is not True):
        silent = await _call_roll(context, contacts)
        _report_outage(context, failure, contacts, silent)
        # If nothing responds, the network from here is as likely a cause.
        if any(contact and node_id not in silent for node_id, contact in contacts.items()):
            _record_silence(watch, silent)
            _name_silent_nodes(context, watch, failure, silent)
            _name_changed_voters(context, failure)
    elif facts is not None:
        _record_silence(watch, watch.verified.down_ids)
        down_ids = [node_id for node_id in failure.suspect_ids if not is_serving(context, facts, node_id)]
        silent_ids = _name_silent_nodes(context, watch, failure, down_ids)
        if silent_ids and failure.remedy == REPAIR and not failure.options:
            failure.offer_removal(silent_ids)
        await _examine_suspects(context, failure, facts, contacts)
        for node_id in context.state.begun_ids:
            await _examine_leader(context, failure, facts, node_id)

    incident = watch.verified.find_incidents(list_missing_acceptances([failure, *failure.others]))
    if incident is None:
        return failure
    if isinstance(failure, IncidentError):
        return merge_failures([failure, incident])
    # The closing lines have room for only a few reasons.
    incident.seen[:0] = [str(failure), *failure.seen]
    incident.others = [failure, *failure.others]
    incident.suspect_ids = list(dict.fromkeys([*incident.suspect_ids, *failure.blamed_ids]))
    return incident


def _name_silent_nodes(
    context: RunContext, watch: ProcessWatch, failure: StepError, down_ids: Collection[int]
) -> list[int]:
    """Put those of these nodes into the headline that only an earlier run has verified, and return them."""
    accounts = context.state.verified_accounts
    node_ids = sorted((accounts.keys() - watch.verified.accounts.keys()).intersection(down_ids))
    if not node_ids or isinstance(failure, IncidentError):
        return []
    for node_id in node_ids:
        context.journal.record_account(node_id, accounts[node_id].add_gaps(UNCHECKED_PROCESS))
    failure.args = (" ".join([*(f"Node {node_id} {SILENT}." for node_id in node_ids), str(failure)]),)
    failure.node_id = node_ids[0]
    return node_ids


def _name_changed_voters(context: RunContext, failure: StepError) -> None:
    """Point beyond the last restart if voters that authenticate each other have no leader."""
    voter_ids = sorted(context.approval.voter_ids.intersection(node.node_id for node in context.state.changes))
    names = list_peer_listeners(context.state)
    if voter_ids and names:
        voters = format_names("voter", voter_ids)
        cause = f"A changed voter may reject the authentication of its peers at {format_names('listener', names)}."
        failure.seen.insert(0, f"No leader was found, and this rollout has changed {voters}. {cause}")
        failure.suspect_ids = list(dict.fromkeys([*failure.blamed_ids, *voter_ids]))


def _record_silence(watch: ProcessWatch, node_ids: Collection[int]) -> None:
    """Make the next run stop at these verified nodes, unless it finds that they were only slow."""
    for node_id in watch.verified.accounts.keys() & node_ids:
        watch.verified.record(node_id, SILENT)


async def _examine_leader(context: RunContext, failure: StepError, facts: ClusterFacts, node_id: int) -> None:
    """Point to a restarted broker if the failure blames followers that it leads, as after a failed probe."""
    if failure.preparation is not None or not failure.suspect_ids:
        return
    lost_ids = await find_lost_followers(context, facts, node_id)
    if any(not follower_ids.isdisjoint(failure.suspect_ids) for follower_ids in lost_ids.values()):
        partitions = format_names("partition", lost_ids)
        failure.seen.insert(0, f"Node {node_id} leads {partitions}, whose followers may not reach it.")
        failure.suspect_ids = list(dict.fromkeys([node_id, *failure.suspect_ids]))
        failure.preparation = describe_repair(context, node_id, lost_ids)


async def _list_effects_of_command(context: RunContext, watch: ProcessWatch, node_id: int | None) -> list[str]:
    """Return what a failed COMMAND has done to its node and to others."""
    try:
        with (
            context.clock.wait("COMMAND has failed. Checking the nodes.", node_id, limit_s=_LAST_INSPECTION_S),
            trio.fail_after(_LAST_INSPECTION_S),
        ):
            facts = await context.access.inspect_for_gate()
        watch.check(facts)
    except IncidentError:
        # The watch has recorded that.
        return []
    except StepError as error:
        return error.seen
    except trio.TooSlowError:
        return [f"{_UNCHECKED} within {_LAST_INSPECTION_S} s."]
    except (ClientError, DirectoryError, GoalError) as error:
        return [f"{_UNCHECKED}: {error}"]
    if facts.quorum.has_leader is not True:
        return [f"{_UNCHECKED}, since no leader was reached."]
    return []


async def _call_roll(context: RunContext, contacts: Mapping[int, Contact | None]) -> dict[int, str]:
    known = {node_id: contact for node_id, contact in contacts.items() if contact is not None}
    with context.clock.wait("Asking the nodes directly.", limit_s=ROLL_CALL_S):
        return await context.access.call_roll(known)


def _report_outage(
    context: RunContext, failure: StepError, contacts: Mapping[int, Contact | None], silent: Mapping[int, str]
) -> None:
    """Say which nodes respond, although no inspection has reached a leader."""
    unasked_ids = [node_id for node_id, contact in contacts.items() if contact is None]
    responding_ids = [node_id for node_id in contacts if node_id not in silent and node_id not in unasked_ids]
    touched_ids = {node.node_id for node in context.state.changes}
    untouched_ids = [node_id for node_id in silent if node_id not in touched_ids]

    lines = []
    if silent and not responding_ids:
        lines.append(f"No node responds: {format_all_nodes(silent)}.")
    elif silent:
        lines.append(f"Not responding: {format_all_nodes(silent)}. Responding: {format_names('node', responding_ids)}.")
    if untouched_ids:
        lines.append(f"Not responding, although COMMAND never ran there: {format_all_nodes(untouched_ids)}.")
    failure.seen[:0] = lines
    failure.seen += _describe_silence(contacts, silent)
    if responding_ids and not silent:
        failure.seen.append(f"Responding when asked directly: {format_names('node', responding_ids)}.")
    if unasked_ids:
        failure.seen.append(f"Not asked directly, for lack of an address: {format_all_nodes(unasked_ids)}.")

    if silent:
        failure.suspect_ids = list(silent)
    if untouched_ids and failure.remedy == REPAIR:
        failure.remedy = f"Check the network from here, and start every node whose process has ended. Then {RESUME}."


async def _examine_suspects(
    context: RunContext, failure: StepError, facts: ClusterFacts, contacts: Mapping[int, Contact | None]
) -> None:
    """Tell a node that is down from one that is cut off, and name any that hangs."""
    members = context.list_members(facts)
    down_ids = {node_id for node_id in contacts if node_id not in members or members[node_id].is_down}
    doubtful_ids = {
        node_id for node_id, member in members.items() if any(isinstance(state, Unknown) for state in member.states)
    }
    # Kafka needs some seconds to show that COMMAND has stopped its node.
    suspect_ids = down_ids | doubtful_ids | set(context.state.begun_ids)
    suspects = {node_id: contact for node_id, contact in contacts.items() if contact and node_id in suspect_ids}
    silent = await _call_roll(context, suspects)
    tolerances = context.approval.tolerances
    excused_ids = {*tolerances.unseen_nodes, *tolerances.awaiting_repair}.difference(context.state.begun_ids)

    cut_off_ids = [
        node_id
        for node_id in suspects
        if node_id in down_ids and node_id not in silent and not _is_starting(context, facts, node_id)
    ]
    if cut_off_ids:
        nodes = format_all_nodes(cut_off_ids)
        failure.seen.insert(0, f"Running, but not following the leader, as if cut off or still starting: {nodes}.")
    # A node that was out of reach all along explains nothing.
    unexpected = {node_id: reason for node_id, reason in silent.items() if node_id not in excused_ids}
    lines = _describe_silence(suspects, unexpected)
    if unexpected.keys() <= down_ids.union(context.state.begun_ids):
        failure.seen += lines
    else:
        # Another node hangs, which distorts what the gate has seen of the restarted one.
        failure.seen[:0] = lines
    if cut_off_ids or unexpected:
        named_ids = [*unexpected, *cut_off_ids, *failure.suspect_ids]
        # The node of a failed COMMAND or config check stays a suspect, whatever else is wrong.
        if not failure.suspect_ids and failure.node_id is not None:
            named_ids.append(failure.node_id)
        failure.suspect_ids = list(dict.fromkeys(named_ids))


def _is_starting(context: RunContext, facts: ClusterFacts, node_id: int) -> bool:
    """Return whether the node is a fenced broker that fetches, which the gate itself explains."""
    member = context.find_member(facts, node_id)
    return member is not None and member.is_starting_broker


def _describe_silence(contacts: Mapping[int, Contact | None], silent: Mapping[int, str]) -> list[str]:
    """Return one line for each reason, with its nodes and their addresses."""
    ids_by_reason: dict[str, list[int]] = {}
    for node_id, reason in silent.items():
        ids_by_reason.setdefault(reason, []).append(node_id)
    lines = []
    for reason, node_ids in ids_by_reason.items():
        addresses = _format_addresses(contacts, node_ids)
        lines.append(f"{capitalize(format_all_nodes(node_ids))} did not respond at {addresses}: {reason}.")
    return lines


def _format_addresses(contacts: Mapping[int, Contact | None], node_ids: Collection[int]) -> str:
    addresses = [str(contact.address) for node_id in node_ids if (contact := contacts[node_id]) is not None]
    return ", ".join(addresses[:_MAX_PRINTED_ADDRESSES]) + (", …" if addresses[_MAX_PRINTED_ADDRESSES:] else "")
