"""``python -m scripts.generate_mock [--check]``: writes the code and pages that derive from the mock's tables.

``--check`` writes nothing, and exits with 1 if a file is outdated.
"""

from __future__ import annotations

import sys

from scripts import option_types
from scripts.command_pages import render_command_pages
from scripts.drift import write_or_check
from scripts.notes_page import NOTES_PAGE, render_notes_page
from scripts.performance_page import PERFORMANCE_PAGE, render_performance_page
from scripts.requests_page import REQUESTS_PAGE, render_requests_page
from scripts.table_pages import render_table_pages


def main() -> int:
    """Run the command, and return its exit code."""
    files = {
        option_types.OPTION_TYPES: option_types.render_option_types(),
        option_types.FAULT_TYPES: option_types.render_fault_types(),
        option_types.START_MODULE: option_types.render_start_module(),
        **render_command_pages(),
        **render_table_pages(),
        PERFORMANCE_PAGE: render_performance_page(),
        NOTES_PAGE: render_notes_page(),
        REQUESTS_PAGE: render_requests_page(),
    }
    return write_or_check("scripts.generate_mock", files)


if __name__ == "__main__":
    sys.exit(main())
