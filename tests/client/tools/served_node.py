"""A scripted cluster of one node for ``kafka-cluster``, and a reader for that tool's error line."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

import pytest

from kafkaproto.client import Address
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.client.scripted import BROKER_APIS, ScriptedNode, build_cluster_response, serve_over_tcp

NODE_ID = 3000
NO_ACTIVE_CONTROLLER = -1
"""The controller id in a DescribeCluster response while no controller is active."""


class ServedNode(NamedTuple):
    """A scripted node, and the address on which it listens."""

    node: ScriptedNode
    address: Address

    @property
    def bootstrap(self) -> str:
        return str(self.address)

    def stop_advertising(self, api_key: ApiKey) -> None:
        self.node.apis = {key: versions for key, versions in self.node.apis.items() if key != api_key}


@contextmanager
def serve_as_only_node(node: ScriptedNode) -> Iterator[ServedNode]:
    """Serve the node, and make it describe itself as the only node and the active controller of its cluster."""
    with serve_over_tcp(node) as (address,):
        node.handlers[ApiKey.DESCRIBE_CLUSTER] = build_cluster_response(NODE_ID, (NODE_ID, address))
        yield ServedNode(node, address)


@pytest.fixture
def controller() -> Iterator[ServedNode]:
    with serve_as_only_node(ScriptedNode()) as served:
        yield served


@pytest.fixture
def broker() -> Iterator[ServedNode]:
    with serve_as_only_node(ScriptedNode(apis=BROKER_APIS)) as served:
        yield served


@pytest.fixture
def one_retry(tmp_path: Path) -> list[str]:
    """The options that make a client give up after its second attempt."""
    file = tmp_path / "one-retry.properties"
    file.write_text("retries=1\nretry.backoff.ms=1\n")
    return ["-c", str(file)]


def read_error_line(capsys: pytest.CaptureFixture[str]) -> str:
    """Return the error line, and check that the command printed nothing else but retry notices."""
    out, err = capsys.readouterr()
    *retry_notices, line = err.splitlines(keepends=True)
    assert out == ""
    assert line.startswith("kafka-cluster: ")
    assert all("; trying again for up to " in notice for notice in retry_notices)
    return line
