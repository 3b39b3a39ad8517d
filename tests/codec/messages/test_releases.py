"""Tests the facts of each Kafka release: metadata versions, features, APIs and errors.

See D8, D12, D13, D15 in docs/dev/requirements.md.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from kafkaproto import SchemaError, SchemaSet
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER, RELEASES, load_facts, release_facts
from kafkaproto.schema.directories import BUNDLED_RELEASE, data_directory

LATEST_METADATA_VERSIONS = {
    "3.9": (21, "3.9-IV0"),
    "4.0": (25, "4.0-IV3"),
    "4.1": (27, "4.1-IV1"),
    "4.2": (29, "4.2-IV1"),
    "4.3": (30, "4.3-IV0"),
    "4.4": (33, "4.4-IV2"),
}
"""The level and name of each release's latest production metadata.version."""
MIN_METADATA_LEVELS = {"3.9": 1, "4.0": 7, "4.1": 7, "4.2": 7, "4.3": 7, "4.4": 7}


def is_removed(api) -> bool:
    """Return whether Kafka has removed the API, which the facts record as a negative maximum version."""
    return api.max < 0


def test_releases_are_ordered_and_end_with_the_bundled_one() -> None:
    assert tuple(LATEST_METADATA_VERSIONS) == RELEASES, "add the levels of the new release to this module"
    assert release_facts(RELEASES[-1]).full == BUNDLED_RELEASE


def test_facts_are_loaded_once() -> None:
    assert release_facts("4.4") is release_facts("4.4")


def test_release_is_found_by_its_full_version() -> None:
    assert release_facts("4.4.0").release == "4.4"
    assert release_facts("4.2.1") == release_facts("4.2.2")


@pytest.mark.parametrize("release", ["3.8", "4.4.99", "4", "", "99.0"])
def test_unknown_release_reports_the_known_ones(release: str) -> None:
    with pytest.raises(ValueError, match=r"there are 3\.9, 4\.0, 4\.1, 4\.2, 4\.3, 4\.4"):
        release_facts(release)


@pytest.mark.parametrize("release", LATEST_METADATA_VERSIONS)
def test_release_reports_its_latest_production_metadata_version(release: str) -> None:
    latest = release_facts(release).latest_production_metadata_version
    assert (latest.level, latest.version) == LATEST_METADATA_VERSIONS[release]


@pytest.mark.parametrize("text", ["15", "3.7-IV0", " 15 "])
def test_metadata_version_is_found_by_level_or_name(text: str) -> None:
    for release in RELEASES:
        version = release_facts(release).metadata_version(text)
        assert version.level == 15
        assert version.version == "3.7-IV0"
        assert version.release == "3.7"


def test_release_name_resolves_to_its_latest_production_level() -> None:
    facts = release_facts("4.4")
    assert {name: facts.metadata_version(name).level for name in ("3.7", "4.0", "4.3", "4.4")} == {
        "3.7": 19,
        "4.0": 25,
        "4.3": 30,
        "4.4": 33,
    }


@pytest.mark.parametrize(
    "text", ["", "6", "34", "99", "-1", "3.7-IV9", "4.9", "latest", "15.0", "015", "metadata.version"]
)
def test_unknown_metadata_version_reports_the_known_range(text: str) -> None:
    with pytest.raises(ValueError, match=r"Kafka 4\.0 knows no metadata\.version '.*'; it knows 7 \(3\.3-IV3\) to \d+"):
        release_facts("4.0").metadata_version(text)


@pytest.mark.parametrize("release", LATEST_METADATA_VERSIONS)
def test_feature_ranges_list_metadata_version_first(release: str) -> None:
    facts = release_facts(release)
    min_level = MIN_METADATA_LEVELS[release]
    max_level, _ = LATEST_METADATA_VERSIONS[release]
    other_features = [feature.name for feature in facts.features.values() if feature.max > 0]

    ranges = facts.feature_ranges()

    assert list(ranges) == ["metadata.version", *other_features]
    assert ranges["metadata.version"] == (min_level, max_level)


def test_each_release_registers_the_features_of_real_kafka() -> None:
    features_of_4_0 = {
        "metadata.version",
        "kraft.version",
        "transaction.version",
        "group.version",
        "eligible.leader.replicas.version",
    }
    assert set(release_facts("4.0").feature_ranges()) == features_of_4_0
    # 4.1 has a streams.version of 0 only, and a real one does not register it.
    assert set(release_facts("4.1").feature_ranges()) == features_of_4_0 | {"share.version"}
    assert set(release_facts("4.2").feature_ranges()) == features_of_4_0 | {"share.version", "streams.version"}
    assert release_facts("4.4").feature_ranges()["kraft.version"] == (0, 1)


