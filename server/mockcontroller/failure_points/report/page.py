"""The HTML report. It is one file without scripts, so that it opens from a CI server or a ticket."""

from __future__ import annotations

from html import escape
from os import PathLike
from pathlib import Path
from typing import TYPE_CHECKING

from mockcontroller.failure_points.report.headline import state_verdict
from mockcontroller.failure_points.report.html.admin import render_admin_report
from mockcontroller.failure_points.report.html.application import render_application_report

if TYPE_CHECKING:
    from mockcontroller.failure_points.report.results import Report

_LIVE_PAGE_STYLE = Path(__file__).parents[2] / "control" / "page" / "page.css"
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
  <style>{_LIVE_PAGE_STYLE.read_text("utf-8")}{_STYLE.read_text("utf-8")}</style>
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
