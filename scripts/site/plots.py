"""``python -m scripts.site.plots``: draws the codec's speed from ``docs/bench.json`` into ``docs/pictures``.

``make pictures`` runs it. ``make bench FIGURES=docs/bench.json`` measures the figures again.
"""

from __future__ import annotations

import json
import textwrap
from collections.abc import Mapping, Sequence
from pathlib import Path

import matplotlib as mpl
from matplotlib import pyplot

DOCS = Path(__file__).resolve().parents[2] / "docs"

OPERATIONS = ("decode", "build and encode", "encode")
OWN_LIBRARY = "kafkaproto"
_REFERENCE_CODEC = "own reference path"
"""This project's own reference codec. Its rows are omitted, since the plot compares libraries."""

_LABEL_WIDTH = 26
"""The number of characters at which a message's label is wrapped."""
_GROUP_HEIGHT = 0.8
"""The share of a message's row that its bars fill together."""


def main() -> None:
    """Draw a bar for each library and message, in a panel for each operation."""
    all_rows = json.loads((DOCS / "bench.json").read_text("utf-8"))["rows"]
    rows = [row for row in all_rows if row["against"] != _REFERENCE_CODEC]
    # Text stays text, so the picture is small and searchable. The salt makes its ids reproducible.
    mpl.rcParams.update({"svg.fonttype": "none", "svg.hashsalt": OWN_LIBRARY, "font.family": "sans-serif"})
    figure, panels = pyplot.subplots(1, len(OPERATIONS), sharey=True, figsize=(13, 7), layout="constrained")
    times = {name: _collect_times(name, [row for row in rows if row["operation"] == name]) for name in OPERATIONS}
    # Decoding has every library and message, so its order gives each the same colour and place in all panels.
    libraries = list(times["decode"])
    labels = list(times["decode"][OWN_LIBRARY])
    for panel, operation in zip(panels, OPERATIONS, strict=True):
        _draw_panel(panel, operation, [(name, times[operation].get(name, {})) for name in libraries], labels)
    panels[0].invert_yaxis()
    figure.legend(*panels[0].get_legend_handles_labels(), loc="outside lower center", ncols=5)
    figure.savefig(DOCS / "pictures/codec-speed.svg", metadata={"Date": None})


def _draw_panel(
    panel: pyplot.Axes, operation: str, bars: Sequence[tuple[str, Mapping[str, float]]], labels: Sequence[str]
) -> None:
    """Draw one operation. ``bars`` has each library with its times, by the ``labels`` of the messages."""
    bar_height = _GROUP_HEIGHT / len(bars)
    for library_index, (library, times) in enumerate(bars):
        positions = [labels.index(label) + library_index * bar_height for label in times]
        panel.barh(positions, list(times.values()), bar_height, label=library, color=f"C{library_index}")

    panel.set(title=f"{operation}: µs of processor time", xscale="log")
    group_center = (_GROUP_HEIGHT - bar_height) / 2
    panel.set_yticks([index + group_center for index in range(len(labels))], labels)


def _collect_times(operation: str, rows: Sequence[Mapping[str, object]]) -> dict[str, dict[str, float]]:
    """Return the time in µs by library and by the message's label.

    Each row compares this codec's time (``own``) with the time (``yardstick``) of another library (``against``).
    ``what`` is the row's title: the operation, the benchmark's ``case`` and a description of the message.
    """
    times_by_library: dict[str, dict[str, float]] = {OWN_LIBRARY: {}}
    for row in rows:
        message = str(row["what"]).removeprefix(f"{operation} {row['case']} ")
        label = textwrap.fill(message, _LABEL_WIDTH)
        times_by_library[OWN_LIBRARY][label] = float(str(row["own"]))
        library_times = times_by_library.setdefault(str(row["against"]), {})
        library_times[label] = float(str(row["yardstick"]))
    return times_by_library


if __name__ == "__main__":
    main()
