"""Fixtures of the tests that carry out a plan."""

import pytest

from tests.support.upgrade.modelled_cluster import ModelledCluster


@pytest.fixture
def cluster(monkeypatch, tmp_path):
    """Three controllers on 4.1, of which node 1 leads."""
    return ModelledCluster(monkeypatch, tmp_path / "state.json")
