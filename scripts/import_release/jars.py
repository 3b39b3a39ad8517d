"""Reads the message definitions in a release's jars."""

from __future__ import annotations

import zipfile
from collections.abc import Iterable, Iterator
from pathlib import Path, PurePosixPath
from typing import NamedTuple


class DefinitionText(NamedTuple):
    """The unparsed text of a message definition, and where it was found."""

    module: str
    file_name: str
    text: str


def iter_definition_texts(jars: Iterable[Path], release: str) -> Iterator[DefinitionText]:
    """Yield each message definition in Kafka's own jars among ``jars``.

    A module is the part of Kafka that owns the message. It is ``message`` for the clients' jar, which has the protocol,
    and otherwise the jar's name without ``kafka-``. Jars keep definitions in ``common/message``, ``common/metadata``
    or ``message``.
    """
    for jar in sorted(jars):
        if not (jar.name.startswith("kafka-") and jar.name.endswith(f"-{release}.jar")):
            continue
        artifact = jar.name.removeprefix("kafka-").removesuffix(f"-{release}.jar")
        module = "message" if artifact == "clients" else artifact
        with zipfile.ZipFile(jar) as archive:
            for member in sorted(archive.namelist()):
                path = PurePosixPath(member)
                if path.suffix == ".json" and path.parent.name in {"message", "metadata"}:
                    text = archive.read(member).decode("utf-8")
                    yield DefinitionText(module, path.name, text)
