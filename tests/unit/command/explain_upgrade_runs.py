"""Runs ``mock-controller explain-upgrade`` in this process."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from mockcontroller.command.main import main

Capture = pytest.CaptureFixture[str]

# Exit codes.
NOT_BLOCKED = 0
BLOCKED = 1
NO_VERDICT = 2


def explain(source: Path | str, *arguments: str, version: str = "4.2") -> int:
    """Explain the upgrade of a log directory or of the controllers at an address, and return the exit code."""
    source_option = "--from" if isinstance(source, Path) else "--bootstrap-controller"
    try:
        return main(["explain-upgrade", source_option, str(source), "--release-version", version, *arguments])
    except SystemExit as exit_request:
        return exit_request.code


def explain_as_json(capsys, source, *arguments, version="4.2"):
    """Run ``explain`` with ``--plan``, check that its exit code agrees with its JSON report, and return the report."""
    code = explain(source, "--plan", "--format", "json", *arguments, version=version)
    report = json.loads(capsys.readouterr().out)
    assert code == (BLOCKED if report["blocked"] else NOT_BLOCKED)
    return report
