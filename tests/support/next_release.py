"""The changes of Kafka's trunk, as edits of the newest release's definitions and facts.

Trunk has a request header with the tagged field ClientInstanceId, and nearly each request has a further version for it
(KIP-1313). Trunk also has further metadata versions, error codes, a feature and a metadata record. Their numbers follow
those of the newest release, and the names of the errors and of the record are made up.
"""

from __future__ import annotations

import copy
import json
from collections.abc import Mapping
from itertools import groupby
from pathlib import Path

from kafkaproto import SchemaSet
from kafkaproto.schema.versions import Versions
from scripts.import_release.definitions import Definition, read_directory
from tests.support.paths import ROOT
from tests.support.releases import NEWEST, NEWEST_LEVEL, NEXT_RELEASE

NEXT = f"{NEXT_RELEASE}.0"
NEXT_LEVEL = NEWEST_LEVEL.level + 1
"""The new metadata.version for production. The level after it is unstable."""
NEXT_FEATURE = "mirror.version"
STABLE_APIS = ("CreateTopics", "DescribeCluster", "UnregisterController")
"""The APIs whose new version is stable, so that a node serves it."""

_NEW_ERROR_COUNT = 9


def read_next_definitions() -> dict[str, Definition]:
    """Return the definitions of the next release by ``module/file name``."""
    definitions = read_directory(ROOT / "schemas" / f"kafka-{NEWEST}")
    header_version = _extend_header(definitions["message/RequestHeader.json"])
    by_name = {definition["name"]: definition for definition in definitions.values()}
    for name, request in by_name.items():
        if request["type"] == "request" and _gains_version(request):
            _add_version(request, by_name[name.removesuffix("Request") + "Response"], header_version)

    key = 1 + max(definition["apiKey"] for definition in definitions.values() if definition["type"] == "metadata")
    definitions[f"metadata/Rehearsed{key}Record.json"] = {
        "apiKey": key,
        "type": "metadata",
        "name": f"Rehearsed{key}Record",
        "validVersions": "0",
        "flexibleVersions": "0+",
        "fields": [{"name": "Name", "type": "string", "versions": "0+"}],
    }
    return definitions


def write_next_definitions(directory: Path) -> Path:
    """Write the definitions of the next release into a directory, as ``--schemas`` takes it, and return that."""
    for file, definition in read_next_definitions().items():
        (directory / file).parent.mkdir(parents=True, exist_ok=True)
        (directory / file).write_text(json.dumps(definition), "utf-8")
    return directory


def build_next_facts(facts: Mapping) -> dict:
    """Return the facts of the next release, given the contents of the newest release's file."""
    facts = copy.deepcopy(dict(facts))
    requests = {entry["apiKey"]: entry for entry in read_next_definitions().values() if entry["type"] == "request"}
    for api in facts["apis"]:
        request = requests[api["key"]]
        if _get_versions(request):
            api["max_unstable"] = _get_versions(request).highest
            api["max"] = api["max_unstable"] - request.get("latestVersionUnstable", False)

    levels = [level for level in facts["metadata_versions"] if level["production"]]
    for index, is_production in enumerate((True, False)):
        names = {"version": f"{NEXT_RELEASE}-IV{index}", "release": NEXT_RELEASE}
        levels.append(levels[-1] | names | {"level": NEXT_LEVEL + index, "production": is_production})
    facts["metadata_versions"] = levels

    first_code = facts["errors"][-1]["code"] + 1
    for code in range(first_code, first_code + _NEW_ERROR_COUNT):
        names = {"name": f"REHEARSED_ERROR_{code}", "exception": f"Rehearsed{code}Exception"}
        facts["errors"].append({"code": code, **names, "retriable": False, "invalid_metadata": False})

    feature_levels = [
        {"level": 0, "bootstrap_metadata_version": levels[0]["level"], "depends": {}},
        {"level": 1, "bootstrap_metadata_version": NEXT_LEVEL, "depends": {}},
    ]
    facts["features"].append({"name": NEXT_FEATURE, "min": 0, "max": 1, "levels": feature_levels})
    return facts


def _get_versions(definition: Definition) -> Versions:
    return Versions.parse(definition["validVersions"])


def _raise_highest_version(definition: Definition) -> int:
    versions = _get_versions(definition)
    definition["validVersions"] = f"{versions.lowest}-{versions.highest + 1}"
    return versions.highest + 1


def _extend_header(header: Definition) -> int:
    version = _raise_highest_version(header)
    field = {"name": "ClientInstanceId", "type": "uuid", "versions": f"{version}+", "taggedVersions": f"{version}+"}
    header["fields"] = [*(other for other in header["fields"] if other["name"] != field["name"]), field | {"tag": 0}]
    return version


def _gains_version(request: Definition) -> bool:
    """Return whether the request can have a header with tags, and has no unstable version yet."""
    versions = _get_versions(request)
    is_flexible = bool(versions) and versions.highest in Versions.parse(request["flexibleVersions"])
    return is_flexible and not request.get("latestVersionUnstable")


def _add_version(request: Definition, response: Definition, header_version: int) -> None:
    def find_header_version(version: int) -> int:
        return SchemaSet.bundled().request_header_version(request["apiKey"], version)

    declared = {}
    for old_header_version, group in groupby(_get_versions(request), key=find_header_version):
        versions = list(group)
        declared[str(Versions(versions[0], versions[-1]))] = str(old_header_version)
    version = _raise_highest_version(request)
    _raise_highest_version(response)
    request["headerVersions"] = declared | {f"{version}+": str(header_version)}
    request["latestVersionUnstable"] = request["name"].removesuffix("Request") not in STABLE_APIS
