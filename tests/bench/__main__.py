"""``python -m tests.bench [--json FILE] [--only PART]``: runs the benchmarks, each against a baseline ("yardstick").

Absolute times mean little on a shared machine, so compare the ratios of two runs. ``codec`` is measured against other
codecs if they are installed, ``server`` and ``start`` against a bare trio listener, and imports against a bare
interpreter. Rows are omitted if they need a missing program: Go, a C compiler, a JDK, Maven or tshark.

To update the manual, run ``make bench FIGURES=docs/bench.json``, ``make generate`` and ``make pictures``.
"""

from __future__ import annotations

import argparse
import json
import platform
import sys
from collections.abc import Iterator
from pathlib import Path

from tests.bench import (
    admin_client,
    backlog,
    batches,
    clusters,
    codec,
    codec_interfaces,
    compilation,
    explain_usage,
    gates,
    help_times,
    inspection,
    mock_growth,
    mock_requests,
    network,
    peers,
    planner,
    proxy,
    real_brokers,
    real_nodes,
    record_batches,
    record_interfaces,
    request_log,
    rollout,
    rollout_bytes,
    scale,
    serving,
    starting,
    targets,
)
from tests.bench.rows import Row

_INTERFACE_PARTS = (codec_interfaces, record_interfaces, mock_requests, mock_growth, help_times)
_PARTS = (
    "codec",
    record_batches.PART,
    *(part.PART for part in _INTERFACE_PARTS),
    admin_client.PART,
    network.PART,
    "start",
    "server",
    "clusters",
    "scale",
    inspection.PART,
    explain_usage.PART,
    planner.PART,
    gates.PART,
    real_brokers.PART,
    real_nodes.PART,
    request_log.PART,
    rollout.PART,
    rollout_bytes.PART,
    batches.PART,
    backlog.PART,
)


def main() -> int:
    """Print the table as rows come in, then the targets; with ``--json`` write both as well."""
    parser = argparse.ArgumentParser(prog="make bench", description=__doc__)
    parser.add_argument("--json", metavar="FILE", type=Path, help="write the rows there too")
    parser.add_argument("--rounds", type=int, default=25, metavar="N", help="measurements of each row; the best counts")
    parser.add_argument("--only", choices=_PARTS, action="append", help="measure this part alone (may be repeated)")
    options = parser.parse_args()
    rows: list[Row] = []
    print(f"{'what':<72} {'this':>12} {'yardstick':>12} {'ratio':>8}")
    for row in _measure_parts(options.rounds, options.only or _PARTS):
        rows.append(row)
        figures = f"{row.own:>12,.2f} {row.yardstick:>12,.2f} {row.ratio:>7.3f}×"
        comparison = f" against {row.against}" if row.against else ""
        print(f"{row.what:<72} {figures}  {row.unit}{comparison}", flush=True)
    more_targets = (
        *record_batches.TARGETS,
        *(target for part in _INTERFACE_PARTS for target in part.TARGETS),
        *admin_client.TARGETS,
        *network.TARGETS,
        *inspection.TARGETS,
        *explain_usage.TARGETS,
        *planner.TARGETS,
        *gates.TARGETS,
        *real_brokers.TARGETS,
        *real_nodes.TARGETS,
        *proxy.TARGETS,
        *request_log.TARGETS,
        *rollout.TARGETS,
        *rollout_bytes.TARGETS,
        *batches.TARGETS,
        *backlog.TARGETS,
    )
    verdicts = targets.report(rows, options.only or _PARTS, more_targets)
    print("", *verdicts, sep="\n")
    if options.json:
        document = {
            "python": platform.python_version(),
            "peers": peers.import_installed(),
            "rows": [row.as_json() for row in rows],
            "targets": verdicts,
        }
        options.json.write_text(json.dumps(document, indent=2, ensure_ascii=False) + "\n", encoding="utf-8")
    return 0


def _measure_parts(rounds: int, parts: list[str] | tuple[str, ...]) -> Iterator[Row]:
    if "codec" in parts:
        yield from codec.measure_rows(rounds)
    if record_batches.PART in parts:
        yield from record_batches.measure_rows(rounds)
    for part in _INTERFACE_PARTS:
        if part.PART in parts:
            yield from part.measure_rows(rounds)
    if admin_client.PART in parts:
        yield from admin_client.measure_rows()
    if network.PART in parts:
        yield from network.measure_rows()
    if "start" in parts:
        yield from starting.measure_rows()
        yield from compilation.measure_rows()
    if "server" in parts:
        yield from serving.measure_rows()
    if "clusters" in parts:
        yield from clusters.measure_rows()
    if "scale" in parts:
        yield from scale.measure_rows()
    if inspection.PART in parts:
        yield from inspection.measure_rows()
    if explain_usage.PART in parts:
        yield from explain_usage.measure_rows()
    if planner.PART in parts:
        yield from planner.measure_rows()
    if gates.PART in parts:
        yield from gates.measure_rows(rounds)
    if real_brokers.PART in parts:
        yield from real_brokers.measure_rows()
        yield from proxy.measure_rows()
    if real_nodes.PART in parts:
        yield from real_nodes.measure_rows()
    if request_log.PART in parts:
        yield from request_log.measure_rows()
    if rollout.PART in parts:
        yield from rollout.measure_rows()
    if rollout_bytes.PART in parts:
        yield from rollout_bytes.measure_rows()
    if batches.PART in parts:
        yield from batches.measure_rows()
    if backlog.PART in parts:
        yield from backlog.measure_rows()


if __name__ == "__main__":
    sys.exit(main())
