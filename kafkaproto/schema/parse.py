"""Parses the text of one definition into a ``MessageSchema``, and checks every rule of the definition language.

A ``SchemaError`` names the violated rule and its location. Unknown keys are allowed, since newer releases may add some.
A key that looks like a misspelling of a known key is rejected, because ignoring it could change the encoding.
"""

from __future__ import annotations

import keyword
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple, NoReturn

from kafkaproto.errors import SchemaError
from kafkaproto.schema.defaults import parse_default
from kafkaproto.schema.limits import MAX_CHARACTERS, MAX_DEPTH, MAX_FIELDS, MAX_NAME, MAX_TAG
from kafkaproto.schema.model import (
    ArrayType,
    Default,
    FieldSpec,
    FieldType,
    MessageKind,
    MessageSchema,
    Primitive,
    StructSpec,
    StructType,
)
from kafkaproto.schema.text import line_of, load_object
from kafkaproto.schema.versions import NO_VERSIONS, OPEN_END, Versions

_MESSAGE_KEYS = {
    "type",
    "name",
    "apiKey",
    "validVersions",
    "flexibleVersions",
    "fields",
    "listeners",
    "commonStructs",
    "latestVersionUnstable",
    "replaces",
    "about",
    "headerVersions",
    "deprecatedVersions",
}
_MESSAGE_FACTS = ("headerVersions", "deprecatedVersions")
"""The keys whose raw values are kept in ``MessageSchema.facts``."""
_STRUCT_KEYS = {"name", "versions", "fields", "about", "deprecatedVersions"}
_FIELD_KEYS = {
    "name",
    "type",
    "versions",
    "nullableVersions",
    "taggedVersions",
    "tag",
    "default",
    "ignorable",
    "mapKey",
    "entityType",
    "zeroCopy",
    "flexibleVersions",
    "fields",
    "about",
    "deprecatedVersions",
}
_NAME = re.compile(r"[A-Za-z][A-Za-z0-9]*")
_KINDS = {kind.value: kind for kind in MessageKind}
_PRIMITIVES = {primitive.value: primitive for primitive in Primitive}
_NULLABLE_SCALARS = (Primitive.STRING, Primitive.BYTES, Primitive.RECORDS)
_MAX_API_KEY = 32767
_MAX_ERROR_LENGTH = 300
"""The maximum length of an error message, which may quote long strings from the definition."""
_TYPE_HINT_SIMILARITY = 0.6
"""The lowest ``difflib`` similarity at which the error for an unknown type suggests a primitive type."""
_MISSPELLED_KEY_SIMILARITY = 0.8
"""The lowest similarity at which an unknown key counts as misspelled. A match rejects the whole definition."""

_JsonObject = Mapping[str, object]


def parse_message(text: str, file: str) -> MessageSchema:
    """Parse and check the definition in ``text``. ``file`` is its name in errors. Raises ``SchemaError``."""
    if len(text) > MAX_CHARACTERS:
        raise SchemaError(f"longer than {MAX_CHARACTERS} characters", file=file)
    try:
        return _Parser(text, file).parse()
    except RecursionError:
        # The depth of structs is limited, so the cause is a deeply nested value that an error message tried to quote.
        raise SchemaError("nested too deeply", file=file) from None


class _Extent(NamedTuple):
    """The field count and nesting depth of a struct, in which each nested struct counts once for each use."""

    field_count: int
    depth: int


