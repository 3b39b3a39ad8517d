"""Package index metadata: README.md with absolute links, and the project URLs.

The sources don't know their own address, since each copy of them has another. KAFKAPROTO_URL names it when something is
built, as https://github.com/OWNER/NAME. Without it there are neither links nor addresses. A wheel made from a source
distribution has those of the latter.
"""

from __future__ import annotations

import os
import re
from pathlib import Path
from typing import Any

from hatchling.metadata.plugin.interface import MetadataHookInterface

_LINK_TO_A_FILE = re.compile(r"\[([^\]]+)\]\((?!https?:)([^)]+)\)")


class IndexHook(MetadataHookInterface):
    """Called by hatchling for what pyproject.toml lists as dynamic."""

    def update(self, metadata: dict[str, Any]) -> None:
        """Add both to the table ``project``."""
        url = os.environ.get("KAFKAPROTO_URL")
        files = f"{url}/blob/v{metadata['version']}"
        text = Path(self.root, "README.md").read_text("utf-8")
        text = _LINK_TO_A_FILE.sub(rf"[\1]({files}/\2)" if url else r"\1", text)
        metadata["readme"] = {"content-type": "text/markdown", "text": text}
        if url:
            metadata["urls"] = {
                "Source": url,
                "Documentation": f"{files}/docs",
                "Changelog": f"{files}/CHANGELOG.md",
                "Issues": f"{url}/issues",
            }
