"""Which pages the site has, and where its sidebar lists them."""

from __future__ import annotations

import tomllib
from collections.abc import Mapping, Sequence
from pathlib import Path

SIDEBAR: Mapping[str, Sequence[str]] = tomllib.loads(Path(__file__).with_name("sidebar.toml").read_text("utf-8"))
"""The pages of each group of the sidebar."""

SUBPAGES = {"reference/commands/README.md": "*", "CONTRIBUTING.md": "dev/*"}
"""The pages that the sidebar lists below another page. Sphinx rejects a page that is neither here nor in `SIDEBAR`."""

OMITTED_PAGE = "dev/unreported-defects.md"
"""The site must not publish this page, since Kafka has not had a report of its defects."""
