"""The fixture of the runner's tests."""

import pytest

from .stand_ins import Project


@pytest.fixture
def project(tmp_path):
    return Project(tmp_path)
