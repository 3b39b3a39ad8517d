"""Describes the differences between two releases, in lines that begin with ``+``, ``-`` or ``~`` for a change."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping

from scripts.import_release.definitions import Definition, strip_abouts, walk
from scripts.import_release.facts import Api, ReleaseFacts

_IGNORED_KEYS = {"fields", "commonStructs", "about"}
"""Nested lists are compared entry by entry, and ``about`` texts are not facts."""

_Table = dict[str, dict[str, str]]
"""One kind of a release's facts: for each row's title, its values as text."""


def compare_definitions(before: Mapping[str, Definition], after: Mapping[str, Definition]) -> Iterator[str]:
    """Yield the messages that were added, removed or changed, with the keys and fields of the changed ones."""
    for file in sorted(before.keys() | after.keys()):
        name = file.removesuffix(".json")
        if file not in before:
            yield f"+ {name} (versions {after[file].get('validVersions')})"
        elif file not in after:
            yield f"- {name}"
        elif strip_abouts(before[file]) != strip_abouts(after[file]):
            yield f"~ {name}"
            for line in _compare_fields(before[file], after[file]):
                yield f"    {line}"


def _compare_fields(before: Definition, after: Definition) -> Iterator[str]:
    old_fields = dict(walk(before))
    new_fields = dict(walk(after))
    for path in old_fields | new_fields:
        if path not in new_fields:
            yield f"- {path}"
        elif path not in old_fields:
            field = new_fields[path]
            yield f"+ {path}: {field.get('type', 'struct')}, versions {field.get('versions')}"
        else:
            yield from _compare_keys(path, old_fields[path], new_fields[path])

    old_order = [path for path in old_fields if path in new_fields]
    new_order = [path for path in new_fields if path in old_fields]
    if old_order != new_order:
        yield "order of fields"


def _compare_keys(path: str, old: Definition, new: Definition) -> Iterator[str]:
    prefix = f"{path}: " if path else ""
    for key in old | new:
        if key not in _IGNORED_KEYS and old.get(key) != new.get(key):
            yield f"{prefix}{key} {_format_value(old, key)} → {_format_value(new, key)}"


def _format_value(definition: Definition, key: str) -> str:
    return json.dumps(definition[key]) if key in definition else "absent"


def compare_facts(before: ReleaseFacts, after: ReleaseFacts) -> Iterator[str]:
    """Yield the API keys, metadata versions, features and error codes that were added, removed or changed."""
    for old_table, new_table in zip(_build_tables(before), _build_tables(after), strict=True):
        yield from _compare_tables(old_table, new_table)


def _build_tables(facts: ReleaseFacts) -> list[_Table]:
    return [
        {f"api {row['key']} {row['name']}": _format_api(row) for row in facts["apis"]},
        {f"metadata.version {row['level']}": _format_row(row) for row in facts["metadata_versions"]},
        {f"feature {row['name']}": _format_row(row) for row in facts["features"]},
        {f"error {row['code']}": _format_row(row) for row in facts["errors"]},
    ]


def _format_api(row: Api) -> dict[str, str]:
    versions = f"{row['min']}-{row['max']}" if row["max"] >= row["min"] else "none"
    if row["max_unstable"] != row["max"]:
        versions += f" (unstable up to {row['max_unstable']})"
    return {
        "versions": versions,
        "listeners": ", ".join(row["listeners"]) or "none",
        "forwardable": str(row["forwardable"]),
        "cluster_action": str(row["cluster_action"]),
    }


def _format_row(row: Mapping[str, object]) -> dict[str, str]:
    return {key: str(value) for key, value in row.items()}


def _compare_tables(before: _Table, after: _Table) -> Iterator[str]:
    for title in before | after:
        if title not in after:
            yield f"- {title}"
        elif title not in before:
            values = [f"{key} {value}" for key, value in after[title].items()]
            yield f"+ {title}: {', '.join(values)}"
        else:
            changes = list(_compare_rows(before[title], after[title]))
            if changes:
                yield f"~ {title}: {'; '.join(changes)}"


def _compare_rows(old: Mapping[str, str], new: Mapping[str, str]) -> Iterator[str]:
    for key in {**old, **new}:
        if old.get(key) != new.get(key):
            yield f"{key} {old.get(key, 'absent')} → {new.get(key, 'absent')}"
