"""Measures the configs of every release: ``python -m scripts.import_release.config_history``.

It writes two files in ``schemas/releases``, whose lines are ``[release, part, name, value]``:

* ``config-history.jsonl``, newest release first. The value has the facts that differ from the next release, or is null
  if the config does not exist yet.
* ``config-limits.jsonl``, oldest release first. The value has the limits that the sweep found, from that release on.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from itertools import pairwise
from pathlib import Path
from typing import Any

from kafkaproto.config.builtin import HISTORY_FILE
from kafkaproto.config.limits import LIMITS_FILE
from kafkaproto.protocol.releases import REGISTERING_RELEASES, get_measured_version
from kafkaproto.schema.directories import data_directory
from mockcontroller.real_kafka.tools import KafkaTools
from scripts.import_release.config_sweep import sweep

_RULE = re.compile(r"(\(case insensitive\) )?\[.{0,120}|non-\w+ \w+|")
"""The validator texts that state a rule. The others are prose, object addresses, or lists of every Kafka version."""


def _measure(release: str) -> Any:
    done = KafkaTools(get_measured_version(release)).run(str(Path(__file__).with_name("ConfigFacts.java")))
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


def _list_changed_facts(facts: Mapping[str, Any]) -> Iterator[list[object]]:
    for (_, newer), (release, older) in pairwise(reversed(list(facts.items()))):
        for part in sorted(older):
            for name in sorted({*older[part], *newer[part]}):
                old, new = older[part].get(name), newer[part].get(name, {})
                if old != new:
                    yield [release, part, name, old and dict(item for item in old.items() if item not in new.items())]


def _list_changed_limits(facts: Mapping[str, Any]) -> Iterator[list[object]]:
    latest: dict[tuple[str, str], object] = {}
    for release in facts:
        for key, limits in sweep(release, facts).items():
            if limits != latest.get(key, {}):
                latest[key] = limits
                yield [release, *key, limits]


def _write(file: str, changes: Iterable[object]) -> None:
    lines = [json.dumps(change, separators=(",", ":")) + "\n" for change in changes]
    data_directory().joinpath(file).write_text("".join(lines), "utf-8")


if __name__ == "__main__":
    measured = {release: _measure(release) for release in REGISTERING_RELEASES}
    _write(LIMITS_FILE, _list_changed_limits(measured))
    _write(HISTORY_FILE, _list_changed_facts(measured))
