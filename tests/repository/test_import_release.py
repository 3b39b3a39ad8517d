"""The release importer reads definitions, writes them in canonical form, and reports what has changed.

It replaces Kafka's descriptions (the ``about`` keys) with this project's. See K2 in docs/dev/requirements.md.
"""

from __future__ import annotations

import zipfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from kafkaproto.protocol.releases import RELEASES, get_measured_version
from kafkaproto.schema.directories import list_imported_versions
from kafkaproto.schema.text import load_object
from scripts.import_release import changes, definitions, facts, release
from scripts.import_release.__main__ import main
from scripts.import_release.errors import ImportReleaseError
from scripts.import_release.facts import Api, ReleaseFacts
from scripts.import_release.jars import iter_definition_texts
from tests.support.paths import ROOT

SCHEMAS = ROOT / "schemas"
MIN_BUNDLED_FILES = 291
"""A lower bound on the definitions and overlays in that directory, to detect a search that misses some."""
NO_VERSION = -1
"""The highest stable version of an API that has none."""

SOURCE = """
// A comment with a "quote".
{
  "apiKey": 55, "type": "response", "name": "Sample", // a trailing comment
  "validVersions": "0-1", "flexibleVersions": "0+",
  "about": "prose",
  "fields": [
    { "name": "Note", "type": "string", "versions": "0+", "default": "// kept", "about": "prose" },
    { "name": "Topics", "type": "[]Topic", "versions": "0+", "about": "prose",
      "fields": [ { "name": "Id", "type": "uuid", "versions": "1+", "ignorable": true, "tag": "0" } ] },
    { "name": "State", "type": "State", "versions": "0+" }
  ],
  "commonStructs": [
    { "name": "State", "versions": "0+", "fields": [
      { "name": "Offset", "type": "int64", "versions": "0+", "default": -1, "about": "prose" } ] }
  ]
}
"""

RENDERED = """\
{
  "apiKey": 55,
  "type": "response",
  "name": "Sample",
  "validVersions": "0-1",
  "flexibleVersions": "0+",
  "about": "Ours.",
  "fields": [
    {"name": "Note", "type": "string", "versions": "0+", "default": "// kept"},
    {"name": "Topics", "type": "[]Topic", "versions": "0+", "about": "Our topics.", "fields": [
        {"name": "Id", "type": "uuid", "versions": "1+", "ignorable": true, "tag": "0"}
      ]},
    {"name": "State", "type": "State", "versions": "0+"}
  ],
  "commonStructs": [
    {"name": "State", "versions": "0+", "fields": [
        {"name": "Offset", "type": "int64", "versions": "0+", "default": -1, "about": "Our offset."}
      ]}
  ]
}
"""

ABOUT_TEXTS = {
    "": "Ours.",
    "Topics": "Our topics.",
    "State.Offset": "Our offset.",
}
"""This project's descriptions by field path. The empty path stands for the message itself."""


def parse_sample() -> definitions.Definition:
    return definitions.parse_texts([("message", "Sample.json", SOURCE)])["message/Sample.json"]


def test_import_drops_the_prose_of_a_definition() -> None:
    assert definitions.collect_abouts(parse_sample()) == {}
    assert '"prose"' not in definitions.render(parse_sample())


def test_descriptions_are_rendered_at_their_fields() -> None:
    described = definitions.replace_abouts(parse_sample(), ABOUT_TEXTS)
    assert definitions.render(described) == RENDERED


def test_description_of_a_removed_field_is_dropped() -> None:
    described = definitions.replace_abouts(parse_sample(), ABOUT_TEXTS | {"Topics.Removed": "Outdated."})
    assert definitions.collect_abouts(described) == ABOUT_TEXTS
    assert definitions.render(described) == RENDERED


def test_stripping_the_descriptions_restores_the_definition() -> None:
    described = definitions.replace_abouts(parse_sample(), ABOUT_TEXTS)
    assert definitions.strip_abouts(described) == parse_sample()


def test_a_definition_without_fields_is_one_line() -> None:
    removed: definitions.Definition = {"apiKey": 4, "type": "request", "name": "Gone", "validVersions": "none"}
    expected = '{"apiKey": 4, "type": "request", "name": "Gone", "validVersions": "none"}\n'
    assert definitions.render(removed) == expected


def iter_bundled_files() -> Iterator[Path]:
    yield from sorted(SCHEMAS.glob("kafka-*/*/*.json"))
    yield from sorted(SCHEMAS.glob("overlays/*/*.json"))


def test_every_bundled_definition_is_in_canonical_form() -> None:
    files = list(iter_bundled_files())
    assert len(files) >= MIN_BUNDLED_FILES
    for file in files:
        text = file.read_text(encoding="utf-8")
        definition = load_object(text, file.name)
        assert definitions.render(definition) == text, file
        # The descriptions are where an import would put them, so that importing again moves none.
        reimported = definitions.replace_abouts(definition, definitions.collect_abouts(definition))
        assert definitions.render(reimported) == text, file


