"""Waits until a broker has applied the metadata log up to an offset, so that its responses show earlier changes."""

from __future__ import annotations

import trio

from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import NotReadyError
from kafkaproto.client.views import NodeApiVersions

CATCH_UP_S = 5.0
"""How long a broker has to catch up. It normally learns of a commit within half a second."""
_POLL_S = 0.1


async def wait_for_metadata(connection: Connection, end_offset: int, deadline: float) -> NodeApiVersions:
    """Return the broker's features once it has applied all records before ``end_offset``.

    Raises ``NotReadyError`` if it has not within `CATCH_UP_S`.
    """
    give_up_time = trio.current_time() + CATCH_UP_S
    # A broker reports the last offset that it has applied as the epoch of its features.
    versions = await connection.handshake(deadline)
    while versions.finalized_features_epoch < end_offset - 1:
        if trio.current_time() >= give_up_time:
            raise NotReadyError(connection.address, "the broker's metadata lags behind the active controller's")
        versions = await connection.handshake(deadline)
        # The pause comes last, since a broker applies configs a moment after it reports their offset.
        await trio.sleep(_POLL_S)
    return versions
