"""Sets of message definitions, in which a message is looked up by its name or its API key.

Names are unique in a set, and each API key has at most one request, one response and one metadata record. A conflict
raises a ``SchemaError`` that names both files. An overlay adds definitions, or substitutes those named in ``replaces``.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from functools import cache, partial
from pathlib import Path
from threading import RLock
from types import MappingProxyType

from kafkaproto.errors import SchemaError, UnknownMessageError
from kafkaproto.schema import bundled_index
from kafkaproto.schema.directories import bundled_directory
from kafkaproto.schema.model import MessageKind, MessageSchema
from kafkaproto.schema.overlay_checks import check_apis, check_replacements
from kafkaproto.schema.parse import parse_message
from kafkaproto.schema.sources import Entry, path_entries

_KEYED_KINDS = (MessageKind.REQUEST, MessageKind.RESPONSE, MessageKind.METADATA)


def is_remote_log_record(kind: MessageKind, name: str) -> bool:
    """Return whether a message is a record of the remote log metadata topic (KIP-405). Only its name reveals this."""
    return kind is MessageKind.METADATA and name.startswith("Remote")


def _get_unique_key(entry: Entry) -> tuple[MessageKind, int] | None:
    """Return the kind and API key that must be unique in a set, or ``None`` if the entry has no such key.

    Each coordinator numbers its own keys, and the records of the remote log metadata topic are numbered independently
    of the cluster's metadata records.
    """
    if entry.api_key is None or entry.kind not in _KEYED_KINDS:
        return None
    if is_remote_log_record(entry.kind, entry.name):
        return None
    return entry.kind, entry.api_key


class Definitions(Mapping[str, MessageSchema]):
    """A mapping of message names to schemas, each of which is parsed when it is first looked up.

    ``entries`` are applied as an overlay on top of ``below``.
    """

    def __init__(self, entries: Iterable[Entry], below: Mapping[str, Entry] = MappingProxyType({})) -> None:
        self._entries = _merge_entries(below, entries)
        self._entries_by_key = _index_by_key(self._entries.values())

    def __getitem__(self, name: str) -> MessageSchema:
        return self._entries[name].load()

    def __iter__(self) -> Iterator[str]:
        return iter(self._entries)

    def __len__(self) -> int:
        return len(self._entries)

    def by_key(self, kind: MessageKind, api_key: int) -> MessageSchema:
        """Return the message of this kind with this API key. Raises ``UnknownMessageError`` if there is none."""
        entry = self._entries_by_key.get((kind, api_key))
        if entry is None:
            raise UnknownMessageError(f"{kind.value} with API key {api_key}")
        return self[entry.name]

    def overlaid(self, entries: Iterable[Entry]) -> Definitions:
        """Return a new set with additional definitions, which may replace definitions of this set.

        Raises ``SchemaError`` if they conflict with this set, or are inconsistent.
        """
        overlay = list(entries)
        check_replacements(overlay, self._entries)
        definitions = Definitions(overlay, below=self._entries)
        check_apis(overlay, definitions)
        return definitions


def _merge_entries(base: Mapping[str, Entry], overlay: Iterable[Entry]) -> dict[str, Entry]:
    """Apply an overlay to entries by name. Raises ``SchemaError`` for a duplicate name or an invalid ``replaces``."""
    merged = dict(base)
    for entry in overlay:
        if entry.replaces:
            if entry.replaces not in merged:
                raise SchemaError(f"replaces {entry.replaces}, which is not in the set", file=entry.file)
            del merged[entry.replaces]
        if entry.name in merged:
            existing_file = merged[entry.name].file
            raise SchemaError(
                f"{entry.name} is defined in {existing_file} already, and this one does not replace it "
                f'("replaces": "{entry.name}")',
                file=entry.file,
            )
        merged[entry.name] = entry
    return merged


def _index_by_key(entries: Iterable[Entry]) -> dict[tuple[MessageKind, int], Entry]:
    """Index entries by kind and API key. Raises ``SchemaError`` if two entries have the same key."""
    entries_by_key: dict[tuple[MessageKind, int], Entry] = {}
    for entry in entries:
        key = _get_unique_key(entry)
        if key is None:
            continue
        if key in entries_by_key:
            existing = entries_by_key[key]
            raise SchemaError(
                f"{entry.name} has API key {entry.api_key}, and so has {existing.name} in {existing.file}; "
                f'one must declare that it replaces the other ("replaces": "{existing.name}")',
                file=entry.file,
            )
        entries_by_key[key] = entry
    return entries_by_key


_parse_lock = RLock()


def bundled_definition(name: str, overlay: str = "") -> MessageSchema:
    """Return a bundled definition, optionally from a bundled overlay. Every caller and thread gets the same object.

    Schemas are compared by identity, so a second object would count as a different message with a different class. The
    lock is needed because ``functools.cache`` may call its function once per thread.
    """
    with _parse_lock:
        return _bundled_definition(name, overlay)


@cache
def _bundled_definition(name: str, overlay: str) -> MessageSchema:
    index = bundled_index.OVERLAYS[overlay] if overlay else bundled_index.MESSAGES
    file_name = index[name].file
    directory = bundled_directory(overlay)
    text = (directory / file_name).read_text(encoding="utf-8")
    return parse_message(text, f"{directory.name}/{file_name}")


@cache
def bundled_definitions(*overlays: str) -> Definitions:
    """Return the bundled set with these overlays applied in order. The same overlays yield the same object."""
    if not overlays:
        return Definitions(_iter_index_entries(bundled_index.MESSAGES, overlay=""))
    base = bundled_definitions(*overlays[:-1])
    return base.overlaid(_list_bundled_overlay(overlays[-1]))


def _list_bundled_overlay(overlay: str) -> Iterator[Entry]:
    """Return the entries of a bundled overlay. Raises ``SchemaError`` if no overlay has this name."""
    if overlay not in bundled_index.OVERLAYS:
        raise SchemaError(f"no overlay {overlay!r}; there are {', '.join(bundled_index.OVERLAYS)}")
    return _iter_index_entries(bundled_index.OVERLAYS[overlay], overlay)


def overlay_entries(overlay: str | Path) -> Iterator[Entry]:
    """Return the entries of a bundled overlay, a directory or a jar. Raises ``SchemaError``."""
    # A bundled overlay takes precedence over a directory that happens to have its name.
    if isinstance(overlay, str) and (overlay in bundled_index.OVERLAYS or not Path(overlay).exists()):
        return _list_bundled_overlay(overlay)
    return path_entries(Path(overlay))


def _iter_index_entries(index: Mapping[str, bundled_index.Row], overlay: str) -> Iterator[Entry]:
    """Yield an entry for each row of a generated index, without parsing any definition."""
    directory_name = bundled_directory(overlay).name
    for name, row in index.items():
        yield Entry(
            name=name,
            kind=MessageKind(row.kind),
            api_key=row.api_key,
            replaces=row.replaces,
            file=f"{directory_name}/{row.file}",
            load=partial(bundled_definition, name, overlay),
        )