def test_every_bundled_facts_file_is_in_canonical_form() -> None:
    files = sorted(SCHEMAS.glob("releases/kafka-*.json"))
    assert [file.stem for file in files] == [f"kafka-{get_measured_version(release)}" for release in sorted(RELEASES)]
    for file in files:
        release_facts = facts.read(file)
        assert release_facts is not None
        assert facts.render(release_facts) == file.read_text(encoding="utf-8")


def test_release_without_definitions_is_rejected() -> None:
    with pytest.raises(ImportReleaseError, match="no message definitions"):
        definitions.parse_texts([])


def test_fields_that_are_not_a_list_are_rejected() -> None:
    with pytest.raises(ImportReleaseError, match="Sample: fields is not a list of objects"):
        definitions.parse_texts([("message", "Sample.json", '{"name": "Sample", "fields": {"name": "A"}}')])


def test_definitions_are_found_by_jar_name_and_directory(tmp_path: Path) -> None:
    members_by_jar = {
        "kafka-clients-4.4.0.jar": ["common/message/A.json", "common/other/B.json", "common/message/A.class"],
        "kafka-metadata-4.4.0.jar": ["common/metadata/C.json"],
        "kafka-storage-4.4.0.jar": ["message/D.json"],
        "kafka-raft-4.3.1.jar": ["common/message/E.json"],
        "other-4.4.0.jar": ["common/message/F.json"],
    }
    for jar, members in members_by_jar.items():
        with zipfile.ZipFile(tmp_path / jar, "w") as archive:
            for member in members:
                archive.writestr(member, member)
    assert list(iter_definition_texts(tmp_path.iterdir(), "4.4.0")) == [
        ("message", "A.json", "common/message/A.json"),
        ("metadata", "C.json", "common/metadata/C.json"),
        ("storage", "D.json", "message/D.json"),
    ]


def test_comparison_lists_changed_definitions_and_fields() -> None:
    before = {
        "message/Sample.json": parse_sample(),
        "message/Old.json": parse_sample(),
        "message/Same.json": parse_sample(),
    }
    newer = load_object(
        SOURCE.replace('"0-1"', '"0-2"')
        .replace('"versions": "1+", "ignorable": true, "tag": "0"', '"versions": "1+"')
        .replace('"name": "Note"', '"name": "Memo"'),
        "Sample.json",
    )
    after = {"message/Sample.json": newer, "message/New.json": parse_sample()}
    after["message/Same.json"] = definitions.replace_abouts(parse_sample(), ABOUT_TEXTS)
    assert list(changes.compare_definitions(before, after)) == [
        "+ message/New (versions 0-1)",
        "- message/Old",
        "~ message/Sample",
        '    validVersions "0-1" → "0-2"',
        "    - Note",
        "    Topics.Id: ignorable true → absent",
        '    Topics.Id: tag "0" → absent',
        "    + Memo: string, versions 0+",
    ]


def test_fields_in_another_order_are_a_change() -> None:
    fields = definitions.get_nested(parse_sample(), "fields")
    reordered = parse_sample() | {"fields": fields[::-1]}
    lines = list(changes.compare_definitions({"m/Sample.json": parse_sample()}, {"m/Sample.json": reordered}))
    assert lines == ["~ m/Sample", "    order of fields"]


def build_api(key: int, max_version: int, *, max_unstable: int | None = None) -> Api:
    return {
        "key": key,
        "name": f"Api{key}",
        "min": 0,
        "max": max_version,
        "max_unstable": max_version if max_unstable is None else max_unstable,
        "listeners": ["broker"],
        "forwardable": False,
        "cluster_action": False,
    }


def build_facts(*apis: Api, version: str = "4.4.0") -> ReleaseFacts:
    return {"release": version, "apis": list(apis), "metadata_versions": [], "features": [], "errors": []}


def test_comparison_lists_changed_apis() -> None:
    before = build_facts(
        build_api(key=1, max_version=2), build_api(key=2, max_version=0), build_api(key=3, max_version=NO_VERSION)
    )
    after = build_facts(
        build_api(key=1, max_version=3),
        build_api(key=3, max_version=NO_VERSION, max_unstable=0),
        build_api(key=4, max_version=0),
    )
    assert list(changes.compare_facts(before, before)) == []
    assert list(changes.compare_facts(before, after)) == [
        "~ api 1 Api1: versions 0-2 → 0-3",
        "- api 2 Api2",
        "~ api 3 Api3: versions none → none (unstable up to 0)",
        "+ api 4 Api4: versions 0-0, listeners broker, forwardable False, cluster_action False",
    ]


def test_comparison_lists_added_and_removed_columns():
    before = build_facts() | {"errors": [{"code": 1, "old": "a"}]}
    after = build_facts() | {"errors": [{"code": 1, "new": "b"}]}
    assert list(changes.compare_facts(before, after)) == ["~ error 1: old a → absent; new absent → b"]


