"""The client by which an inspection asks the bootstrap nodes, and which of its errors are worth waiting out."""

from __future__ import annotations

from contextlib import suppress

from kafkaproto.client.controller_lookup import ControllerLookup
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import (
    AdminError,
    AuthenticationError,
    ClientError,
    DeadlineError,
    UnsupportedByServerError,
)
from kafkaproto.client.features import FeaturesAdmin
from kafkaproto.client.quorum_info import QuorumInfo, read_quorum
from kafkaproto.client.router import is_retriable


class PartialClient(ControllerLookup, FeaturesAdmin):
    """A client of the bootstrap nodes, which needs no CLUSTER_ACTION."""

    @property
    def discovery(self) -> Discovery:
        """The discovery that holds this client's addresses and connections."""
        return self._discovery

    async def describe_quorum_anywhere(self) -> QuorumInfo:
        """Describe the quorum, even without permission to look up the leader.

        Finding the leader among controllers needs ALTER permission. If that lookup fails, each bootstrap node is tried
        in turn, and the lookup's error is raised if none of them describes the quorum.
        """
        try:
            return await self.describe_metadata_quorum()
        except (AdminError, UnsupportedByServerError) as error:
            if error.api != "DescribeCluster":
                raise
            for address in self._bootstrap:
                with suppress(ClientError):
                    deadline = self._discovery.pool.make_node_deadline()
                    connection = await self._discovery.connect(address, deadline)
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
