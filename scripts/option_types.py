"""Generates the Python types and docstrings of the mock's options and fault parameters from their tables."""

from __future__ import annotations

import textwrap
from collections.abc import Iterable

from mockcontroller.options.faults import PARAMETERS
from mockcontroller.options.table import OF_ONE_NODE, OPTIONS, Option, Scope
from scripts.drift import ROOT, format_with_ruff

OPTION_TYPES = ROOT / "server/mockcontroller/options/typed.py"
FAULT_TYPES = ROOT / "server/mockcontroller/faults/typed.py"
START_MODULE = ROOT / "server/mockcontroller/embedded/start.py"

_LINE_WIDTH = 120

_OPTION_TYPES_HEADER = '''"""The types of the options, written by ``make generate`` from ``table.py``."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from os import PathLike
from typing import TypedDict

'''

_FAULT_TYPES_HEADER = '''"""The types of the fault parameters, written by ``make generate``."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, TypedDict

from mockcontroller.exchange.received import ReceivedRequest


class FaultOptions(TypedDict, total=False):
    """The keyword parameters of a fault, which ``docs/reference/faults.md`` describes."""

'''

_OPTION_LIST_HEADING = (
    "    The options, which ``mock-controller --help`` describes (``make generate`` writes this list):\n\n"
)


def _select_options(scope: Scope) -> list[Option]:
    return [option for option in OPTIONS.values() if option.scope is scope]


_SERVER_OPTIONS = _select_options(Scope.SERVER)
_NODE_OPTIONS = _select_options(Scope.NODE)
_STORAGE_OPTIONS = _select_options(Scope.STORAGE)
_SHARED_OPTIONS = [option for option in _select_options(Scope.CLUSTER) if option.name in OF_ONE_NODE]
_MULTI_NODE_OPTIONS = [OPTIONS["nodes"], OPTIONS["from_"]]

_OPTIONS_BY_FUNCTION = {
    "running": [*_SERVER_OPTIONS, *_SHARED_OPTIONS, *_NODE_OPTIONS, *_STORAGE_OPTIONS],
    "running_cluster": [*_SERVER_OPTIONS, *_SHARED_OPTIONS, *_MULTI_NODE_OPTIONS],
}


def render_option_types() -> str:
    """Return the module with the TypedDicts of the options."""
    classes = [
        _render_class(
            "ServerOptions", _SERVER_OPTIONS, bases="TypedDict", summary="The listeners and limits of a mock"
        ),
        _render_class("SharedOptions", _SHARED_OPTIONS, bases="TypedDict", summary="The options that all nodes share"),
        _render_class("NodeOptions", _NODE_OPTIONS, bases="SharedOptions", summary="The options of one node"),
        _render_class(
            "MockOptions",
            _STORAGE_OPTIONS,
            bases="ServerOptions, NodeOptions",
            summary="The options of `mockcontroller.running`",
        ),
        _render_class(
            "ClusterOptions",
            _MULTI_NODE_OPTIONS,
            bases="ServerOptions, SharedOptions",
            summary="The options of `mockcontroller.running_cluster`",
        ),
        _render_class(
            "AnyOptions",
            [OPTIONS["nodes"]],
            bases="MockOptions",
            summary="The options of a mock with one or several nodes",
        ),
    ]
    return format_with_ruff(_OPTION_TYPES_HEADER + "\n\n".join(classes), OPTION_TYPES)


def _render_class(name: str, options: Iterable[Option], *, bases: str, summary: str) -> str:
    lines = [
        f"class {name}({bases}, total=False):",
        f'    """{summary}, which ``mock-controller --help`` describes."""',
        "",
    ]
    lines += [f"    {option.name}: {option.type.annotation}" for option in options]
    return "\n".join(lines) + "\n"


def render_fault_types() -> str:
    """Return the module with the TypedDict of the fault parameters. It omits the API, a positional argument."""
    lines = [f"    {name}: {parameter.annotation}\n" for name, parameter in PARAMETERS.items() if name != "api"]
    return format_with_ruff(_FAULT_TYPES_HEADER + "".join(lines), FAULT_TYPES)


def render_start_module() -> str:
    """Return the module of the functions that start mocks, with their options in their docstrings for editors."""
    source = START_MODULE.read_text("utf-8")
    for function, accepted_options in _OPTIONS_BY_FUNCTION.items():
        function_start = source.index(f"\ndef {function}(")
        list_start = source.index(_OPTION_LIST_HEADING, function_start) + len(_OPTION_LIST_HEADING)
        list_end = source.index('    """', list_start)
        items = [_render_list_item(option) for option in OPTIONS.values() if option in accepted_options]
        source = source[:list_start] + "".join(items) + source[list_end:]
    return source


def _render_list_item(option: Option) -> str:
    """Render an option with its summary, which is its help text up to the first semicolon."""
    summary, _, _ = option.help.partition("; ")
    label = f"* ``{option.name}`` {option.metavar}".rstrip()
    return textwrap.fill(f"{label}: {summary}", _LINE_WIDTH, initial_indent="    ", subsequent_indent="      ") + "\n"