@dataclass
class _Parser:
    """Parses one definition. Each ``raw`` argument is the JSON object of the message, a struct or a field."""

    text: str
    file: str
    path: list[str] = field(default_factory=list)
    """The names from the message down to the struct or field that is being parsed, which locate an error."""
    message_name: str = ""
    structs: dict[str, StructSpec] = field(default_factory=dict)
    """The structs that have been declared so far."""
    flexible_versions: Versions = NO_VERSIONS

    def fail(self, reason: str) -> NoReturn:
        """Raise a ``SchemaError`` at the current path."""
        line = line_of(self.text, tuple(self.path))
        if len(reason) > _MAX_ERROR_LENGTH:
            reason = f"{reason[:_MAX_ERROR_LENGTH]}…"
        raise SchemaError(reason, file=self.file, field=".".join(self.path), line=line)

    def parse(self) -> MessageSchema:
        raw = load_object(self.text, self.file)
        self.message_name = self._read_name(raw)
        self.path.append(self.message_name)
        self._check_keys(raw, _MESSAGE_KEYS)

        valid_versions = self._read_versions(raw, "validVersions")
        self.flexible_versions = self._read_flexible_versions(raw, valid_versions)

        for raw_struct in self._read_objects(raw, "commonStructs"):
            self._parse_common_struct(raw_struct)
        root = self._parse_struct(raw, self.message_name, valid_versions)
        field_count = self._check_references(root)

        return MessageSchema(
            name=self.message_name,
            kind=self._read_kind(raw),
            api_key=self._read_api_key(raw),
            valid_versions=valid_versions,
            flexible_versions=self.flexible_versions,
            root=root,
            structs=dict(self.structs),
            field_count=field_count,
            listeners=self._read_listeners(raw),
            latest_version_unstable=self._read_flag(raw, "latestVersionUnstable"),
            replaces=self._read_string(raw, "replaces"),
            file=self.file,
            text=self.text,
            about=root.about,
            facts={key: raw[key] for key in _MESSAGE_FACTS if key in raw},
            header_versions=self._read_header_versions(raw, valid_versions),
        )

    def _read_flexible_versions(self, raw: _JsonObject, valid_versions: Versions) -> Versions:
        # Only a removed API, which has no valid versions, may omit the key.
        default = None if valid_versions else Versions(0, OPEN_END)
        flexible = self._read_versions(raw, "flexibleVersions", default)
        # All versions after a flexible one are flexible too, so the range must be open or empty.
        if flexible and flexible.highest != OPEN_END:
            self.fail(f"flexibleVersions {flexible} must be open at its end (N+) or none")
        return flexible

    def _read_header_versions(self, raw: _JsonObject, valid_versions: Versions) -> dict[Versions, int]:
        declared = raw.get("headerVersions")
        if not isinstance(declared, dict):
            return {}
        try:
            header_versions = {Versions.parse(key): int(str(value)) for key, value in declared.items()}
        except ValueError:
            self.fail('invalid headerVersions: expected a map such as {"0-1": "1", "2+": "2"}')

        if not _covers_exactly_once(header_versions, valid_versions):
            self.fail(f"headerVersions must cover each of the versions {valid_versions} exactly once")
        return header_versions

    def _read_kind(self, raw: _JsonObject) -> MessageKind:
        kind = _KINDS.get(str(raw.get("type")))
        if kind is None:
            self.fail(f"type {raw.get('type')!r} is not one of {', '.join(_KINDS)}")
        return kind

    def _read_api_key(self, raw: _JsonObject) -> int | None:
        api_key = raw.get("apiKey")
        if api_key is None:
            return None
        # isinstance() would also accept a bool.
        if type(api_key) is not int or not -1 <= api_key <= _MAX_API_KEY:
            self.fail(f"apiKey {api_key!r} is not a valid int16")
        return api_key

    def _read_listeners(self, raw: _JsonObject) -> tuple[str, ...]:
        listeners = raw.get("listeners", [])
        if not isinstance(listeners, list) or not all(isinstance(listener, str) for listener in listeners):
            self.fail("listeners must be a list of strings")
        return tuple(listeners)

    def _parse_common_struct(self, raw: _JsonObject) -> None:
        name = self._read_name(raw)
        self.path.append(name)
        self._check_keys(raw, _STRUCT_KEYS)
        versions = self._read_versions(raw, "versions")
        self._declare(self._parse_struct(raw, name, versions))
        self.path.pop()

    def _parse_struct(self, raw: _JsonObject, name: str, versions: Versions) -> StructSpec:
        fields = self._parse_fields(raw, versions)
        return StructSpec(name, versions, fields, about=self._read_string(raw, "about"))

    def _declare(self, struct: StructSpec) -> None:
        if struct.name in self.structs:
            self.fail(f"struct {struct.name} is declared twice")
        if struct.name == self.message_name:
            self.fail(f"struct {struct.name} has the name of its message")
        self.structs[struct.name] = struct

    def _check_references(self, root: StructSpec) -> int:
        """Check that every referenced struct exists, is within the size limits, and does not contain itself.

        Returns the number of fields in the message, counting the fields of a struct once for each use.
        """
        extents: dict[str, _Extent] = {}
        root_extent = self._measure(root, extents, enclosing=())

        # Structs that the message never uses must be valid too.
        for struct in self.structs.values():
            if struct.name not in extents:
                self.path.append(struct.name)
                self._measure(struct, extents, enclosing=())
                self.path.pop()
        return root_extent.field_count

    def _measure(self, struct: StructSpec, extents: dict[str, _Extent], enclosing: tuple[str, ...]) -> _Extent:
        """Check the references of a struct that is nested in the ``enclosing`` structs, and return its extent.

        ``extents`` caches the results by struct name, so that each struct is visited only once.
        """
        nesting = (*enclosing, struct.name)
        field_count = len(struct.fields)
        depth = 1
        for spec in struct.fields:
            child = _get_element_type(spec.type)
            if not isinstance(child, StructType):
                continue

            self.path.append(spec.name)
            if child.name not in self.structs:
                self.fail(f"no struct {child.name} is declared")
            if child.name in nesting:
                self.fail(f"struct {child.name} contains itself")

            child_extent = extents.get(child.name)
            if child_extent is None:
                # The depth is checked first, so that it bounds the recursion.
                self._check_depth(len(nesting) + 1)
                child_extent = self._measure(self.structs[child.name], extents, nesting)
            else:
                self._check_depth(len(nesting) + child_extent.depth)
            field_count += child_extent.field_count
            depth = max(depth, child_extent.depth + 1)
            self.path.pop()

        if field_count > MAX_FIELDS:
            self.fail(f"{field_count} fields, counting a struct once for each use; the maximum is {MAX_FIELDS}")
        extents[struct.name] = _Extent(field_count, depth)
        return extents[struct.name]

    def _check_depth(self, depth: int) -> None:
        if depth > MAX_DEPTH:
            self.fail(f"structs within structs, more than {MAX_DEPTH} deep")

    def _parse_fields(self, raw: _JsonObject, struct_versions: Versions) -> tuple[FieldSpec, ...]:
        fields: list[FieldSpec] = []
        attributes: set[str] = set()
        # A struct without versions, such as the request of a removed API, may omit its fields.
        for raw_field in self._read_objects(raw, "fields", required=bool(struct_versions)):
            self.path.append(self._read_name(raw_field))
            spec = self._parse_field(raw_field, struct_versions)
            # Attribute names are compared, because different field names can map to the same attribute.
            if spec.attribute in attributes:
                self.fail("duplicate field name")
            attributes.add(spec.attribute)
            fields.append(spec)
            self.path.pop()

        self._check_tags(fields)
        return tuple(fields)

    def _parse_field(self, raw: _JsonObject, struct_versions: Versions) -> FieldSpec:
        self._check_keys(raw, _FIELD_KEYS)
        tagged = self._read_versions(raw, "taggedVersions", default=NO_VERSIONS)
        # Only a tagged field may omit its versions, which then are its tagged versions.
        versions = self._read_versions(raw, "versions", default=tagged or None)
        nullable = self._read_versions(raw, "nullableVersions", default=NO_VERSIONS)
        flexible = None
        if "flexibleVersions" in raw:
            flexible = self._read_versions(raw, "flexibleVersions")

        field_type = self._read_type(raw)
        tag = self._read_tag(raw, tagged, versions)
        if nullable and not _may_be_null(field_type):
            self.fail("nullableVersions on a type that can't be null")
        if "fields" in raw:
            self._parse_inline_struct(raw, field_type, versions)

        default = self._read_default(raw, field_type)
        # Records default to null whether or not they are nullable.
        if default is None and field_type is not Primitive.RECORDS:
            present_versions = versions & struct_versions
            is_always_nullable = (present_versions & nullable) == present_versions
            if present_versions and not is_always_nullable:
                self.fail(f"default null, but nullableVersions {nullable} are not all of the versions {versions}")

        return FieldSpec(
            name=self.path[-1],
            type=field_type,
            versions=versions,
            nullable=nullable,
            tagged=tagged,
            tag=tag,
            default=default,
            ignorable=self._read_flag(raw, "ignorable"),
            map_key=self._read_flag(raw, "mapKey"),
            entity_type=self._read_string(raw, "entityType"),
            flexible=flexible,
            about=self._read_string(raw, "about"),
        )

    def _parse_inline_struct(self, raw: _JsonObject, field_type: FieldType, versions: Versions) -> None:
        element_type = _get_element_type(field_type)
        if not isinstance(element_type, StructType):
            self.fail(f"fields under the type {raw['type']}, which is not a struct")
        self._check_depth(len(self.path))
        self._declare(self._parse_struct(raw, element_type.name, versions))

    def _read_default(self, raw: _JsonObject, field_type: FieldType) -> Default:
        try:
            default = parse_default(field_type, raw.get("default"))
        except ValueError as error:
            self.fail(str(error))
        if isinstance(default, str):
            self._check_length("default", default)
        return default

    def _read_type(self, raw: _JsonObject) -> FieldType:
        type_name = raw.get("type")
        if not isinstance(type_name, str):
            self.fail("type is missing")
        if not type_name.startswith("[]"):
            return self._parse_element_type(type_name)

        element_type = self._parse_element_type(type_name.removeprefix("[]"))
        if element_type is Primitive.RECORDS:
            self.fail("an array of records is not supported")
        return ArrayType(element_type)

    def _parse_element_type(self, type_name: str) -> Primitive | StructType:
        """Parse the name of a primitive type or of a struct. Struct names begin with a capital letter."""
        if type_name in _PRIMITIVES:
            return _PRIMITIVES[type_name]

        is_struct_name = _NAME.fullmatch(type_name) is not None and type_name[0].isupper()
        if not is_struct_name:
            reason = f"unknown type {type_name!r}"
            suggestion = _find_similar(type_name, _PRIMITIVES, min_similarity=_TYPE_HINT_SIMILARITY)
            if suggestion is not None:
                reason += f", {suggestion} is meant?"
            self.fail(reason)
        self._check_length("type", type_name)
        return StructType(type_name)

    def _read_tag(self, raw: _JsonObject, tagged: Versions, versions: Versions) -> int | None:
        if "tag" not in raw:
            if tagged:
                self.fail("taggedVersions without a tag")
            return None
        try:
            tag = int(str(raw["tag"]))
        except ValueError:
            self.fail(f"tag {raw['tag']!r} is not a number")

        if not 0 <= tag <= MAX_TAG:
            self.fail(f"tag {tag} is not between 0 and {MAX_TAG}")
        if not tagged:
            self.fail("a tag without taggedVersions")
        if tagged.highest != OPEN_END:
            self.fail(f"taggedVersions {tagged} must be open at its end (N+)")
        if (tagged & versions) != tagged:
            self.fail(f"taggedVersions {tagged} reach outside the versions {versions}")
        if not self.flexible_versions or tagged.lowest < self.flexible_versions.lowest:
            self.fail(f"taggedVersions {tagged} reach outside flexibleVersions {self.flexible_versions}")
        return tag

    def _check_tags(self, fields: Iterable[FieldSpec]) -> None:
        """Reject a duplicate tag.

        Unlike Kafka's generator, this allows gaps. Forks use high tags, with which Kafka's next tag cannot collide.
        """
        names_by_tag: dict[int, str] = {}
        for spec in fields:
            if spec.tag in names_by_tag:
                self.fail(f"{names_by_tag[spec.tag]} and {spec.name} both have the tag {spec.tag}")
            if spec.tag is not None:
                names_by_tag[spec.tag] = spec.name

    def _read_name(self, raw: _JsonObject) -> str:
        name = raw.get("name")
        if not isinstance(name, str) or not _NAME.fullmatch(name):
            self.fail(f"name {name!r} is not made of letters and digits")
        self._check_length("name", name)
        # The capitalized keywords, such as None, cannot be class names.
        if keyword.iskeyword(name) and name[0].isupper():
            self.fail(f"name {name!r} is not a valid class name")
        return name

    def _check_length(self, key: str, text: str) -> None:
        if len(text) > MAX_NAME:
            self.fail(f"{key} of {len(text)} characters; the maximum is {MAX_NAME}")

    def _check_keys(self, raw: _JsonObject, valid_keys: set[str]) -> None:
        """Reject any key that looks like a misspelling of a valid key."""
        for key in raw:
            if key not in valid_keys:
                suggestion = _find_similar(key, valid_keys, min_similarity=_MISSPELLED_KEY_SIMILARITY)
                if suggestion is not None:
                    self.fail(f"unknown key {key!r}, {suggestion} is meant?")

    def _read_versions(self, raw: _JsonObject, key: str, default: Versions | None = None) -> Versions:
        """Read a version range. Without a default, the key is required."""
        if key not in raw:
            if default is None:
                self.fail(f"{key} is missing")
            return default
        try:
            return Versions.parse(str(raw[key]))
        except ValueError as error:
            self.fail(f"{key}: {error}")

    def _read_flag(self, raw: _JsonObject, key: str) -> bool:
        """Read an optional boolean, which a definition may also write as a string."""
        value = raw.get(key, False)
        if value in ("true", "false"):
            return value == "true"
        if not isinstance(value, bool):
            self.fail(f"{key} {value!r} is neither true nor false")
        return value

    def _read_string(self, raw: _JsonObject, key: str) -> str:
        value = raw.get(key, "")
        if not isinstance(value, str):
            self.fail(f"{key} must be a string")
        return value

    def _read_objects(self, raw: _JsonObject, key: str, *, required: bool = False) -> Iterable[_JsonObject]:
        if key not in raw and not required:
            return []
        value = raw.get(key)
        if not isinstance(value, list) or not all(isinstance(element, dict) for element in value):
            self.fail(f"{key} must be a list of objects")
        return value


def _get_element_type(field_type: FieldType) -> Primitive | StructType:
    """Return the element type of an array, and any other type unchanged."""
    return field_type.element if isinstance(field_type, ArrayType) else field_type


def _may_be_null(field_type: FieldType) -> bool:
    return isinstance(field_type, StructType | ArrayType) or field_type in _NULLABLE_SCALARS


def _covers_exactly_once(ranges: Iterable[Versions], target: Versions) -> bool:
    """Return whether each version of ``target`` is in exactly one of the ranges."""
    overlaps = [versions & target for versions in ranges]
    next_version = target.lowest
    for overlap in sorted(overlaps, key=lambda versions: versions.lowest):
        if not overlap:
            continue
        if overlap.lowest != next_version:
            return False
        next_version = overlap.highest + 1
    return next_version == target.highest + 1


def _find_similar(text: str, candidates: Iterable[str], *, min_similarity: float) -> str | None:
    """Return the candidate that is most similar to ``text``, or ``None`` if none is similar enough."""
    import difflib  # Imported here because only definitions with unknown keys or types need it.

    matches = difflib.get_close_matches(text, list(candidates), n=1, cutoff=min_similarity)
    return matches[0] if matches else None
