"""Calls that describe the metadata quorum, and add and remove voters (KIP-595, KIP-853, KIP-1312).

REQUEST_TIMED_OUT leaves the outcome of a voter change unknown, and Kafka's client does not retry it. Here an addition
is retried once, since the leader also returns that error when its own connection to the new voter drops.
"""

from __future__ import annotations

import uuid
from collections.abc import Sequence
from functools import partial

from kafkaproto.client.errors import ConfigError
from kafkaproto.client.quorum_info import QuorumInfo, RaftEndpoint
from kafkaproto.client.router import RequestRouter
from kafkaproto.client.verification import Verifier, send_and_verify
from kafkaproto.common.uuids import uuid_from_text
from kafkaproto.messages import (
    AddRaftVoterRequest,
    AddRaftVoterResponse,
    RemoveRaftVoterRequest,
    RemoveRaftVoterResponse,
)
from kafkaproto.messages.add_raft_voter_request import Listener
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.protocol.error_codes import ErrorCode

NO_DIRECTORY = ZERO_UUID
"""The directory id of a replica whose directory the quorum does not know."""

_INCONCLUSIVE_ERRORS = (ErrorCode.REQUEST_TIMED_OUT,)
"""The errors after which a voter change may still be committed."""


async def describe_metadata_quorum(router: RequestRouter) -> QuorumInfo:
    """Return the state of the quorum, as its leader sees it."""
    return await router.call_with_retries(router.read_quorum)


async def add_raft_voter(
    router: RequestRouter, voter_id: int, directory_id: uuid.UUID | str, endpoints: Sequence[RaftEndpoint]
) -> None:
    """Promote an observer to a voter, and wait until the change is committed."""
    directory_id = _to_uuid(directory_id)
    request = AddRaftVoterRequest(
        cluster_id=None,
        timeout_ms=router.config.request_timeout_ms,
        voter_id=voter_id,
        voter_directory_id=directory_id,
        listeners=[Listener(name=endpoint.listener, host=endpoint.host, port=endpoint.port) for endpoint in endpoints],
    )
    observe = partial(_observe_voter, router, voter_id, directory_id, should_be_voter=True)
    await send_and_verify(
        router, request, AddRaftVoterResponse, ErrorCode.DUPLICATE_VOTER, observe, retried_once=_INCONCLUSIVE_ERRORS
    )


async def remove_raft_voter(router: RequestRouter, voter_id: int, directory_id: uuid.UUID | str) -> None:
    """Demote a voter to an observer, and wait until the change is committed."""
    directory_id = _to_uuid(directory_id)
    request = RemoveRaftVoterRequest(cluster_id=None, voter_id=voter_id, voter_directory_id=directory_id)
    observe = partial(_observe_voter, router, voter_id, directory_id, should_be_voter=False)
    await send_and_verify(
        router, request, RemoveRaftVoterResponse, ErrorCode.VOTER_NOT_FOUND, observe, final=_INCONCLUSIVE_ERRORS
    )


async def _observe_voter(
    router: RequestRouter, voter_id: int, directory_id: uuid.UUID, deadline: float, *, should_be_voter: bool
) -> Verifier | None:
    """Return a verifier for a voter change, or ``None`` if the quorum is already in the requested state."""

    def has_requested_state(quorum: QuorumInfo) -> bool:
        is_voter = any(voter.replica_id == voter_id and voter.directory_id == directory_id for voter in quorum.voters)
        return is_voter == should_be_voter

    async def verify() -> bool:
        return has_requested_state(await describe_metadata_quorum(router))

    quorum = await router.read_quorum(deadline)
    if has_requested_state(quorum):
        return None
    return verify


def _to_uuid(directory_id: uuid.UUID | str) -> uuid.UUID:
    if not isinstance(directory_id, str):
        return directory_id
    try:
        return uuid_from_text(directory_id)
    except ValueError as error:
        raise ConfigError("directory_id", str(error)) from None
