"""Writes the score and the table of ``docs/reference/public-bugs.md``."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from scripts.pages import render_table
from tests.clients.delivery_page import format_case
from tests.clients.public_bugs.results import Result
from tests.clients.services.runs import Run
from tests.clients.tables import replace_generated_text

_PAGE_PATH = Path(__file__).parents[3] / "docs/reference/public-bugs.md"
_TITLES = ("Report", "From", "Bug in", "Trigger", "Result", "Faulty variant", "Repair", "Repaired variant")


def update_page(results: Sequence[Result]) -> None:
    """Replace the generated part of the page."""
    packages = [result for result in results if result.bug.kind == "package"]
    searched = [result for result in results if result.bug.origin == "search"]
    score = (
        f"**The default cases find {_format_score(results)}:** {_format_score(packages)} in released packages,"
        f" and {_format_score(searched)} from the search.\n"
    )
    table = render_table(_TITLES, map(_format_row, results))
    notes = "".join(f"- **{result.bug.name}:** {result.review.note}\n" for result in results if result.review.note)
    replace_generated_text(_PAGE_PATH, "public-bugs-test", f"{score}\n{table}\n{notes}")


def _format_score(results: Sequence[Result]) -> str:
    return f"{sum(result.is_found for result in results)} of {len(results)}"


def _format_row(result: Result) -> Sequence[str]:
    bug = result.bug
    library = bug.faulty.program.framework
    return (
        f"[{bug.name}]({bug.url})",
        bug.origin,
        f"{library.name} {library.version}" if bug.kind == "package" else f"our program, on {library.name}",
        f"{bug.trigger}. {bug.cause}.",
        _format_verdict(result),
        _format_run(result.faulty_run),
        bug.repair,
        _format_run(result.repaired_run),
    )


def _format_verdict(result: Result) -> str:
    if result.is_found:
        return "**found**"
    if result.is_revealed:
        return "not counted"
    return "missed" if result.review.reproduces else "did not reproduce"


def _format_run(run: Run | None) -> str:
    if run is None:
        return "not run"
    if not run.has_verdict:
        return "no verdict"
    wrong_cases = ", ".join(f"{case['outcome']} at `{format_case(case)}`" for case in run.wrong_cases)
    risks = [f"risk `{code}`" for code in run.risk_codes]
    return "; ".join([wrong_cases or f"none of {len(run.cases)} wrong", *risks])
