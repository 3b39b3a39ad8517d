"""The calls about the metadata quorum: describe it, add and remove voters (KIP-595, KIP-853, KIP-1312).

    async with QuorumAdmin(bootstrap_controllers="127.0.0.1:9093") as admin:
        quorum = await admin.describe_metadata_quorum()
        await admin.remove_raft_voter(3001, quorum.voters[1].directory_id)

REQUEST_TIMED_OUT leaves the outcome of a voter change unknown, and Kafka's client does not retry it. Here an addition
is retried once, since the leader also returns that error when its own connection to the new voter drops.
"""

from __future__ import annotations

import uuid
from collections.abc import Sequence
from functools import partial

from kafkaproto.client.arguments import diagnose_arguments
from kafkaproto.client.cluster import ClusterAdmin, Verifier
from kafkaproto.client.errors import ConfigError
from kafkaproto.client.quorum_info import QuorumInfo, RaftEndpoint
from kafkaproto.messages import (
    AddRaftVoterRequest,
    AddRaftVoterResponse,
    RemoveRaftVoterRequest,
    RemoveRaftVoterResponse,
)
from kafkaproto.messages.add_raft_voter_request import Listener
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.uuids import uuid_from_text

NO_DIRECTORY = ZERO_UUID

_MAY_BE_MADE = (ErrorCode.REQUEST_TIMED_OUT,)


class QuorumAdmin(ClusterAdmin):
    """An admin client that also has the calls about the quorum."""

    @diagnose_arguments
    async def describe_metadata_quorum(self) -> QuorumInfo:
        """The state of the quorum, from its leader. The error can be CLUSTER_AUTHORIZATION_FAILED."""

        async def attempt(deadline: float) -> QuorumInfo:
            return await self._read_quorum(deadline)

        return await self._call(attempt)

    @diagnose_arguments
    async def add_raft_voter(
        self, voter_id: int, directory_id: uuid.UUID | str, endpoints: Sequence[RaftEndpoint]
    ) -> None:
        """Make an observer a voter. Returns when the change is committed.

        The errors are DUPLICATE_VOTER, INVALID_REQUEST, UNSUPPORTED_VERSION in a static quorum, and REQUEST_TIMED_OUT
        if the leader can't reach the observer or another change is still under way.
        """
        directory_id = _to_uuid(directory_id)
        request = AddRaftVoterRequest(
            cluster_id=None,
            timeout_ms=self._config.request_timeout_ms,
            voter_id=voter_id,
            voter_directory_id=directory_id,
            listeners=[
                Listener(name=endpoint.listener, host=endpoint.host, port=endpoint.port) for endpoint in endpoints
            ],
        )
        observe = partial(self._observe_voter, (voter_id, directory_id), wanted=True)
        await self._change(request, AddRaftVoterResponse, ErrorCode.DUPLICATE_VOTER, observe, retried_once=_MAY_BE_MADE)

    @diagnose_arguments
    async def remove_raft_voter(self, voter_id: int, directory_id: uuid.UUID | str) -> None:
        """Make a voter an observer. Returns when the change is committed.

        The errors are VOTER_NOT_FOUND, also for the only voter, UNSUPPORTED_VERSION in a static quorum, and
        REQUEST_TIMED_OUT if another change is still under way.
        """
        directory_id = _to_uuid(directory_id)
        request = RemoveRaftVoterRequest(cluster_id=None, voter_id=voter_id, voter_directory_id=directory_id)
        observe = partial(self._observe_voter, (voter_id, directory_id), wanted=False)
        await self._change(request, RemoveRaftVoterResponse, ErrorCode.VOTER_NOT_FOUND, observe, final=_MAY_BE_MADE)

    async def _observe_voter(self, key: tuple[int, uuid.UUID], deadline: float, *, wanted: bool) -> Verifier | None:
        def is_done(quorum: QuorumInfo) -> bool:
            return wanted == any((voter.replica_id, voter.directory_id) == key for voter in quorum.voters)

        async def verify() -> bool:
            return is_done(await self.describe_metadata_quorum())

        return None if is_done(await self._read_quorum(deadline)) else verify


def _to_uuid(directory_id: uuid.UUID | str) -> uuid.UUID:
    if not isinstance(directory_id, str):
        return directory_id
    try:
        return uuid_from_text(directory_id)
    except ValueError as error:
        raise ConfigError("directory_id", str(error)) from None
