"""The HTML report: a row per request, and a column per fault.

The page needs no program and no other file. Each point is a link to what happened, which is only shown then.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from html import escape
from os import PathLike
from pathlib import Path
from typing import TYPE_CHECKING

from mockcontroller.failure_points.report import Outcome, describe_result, last_lines

if TYPE_CHECKING:
    from mockcontroller.embedded.json_views import RequestShape
    from mockcontroller.failure_points.report import Report, Result

_LOOK = Path(__file__).parents[1] / "control" / "page" / "page.css"
"""The style sheet of the live page."""

_OWN_LOOK = """
main:not([hidden]) { display: block; }
main > section { margin-top: 1rem; }
.case { display: none; }
.case:target { display: block; }
.point { font-weight: 600; text-decoration: none; }
.point:hover, .point:focus { text-decoration: underline; }
pre { margin: .3rem 0; overflow-x: auto; white-space: pre-wrap; }
"""


def write_page(report: Report, path: str | PathLike[str], title: str, commands: Mapping[str, str]) -> None:
    """Write it. ``commands`` has what repeats each case, by its name."""
    wrong = f'<span class="bad">{len(report.wrong)} wrong</span>' if report.wrong else "none wrong"
    cases = "".join(_case(number, result, commands[result.name]) for number, result in enumerate(report.results))
    text = f"""<!doctype html>
<html lang="en">
<head>
  <meta charset="utf-8">
  <meta name="viewport" content="width=device-width, initial-scale=1">
  <title>{escape(title)}</title>
  <style>{_LOOK.read_text("utf-8")}{_OWN_LOOK}</style>
</head>
<body>
<header><h1>Every fault at every request</h1></header>
<main>
  <p><code>{escape(title)}</code></p>
  <p>{len(report.results)} cases in {report.seconds:.1f} s, {wrong}. Each one leads to what happened.</p>
  {"".join(_tables(report))}
  {cases}
</main>
</body>
</html>
"""
    Path(path).write_text(text, "utf-8", "replace")


def _tables(report: Report) -> Iterator[str]:
    links = {result.name: _link(number, result) for number, result in enumerate(report.results)}
    singles = [result.case[0] for result in report.results if len(result.case) == 1]
    faults = list(dict.fromkeys(single.fault for single in singles))
    if singles:
        heads = "".join(f"<th>{escape(heading)}</th>" for heading in ("request", *faults))
        rows = ""
        for point in dict.fromkeys(single.point for single in singles):
            cells = (links.get(f"{fault}@{point}", "") for fault in faults)
            rows += f"<tr><td>{point}</td>{''.join(f'<td>{cell}</td>' for cell in cells)}</tr>"
        yield f'<section><table id="points"><tr>{heads}</tr>{rows}</table></section>'
    pairs = [result for result in report.results if len(result.case) > 1]
    if pairs:
        rows = "".join(f"<tr><td>{escape(pair.name)}</td><td>{links[pair.name]}</td></tr>" for pair in pairs)
        yield f'<section><table id="pairs"><tr><th>two faults</th><th></th></tr>{rows}</table></section>'


def _link(number: int, result: Result) -> str:
    look = "" if result.outcome is Outcome.NOT_MET else " good" if result.right else " bad"
    return f'<a class="point{look}" href="#case-{number}">{result.outcome.shown}</a>'


def _case(number: int, result: Result, command: str) -> str:
    requests = "".join(map(_request, result.requests)) or "<li>none</li>"
    output = f"<details><summary>Its output</summary><pre>{escape(result.output.strip())}</pre></details>"
    return f"""
  <section class="case" id="case-{number}">
    <h2>{escape(result.name)}</h2>
    <p>{escape(describe_result(result))}</p>
    <pre>{escape(chr(10).join((*result.difference, *last_lines(result.output))))}</pre>
    {output if result.output.strip() else ""}
    <p>To repeat it:</p>
    <pre>{escape(command)}</pre>
    <h2>What it asked</h2>
    <ol>{requests}</ol>
  </section>"""


def _request(request: RequestShape) -> str:
    body = escape(json.dumps(request["body"], indent=2))
    about = f"{request['api']} <span>version {request['version']}, node {request['node']}</span>"
    return f"<li><details><summary>{about}</summary><pre>{body}</pre></details></li>"
