"""The facts of Kafka's configs in each release, without the validators that take time to import."""

from __future__ import annotations

import json
from collections.abc import Mapping
from functools import cache
from typing import Any

from kafkaproto.protocol.releases import is_since
from kafkaproto.schema.config_facts import config_facts
from kafkaproto.schema.directories import data_directory

HISTORY_FILE = "releases/config-history.jsonl"
"""How the definitions of earlier releases differ. Functions with a ``release`` argument apply these differences."""


@cache
def load_facts(part: str, release: str | None) -> Mapping[str, Mapping[str, Any]]:
    """Return the facts of each config by name, as of ``release``. ``None`` selects the newest release."""
    facts_by_name = dict(config_facts(part))
    if release is None:
        return facts_by_name

    # The history is ordered newest first, so each line steps further back until the release is reached.
    for line in data_directory().joinpath(HISTORY_FILE).read_text("utf-8").splitlines():
        last_release, changed_part, name, differences = json.loads(line)
        if not is_since(last_release, release):
            break
        if changed_part != part:
            continue
        if differences is None:
            # The config does not exist yet in that release.
            facts_by_name.pop(name, None)
        else:
            # The history does not record importance, so a config that was later removed needs a placeholder.
            facts_by_name[name] = {"importance": "LOW", **facts_by_name.get(name, {}), **differences}
    return facts_by_name
