"""The checks around the removal of a controller, which neither Kafka nor its tools make.

A check before a change raises ``GuardError`` if it knows the change to be harmful. It warns of what it cannot read.
"""

from __future__ import annotations

import uuid
from collections.abc import Iterator
from contextlib import contextmanager

from kafkaproto.client.controller_status import FETCHING_REASON, ControllerStatusAdmin, reject_voter
from kafkaproto.client.errors import (
    TIMED_OUT,
    AdminError,
    ClientError,
    ConnectionLostError,
    DeadlineError,
    GuardError,
    UnsupportedByServerError,
)
from kafkaproto.client.fetch_activity import FetchActivity, watch_fetches
from kafkaproto.client.quorum import QuorumAdmin
from kafkaproto.kraft.metadata.quorum import count_majority
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.tools.output_format import format_ids
from kafkaproto.tools.runner import print_error

_API = "DescribeQuorum"


async def check_voter_removal(admin: QuorumAdmin, voter_id: int, directory_id: uuid.UUID, tool: str) -> None:
    """Check that a majority of the other voters is live. A leader counts by the new voter set at once."""

    def list_remaining(activity: FetchActivity) -> list[int]:
        return [voter.replica_id for voter in activity.after.voters if voter.replica_id != voter_id]

    def list_missing(activity: FetchActivity) -> list[int]:
        return [node_id for node_id in list_remaining(activity) if not _is_live_voter(activity, node_id)]

    def keeps_majority(activity: FetchActivity) -> bool:
        remaining_ids = list_remaining(activity)
        return len(remaining_ids) - len(list_missing(activity)) >= count_majority(remaining_ids)

    with _skip_if_quorum_is_unreadable(tool, "whether the remaining voters have a live majority"):
        quorum = await admin.describe_metadata_quorum()
        is_voter = any(voter.replica_id == voter_id and voter.directory_id == directory_id for voter in quorum.voters)
        if not is_voter or not quorum.is_dynamic or len(quorum.voters) == 1:
            # The leader rejects such a removal, and says why.
            return

        activity = await watch_fetches(quorum, admin.describe_metadata_quorum, until=keeps_majority)
        if activity.after.leader_epoch != quorum.leader_epoch and not keeps_majority(activity):
            # The election may have used up the time in which the voters could have fetched.
            activity = await watch_fetches(activity.after, admin.describe_metadata_quorum, until=keeps_majority)
        if keeps_majority(activity):
            return

        remaining_ids = list_remaining(activity)
        missing = format_ids("voter", list_missing(activity))
        raise GuardError(
            f"the quorum would lose its leader: it would need {count_majority(remaining_ids)} of "
            f"{format_ids('voter', remaining_ids)}, and lacks {missing} (not fetching, or not caught up). "
            "First start a missing voter and let it catch up, or remove it if it is gone for good"
        )


def _is_live_voter(activity: FetchActivity, voter_id: int) -> bool:
    # A node with a new disk fetches under the voter's id, but as an observer.
    replica = activity.find_fetching(activity.after.voters, voter_id)
    return replica is not None and activity.is_caught_up(replica)


async def check_decommission(admin: ControllerStatusAdmin, controller_id: int, tool: str) -> None:
    """Check that the controller is neither a voter nor running. A level that it cannot run could then be finalized."""
    fetchers = []
    with _skip_if_quorum_is_unreadable(tool, f"whether controller {controller_id} is a voter or is running"):
        quorum = await admin.describe_metadata_quorum()
        reject_voter(quorum, controller_id)
        fetchers = await admin.list_fetchers(quorum, controller_id)
    if not fetchers:
        return

    try:
        is_running = await admin.is_controller_among(fetchers)
    except ClientError as error:
        subject = f"whether the node that fetches as {controller_id} is only a broker"
        print_error(tool, f"warning: cannot check {subject}: {error}")
        return
    if is_running:
        raise GuardError(FETCHING_REASON)


async def confirm_unregistration(admin: ControllerStatusAdmin, controller_id: int, confirmation: str) -> None:
    """Print the confirmation of a successful UnregisterController, unless the registration is seen to remain."""
    if await admin.sees_registration_remain(controller_id):
        print(
            f"Controller {controller_id} is still registered, although the cluster accepted the request: the "
            "registration was only marked as decommissioned, or the controller is running and has registered again."
        )
    else:
        print(confirmation)


@contextmanager
def _skip_if_quorum_is_unreadable(tool: str, subject: str) -> Iterator[None]:
    """Turn a DescribeQuorum that is denied, rejected or cut off into a warning.

    Any other error, such as an unreachable cluster or a quorum without a leader, would also fail the change. So it is
    raised, and the change is not sent unchecked to a cluster that has come back in the meantime.
    """
    try:
        yield
    except ClientError as error:
        cause = error.last if isinstance(error, DeadlineError) else error
        is_denied = isinstance(cause, AdminError) and cause.code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED
        concerns_only_the_check = is_denied or getattr(cause, "api", None) == _API
        if _suggests_no_leader(cause) or not concerns_only_the_check:
            raise
        # A cluster without DescribeQuorum has no quorum to endanger.
        if not isinstance(cause, UnsupportedByServerError):
            print_error(tool, f"warning: cannot check {subject}: {error}")


def _suggests_no_leader(error: ClientError) -> bool:
    """Without a leader, a controller returns a retriable error, and a broker holds the request."""
    if isinstance(error, ConnectionLostError):
        return error.reason == TIMED_OUT
    return isinstance(error, AdminError) and error.retriable
