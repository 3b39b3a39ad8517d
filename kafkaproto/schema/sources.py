"""Finds message definitions in a directory or a jar."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import IO, TYPE_CHECKING, NamedTuple

from kafkaproto.common.text_files import TextFileError, decode_text
from kafkaproto.errors import SchemaError
from kafkaproto.schema.limits import MAX_CHARACTERS, MAX_SOURCE_CHARACTERS, MAX_SOURCE_FIELDS

if TYPE_CHECKING:
    import zipfile

    from kafkaproto.schema.model import MessageKind, MessageSchema

_JAR_DIRECTORIES = ("common/message", "common/metadata", "message")
"""The directories in which Kafka's jars keep definitions. The second is kafka-metadata's, the third kafka-storage's."""

_JAR_COMPRESSIONS = (0, 8)
"""The zip methods "stored" and "deflate".

Java reads no other methods, and with other methods Python may unpack more bytes than were requested.
"""

_MAX_FILE_BYTES = 2 * MAX_CHARACTERS
"""The size of the longest valid definition in UTF-16."""


class Entry(NamedTuple):
    """The facts that a set needs about a definition before it is parsed, and a function that loads it.

    ``load`` parses the definition at most once, and always returns the same schema.
    """

    name: str
    kind: MessageKind
    api_key: int | None
    replaces: str
    file: str
    load: Callable[[], MessageSchema]


def entry_of(text: str, file: str) -> Entry:
    """Parse a definition and return its entry. ``file`` is its name in errors."""
    from kafkaproto.schema.parse import parse_message

    schema = parse_message(text, file)
    return Entry(
        name=schema.name,
        kind=schema.kind,
        api_key=schema.api_key,
        replaces=schema.replaces,
        file=file,
        load=lambda: schema,
    )


def path_entries(path: Path) -> Iterator[Entry]:
    """Yield the definitions in a jar or a directory. If a directory contains jars, only the jars are read."""
    total_characters = 0
    total_fields = 0
    for text, file in _read_path(path):
        entry = entry_of(text, file)
        schema = entry.load()

        total_characters += len(text)
        if total_characters > MAX_SOURCE_CHARACTERS:
            raise SchemaError(f"more than {MAX_SOURCE_CHARACTERS} characters of definitions", file=str(path))

        # A message without fields counts as one field, so that its number of versions is limited too.
        total_fields += max(schema.field_count, 1) * len(schema.valid_versions)
        if total_fields > MAX_SOURCE_FIELDS:
            rule = f"with it the definitions have more than {MAX_SOURCE_FIELDS} fields, counted again for each version"
            raise SchemaError(rule, file=file, field=schema.name)
        yield entry


def _read_path(path: Path) -> Iterator[tuple[str, str]]:
    """Yield the text of each definition in a jar or a directory, and its file name for error messages."""
    if path.is_file():
        yield from _read_jar(path)
        return
    if not path.is_dir():
        raise SchemaError("neither a directory nor a jar", file=str(path))

    jars = sorted(path.glob("*.jar"))
    if not jars:
        yield from _read_directory(path)
        return

    jars_with_definitions = [jar for jar in jars if _has_definitions(jar)]
    if not jars_with_definitions:
        raise SchemaError("no jar in this directory contains message definitions", file=str(path))
    for jar in jars_with_definitions:
        yield from _read_jar(jar)


def _read_directory(directory: Path) -> Iterator[tuple[str, str]]:
    """Yield the text and name of every ``*.json`` file below a directory, in the order of their paths."""
    # Hidden files are skipped, because macOS leaves ._NAME.json beside copied files.
    files = sorted(directory.rglob("[!.]*.json"))
    if not files:
        raise SchemaError("no message definitions (*.json) in this directory", file=str(directory))

    for path in files:
        name = path.relative_to(directory.parent).as_posix()
        try:
            text = _read_definition(path.open("rb"), name)
        except OSError as error:
            raise SchemaError(f"can't be read: {error}", file=name) from None
        yield text, name


def _read_jar(jar: Path) -> Iterator[tuple[str, str]]:
    """Yield the text and name of every definition in a Kafka jar."""
    from kafkaproto.common.archives import check_zip_bounds

    with _open_jar(jar) as archive:
        check_zip_bounds(archive, jar)
        members = _list_definitions(archive)
        if not members:
            patterns = ", ".join(f"{directory}/*.json" for directory in _JAR_DIRECTORIES)
            raise SchemaError(f"no message definitions ({patterns})", file=jar.name)

        for member in members:
            name = f"{jar.name}!{member}"
            if archive.getinfo(member).compress_type not in _JAR_COMPRESSIONS:
                raise SchemaError("compressed with a method other than deflate", file=name)
            yield _read_definition(archive.open(member), name), name


def _read_definition(file: IO[bytes], name: str) -> str:
    """Read and close a definition file. An oversized file is rejected without being read to its end."""
    with file:
        data = file.read(_MAX_FILE_BYTES + 1)
    if len(data) > _MAX_FILE_BYTES:
        raise SchemaError(f"longer than {MAX_CHARACTERS} characters", file=name)
    try:
        return decode_text(data)
    except TextFileError as error:
        raise SchemaError(f"can't be read: {error}", file=name) from None


def _has_definitions(jar: Path) -> bool:
    with _open_jar(jar) as archive:
        return bool(_list_definitions(archive))


def _list_definitions(archive: zipfile.ZipFile) -> list[str]:
    """Return the sorted names of the archive members that are message definitions."""
    members = []
    for member in archive.namelist():
        directory, _, _ = member.rpartition("/")
        if directory in _JAR_DIRECTORIES and member.endswith(".json"):
            members.append(member)
    return sorted(members)


@contextmanager
def _open_jar(jar: Path) -> Iterator[zipfile.ZipFile]:
    """Open a jar. Raises ``SchemaError`` if it is damaged, even if that is noticed only when a member is read."""
    # Most programs read no jar, and importing these modules takes as long as importing the rest of this package.
    import zipfile
    import zlib

    from kafkaproto.common.archives import ArchiveBoundsError

    damage_errors = (ArchiveBoundsError, EOFError, RuntimeError, zipfile.BadZipFile, zlib.error, UnicodeDecodeError)
    try:
        with zipfile.ZipFile(jar) as archive:
            yield archive
    except (OSError, *damage_errors) as error:
        # A RuntimeError means that a member is encrypted, or uses a compression method that Python does not support.
        reason = str(error) or "it ends too early"
        raise SchemaError(f"can't be read as a jar: {reason}", file=str(jar)) from None
