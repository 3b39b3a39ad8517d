"""The source files of the project."""

from __future__ import annotations

from tests.paths import ROOT

SOURCES = {
    path.relative_to(ROOT).as_posix().removeprefix("server/"): path
    for package in ("kafkaproto", "kafkaupgrade", "server/mockcontroller")
    for path in (ROOT / package).rglob("*.py")
    if path.parent != ROOT / "kafkaproto/messages"
}
"""The paths by names such as ``kafkaproto/sets.py``. Skips the generated modules directly in ``messages``."""
