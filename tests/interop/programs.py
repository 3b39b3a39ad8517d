"""Checks for the outside programs that a test runs."""

import os
import shutil

import pytest


def require_program(program: str) -> None:
    """Skip the test if the program is missing, or fail it in CI."""
    if shutil.which(program) is None:
        assert "CI" not in os.environ, f"{program} is needed"
        pytest.skip(f"{program} is not installed")
