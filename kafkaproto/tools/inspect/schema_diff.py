"""Compares two sets of message definitions, and formats the differences that affect the wire format.

The type, API key, versions and listeners of each message are compared, and so is the layout of each version that both
sets have. A version that only the second set has is compared with the previous version in that set. Descriptions are
not compared, and neither are details that only this library's objects have, such as fields that a version lacks.

A *layout* has the fields of one version of a message, with their order and encoding. A message's *facts* are its
top-level properties, such as the API key.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

from kafkaproto.explanation.types import fields_of, type_name
from kafkaproto.jsonform import JsonValue
from kafkaproto.layout.compatibility import is_compatible
from kafkaproto.layout.nodes import Layout
from kafkaproto.layout.resolve import resolve
from kafkaproto.schema.model import MessageSchema
from kafkaproto.schema.versions import Versions
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.inspect.schema_text import Line, default_note, facts

_IGNORED_FACTS = ("name", "file")


@dataclass(frozen=True, slots=True)
class FieldChange:
    """A field whose type, tag or default differs in ``versions``.

    ``before`` or ``after`` is empty if that side lacks the field. ``new`` means that only the second set has these
    versions, each of which was then compared with its predecessor.
    """

    path: str
    before: str
    after: str
    versions: tuple[int, ...]
    new: bool

    def to_json(self) -> dict[str, JsonValue]:
        """Return the change as a value for ``json.dumps``."""
        return {
            "path": self.path,
            "before": self.before or None,
            "after": self.after or None,
            "versions": list(self.versions),
            "newVersions": self.new,
        }


@dataclass(frozen=True, slots=True)
class MessageChange:
    """A message that differs between the sets. ``facts`` maps each changed property to its old and new value.

    ``breaking_versions`` are the versions that both sets have, but in which they cannot read each other's bytes.
    """

    name: str
    facts: dict[str, tuple[JsonValue, JsonValue]]
    fields: tuple[FieldChange, ...]
    breaking_versions: tuple[int, ...]

    def to_json(self) -> dict[str, JsonValue]:
        """Return the change as a value for ``json.dumps``."""
        return {
            "name": self.name,
            "facts": {key: [before, after] for key, (before, after) in self.facts.items()},
            "fields": [field.to_json() for field in self.fields],
            "breakingVersions": list(self.breaking_versions),
        }


@dataclass(frozen=True, slots=True)
class SetDiff:
    """The messages that only the first set has, those that only the second set has, and those that differ."""

    removed: tuple[MessageSchema, ...]
    added: tuple[MessageSchema, ...]
    changed: tuple[MessageChange, ...]

    def __bool__(self) -> bool:
        return bool(self.removed or self.added or self.changed)

    def to_json(self) -> dict[str, JsonValue]:
        """Return the differences as a value for ``json.dumps``."""
        return {
            "removed": [facts(schema) for schema in self.removed],
            "added": [facts(schema) for schema in self.added],
            "changed": [change.to_json() for change in self.changed],
        }


class _Difference(NamedTuple):
    """The descriptions of a field in two layouts. A description is empty if its layout lacks the field."""

    path: str
    before: str
    after: str


def compare(first: SchemaSet, second: SchemaSet) -> SetDiff:
    """Return the differences between the sets. Raises ``SchemaError`` for an invalid definition."""
    first_names = set(first.names)
    second_names = set(second.names)
    removed = tuple(first.schema(name) for name in sorted(first_names - second_names))
    added = tuple(second.schema(name) for name in sorted(second_names - first_names))

    changed = []
    for name in sorted(first_names & second_names):
        change = _compare_messages(first.schema(name), second.schema(name))
        if change.facts or change.fields or change.breaking_versions:
            changed.append(change)
    return SetDiff(removed, added, tuple(changed))


def _compare_messages(before: MessageSchema, after: MessageSchema) -> MessageChange:
    old_facts = facts(before)
    new_facts = facts(after)
    changed_facts = {}
    for key, old_value in old_facts.items():
        if key not in _IGNORED_FACTS and old_value != new_facts[key]:
            changed_facts[key] = (old_value, new_facts[key])
    breaking_versions = tuple(
        version
        for version in before.valid_versions & after.valid_versions
        if not is_compatible(resolve(before, version).root, resolve(after, version).root)
    )
    return MessageChange(after.name, changed_facts, _compare_fields(before, after), breaking_versions)


def _compare_fields(before: MessageSchema, after: MessageSchema) -> tuple[FieldChange, ...]:
    """Return each distinct field difference once, with all versions in which it occurs."""
    versions_by_difference: dict[tuple[_Difference, bool], list[int]] = {}
    for version in after.valid_versions:
        is_new = version not in before.valid_versions
        if not is_new:
            base_layout = resolve(before, version)
        elif version - 1 in after.valid_versions:
            base_layout = resolve(after, version - 1)
        else:
            # A new version without a predecessor has nothing to be compared with.
            continue
        for difference in _compare_layouts(base_layout, resolve(after, version)):
            versions_by_difference.setdefault((difference, is_new), []).append(version)

    return tuple(
        FieldChange(difference.path, difference.before, difference.after, versions=tuple(versions), new=is_new)
        for (difference, is_new), versions in versions_by_difference.items()
    )


def _compare_layouts(before: Layout, after: Layout) -> Iterator[_Difference]:
    """Yield each field that differs, and one more difference if the order of the common fields has changed."""
    old_fields = _describe_fields(before)
    new_fields = _describe_fields(after)
    for path in old_fields | new_fields:
        if old_fields.get(path) != new_fields.get(path):
            yield _Difference(path, old_fields.get(path, ""), new_fields.get(path, ""))

    old_order = [path for path in old_fields if path in new_fields]
    new_order = [path for path in new_fields if path in old_fields]
    if old_order != new_order:
        yield _Difference("order of fields", ", ".join(old_order), ", ".join(new_order))


def _describe_fields(layout: Layout) -> dict[str, str]:
    """Return the type, tag and default of each field as text, by path."""
    descriptions = {}
    for path, field, tag in fields_of(layout):
        description = type_name(field.node)
        if tag is not None:
            description += f", tag {tag}"
        descriptions[path] = description + default_note(field.default)
    return descriptions


def diff_lines(diff: SetDiff) -> Iterator[Line]:
    """Yield the differences as lines, which begin with ``-`` if removed, ``+`` if added and ``~`` if changed."""
    for schema in diff.removed:
        yield [("removed", f"- {schema.name}"), ("note", f"  {_summarize_message(schema)}")]
    for schema in diff.added:
        yield [("added", f"+ {schema.name}"), ("note", f"  {_summarize_message(schema)}")]
    for message in diff.changed:
        yield [("changed", f"~ {message.name}")]
        for key, (before, after) in message.facts.items():
            yield [("name", f"    {key}: "), ("value", f"{_format_fact(before)} → {_format_fact(after)}")]
        for field in message.fields:
            yield _format_field_change(field)
        if message.breaking_versions:
            versions = _format_versions(message.breaking_versions)
            yield [("removed", f"    breaking: the two sets cannot exchange {versions}")]


def _summarize_message(schema: MessageSchema) -> str:
    parts = [schema.kind.value]
    if schema.api_key is not None:
        parts.append(f"api key {schema.api_key}")
    parts.append(_format_versions(tuple(schema.valid_versions)))
    return ", ".join(parts)


def _format_field_change(field: FieldChange) -> Line:
    versions = _format_versions(field.versions)
    note = f"  (new {versions})" if field.new else f"  ({versions})"
    if not field.before:
        return [("added", f"    + {field.path}"), ("value", f": {field.after}"), ("note", note)]
    if not field.after:
        return [("removed", f"    - {field.path}"), ("value", f": {field.before}"), ("note", note)]
    return [("changed", f"    ~ {field.path}"), ("value", f": {field.before} → {field.after}"), ("note", note)]


def _format_fact(value: JsonValue) -> str:
    if isinstance(value, list):
        return ", ".join(map(str, value)) or "none"
    if isinstance(value, bool):
        return str(value).lower()
    return str(value)


def _format_versions(versions: tuple[int, ...]) -> str:
    if not versions:
        return "no versions"
    if len(versions) == 1:
        return f"version {versions[0]}"

    lowest = versions[0]
    highest = versions[-1]
    is_contiguous = versions == tuple(range(lowest, highest + 1))
    if is_contiguous:
        return f"versions {Versions(lowest, highest)}"
    return f"versions {', '.join(map(str, versions))}"
