"""The import of one release, from its jars to the files in ``schemas``.

``Import.prepare`` computes the changes and ``Import.write`` applies them. A dry run only prepares.

A release's *facts* are its APIs, metadata versions, features and error codes. The *texts* are the ``about``
descriptions in its message definitions, which this project writes itself.
"""

from __future__ import annotations

import shutil
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from kafkaproto.kraft.binaries.distribution import KafkaDistribution, parse_version
from kafkaproto.schema.directories import BUNDLED_RELEASE, list_imported_versions
from scripts.import_release import changes, configs, definitions, facts
from scripts.import_release.definitions import Abouts, Definition
from scripts.import_release.errors import ImportReleaseError
from scripts.import_release.facts import ReleaseFacts
from scripts.import_release.jars import iter_definition_texts


@dataclass(frozen=True, slots=True)
class Import:
    """A release as its jars define it, and the directory ``schemas`` that it is compared with and written to."""

    schemas: Path
    release: str
    definitions: Mapping[str, Definition]
    """The definitions by ``module/file name``, with the project's own texts."""
    facts: ReleaseFacts
    base: str | None
    """The release that it is compared with, if ``schemas`` has any. See `choose_base`."""
    config_facts: Mapping[str, object] | None = None
    """The config facts, unless the release is older than the bundled one."""

    @classmethod
    def prepare(cls, release: str, schemas: Path) -> Import:
        """Download the release and read it.

        Raises ``ValueError`` for a malformed release, ``KafkaUnavailable``, ``ImportReleaseError`` or ``SchemaError``.
        """
        distribution = KafkaDistribution.fetch(release)
        bare_definitions = definitions.parse_texts(iter_definition_texts(distribution.jars, release))
        texts_by_message = collect_own_texts(schemas, release)
        described_definitions = {}
        for file, definition in sorted(bare_definitions.items()):
            texts = texts_by_message.get(str(definition["name"]), {})
            described_definitions[file] = definitions.replace_abouts(definition, texts)
        is_newest = parse_version(release) >= parse_version(BUNDLED_RELEASE)
        return cls(
            schemas,
            release,
            described_definitions,
            facts=facts.query(distribution),
            base=choose_base(schemas, release),
            config_facts=configs.query(distribution) if is_newest else None,
        )

    @property
    def directory(self) -> Path:
        """The directory of the release's definitions."""
        return self.schemas / f"kafka-{self.release}"

    @property
    def facts_file(self) -> Path:
        """The file of the release's facts."""
        return self.schemas / "releases" / f"kafka-{self.release}.json"

    def describe_changes(self) -> Iterator[str]:
        """Yield the differences from the base's definitions, and from the facts of this minor release and the base."""
        if self.base is not None:
            base_definitions = definitions.read_directory(self.schemas / f"kafka-{self.base}")
            lines = list(changes.compare_definitions(base_definitions, self.definitions))
            yield from _format_section("Definitions", self.base, lines)
        facts_files = self._list_facts_of_minor_release()
        if self.base is not None:
            facts_files.append(self.schemas / "releases" / f"kafka-{self.base}.json")
        for facts_file in dict.fromkeys(facts_files):
            stored_facts = facts.read(facts_file)
            if stored_facts is not None:
                lines = list(changes.compare_facts(stored_facts, self.facts))
                yield from _format_section("Facts", stored_facts["release"], lines)

    def write(self) -> None:
        """Write the release's facts in place of those of an earlier patch release.

        The newest release also replaces the definitions and config facts, and so becomes the bundled one.
        Raises ``ImportReleaseError`` if a later patch release is present, since plans recommend that one.
        """
        self._reject_earlier_patch()
        versions = list_imported_versions(self.schemas)
        if all(parse_version(version) <= parse_version(self.release) for version in versions):
            self._write_definitions()
        self._replace_facts()
        if self.config_facts is not None:
            self._locate_config_facts(self.release).write_text(facts.render(self.config_facts), encoding="utf-8")
            self._delete_earlier_releases()

    def _reject_earlier_patch(self) -> None:
        for facts_file in self._list_facts_of_minor_release():
            stored = facts_file.stem.removeprefix("kafka-")
            if parse_version(stored) > parse_version(self.release):
                raise ImportReleaseError(f"{self.release} is older than the imported {stored}; --dry-run compares them")

    def _replace_facts(self) -> None:
        self.facts_file.parent.mkdir(parents=True, exist_ok=True)
        self.facts_file.write_text(facts.render(self.facts), encoding="utf-8")
        for facts_file in self._list_facts_of_minor_release():
            if facts_file != self.facts_file:
                facts_file.unlink()

    def _delete_earlier_releases(self) -> None:
        """Delete the config facts and definitions of earlier releases. The mock still needs their other facts."""
        for release in list_imported_versions(self.schemas):
            if parse_version(release) < parse_version(self.release):
                self._locate_config_facts(release).unlink()
                shutil.rmtree(self.schemas / f"kafka-{release}")

    def _write_definitions(self) -> None:
        for obsolete_file in definitions.read_directory(self.directory).keys() - self.definitions.keys():
            (self.directory / obsolete_file).unlink()
        for file, definition in self.definitions.items():
            path = self.directory / file
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(definitions.render(definition), encoding="utf-8")

    def _list_facts_of_minor_release(self) -> list[Path]:
        major, minor, *_ = self.release.split(".")
        return sorted(self.facts_file.parent.glob(f"kafka-{major}.{minor}.*.json"))

    def _locate_config_facts(self, release: str) -> Path:
        return self.schemas / "releases" / f"configs-{release}.json"


def _format_section(title: str, base: str, lines: list[str]) -> Iterator[str]:
    summary = "as below" if lines else "no changes"
    yield f"{title}, against those of {base} in schemas: {summary}"
    for line in lines:
        yield f"  {line}"


def choose_base(schemas: Path, release: str) -> str | None:
    """Return the release to compare an import with: the same release if it is present, or else the newest one."""
    present_releases = list_imported_versions(schemas)
    if release in present_releases:
        return release
    return present_releases[-1] if present_releases else None


def collect_own_texts(schemas: Path, release: str) -> dict[str, Abouts]:
    """Return the ``about`` texts that this project wrote, by message name and field path.

    The texts come from the newest release in ``schemas``. Any texts that ``release`` already has take precedence.
    """
    present_releases = list_imported_versions(schemas)
    source_releases = [release]
    if present_releases and present_releases[-1] != release:
        source_releases = [present_releases[-1], release]

    texts_by_message: dict[str, Abouts] = {}
    for source in source_releases:
        for definition in definitions.read_directory(schemas / f"kafka-{source}").values():
            texts = texts_by_message.setdefault(str(definition["name"]), {})
            texts.update(definitions.collect_abouts(definition))
    return texts_by_message
