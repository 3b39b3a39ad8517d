"""``python -m scripts.site.demo_picture``: runs the demo, and draws the run that stops for the start page.

``make pictures`` runs it.
"""

from __future__ import annotations

import io
import re
import subprocess
import sys
from pathlib import Path

from rich.console import Console
from rich.terminal_theme import MONOKAI
from rich.text import Text

from kafkaupgrade.text.document import WIDTH

PICTURE = Path(__file__).resolve().parents[2] / "docs/pictures/stopped-roll.svg"

_EXCERPTS = (
    r"^\$ kafka-upgrade apply .*$",
    r"(?s)^[\d:]+ \[node 2\] .*?\n\nFailed: .*?\n\nRestarts\n.*?(?=\n\n)",
    r"^# Node 3 started .*(\n# .*)*",
)
"""The command, its output from the first restart to the state of the nodes, and the comment on the stop."""
_STYLES = {
    r"(?m)^\$ .*": "bold",
    r"\d\d:\d\d:\d\d": "dim",
    r"(?m)^# .*": "cyan",
    r"Done\.": "green",
    r"Failed: .*": "bold red",
}
"""The demo's own styles, and some emphasis that only the picture has."""
_TITLE = "kafka-upgrade demo: simulated nodes, so it skips the confirmation and the watch"
_WEB_FONT = re.compile(r"@font-face \{.*?\}\s*", re.DOTALL)


def select_excerpt(output: str) -> str:
    """Return the part of the demo's output that the picture shows. An ellipsis marks each omission."""
    parts: list[str] = []
    for pattern in _EXCERPTS:
        match = re.search(pattern, output, re.MULTILINE)
        if match is None:
            raise ValueError(f"the demo's output has no match for {pattern}")
        parts.append(match[0])
    return "\n…\n".join(parts)


def draw(excerpt: str) -> str:
    """Return the SVG of a terminal that shows the text."""
    text = Text(excerpt)
    for pattern, style in _STYLES.items():
        text.highlight_regex(pattern, style)
    console = Console(file=io.StringIO(), record=True, width=WIDTH)
    console.print(text)
    svg = console.export_svg(title=_TITLE, theme=MONOKAI, unique_id="demo")
    # A reader's browser should not have to contact a font service.
    return _WEB_FONT.sub("", svg)


def main() -> None:
    """Write the picture."""
    demo = [sys.executable, "-m", "mockcontroller.demo"]
    output = subprocess.run(demo, stdout=subprocess.PIPE, text=True, check=True).stdout
    PICTURE.write_text(draw(select_excerpt(output)), "utf-8")


if __name__ == "__main__":
    main()
