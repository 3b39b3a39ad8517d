"""Generates the ends of the reference pages that list one of the product's tables."""

from __future__ import annotations

from itertools import groupby
from pathlib import Path

from kafkaproto.protocol.releases import known_metadata_versions
from kafkaupgrade.checks.patches import PATCH_DEFECTS
from kafkaupgrade.checks.rule_sets import list_all_rules
from mockcontroller.options.faults import PARAMETERS
from mockcontroller.options.scenario import list_scenarios
from scripts.pages import REFERENCE, render_table, replace_generated_part


def render_table_pages() -> dict[Path, str]:
    """Return the text of each page."""
    parts = {
        REFERENCE / "faults.md": _render_fault_parameters(),
        REFERENCE / "glossary.md": _render_levels(),
        REFERENCE / "scenarios.md": _render_scenarios(),
        REFERENCE / "upgrade-rules.md": _render_patch_defects() + _render_rules(),
    }
    return {page: replace_generated_part(page, part) for page, part in parts.items()}


def _render_fault_parameters() -> str:
    rows = [(f"`{parameter.form}`", parameter.otherwise, parameter.help) for parameter in PARAMETERS.values()]
    return render_table(("Parameter", "Default", "Description"), rows)


def _render_levels() -> str:
    versions = [version for version in sorted(known_metadata_versions().values()) if version.production]
    rows = []
    for release, versions_of_release in groupby(versions, key=lambda version: version.release):
        levels = []
        for version in versions_of_release:
            level = f"{version.level} ({version.version})"
            levels.append(f"**{level}**" if version.metadata_changed else level)
        rows.append((release, ", ".join(levels)))
    return render_table(("Release", "Levels of metadata.version"), rows)


def _render_scenarios() -> str:
    rows = [(f"`{name}`", about) for name, about in list_scenarios().items()]
    return render_table(("Scenario", "Situation"), rows)


def _render_patch_defects() -> str:
    rows = [
        (", ".join(defect.fixed_in), f"Kafka {defect.effect}.", ", ".join(defect.unfixed_in))
        for defect in PATCH_DEFECTS
    ]
    return render_table(("Fixed in", "Defect", "No fix in"), rows)


def _render_rules() -> str:
    sections = [f"\n### `{rule.name}`\n\n{rule.reason}\n\nSource: {rule.source}\n" for rule in list_all_rules()]
    return "\n## Rules\n" + "".join(sections)
