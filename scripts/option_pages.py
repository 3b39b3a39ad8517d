"""Generates ``docs/reference/options.md`` and the parameter table of ``docs/guides/testing/faults.md``."""

from __future__ import annotations

from collections.abc import Iterable

from mockcontroller.options.faults import PARAMETERS
from mockcontroller.options.table import NUMBER, OPTIONS, Option, Scope
from scripts.drift import ROOT

OPTIONS_PAGE = ROOT / "docs/reference/options.md"
FAULTS_PAGE = ROOT / "docs/guides/testing/faults.md"

_OPTIONS_HEADER = """\
# Options of mock-controller

Written by `make generate` from `server/mockcontroller/options/table.py`; not edited by hand.

Each option is a flag (`--metadata-version`) and a Python keyword (`metadata_version`) of `running`, `running_cluster`
and the pytest fixtures. In Python, `listen` defaults to a free port on 127.0.0.1. The scopes are:

- **server**: listeners and limits; the same for each node.
- **node**: a node's identity. With `--nodes` it is set there, as in `3000=4.2/patched`.
- **cluster**: the same for all nodes. Those with a star can also be set per node in `--nodes`.
- **storage**: the log on disk. With `--nodes` only `--from` is possible; the limits require `--data-dir`.
- **process**: logging, exit and the control port; only on the command line.

| flag | keyword | default | scope | description |
| --- | --- | --- | --- | --- |
"""

_PARAMETERS_HEADER = """\
| parameter | default | description |
| --- | --- | --- |
"""


def render_options_page() -> str:
    """Return the page of all options."""
    return _OPTIONS_HEADER + "".join(map(_render_option_row, OPTIONS.values()))


def _render_option_row(option: Option) -> str:
    flag = f"{option.flag} {option.metavar}".rstrip()
    keyword = "–" if option.scope is Scope.PROCESS else f"`{option.name}`"
    default = option.default_text
    if option.type is NUMBER and option.default is not None:
        default = f"{option.default:,}"
    scope = option.scope.value
    if option.in_nodes:
        scope += "*"
    return _render_row([f"`{flag}`", keyword, default, scope, option.help])


def render_faults_page() -> str:
    """Return the faults page with its parameter table rebuilt."""
    introduction, _, old_table_and_rest = FAULTS_PAGE.read_text("utf-8").partition(_PARAMETERS_HEADER)
    _, _, rest = old_table_and_rest.partition("\n\n")
    rows = [
        _render_row([f"`{parameter.form}`", parameter.otherwise, parameter.help]) for parameter in PARAMETERS.values()
    ]
    return introduction + _PARAMETERS_HEADER + "".join(rows) + "\n" + rest


def _render_row(cells: Iterable[str]) -> str:
    escaped_cells = [cell.replace("|", "\\|") for cell in cells]
    return f"| {' | '.join(escaped_cells)} |\n"
