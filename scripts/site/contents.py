"""Which pages the site has, and where its sidebar lists them."""

from __future__ import annotations

import tomllib
from collections.abc import Mapping, Sequence
from pathlib import Path

_SIDEBAR = tomllib.loads(Path(__file__).with_name("sidebar.toml").read_text("utf-8"))

TOOL_GROUPS: Mapping[str, Sequence[str]] = _SIDEBAR["tools"]
"""The pages of each tool, beginning with its start page."""

PROJECT_PAGES: Sequence[str] = _SIDEBAR["project"]["pages"]
"""The pages that belong to no single tool."""

SUBPAGES: Mapping[str, Sequence[str]] = {
    "reference/commands/README.md": ("mock-controller", "kafkaproto", "*"),
    "CONTRIBUTING.md": ("dev/*",),
}
"""The pages that the sidebar lists below another page. Sphinx rejects a page that the sidebar lacks."""
