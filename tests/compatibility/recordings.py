"""Recorded results of releases, and the rules for comparing a current result with them."""

import json
import re
from pathlib import Path

RECORDINGS = Path(__file__).with_name("recorded")
RANDOM_RECORD_FIELDS = ("incarnationId", "topicId", "port")


def load_recordings(kind):
    """Load the recordings of one kind, by release."""
    paths = sorted(RECORDINGS.glob(f"*/{kind}.json"))
    assert paths, f"no release has recorded {kind}"
    return {path.parent.name: json.loads(path.read_text()) for path in paths}


def mask_text(text):
    """Replace the ports and timestamps, which differ between runs."""
    text = re.sub(r"127\.0\.0\.1:\d+", "127.0.0.1:<port>", text)
    return re.sub(r"\b\d{13}\b", "<timestamp>", text)


def mask(value, unstable_keys=()):
    """Return a copy of a JSON value in which the values of ``unstable_keys`` are reduced to their types."""
    if isinstance(value, str):
        return mask_text(value)
    if isinstance(value, list):
        return [mask(item, unstable_keys) for item in value]
    if not isinstance(value, dict):
        return value
    masked = {}
    for key, item in value.items():
        if key in unstable_keys and item is not None:
            masked[key] = f"<{type(item).__name__}>"
        else:
            masked[key] = mask(item, unstable_keys)
    return masked


def find_differences(released, current, path=""):
    """Yield each change that a program could notice. An object may gain keys."""
    if isinstance(released, dict) and isinstance(current, dict):
        for key, value in released.items():
            if key in current:
                yield from find_differences(value, current[key], f"{path}/{key}")
            else:
                yield f"{path}/{key} is missing"
    elif isinstance(released, list) and isinstance(current, list) and len(released) == len(current):
        for index, value in enumerate(released):
            yield from find_differences(value, current[index], f"{path}/{index}")
    # Python considers 1 and True equal, but JSON does not.
    elif released != current or type(released) is not type(current):
        yield f"{path}: {released!r} became {current!r}"