def write_release(schemas: Path, version: str, text: str) -> None:
    file = schemas / f"kafka-{version}" / "message" / "Sample.json"
    file.parent.mkdir(parents=True)
    file.write_text(
        definitions.render(definitions.replace_abouts(parse_sample(), {"": text, "State": text})), encoding="utf-8"
    )
    (schemas / "releases").mkdir(exist_ok=True)
    (schemas / f"releases/configs-{version}.json").write_text("{}", encoding="utf-8")


@pytest.fixture
def two_releases(tmp_path: Path) -> Path:
    """A schemas directory with two releases whose alphabetical order is not their numerical order."""
    write_release(tmp_path, version="4.9.0", text="of 4.9")
    write_release(tmp_path, version="4.10.0", text="of 4.10")
    return tmp_path


def test_first_import_has_no_base(tmp_path: Path) -> None:
    assert release.choose_base(tmp_path, "4.4.0") is None


def test_releases_are_listed_in_numerical_order(two_releases: Path) -> None:
    assert list_imported_versions(two_releases) == ["4.9.0", "4.10.0"]


def test_repeated_import_builds_on_the_same_release(two_releases: Path) -> None:
    assert release.choose_base(two_releases, "4.9.0") == "4.9.0"
    assert release.collect_own_texts(two_releases, "4.9.0")["Sample"] == {"": "of 4.9", "State": "of 4.9"}


def test_import_of_a_new_release_builds_on_the_newest(two_releases: Path) -> None:
    assert release.choose_base(two_releases, "4.11.0") == "4.10.0"
    assert release.collect_own_texts(two_releases, "4.11.0")["Sample"] == {"": "of 4.10", "State": "of 4.10"}


@pytest.mark.parametrize("leftover", ["kafka-4.11.0", "kafka-4.10.0.bak"])
def test_leftover_directory_is_not_a_release(two_releases: Path, leftover: str) -> None:
    (two_releases / leftover / "message").mkdir(parents=True)

    assert list_imported_versions(two_releases) == ["4.9.0", "4.10.0"]
    assert release.collect_own_texts(two_releases, "4.11.0")["Sample"] == {"": "of 4.10", "State": "of 4.10"}


def test_patch_of_an_older_release_replaces_only_the_facts_of_earlier_patches(two_releases: Path) -> None:
    def build_import(version: str) -> release.Import:
        patch_facts = build_facts(build_api(key=1, max_version=0), version=version)
        return release.Import(two_releases, version, {"raft/Other.json": parse_sample()}, patch_facts, base="4.10.0")

    build_import("4.8.0").write()
    patch = build_import("4.8.1")
    assert "Facts, against those of 4.8.0 in schemas: no changes" in patch.describe_changes()

    patch.write()
    with pytest.raises(ImportReleaseError, match=r"older than the imported 4\.8\.1"):
        build_import("4.8.0").write()
    assert list(two_releases.rglob("*4.8*")) == [patch.facts_file]


@pytest.fixture
def imported(tmp_path: Path) -> release.Import:
    """An import, not yet written, that replaces the definition Sample with Other."""
    write_release(tmp_path, version="4.9.0", text="ours")
    return release.Import(
        tmp_path,
        release="4.9.0",
        definitions={"raft/Other.json": parse_sample()},
        facts=build_facts(build_api(key=1, max_version=0), version="4.9.0"),
        base="4.9.0",
    )


def test_import_reports_its_changes_before_it_is_written(imported: release.Import) -> None:
    assert list(imported.describe_changes()) == [
        "Definitions, against those of 4.9.0 in schemas: as below",
        "  - message/Sample",
        "  + raft/Other (versions 0-1)",
    ]


def test_writing_replaces_the_definitions_and_stores_the_facts(imported: release.Import) -> None:
    imported.write()
    assert list(definitions.read_directory(imported.directory)) == ["raft/Other.json"]
    assert facts.read(imported.facts_file) == build_facts(build_api(key=1, max_version=0), version="4.9.0")


def test_written_import_reports_no_changes(imported: release.Import) -> None:
    imported.write()
    assert list(imported.describe_changes()) == [
        "Definitions, against those of 4.9.0 in schemas: no changes",
        "Facts, against those of 4.9.0 in schemas: no changes",
    ]


@pytest.mark.parametrize("text", ["4.4", "4.4.0/../..", ""])
def test_invalid_version_is_a_usage_error(text: str, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit) as exit_:
        main([text])
    assert exit_.value.code == 2
    assert "not a Kafka version" in capsys.readouterr().err


def test_release_candidate_is_not_written(capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit) as exit_:
        main(["4.4.0-rc0"])
    assert exit_.value.code == 2
    assert "use --dry-run" in capsys.readouterr().err
