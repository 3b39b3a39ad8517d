"""Generates the table of the planner's rules at the end of ``docs/reference/upgrade-rules.md``."""

from __future__ import annotations

from pathlib import Path

from mockcontroller.upgrade.checks.rule_sets import list_all_rules

RULES_PAGE = Path(__file__).resolve().parent.parent / "docs/reference/upgrade-rules.md"
_HEADER = "| Rule | Reason | Source |\n| --- | --- | --- |\n"


def render_rules_page() -> str:
    """Return the page with its table rebuilt from the rules."""
    rows = [f"| `{rule.name}` | {rule.reason} | {rule.source} |\n" for rule in list_all_rules()]
    introduction, _, _ = RULES_PAGE.read_text("utf-8").partition(_HEADER)
    return introduction + _HEADER + "".join(rows)
