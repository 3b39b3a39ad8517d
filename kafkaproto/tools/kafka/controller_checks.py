"""The checks around the removal of a registration, which neither Kafka nor its tools make.

A check before a change raises ``GuardError`` if it knows the change to be harmful. It warns of what it cannot read.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from kafkaproto.client.controller_status import (
    FETCHING_REASON,
    is_controller_among,
    list_fetchers,
    reject_voter,
    sees_registration_remain,
)
from kafkaproto.client.errors import (
    TIMED_OUT,
    AdminError,
    ClientError,
    ConnectionLostError,
    DeadlineError,
    GuardError,
    UnsupportedByServerError,
)
from kafkaproto.client.quorum import describe_metadata_quorum
from kafkaproto.client.router import RequestRouter
from kafkaproto.client.running_nodes import has_broker_role, watch_node
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.tools.runner import print_error

_API = "DescribeQuorum"


async def check_broker_unregistration(router: RequestRouter, broker_id: int, tool: str) -> None:
    """Check that the broker no longer fetches. Being unfenced shows nothing, since a session outlasts its process.

    A controller may fetch under the broker's id, as when a combined node has given up its broker role. So the roles of
    a fetching node decide.
    """
    activity = None
    with skip_if_quorum_is_unreadable(tool, f"whether broker {broker_id} is running"):
        activity = await watch_node(router, broker_id)
    if activity is None:
        return

    try:
        is_running = await has_broker_role(router, activity.after, broker_id)
    except ClientError as error:
        print_error(tool, f"warning: cannot check whether the node that fetches as {broker_id} is a broker: {error}")
        return
    if is_running:
        raise GuardError(
            f"broker {broker_id} is not unregistered: it is fetching from the leader, so it is running. It would leave "
            "every ISR, and the partitions that only it has would go offline. First reassign its replicas, and stop it "
            f'once "kafka-upgrade ok-to-stop --node-id {broker_id}" passes'
        )


async def check_decommission(router: RequestRouter, controller_id: int, tool: str) -> None:
    """Check that the controller is neither a voter nor running. A level that it cannot run could then be finalized."""
    fetchers = []
    with skip_if_quorum_is_unreadable(tool, f"whether controller {controller_id} is a voter or is running"):
        quorum = await describe_metadata_quorum(router)
        reject_voter(quorum, controller_id)
        fetchers = await list_fetchers(router, quorum, controller_id)
    if not fetchers:
        return

    try:
        is_running = await is_controller_among(router, fetchers)
    except ClientError as error:
        subject = f"whether the node that fetches as {controller_id} is only a broker"
        print_error(tool, f"warning: cannot check {subject}: {error}")
        return
    if is_running:
        raise GuardError(FETCHING_REASON)


async def confirm_unregistration(router: RequestRouter, controller_id: int, confirmation: str) -> None:
    """Print the confirmation of a successful UnregisterController, unless the registration is seen to remain."""
    if await sees_registration_remain(router, controller_id):
        print(
            f"Controller {controller_id} is still registered, although the cluster accepted the request: the "
            "registration was only marked as decommissioned, or the controller is running and has registered again."
        )
    else:
        print(confirmation)


@contextmanager
def skip_if_quorum_is_unreadable(tool: str, subject: str) -> Iterator[None]:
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
