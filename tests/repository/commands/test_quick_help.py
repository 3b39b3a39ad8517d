"""Tests that no command imports its working modules for its help, since they take most of a start."""

import subprocess
import sys
import tomllib

import pytest

from tests.support.paths import ROOT

ENTRY_POINTS = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["scripts"]
SLOW_MODULES = ("trio", "rich", "construct", "javaproperties", "kafkaproto.sets")
PROGRAM = """
import contextlib, pkgutil, sys
with contextlib.suppress(SystemExit):
    pkgutil.resolve_name(sys.argv[1])(["--help"])
print("imported:", *[name for name in sys.argv[2:] if name in sys.modules])
"""


@pytest.mark.parametrize("command", ENTRY_POINTS)
def test_help_imports_no_slow_module(command):
    arguments = [sys.executable, "-c", PROGRAM, ENTRY_POINTS[command], *SLOW_MODULES]
    output = subprocess.run(arguments, capture_output=True, text=True, check=True).stdout
    assert "usage:" in output
    assert output.splitlines()[-1] == "imported:"