def test_no_release_has_the_decommission_marker_as_a_feature() -> None:
    for release in RELEASES:
        assert DECOMMISSION_MARKER not in release_facts(release).feature_ranges()


@pytest.mark.parametrize("release", ["3.9", "4.0", "4.1", "4.2", "4.3"])
def test_releases_before_4_4_lack_unregister_controller_and_its_error(release: str) -> None:
    assert ApiKey.UNREGISTER_CONTROLLER not in release_facts(release).apis
    assert ErrorCode.CONTROLLER_ID_NOT_REGISTERED not in release_facts(release).errors


def test_release_4_4_has_unregister_controller_and_its_error() -> None:
    api = release_facts("4.4").apis[ApiKey.UNREGISTER_CONTROLLER]
    assert api.name == "UnregisterController"
    assert api.min == 0
    assert api.max == 0
    assert api.forwardable is True
    assert set(api.listeners) >= {"broker", "controller"}
    assert release_facts("4.4").errors[ErrorCode.CONTROLLER_ID_NOT_REGISTERED].name == "CONTROLLER_ID_NOT_REGISTERED"


def test_enumerations_are_those_of_the_newest_release() -> None:
    facts = release_facts(BUNDLED_RELEASE)
    assert {key.value for key in ApiKey} == set(facts.apis)
    assert {code.value: (code.name, code.retriable) for code in ErrorCode} == {
        code: (error.name, error.retriable) for code, error in facts.errors.items()
    }
    assert ErrorCode.NOT_CONTROLLER.retriable
    assert not ErrorCode.CONTROLLER_ID_NOT_REGISTERED.retriable
    assert ApiKey(94) is ApiKey.UNREGISTER_CONTROLLER


def test_apis_and_definitions_agree_on_names() -> None:
    """The facts and the definitions of 4.4.0 were extracted independently."""
    bundled = SchemaSet.bundled()
    for api in release_facts("4.4").apis.values():
        assert bundled.request(api.key) is bundled.message(f"{api.name}Request")


def test_apis_and_definitions_agree_on_versions() -> None:
    supported_apis = [api for api in release_facts(BUNDLED_RELEASE).apis.values() if not is_removed(api)]
    for api in supported_apis:
        versions = SchemaSet.bundled().request(api.key).schema().valid_versions
        assert versions.lowest == api.min
        assert versions.highest == api.max_unstable
        assert api.max <= api.max_unstable


def test_definitions_of_removed_apis_have_no_versions() -> None:
    removed_apis = [api for api in release_facts("4.4").apis.values() if is_removed(api)]
    for api in removed_apis:
        assert not SchemaSet.bundled().request(api.key).schema().valid_versions


def write_changed_facts(directory: Path, change: Callable[[dict[str, Any]], object]) -> Path:
    value = json.loads((data_directory() / "releases" / "kafka-4.4.0.json").read_text(encoding="utf-8"))
    change(value)
    path = directory / "kafka-4.4.0.json"
    path.write_text(json.dumps(value), encoding="utf-8")
    return path


def test_release_that_declares_the_decommission_marker_fails_to_load(tmp_path: Path) -> None:
    marker = {"name": DECOMMISSION_MARKER, "min": 1, "max": 1, "levels": []}
    with pytest.raises(SchemaError, match=f"{DECOMMISSION_MARKER} marks retired controllers") as caught:
        load_facts(write_changed_facts(tmp_path, lambda facts: facts["features"].append(marker)))
    assert caught.value.file == "kafka-4.4.0.json"
    assert caught.value.field == "features"


@pytest.mark.parametrize(
    "change",
    [
        pytest.param(lambda facts: facts.pop("apis"), id="no APIs"),
        pytest.param(lambda facts: facts["apis"][0].pop("key"), id="API without a key"),
        pytest.param(lambda facts: facts.update(apis=5), id="APIs are not a list"),
        pytest.param(lambda facts: facts.update(release=4), id="release is not a string"),
        pytest.param(lambda facts: facts["features"].append(None), id="null feature"),
        pytest.param(lambda facts: facts["metadata_versions"].append({}), id="empty metadata version"),
    ],
)
def test_facts_with_an_invalid_structure_are_rejected(
    tmp_path: Path, change: Callable[[dict[str, Any]], object]
) -> None:
    with pytest.raises(SchemaError, match="not in the form of release facts"):
        load_facts(write_changed_facts(tmp_path, change))


def test_missing_facts_file_is_rejected(tmp_path: Path) -> None:
    with pytest.raises(SchemaError, match="can't be read"):
        load_facts(tmp_path / "missing.json")


@pytest.mark.parametrize("content", ["", "{", "[]"])
def test_facts_file_without_a_json_object_is_rejected(tmp_path: Path, content: str) -> None:
    (tmp_path / "bad.json").write_text(content)
    with pytest.raises(SchemaError):
        load_facts(tmp_path / "bad.json")
