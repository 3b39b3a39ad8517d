"""Reads the metadata of a running cluster over the wire, as an observer does.

    live = read_cluster("127.0.0.1:9093")
    live.loaded.image, live.runs(9990)

It reads the newest snapshot and then all committed records, across leader changes. If the leader has deleted the next
records or the snapshot, it restarts from the new snapshot.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import trio

from kafkaproto.client import (
    AdminError,
    AuthenticationError,
    ClientConfig,
    ClientError,
    NotReadyError,
    UnsupportedByServerError,
)
from kafkaproto.client.observer import MetadataObserver, SnapshotGoneError
from kafkaproto.client.quorum import QuorumAdmin, QuorumInfo
from kafkaproto.client.router import report_retries
from kafkaproto.messages import QuorumStateData
from kafkaproto.messages.quorum_state_data import Voter
from kafkaproto.protocol.addresses import Address, parse_addresses
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.records.batch import RecordBatch, iter_batches
from kafkaproto.records.errors import BatchCutShortError, BatchError
from kafkaproto.records.snapshot import SnapshotId
from kafkaproto.records.state_files import MetaProperties
from kafkaproto.sets import SchemaSet
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.errors import LoadError
from mockcontroller.storage.node_probe import parse_voters, probe_nodes
from mockcontroller.storage.replay import LoadResult, Progress, Replay, pause_gc
from mockcontroller.storage.unknown_records import UnknownRecords

RUNS_MS = 10_000
"""A controller that has fetched within this time runs. It fetches at least twice a second."""

TRIES = 20
"""How many snapshots are begun, if each is replaced before the read comes to its end."""


@dataclass(frozen=True, slots=True)
class LiveCluster:
    """What was read.

    ``directory`` says what the leader's own directory would say beside the log. Its path is the address that was given,
    since errors name that. ``quorum`` is ``None`` if DESCRIBE permission is missing.
    """

    directory: MetadataDirectory
    loaded: LoadResult
    quorum: QuorumInfo | None
    leader_address: Address | None = None

    def runs(self, controller_id: int) -> bool:
        """Whether the process of that controller runs. It counts what the leader knew when the read began."""
        assert self.quorum is not None, "the quorum was not described"
        last = {
            replica.replica_id: replica.last_fetch_timestamp
            for replica in (*self.quorum.observers, *self.quorum.voters)
        }
        # All these times are the leader's, whose own one is the present.
        return last.get(controller_id, -1) > last.get(self.quorum.leader_id, 0) - RUNS_MS


def read_cluster(
    bootstrap: str,
    *,
    brokers: bool = False,
    codec: SchemaSet | None = None,
    config: ClientConfig | None = None,
    report: Callable[[Progress], None] | None = None,
    say: Callable[[str], object] = lambda _: None,
    unknown: UnknownRecords | None = None,
) -> LiveCluster:
    """Read everything from the leader, which any of the ``bootstrap`` addresses reports.

    These are controllers, or ``brokers``, which know the controllers. ``say`` gets the reason for each retry.
    This blocks, and must not be called in a trio run. Raises ``ClientError`` if the cluster can't be read, and
    ``LoadError`` if a record can't be replayed.
    """
    config = config or ClientConfig()
    options = {"config": config, "on_retry": report_retries(say, config)}

    async def read() -> LiveCluster:
        controllers = await _controllers(bootstrap, options) if brokers else bootstrap
        async with _Observer(controllers, **options) as observer:
            return await _Reading(observer, Path(bootstrap), codec or SchemaSet.bundled(), report, unknown).run()

    with pause_gc():
        return trio.run(read)


async def _controllers(brokers: str, options: dict[str, Any]) -> str:
    """The addresses of the controllers, as a broker reports them."""
    async with QuorumAdmin(bootstrap_servers=brokers, **options) as admin:
        try:
            quorum = await admin.describe_metadata_quorum()
        except AdminError as error:
            if not _lacks_describe(error):
                raise
            reason = "a broker names the controllers only with DESCRIBE permission on the cluster"
            raise AdminError(error.api, error.code, reason, error.address) from None
        if not quorum.listeners():
            # Before 3.9 the quorum is static, and only a broker's configuration has the addresses.
            nodes = {}
            with suppress(AdminError):
                nodes = {node.id: [node.address] for node in (await admin.describe_cluster()).nodes[:3]}
            for probe in (await probe_nodes(nodes, options["config"])).values():
                if voters := parse_voters(probe.static):
                    return ",".join(map(str, voters.values()))
    listeners = [",".join(map(str, addresses)) for addresses in quorum.listeners().values()]
    if not listeners:
        reason = "it doesn't report the addresses of the controllers; give one as a bootstrap controller"
        raise NotReadyError(parse_addresses(brokers)[0], reason)
    for addresses in listeners[:-1]:
        if await _takes_client(addresses, options):
            return addresses
    return listeners[-1]


async def _takes_client(controllers: str, options: dict[str, Any]) -> bool:
    """Whether a listener of the controllers is secured as the client's config says."""
    async with QuorumAdmin(bootstrap_controllers=controllers, **options) as admin:
        try:
            await admin.describe_metadata_quorum()
        except AuthenticationError:
            return False
        except ClientError:
            # Whatever this is, the reading will report it.
            pass
    return True


