"""Runs ``mock-controller explain-upgrade`` in this process."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from mockcontroller.command.main import main

Capture = pytest.CaptureFixture[str]


def explain(root: Path | str, *arguments: str, version: str = "4.2") -> int:
    """Of a directory, or of what controllers at an address say."""
    source = "--from" if isinstance(root, Path) else "--bootstrap-controller"
    try:
        return main(["explain-upgrade", source, str(root), "--release-version", version, *arguments])
    except SystemExit as end:
        return int(str(end.code))


def report_of(capsys, root, *arguments, version="4.2"):
    code = explain(root, "--plan", "--format", "json", *arguments, version=version)
    report = json.loads(capsys.readouterr().out)
    assert code == report["blocked"]
    return report
