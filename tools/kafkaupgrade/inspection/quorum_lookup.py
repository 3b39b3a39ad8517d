"""Describes the quorum for a client that may lack the permission to look up the leader."""

from __future__ import annotations

from contextlib import suppress

from kafkaproto.client.errors import AdminError, ClientError, UnsupportedByServerError
from kafkaproto.client.quorum import describe_metadata_quorum
from kafkaproto.client.quorum_info import QuorumInfo, read_quorum
from kafkaproto.client.router import RequestRouter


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
