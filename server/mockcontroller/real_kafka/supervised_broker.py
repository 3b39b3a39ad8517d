"""A supervised real broker that joins a mock, and whose disk can be replaced."""

from __future__ import annotations

import shutil
from collections.abc import Mapping
from pathlib import Path

from mockcontroller.real_kafka.quorum_member import JoiningNode, Quorum
from mockcontroller.real_kafka.supervised_node import SupervisedNode


class SupervisedBroker(SupervisedNode, JoiningNode):
    """A broker whose ``overrides`` replace any property, including the listeners."""

    heap_mb = 512

    def __init__(self, version: str, quorum: Quorum, node_id: int, overrides: Mapping[str, str]) -> None:
        JoiningNode.__init__(self, version, "broker", quorum, node_id)
        self.overrides = overrides

    @property
    def name(self) -> str:
        return f"broker {self.node_id}"

    def properties(self) -> dict[str, str]:
        return {**super().properties(), **self.overrides}

    def replace_disk(self) -> None:
        """Give the broker empty directories. `restore_old_disk` or `discard_old_disk` must follow."""
        self._old_disk.mkdir()
        for directory in self._disk_directories:
            directory.rename(self._old_disk / directory.name)
        self._format_broker_directories()

    def restore_old_disk(self) -> None:
        """Undo `replace_disk`, if that was called."""
        for directory in self._disk_directories:
            old_directory = self._old_disk / directory.name
            if old_directory.exists():
                shutil.rmtree(directory, ignore_errors=True)
                old_directory.rename(directory)
        self.discard_old_disk()

    def discard_old_disk(self) -> None:
        """Delete the directories that `replace_disk` has put aside, if there are any."""
        shutil.rmtree(self._old_disk, ignore_errors=True)

    @property
    def _disk_directories(self) -> tuple[Path, ...]:
        return (*self._data_directories, self._metadata_directory)

    @property
    def _old_disk(self) -> Path:
        return self.folder / "old-disk"
