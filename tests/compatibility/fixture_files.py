"""The format of the files that ``kafkaproto fixtures`` exports: paths, keys and kinds of vectors, but not values."""

import json
import shlex
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from tests.compatibility.commands import Transcript

DEFINITIONS = Path(__file__).with_name("data") / "definitions"
"""A message with an unstable version, a tag of only that version and each value type, in any Kafka release."""
MESSAGES = "ApiVersions 94 TopicRecord RemotePartitionDeleteMetadataRecord"
"""One of each type of file that the first release of the format had, since a full export is slow."""
VECTOR_LISTS = ("valid", "invalid", "exchanges")
IDENTIFYING_KEYS = ("format", "formatVersion", "name", "type", "apiKey", "unstableVersion")


def iter_typed_keys(value: object, path: str = "") -> Iterator[str]:
    """Yield the path and type of each part of a JSON value, except for the generated content of a ``value``."""
    if isinstance(value, dict) and not path.endswith("/value"):
        for key, item in value.items():
            yield from iter_typed_keys(item, f"{path}/{key}")
    elif isinstance(value, list):
        for item in value:
            yield from iter_typed_keys(item, f"{path}[]")
    elif value is not None:
        yield f"{path}: {type(value).__name__}"


def describe_file(path: Path) -> dict[str, Any]:
    """Return what identifies a file, and the keys of each kind of vector. Sets are objects, so that they may grow."""
    content = json.loads(path.read_bytes())
    if "$schema" in content:
        return {"$schema": content["$schema"]}

    description = {key: content[key] for key in IDENTIFYING_KEYS if key in content}
    description["keys"] = {key: type(value).__name__ for key, value in content.items()}
    for list_name in VECTOR_LISTS:
        for vector in content.get(list_name, ()):
            category = vector.get("category", vector["name"])
            keys = description.setdefault(f"{list_name} {category}, confirmed by {vector['confirmedBy']}", {})
            keys |= dict.fromkeys(iter_typed_keys(vector), True)
    return description


def record_fixtures() -> dict[str, Any]:
    """Export fixtures, and return the exit codes by command line and the format by path."""
    transcript = Transcript(DEFINITIONS=shlex.quote(str(DEFINITIONS)))
    transcript.run(f"kafkaproto fixtures --out bundled {MESSAGES}")
    transcript.run("kafkaproto fixtures --out bundled ConsumerProtocolSubscription")
    transcript.run("kafkaproto fixtures --out custom --overlay $DEFINITIONS SampleRequest")
    transcript.run("kafkaproto fixtures --out unknown UnknownRequest")
    transcript.run("kafkaproto fixtures --unknown")
    files = {path.as_posix(): describe_file(path) for path in sorted(Path().rglob("*.json"))}

    sample = json.loads(Path("custom/requests/SampleRequest.json").read_bytes())
    values = [vector["value"] for vector in sample["valid"]]
    return {**transcript.results, **files, "value types": dict.fromkeys(iter_typed_keys(values), True)}
