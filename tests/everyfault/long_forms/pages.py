"""``python -m tests.everyfault.long_forms.pages [--check]``: writes the pages of results from ``docs/results``.

``--check`` writes nothing, and exits with 1 if a page is outdated.
"""

from __future__ import annotations

import sys

from scripts.drift import write_or_check
from scripts.pages import REFERENCE, replace_generated_part
from tests.everyfault.long_forms import delivery_page
from tests.everyfault.long_forms.public_bugs import page as public_bugs_page
from tests.everyfault.long_forms.services import page as services_page

_RENDERERS = {
    REFERENCE / "delivery.md": delivery_page.render_results,
    REFERENCE / "public-bugs.md": public_bugs_page.render_results,
    REFERENCE / "services.md": services_page.render_results,
}


def main() -> int:
    """Run the command, and return its exit code."""
    pages = {path: replace_generated_part(path, render()) for path, render in _RENDERERS.items()}
    return write_or_check("tests.everyfault.long_forms.pages", pages)


if __name__ == "__main__":
    sys.exit(main())
