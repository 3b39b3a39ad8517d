"""The source files of the project."""

from __future__ import annotations

from tests.support.paths import ROOT

SOURCES = {
    path.relative_to(ROOT).as_posix().removeprefix("server/").removeprefix("tools/"): path
    for package in ("kafkaproto", "server", "tools")
    for path in (ROOT / package).rglob("*.py")
    if path.parent != ROOT / "kafkaproto/messages"
}
"""The paths by names such as ``kafkaproto/sets.py``. Skips the generated modules directly in ``messages``."""
