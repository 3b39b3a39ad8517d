"""Writes ``schemas/releases/config-history.jsonl``: ``python -m scripts.import_release.config_history``.

Each line is ``[release, part, name, facts]``, newest release first. ``facts`` are those that differ from the next
release, or null if the config does not exist yet.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path
from typing import Any

from kafkaproto.config.builtin import HISTORY_FILE
from kafkaproto.protocol.releases import RELEASES, release_facts
from kafkaproto.schema.directories import data_directory
from mockcontroller.real_kafka.tools import KafkaTools

_RULE = re.compile(r"(\(case insensitive\) )?\[.{0,120}|non-\w+ \w+|")
"""The validator texts that state a rule. The others are prose, object addresses, or lists of every Kafka version."""


def _measure(release: str) -> Any:
    done = KafkaTools(release_facts(release).full).run(str(Path(__file__).with_name("ConfigFacts.java")))
    if done.returncode:
        raise SystemExit(done.stderr)
    parts = json.loads(done.stdout)
    for fact in (fact for facts in parts.values() for fact in facts.values()):
        if not _RULE.fullmatch(fact["valid"] or ""):
            fact["valid"] = None
    for fact in (*parts["group"].values(), parts["client_metrics"]["match"]):
        # Their rules are checked outside the definitions, or printed in a varying order.
        del fact["valid"]
    return parts


def _changes() -> Iterator[list[object]]:
    for (_, newer), (release, older) in pairwise((release, _measure(release)) for release in reversed(RELEASES)):
        for part in sorted(older):
            for name in sorted({*older[part], *newer[part]}):
                old, new = older[part].get(name), newer[part].get(name, {})
                if old != new:
                    yield [release, part, name, old and dict(item for item in old.items() if item not in new.items())]


if __name__ == "__main__":
    lines = [json.dumps(change, separators=(",", ":")) + "\n" for change in _changes()]
    data_directory().joinpath(HISTORY_FILE).write_text("".join(lines), "utf-8")
