"""A real controller that starts a quorum of its own, which other nodes can join."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path

from kafkaproto.kraft.binaries.distribution import parse_version
from kafkaproto.protocol.addresses import Address
from kafkaproto.records.state_files import META_PROPERTIES_FILE, read_meta_properties
from mockcontroller.real_kafka.process import NodeFailedError, random_uuid, reserve_port
from mockcontroller.real_kafka.quorum_member import FIRST_RELEASE_WITH_DYNAMIC_QUORUM, JoiningNode, Quorum

ADDRESS_FILE = "own-quorum-address"
"""The file in the first data directory that has the controller's address, as ``ID@HOST:PORT`` if the quorum is static.

Only a `FirstController` writes it.
"""


class FirstController(JoiningNode):
    """The only initial voter of a new quorum, which is dynamic if its first release allows that.

    ``data_dirs`` must be empty, or come from an earlier start of this class. The controller then resumes that quorum,
    by default at the same port, where the other nodes look for it. Any other data raises ``ValueError``, because its
    log may name the voters of another cluster, which the controller would contact.

    A new quorum gets the id ``expect_cluster_id``, or else a random one. A resumed quorum with another id raises
    ``NodeFailedError``.
    """

    def __init__(
        self,
        version: str,
        node_id: int,
        *,
        properties: Mapping[str, str] | None = None,
        data_dirs: Sequence[Path] = (),
        port: int = 0,
        expect_cluster_id: str | None = None,
    ) -> None:
        is_new_quorum_static = parse_version(version) < FIRST_RELEASE_WITH_DYNAMIC_QUORUM
        stored_port, is_static = _read_earlier_start(data_dirs) or (0, is_new_quorum_static)
        address = Address("127.0.0.1", port or stored_port or reserve_port())
        if not is_static:
            found_by = ("controller.quorum.bootstrap.servers", str(address))
        else:
            found_by = ("controller.quorum.voters", f"{node_id}@{address}")
        quorum = Quorum(
            cluster_id=_choose_cluster_id(data_dirs, expect_cluster_id),
            voter_ids=frozenset({node_id}),
            active=address,
            listener="CONTROLLER",
            found_by=found_by,
        )
        super().__init__(
            version, "controller", quorum, node_id, properties=properties, data_dirs=data_dirs, port=address.port
        )

    def format_options(self) -> list[str]:
        return [] if self.quorum.is_static else ["--standalone"]

    def format(self) -> None:
        """Format the directories that are not formatted yet, and store the controller's address in the first."""
        super().format()
        (self._data_directories[0] / ADDRESS_FILE).write_text(f"{self.quorum.found_by[1]}\n")


def _read_earlier_start(data_dirs: Sequence[Path]) -> tuple[int, bool] | None:
    """Return the port of the earlier start and whether its quorum is static, or ``None`` for empty directories.

    Raises ``ValueError`` for other data.
    """
    if data_dirs and (data_dirs[0] / ADDRESS_FILE).exists():
        path = data_dirs[0] / ADDRESS_FILE
        try:
            voter_id, _, address = path.read_text().strip().rpartition("@")
            return Address.parse(address).port, bool(voter_id)
        except ValueError as error:
            raise ValueError(f"{path}: {error}") from None
    for directory in data_dirs:
        if directory.exists() and any(directory.iterdir()):
            raise ValueError(
                f"--data-dir {directory} is not empty, and no quorum of its own was started there; give "
                "--bootstrap-controller to join a quorum with this data, or an empty directory to start one"
            )
    return None


def _choose_cluster_id(data_dirs: Sequence[Path], expected_id: str | None) -> str:
    if not data_dirs or not (data_dirs[0] / META_PROPERTIES_FILE).exists():
        return expected_id or random_uuid()
    stored_id = read_meta_properties(data_dirs[0] / META_PROPERTIES_FILE).cluster_id
    if expected_id not in (None, stored_id):
        raise NodeFailedError(f"{data_dirs[0]} belongs to cluster {stored_id}, and {expected_id} is expected")
    return stored_id
