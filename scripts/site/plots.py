"""``python -m scripts.site.plots``: draws the codec's speed from ``docs/bench.json`` into ``docs/pictures``.

``make pictures`` runs it. ``make bench FIGURES=docs/bench.json`` measures anew.
"""

from __future__ import annotations

import json
import textwrap
from collections.abc import Mapping, Sequence
from pathlib import Path

import matplotlib as mpl
from matplotlib import pyplot

DOCS = Path(__file__).resolve().parents[2] / "docs"

OPERATIONS = ("decode", "encode")
OWN = "kafkaproto"
_LEFT_OUT = "own reference path"


def main() -> None:
    """Draw a bar for each library and message, in a panel for each operation."""
    rows = json.loads((DOCS / "bench.json").read_text("utf-8"))["rows"]
    # Text stays text, so the picture is small and searchable. Its ids are reproducible.
    mpl.rcParams.update({"svg.fonttype": "none", "svg.hashsalt": OWN, "font.family": "sans-serif"})
    figure, panels = pyplot.subplots(1, len(OPERATIONS), sharey=True, figsize=(11, 6), layout="constrained")
    for panel, operation in zip(panels, OPERATIONS, strict=True):
        _draw(panel, operation, [row for row in rows if row["operation"] == operation and row["against"] != _LEFT_OUT])
    panels[0].invert_yaxis()
    figure.legend(*panels[0].get_legend_handles_labels(), loc="outside lower center", ncols=5)
    figure.savefig(DOCS / "pictures/codec-speed.svg", metadata={"Date": None})


def _draw(panel: pyplot.Axes, operation: str, rows: Sequence[Mapping[str, object]]) -> None:
    times: dict[str, dict[str, float]] = {OWN: {}}
    for row in rows:
        case = textwrap.fill(str(row["what"]).removeprefix(f"{operation} {row['case']} "), 26)
        times[OWN][case] = float(str(row["own"]))
        times.setdefault(str(row["against"]), {})[case] = float(str(row["yardstick"]))
    cases = list(times[OWN])
    height = 0.8 / len(times)
    for number, (library, found) in enumerate(times.items()):
        places = [cases.index(case) + number * height for case in found]
        panel.barh(places, list(found.values()), height, label=library)
    panel.set(title=f"{operation}: µs of processor time", xscale="log")
    panel.set_yticks([position + 0.4 - height / 2 for position in range(len(cases))], cases)


if __name__ == "__main__":
    main()
