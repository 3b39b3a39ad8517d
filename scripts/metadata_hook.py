"""Package index metadata: README.md with absolute links, and the project URLs.

The sources do not contain the repository's URL, since each fork has another. KAFKAPROTO_URL sets it for a build, as in
https://github.com/OWNER/NAME. Without it the metadata has no links. A wheel that is built from a source distribution
keeps that distribution's links.
"""

from __future__ import annotations

import os
import re
from pathlib import Path
from typing import Any

from hatchling.metadata.plugin.interface import MetadataHookInterface

_LINK_TO_A_FILE = re.compile(r"\[(?P<label>[^\]]+)\]\((?!https?:)(?P<path>[^)]+)\)")
"""A Markdown link whose target is a path in the repository."""
_PICTURE = re.compile(r"!" + _LINK_TO_A_FILE.pattern)


class IndexHook(MetadataHookInterface):
    """Provides the metadata that pyproject.toml lists as dynamic."""

    def update(self, metadata: dict[str, Any]) -> None:
        """Add the readme and the URLs to the table ``project``."""
        url = os.environ.get("KAFKAPROTO_URL")
        # Without a URL, each link is reduced to its label, and each picture is left out.
        link_replacement = r"\g<label>"
        picture_replacement = ""
        if url:
            files_url = f"{url}/blob/v{metadata['version']}"
            link_replacement = rf"[\g<label>]({files_url}/\g<path>)"
            picture_replacement = rf"![\g<label>]({url}/raw/v{metadata['version']}/\g<path>)"
            metadata["urls"] = {
                "Source": url,
                "Documentation": f"{files_url}/docs",
                "Changelog": f"{files_url}/CHANGELOG.md",
                "Issues": f"{url}/issues",
            }

        readme = Path(self.root, "README.md").read_text("utf-8")
        readme = _PICTURE.sub(picture_replacement, readme)
        metadata["readme"] = {"content-type": "text/markdown", "text": _LINK_TO_A_FILE.sub(link_replacement, readme)}
