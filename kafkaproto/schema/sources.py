"""Finds message definitions in a directory or a jar."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import IO, TYPE_CHECKING, NamedTuple

from kafkaproto.errors import SchemaError
from kafkaproto.schema.limits import MAX_CHARACTERS, MAX_SOURCE_CHARACTERS, MAX_SOURCE_FIELDS
from kafkaproto.text_files import TextFileError, decode_text

if TYPE_CHECKING:
    import zipfile

    from kafkaproto.schema.model import MessageKind, MessageSchema

_JAR_FOLDERS = ("common/message", "common/metadata", "message")
"""Where Kafka's jars keep definitions. The second is kafka-metadata's, the third kafka-storage's."""

_JAR_COMPRESSIONS = (0, 8)
"""Uncompressed and deflate. Java reads no others, and Python may unpack more of the others than it is asked to."""


class Entry(NamedTuple):
    """What a set has to know about a definition before it is parsed. ``load`` parses it, but only once."""

    name: str
    kind: MessageKind
    api_key: int | None
    replaces: str
    file: str
    load: Callable[[], MessageSchema]


def entry_of(text: str, file: str) -> Entry:
    """Parse a definition, and make its entry."""
    from kafkaproto.schema.parse import parse_message

    schema = parse_message(text, file)
    return Entry(schema.name, schema.kind, schema.api_key, schema.replaces, file, lambda: schema)


def path_entries(path: Path) -> Iterator[Entry]:
    """The definitions of a jar, or of a directory. If the directory has jars, they are those in the jars."""
    characters = fields = 0
    for text, file in _path_texts(path):
        entry = entry_of(text, file)
        schema = entry.load()
        characters += len(text)
        fields += max(schema.field_count, 1) * len(schema.valid_versions)
        if characters > MAX_SOURCE_CHARACTERS:
            raise SchemaError(f"more than {MAX_SOURCE_CHARACTERS} characters of definitions", file=str(path))
        if fields > MAX_SOURCE_FIELDS:
            rule = f"with it the definitions have more than {MAX_SOURCE_FIELDS} fields, counted again for each version"
            raise SchemaError(rule, file=file, field=schema.name)
        yield entry


def _path_texts(path: Path) -> Iterator[tuple[str, str]]:
    """The text of each definition, and the name of its file for errors."""
    if path.is_file():
        yield from _jar_texts(path)
        return
    if not path.is_dir():
        raise SchemaError("neither a directory nor a jar", file=str(path))
    jars = sorted(path.glob("*.jar"))
    if not jars:
        yield from _folder_texts(path)
        return
    carrying = [jar for jar in jars if _carries_definitions(jar)]
    if not carrying:
        raise SchemaError("no jar in this directory contains message definitions", file=str(path))
    for jar in carrying:
        yield from _jar_texts(jar)


def _folder_texts(folder: Path) -> Iterator[tuple[str, str]]:
    """Every ``*.json`` below the directory, in the order of their paths."""
    try:
        files = sorted(folder.rglob("[!.]*.json"))  # macOS leaves ._NAME.json beside copied files
    except RecursionError:
        raise SchemaError("directories nested too deeply", file=str(folder)) from None
    if not files:
        raise SchemaError("no message definitions (*.json) in this directory", file=str(folder))
    for path in files:
        name = path.relative_to(folder.parent).as_posix()
        try:
            text = _text(path.open("rb"), name)
        except OSError as error:
            raise SchemaError(f"can't be read: {error}", file=name) from None
        yield text, name


def _jar_texts(jar: Path) -> Iterator[tuple[str, str]]:
    """Every definition in a Kafka jar."""
    with _open_jar(jar) as archive:
        members = _definitions_in(archive)
        if not members:
            raise SchemaError(f"no message definitions ({'/*.json, '.join(_JAR_FOLDERS)}/*.json)", file=jar.name)
        for member in members:
            name = f"{jar.name}!{member}"
            if archive.getinfo(member).compress_type not in _JAR_COMPRESSIONS:
                raise SchemaError("compressed as nothing in a jar is", file=name)
            yield _text(archive.open(member), name), name


def _text(file: IO[bytes], name: str) -> str:
    """Read and close the file, but no more of it than the longest definition takes in UTF-16."""
    with file:
        data = file.read(2 * MAX_CHARACTERS + 1)
    if len(data) > 2 * MAX_CHARACTERS:
        raise SchemaError(f"longer than {MAX_CHARACTERS} characters", file=name)
    try:
        return decode_text(data)
    except TextFileError as error:
        raise SchemaError(f"can't be read: {error}", file=name) from None


def _carries_definitions(jar: Path) -> bool:
    with _open_jar(jar) as archive:
        return bool(_definitions_in(archive))


def _definitions_in(archive: zipfile.ZipFile) -> list[str]:
    return sorted(
        name for name in archive.namelist() if name.endswith(".json") and name.rpartition("/")[0] in _JAR_FOLDERS
    )


@contextmanager
def _open_jar(jar: Path) -> Iterator[zipfile.ZipFile]:
    """Open the archive. Raises ``SchemaError`` if it is broken, even if this is noticed only when a member is read."""
    # These are imported late, since most programs read no jar. They take as long as the rest of this package's start.
    import zipfile
    import zlib

    try:
        with zipfile.ZipFile(jar) as archive:
            yield archive
    except (OSError, EOFError, RuntimeError, zipfile.BadZipFile, zlib.error, UnicodeDecodeError) as error:
        # A RuntimeError means that a member is encrypted, or compressed in a way that Python doesn't know.
        raise SchemaError(f"can't be read as a jar: {str(error) or 'it ends too early'}", file=str(jar)) from None
