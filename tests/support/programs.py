"""Checks for the outside programs that a test runs."""

import os
import shutil
import subprocess
from typing import NoReturn

import pytest


def require_program(program: str) -> str:
    """Return the path of a program. If it is missing, skip the test, or fail it in CI."""
    path = shutil.which(program)
    if path is None:
        skip_or_fail(f"{program} is not installed")
    return path


def require_gnu_tar() -> None:
    """Like `require_program`, but the tar of macOS or BusyBox does not count."""
    if b"GNU" not in subprocess.check_output([require_program("tar"), "--version"]):
        skip_or_fail("GNU tar is not installed")


def skip_or_fail(reason: str) -> NoReturn:
    """Skip a test that lacks a program. In CI it fails instead, since a skip would go unnoticed."""
    if os.environ.get("CI"):
        pytest.fail(reason)
    pytest.skip(reason)
