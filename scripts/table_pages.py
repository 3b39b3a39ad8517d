"""Generates the ends of the pages that list one of the product's tables."""

from __future__ import annotations

import inspect
from collections.abc import Iterable, Mapping
from itertools import groupby
from pathlib import Path

from everyfault.application.verdict.rulebook import rules as record_rules
from kafkaproto import client
from kafkaproto.client.blocking import AdminClient
from kafkaproto.protocol.releases import known_metadata_versions
from kafkaupgrade.checks.patches import PATCH_DEFECTS
from kafkaupgrade.checks.rule_sets import list_all_rules
from kafkaupgrade.checks.shared_configs import SHARED_CONFIGS
from mockcontroller.options.faults import PARAMETERS
from mockcontroller.options.mock_only import MockOnly
from mockcontroller.options.scenario import list_scenarios
from mockcontroller.options.table import OPTIONS
from scripts.pages import REFERENCE, render_table, replace_generated_part

_GUIDES = "../guides/upgrades"
_SCENARIO_REMEDIES = {
    "changed-disk": f"[Remove the voter, and add it again]({_GUIDES}/voters.md#add-a-voter-or-replace-its-disk).",
    "half-upgraded": f"[Upgrade the other two, and finalize]({_GUIDES}/upgrading.md).",
    "lost-majority": f"[Start a crashed voter with its data]({_GUIDES}/troubleshooting.md#connecting).",
    "mixed-patches": "Decommission with [open feature ranges](proposals.md#marked-registrations), which both accept.",
    "scaling-down": f"[Remove the voter]({_GUIDES}/voters.md#steps), and check the quorum before you repeat that.",
    "scaling-up": f"[Add the voter]({_GUIDES}/voters.md#add-a-voter-or-replace-its-disk), and check the quorum.",
    "stale-controllers": f"[Decommission both]({_GUIDES}/stale-controller.md).",
    "static-leftover": f"[Remove it from each node's list]({_GUIDES}/voters.md#in-a-static-quorum).",
    "static-to-dynamic": f"[Finalize kraft.version=1]({_GUIDES}/dynamic-quorum.md).",
}
"""These are not in the scenarios' files, since they link to pages of the manual."""


def render_table_pages() -> dict[Path, str]:
    """Return the text of each page."""
    parts = {
        REFERENCE.parent / "guides/libraries/admin-client.md": _render_admin_client(),
        REFERENCE / "faults.md": _render_fault_parameters(),
        REFERENCE / "glossary.md": _render_levels(),
        REFERENCE / "missing-records.md": _render_record_rules(),
        REFERENCE / "real-nodes.md": _render_mock_only(),
        REFERENCE / "scenarios.md": _render_scenarios(),
        REFERENCE / "upgrade-rules.md": _render_patch_defects() + _render_rules(),
    }
    return {page: replace_generated_part(page, part) for page, part in parts.items()}


def _render_admin_client() -> str:
    methods = inspect.getmembers(AdminClient, inspect.isfunction)
    calls = {name: method for name, method in methods if not name.startswith("_")}
    errors = {name: getattr(client, name) for name in client.__all__ if name.endswith("Error")}
    return f"## Calls\n\n{_render_summaries('Call', calls)}\n## Errors\n\n{_render_summaries('Error', errors)}"


def _render_summaries(kind: str, members: Mapping[str, object]) -> str:
    """Return a table with the first line of each member's docstring."""
    rows = []
    for name, member in sorted(members.items()):
        summary, _, _ = (inspect.getdoc(member) or "").partition("\n")
        rows.append((f"`{name}`", summary.replace("``", "`")))
    return render_table((kind, "Summary"), rows)


def _render_fault_parameters() -> str:
    rows = [(f"`{parameter.form}`", parameter.otherwise, parameter.help) for parameter in PARAMETERS.values()]
    return render_table(("Parameter", "Default", "Description"), rows)


def _render_mock_only() -> str:
    """Return the tables of what real nodes lack, with one row for each reason, and of the timeouts that they raise."""
    options = [(f"`{option.flag}`", option.mock_only) for option in OPTIONS.values() if option.mock_only]
    faults = [
        (f"`{parameter.spelling}`", parameter.mock_only) for parameter in PARAMETERS.values() if parameter.mock_only
    ]
    timeouts = [(f"`{option.flag}`", f"{option.real_lowest:,}") for option in OPTIONS.values() if option.real_lowest]
    tables = (
        _render_by_reason("Option", options),
        _render_by_reason("Fault parameter", faults),
        _render_by_reason("Call or situation", [feature.value for feature in MockOnly]),
        "## Shortest timeouts\n",
        render_table(("Option", "Lowest value on real nodes"), timeouts),
    )
    return "\n".join(tables)


def _render_by_reason(kind: str, features: Iterable[tuple[str, str]]) -> str:
    names_by_reason: dict[str, list[str]] = {}
    for name, reason in features:
        names_by_reason.setdefault(reason, []).append(name)
    return render_table((kind, "Reason"), [(", ".join(names), reason) for reason, names in names_by_reason.items()])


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


def _render_record_rules() -> str:
    rows = [
        (
            f"`{rule.name}`",
            rule.condition,
            "unchanged" if rule.fate is None else f"`{rule.fate.value}`",
            "" if rule.risk is None else f"`{rule.risk}`",
        )
        for rule in record_rules.RULES
    ]
    return render_table(("Rule", "When it applies", "Fate of the input", "Risk"), rows)


def _render_scenarios() -> str:
    rows = [(f"`{name}`", about, _SCENARIO_REMEDIES[name]) for name, about in list_scenarios().items()]
    return render_table(("Scenario", "Situation", "Remedy"), rows)


def _render_patch_defects() -> str:
    rows = [
        (", ".join(defect.fixed_in), f"Kafka {defect.effect}.", ", ".join(defect.unfixed_in))
        for defect in PATCH_DEFECTS
    ]
    return render_table(("Fixed in", "Defect", "No fix in"), rows)


def _render_shared_configs() -> str:
    rows = [(f"`{config.name}`", config.readers, config.cost or "", config.effect) for config in SHARED_CONFIGS]
    return "\n## Shared configs\n\n" + render_table(("Config", "Must agree on", "At risk", "Effect"), rows)


def _render_rules() -> str:
    sections = [f"\n### `{rule.name}`\n\n{rule.reason}\n" for rule in list_all_rules()]
    introduction = "[The JSON of a plan](plans.md#json) also has each rule's source, such as a KIP or a measurement."
    return _render_shared_configs() + f"\n## Rules\n\n{introduction}\n" + "".join(sections)
