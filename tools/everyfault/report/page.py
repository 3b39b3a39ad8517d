"""The HTML report. It is one file without scripts, so that it opens from a CI server or a ticket."""

from __future__ import annotations

from html import escape
from os import PathLike
from pathlib import Path
from typing import TYPE_CHECKING

from everyfault.report.headline import state_verdict
from everyfault.report.html.admin import render_admin_report
from everyfault.report.html.application import render_application_report
from mockcontroller.control.page_files import STYLE_SHEET

if TYPE_CHECKING:
    from everyfault.report.results import Report

_STYLE = Path(__file__).parent / "html" / "report.css"


def write_page(report: Report, path: str | PathLike[str], title: str) -> None:
    """Write the HTML report."""
    verdict = state_verdict(report)
    render_report = render_admin_report if report.record_count is None else render_application_report
    text = f"""<!doctype html>
<html lang="en">
<head>
  <meta charset="utf-8">
  <meta name="viewport" content="width=device-width, initial-scale=1">
  <title>{escape(title)}</title>
  <style>{STYLE_SHEET.read_text("utf-8")}{_STYLE.read_text("utf-8")}</style>
</head>
<body>
<main>
  <h1 class="{verdict.tone}">{escape(verdict.text)}</h1>
  <p><code class="title">{escape(title)}</code></p>
  {render_report(report)}
</main>
</body>
</html>
"""
    Path(path).write_text(text, encoding="utf-8", errors="replace")
