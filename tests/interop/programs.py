"""Checks for the outside programs that a test runs."""

import os
import shutil

import pytest


def require_program(program: str) -> None:
    """Skip the test if the program is missing, or fail it in CI."""
    if shutil.which(program) is None:
        skip_without(program)


def skip_without(program: str) -> None:
    """Skip the test, which lacks this program. In CI it fails instead, since a skip would go unnoticed."""
    assert "CI" not in os.environ, f"{program} is needed"
    pytest.skip(f"{program} is not installed")
