"""Generates the tables at the end of ``docs/reference/performance.md`` from ``docs/bench.json``."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from typing import Any

from scripts.drift import ROOT
from scripts.pages import REFERENCE, render_table, replace_generated_part

PERFORMANCE_PAGE = REFERENCE / "performance.md"

_Row = dict[str, Any]
"""A measurement, with the keys that ``tests/bench/rows.py`` describes."""

_CODEC_CASES = {
    "a": "Request frame",
    "b": "ApiVersions response",
    "c": "Metadata response, 1,000 partitions",
    "c2": "Metadata response, some ISRs shrunk",
    "d": "BrokerRegistration request",
    "d2": "RegisterControllerRecord",
    "f": "Fetch response, 10 batches of 1,000 records",
    "e": "Batch of 1,000 records",
}
_CODEC_TABLES = (
    # The operation, the table's title, and the baselines. Java encodes only objects that exist already.
    ("decode", "Time to decode (µs)", ("kio", "kafka-python", "Java, warm")),
    ("build and encode", "Time to build and encode (µs)", ("kio", "kafka-python")),
    ("encode", "Time to encode (µs)", ("kio", "kafka-python", "Java, warm")),
)
_NETWORK_TABLES = (("confluent-kafka", "aiokafka"), ("Kafka's tool",))
"""The baselines of the client's calls, and of the equivalents of Kafka's tools."""
_JOB_TITLES = {"start": "Start until ready, wall time", "cluster": "One of 1,000 control port clusters, wall time"}


def render_performance_page() -> str:
    """Return the hand-written start of the page, followed by the current tables.

    The rows that only guard against regressions have no table, since no reader looks them up.
    """
    figures = json.loads((ROOT / "docs/bench.json").read_text("utf-8"))
    rows = figures["rows"]
    mock_rows = [*_select(rows, operation="start"), *_select(rows, operation="make")]
    mock_rows += _select(rows, operation="scale", against="kfake")
    mock_rows += _select(rows, operation="serve", against="kfake")
    mock_rows += _select(rows, case="every-fault")
    large_rows = [*_select(rows, against="20,000 partitions"), *_select(rows, against="loading")]
    (memory,) = _select(rows, operation="scale", case="memory")
    blocks = [
        "## Codec",
        *_render_codec_tables(rows, figures["peers"]),
        "![Decode and encode time of each library](../pictures/codec-speed.svg)",
        "## Mock",
        _render_comparisons(mock_rows),
        "## Mock with 200,000 partitions",
        _render_large_cluster(large_rows),
        f"The {memory['what']} is {_format_quantity(memory, 'own')}.",
        "## Inspection tools",
        _render_comparisons(_select(rows, operation="inspection")),
        *_render_network(_select(rows, operation="network")),
    ]
    return replace_generated_part(PERFORMANCE_PAGE, "\n\n".join(map(str.strip, blocks)) + "\n")


def _select(rows: Sequence[_Row], **values: str) -> list[_Row]:
    return [row for row in rows if values.items() <= row.items()]


def _render_codec_tables(rows: Sequence[_Row], versions: dict[str, str]) -> Iterator[str]:
    """Yield a table for each operation that was measured, with a line for each of its messages."""
    for operation, heading, baselines in _CODEC_TABLES:
        libraries = [f"{name} {versions.get(name, '')}".strip() for name in baselines]
        lines = []
        for case, title in _CODEC_CASES.items():
            if measured := _select(rows, operation=operation, case=case):
                times = {row["against"]: _format_number(row["yardstick"]) for row in measured}
                lines.append([title, _format_number(measured[0]["own"]), *(times.get(name, "") for name in baselines)])
        if lines:
            yield render_table([heading, "This codec", *libraries], lines)


def _render_comparisons(rows: Sequence[_Row]) -> str:
    lines = []
    for row in rows:
        lines.append([_name_job(row), _format_quantity(row, "own"), row["against"], _format_quantity(row, "yardstick")])
    return render_table(["Job", "Result", "Baseline", "Baseline's result"], lines)


def _render_large_cluster(rows: Sequence[_Row]) -> str:
    # The time to load the cluster has no row of its own, but is the baseline of several.
    loading = _select(rows, against="loading")[0]
    lines = [["Loading the cluster", _format_quantity(loading, "yardstick"), ""]]
    waits = [row for row in rows if row["what"].startswith("longest wait")]
    for row in rows:
        if row in waits:
            continue
        smaller = "" if row["against"] == "loading" else _format_quantity(row, "yardstick")
        lines.append([_name_job(row), _format_quantity(row, "own"), smaller])
    longest = max(waits, key=lambda row: row["own"])
    lines.append([f"Longest wait of another client, in {len(waits)} jobs", _format_quantity(longest, "own"), ""])
    return render_table(["Job", "Time", "Time with 20,000 partitions"], lines)


def _render_network(rows: Sequence[_Row]) -> Iterator[str]:
    """Yield the section on the part ``network`` if it was measured, with a column for each baseline."""
    if not rows:
        return
    yield "## Admin client and tools"
    yield (
        "These are wall times [over a network](../dev/benchmarks.md#over-a-network) with a round trip of 20 ms, "
        "unless noted. The number after a job is that of the cluster's topics or users."
    )
    for baselines in _NETWORK_TABLES:
        lines = []
        for case in dict.fromkeys(row["case"] for row in rows if row["against"] in baselines):
            measured = _select(rows, case=case)
            results = {row["against"]: _format_quantity(row, "yardstick") for row in measured}
            cells = [results.get(name, "") for name in baselines]
            lines.append([case, _format_quantity(measured[0], "own"), *cells])
        yield render_table(["Job", "Result", *baselines], lines)


def _name_job(row: _Row) -> str:
    if row["operation"] == "serve":
        return _describe_load(row["case"])
    title = _JOB_TITLES.get(row["case"], str(row["what"]))
    # The other titles begin with the name of a command, function or API.
    return title[0].upper() + title[1:] if title.startswith("a ") else title


def _describe_load(case: str) -> str:
    """Describe a case of the operation ``serve``, which has the connections and the requests in flight on each."""
    connections, _, in_flight = case.split()
    if connections == "1":
        return f"Small requests, {in_flight} at a time on one connection"
    return f"Small requests, {in_flight} at a time on each of {connections} connections"


def _format_quantity(row: _Row, key: str) -> str:
    return f"{_format_number(row[key])} {row['unit']}"


def _format_number(value: float) -> str:
    """Round to three significant digits, since further ones vary between runs."""
    rounded = float(f"{value:.3g}")
    return f"{rounded:,.10g}"
