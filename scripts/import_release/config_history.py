"""Measures the configs of every release: ``python -m scripts.import_release.config_history``.

It writes two files in ``schemas/releases``, whose lines are ``[release, part, name, value]``:

* ``config-history.jsonl``, newest release first. The value has the facts that differ from the next release, or is null
  if the config does not exist yet.
* ``config-limits.jsonl``, oldest release first. The value has the limits that the sweep found, from that release on.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping
from itertools import pairwise

from kafkaproto.config.limits import LIMITS_FILE
from kafkaproto.config.release_history import HISTORY_FILE
from kafkaproto.kraft.binaries.distribution import KafkaDistribution
from kafkaproto.protocol.releases import REGISTERING_RELEASES, get_measured_version
from kafkaproto.schema.directories import data_directory
from scripts.import_release.config_sweep import ConfigFacts, ReleaseConfigs, sweep
from scripts.import_release.configs import query_definitions


def _measure(release: str) -> ReleaseConfigs:
    """Read a release's config definitions from its classes."""
    parts = query_definitions(KafkaDistribution.fetch(get_measured_version(release)))
    # The rules of these configs are checked outside the definitions, or printed in a varying order.
    for facts in (*parts["group"].values(), parts["client_metrics"]["match"]):
        del facts["valid"]
    return parts


def _list_changed_facts(releases: Mapping[str, ReleaseConfigs]) -> Iterator[list[object]]:
    newest_first = reversed(list(releases))
    for newer_release, release in pairwise(newest_first):
        for part in sorted(releases[release]):
            configs = releases[release][part]
            newer_configs = releases[newer_release][part]
            for name in sorted(configs.keys() | newer_configs.keys()):
                facts = configs.get(name)
                newer_facts = newer_configs.get(name, {})
                if facts != newer_facts:
                    yield [release, part, name, _subtract_facts(facts, newer_facts)]


def _subtract_facts(facts: ConfigFacts | None, newer_facts: ConfigFacts) -> ConfigFacts | None:
    """Return the facts that differ from the next release's, or ``None`` for a config that does not exist yet."""
    if facts is None:
        return None
    return {key: value for key, value in facts.items() if (key, value) not in newer_facts.items()}


def _list_changed_limits(releases: Mapping[str, ReleaseConfigs]) -> Iterator[list[object]]:
    latest_limits: dict[tuple[str, str], object] = {}
    for release in releases:
        for (part, name), limits in sweep(release, releases).items():
            if limits != latest_limits.get((part, name), {}):
                latest_limits[part, name] = limits
                yield [release, part, name, limits]


def _write_lines(file: str, changes: Iterable[object]) -> None:
    lines = [json.dumps(change, separators=(",", ":")) + "\n" for change in changes]
    (data_directory() / file).write_text("".join(lines), "utf-8")


def main() -> None:
    """Measure every release, and write both files."""
    releases = {release: _measure(release) for release in REGISTERING_RELEASES}
    _write_lines(LIMITS_FILE, _list_changed_limits(releases))
    _write_lines(HISTORY_FILE, _list_changed_facts(releases))


if __name__ == "__main__":
    main()
