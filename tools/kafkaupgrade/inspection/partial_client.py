"""Describes the quorum without CLUSTER_ACTION permission, and tells which errors are worth waiting out."""

from __future__ import annotations

from contextlib import suppress

from kafkaproto.client.errors import (
    AdminError,
    AuthenticationError,
    ClientError,
    DeadlineError,
    UnsupportedByServerError,
)
from kafkaproto.client.quorum import describe_metadata_quorum
from kafkaproto.client.quorum_info import QuorumInfo, read_quorum
from kafkaproto.client.router import RequestRouter, is_retriable


async def describe_quorum_anywhere(router: RequestRouter) -> QuorumInfo:
    """Describe the quorum, even without permission to look up the leader.

    Finding the leader among controllers needs ALTER permission. If that lookup fails, each bootstrap node is tried
    in turn, and the lookup's error is raised if none of them describes the quorum.
    """
    try:
        return await describe_metadata_quorum(router)
    except (AdminError, UnsupportedByServerError) as error:
        if error.api != "DescribeCluster":
            raise
        for address in router.bootstrap:
            with suppress(ClientError):
                deadline = router.discovery.pool.make_node_deadline()
                connection = await router.discovery.connect(address, deadline)
                return await read_quorum(connection, deadline)
        raise


def is_transient(error: ClientError) -> bool:
    """Return whether the error may go away by itself, for example once a leader is elected."""
    return isinstance(error, DeadlineError) or is_retriable(error)


def is_worth_waiting(error: ClientError) -> bool:
    """Return whether a wait goes on after the error.

    An outage of the KDC or the OAuth provider is not `is_transient`, because it is no sign that a node is down.
    """
    return is_transient(error) or (isinstance(error, AuthenticationError) and error.is_outage)
