"""``python -m scripts.generate_mock [--check]``: writes the code and pages that derive from the mock's tables.

``--check`` writes nothing, and exits with 1 if a file is outdated.
"""

from __future__ import annotations

import sys

from scripts import option_pages, option_types
from scripts.cli_page import CLI_PAGE, render_cli_page
from scripts.drift import write_or_check
from scripts.notes_page import NOTES_PAGE, render_notes_page
from scripts.requests_page import REQUESTS_PAGE, render_requests_page
from scripts.rules_page import RULES_PAGE, render_rules_page


def main() -> int:
    """Run the command, and return its exit code."""
    files = {
        option_types.OPTION_TYPES: option_types.render_option_types(),
        option_types.FAULT_TYPES: option_types.render_fault_types(),
        option_types.START_MODULE: option_types.render_start_module(),
        option_pages.OPTIONS_PAGE: option_pages.render_options_page(),
        option_pages.FAULTS_PAGE: option_pages.render_faults_page(),
        CLI_PAGE: render_cli_page(),
        RULES_PAGE: render_rules_page(),
        NOTES_PAGE: render_notes_page(),
        REQUESTS_PAGE: render_requests_page(),
    }
    return write_or_check("scripts.generate_mock", files)


if __name__ == "__main__":
    sys.exit(main())
