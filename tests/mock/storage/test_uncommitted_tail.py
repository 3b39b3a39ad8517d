"""Tests that a stored write which was never committed stays hidden until a leader commits it.

The write is the registration of controller 5. That of controller 4 was committed before it.
"""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest
import trio

from kafkaproto.kraft.metadata.log import PendingBatch
from mockcontroller import arunning, running
from mockcontroller.storage.high_watermark import HIGH_WATERMARK_FILE
from tests.support.kraft.metadata_directories import build_registration
from tests.support.mocks.control_port import control_port_with_token


async def write_tail(root: Path, *, quorum: str = "dynamic", crash_copy: Path | None = None) -> None:
    """Run node 1 until it has stored the write without voter 2. ``crash_copy`` gets the files before the stop."""
    async with arunning(data_dir=root, node_id=1, voters="1,2", quorum=quorum) as mock, trio.open_nursery() as nursery:
        controller = mock.cluster.nodes[1].controller
        raft = mock.cluster.raft
        await controller.append(PendingBatch.data(build_registration(4)))
        raft.dead.add(2)
        nursery.start_soon(controller.append, PendingBatch.data(build_registration(5)))
        while raft.acknowledged_end == raft.high_watermark:
            await trio.lowlevel.checkpoint()
        if crash_copy is not None:
            shutil.copytree(root, crash_copy)
        nursery.cancel_scope.cancel()


@pytest.mark.parametrize("quorum", ["static", "dynamic"])
@pytest.mark.parametrize("ending", ["stopped", "crashed"])
async def test_tail_is_hidden_until_its_node_is_elected(tmp_path: Path, quorum: str, ending: str) -> None:
    await write_tail(tmp_path / "stopped", quorum=quorum, crash_copy=tmp_path / "crashed")
    # A start without a leader must keep the tail for the next one.
    for is_last_start in (False, True):
        async with arunning(data_dir=tmp_path / ending, absent_voters="down") as mock:
            assert mock.cluster.active_id == -1
            assert mock.registrations.keys() & {4, 5} == {4}
            assert build_registration(5) not in mock.records
            if is_last_start:
                mock.cluster.raft.dead.discard(2)
                await mock.cluster.elect(1)
                assert {4, 5} <= mock.registrations.keys()
                assert build_registration(5) in mock.records


def test_state_of_the_control_port_lacks_the_tail(tmp_path: Path) -> None:
    trio.run(write_tail, tmp_path)
    with control_port_with_token() as port:
        port.start_cluster(data_dir=str(tmp_path), absent_voters="down")
        _, state = port.request("GET", "/clusters/1/state")
    registrations = state["metadata"]["RegisterControllerRecord"]
    assert {registration["controllerId"] for registration in registrations} & {4, 5} == {4}


def test_start_with_a_majority_commits_the_tail_for_good(tmp_path: Path) -> None:
    trio.run(write_tail, tmp_path)
    for absent_voters in ("up", "down"):
        with running(data_dir=tmp_path, absent_voters=absent_voters) as mock:
            assert {4, 5} <= mock.registrations.keys()


@pytest.mark.parametrize("state", ["missing", "empty", "from an earlier epoch"])
def test_whole_log_is_shown_without_a_usable_high_watermark(tmp_path: Path, state: str) -> None:
    trio.run(write_tail, tmp_path)
    path = tmp_path / HIGH_WATERMARK_FILE
    earlier_content = path.read_bytes()
    if state == "missing":
        path.unlink()
    elif state == "empty":
        path.write_bytes(b"")
    else:
        with running(data_dir=tmp_path):
            pass
        path.write_bytes(earlier_content)
    with running(data_dir=tmp_path, absent_voters="down") as mock:
        assert {4, 5} <= mock.registrations.keys()
