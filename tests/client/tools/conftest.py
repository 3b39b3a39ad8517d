"""Fixtures of several tools' tests."""

from pathlib import Path

import pytest

from tests.support.client.storage_node import Node


@pytest.fixture
def node(tmp_path: Path) -> Node:
    """An unformatted node that is both broker and controller."""
    return Node(tmp_path)