def _lacks_describe(error: AdminError) -> bool:
    return error.api == "DescribeQuorum" and error.code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED


class _Observer(MetadataObserver):
    leader_address: Address | None = None

    async def _find_active(self, deadline: float) -> Address:
        self.leader_address = await super()._find_active(deadline)
        if self.leader_id not in self._addresses:
            # Before 3.9, only DescribeCluster names the other controllers. They are tried if this one does not lead.
            with suppress(AdminError, NotReadyError, UnsupportedByServerError):
                await self._describe(deadline)
        return self.leader_address


class _Reading:
    def __init__(
        self,
        observer: _Observer,
        where: Path,
        codec: SchemaSet,
        report: Callable[[Progress], None] | None,
        unknown: UnknownRecords | None,
    ) -> None:
        self._unknown = unknown
        self._observer = observer
        self._where = where
        self._codec = codec
        self._report = report

    async def run(self) -> LiveCluster:
        quorum = await self._quorum()
        loaded = await self._log()
        cluster_id = None
        # Controllers before 3.7 do not serve DescribeCluster.
        with suppress(UnsupportedByServerError):
            cluster_id = await self._observer.cluster_id()
        leader_id = self._observer.leader_id
        state = QuorumStateData(leader_id=leader_id, leader_epoch=loaded.epoch)
        if quorum is not None:
            state.current_voters = [Voter(voter_id=voter.replica_id) for voter in quorum.voters]
        meta = None if cluster_id is None else MetaProperties(cluster_id, leader_id)
        return LiveCluster(
            MetadataDirectory(self._where, self._where, meta, state), loaded, quorum, self._observer.leader_address
        )

    async def _quorum(self) -> QuorumInfo | None:
        try:
            return await self._observer.describe_metadata_quorum()
        except AdminError as error:
            if _lacks_describe(error):
                return None
            raise

    async def _log(self) -> LoadResult:
        replay = self._begin()
        snapshots = 0
        while True:
            found = await self._observer.fetch(replay.end_offset, replay.epoch)
            if found.snapshot is not None:
                snapshots += 1
                if snapshots > TRIES:
                    raise LoadError(self._where, f"{TRIES} snapshots were replaced before the read came to its end")
                replay = self._begin()
                try:
                    await self._snapshot(replay, found.snapshot)
                except SnapshotGoneError:
                    replay = self._begin()
                continue
            begin = replay.end_offset
            for batch in self._batches(found.records):
                if batch.last_offset >= found.high_watermark:
                    break
                replay.take(batch)
            if replay.end_offset >= found.high_watermark:
                return replay.loaded()
            if found.records and replay.end_offset == begin:
                raise LoadError(self._where, "the batch doesn't come whole", begin)
            # The size of the log is unknown. It is estimated, as if all records were of one size.
            replay.progress.total_bytes = replay.progress.bytes * found.high_watermark // max(replay.end_offset, 1)

    def _begin(self) -> Replay:
        return Replay(self._where, self._codec, Progress(0), self._report, self._unknown)

    async def _snapshot(self, replay: Replay, snapshot: SnapshotId) -> None:
        replay.begin_snapshot(snapshot, self._where / snapshot.file_name)
        progress = replay.progress
        rest = b""
        while progress.bytes + len(rest) < (progress.total_bytes or 1):
            piece, progress.total_bytes = await self._observer.fetch_snapshot(snapshot, progress.bytes + len(rest))
            data, begin = rest + piece, progress.bytes
            for batch in self._batches(data):
                replay.take_of_snapshot(batch, begin + batch.position)
            rest = data[progress.bytes - begin :]
        replay.end_snapshot()

    def _batches(self, data: bytes) -> Iterator[RecordBatch]:
        """The whole batches. The last one may be cut short, and then comes whole with the next response."""
        try:
            with suppress(BatchCutShortError):
                yield from iter_batches(data)
        except BatchError as error:
            raise LoadError(self._where, str(error)) from None
