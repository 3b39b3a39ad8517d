"""``python -m scripts.generate_mock [--check]``: what is derived from the mock's tables.

The option table generates ``server/mockcontroller/options/typed.py``, the docstrings of ``running`` and
``running_cluster``, and ``docs/options.md``. The handlers generate ``docs/requests.md``, and the fault table part of
``docs/faults.md``. ``--check`` exits with 1 if a file is outdated.
"""

from __future__ import annotations

import subprocess
import sys
import textwrap
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import RELEASES, release_facts
from mockcontroller.broker_role.forwarding import FORWARDED, forward_to_leader
from mockcontroller.handlers import data_plane
from mockcontroller.handlers.registry import Handler, handler_of
from mockcontroller.options.faults import PARAMETERS
from mockcontroller.options.listener_config import ListenerKind
from mockcontroller.options.table import NUMBER, OF_ONE_NODE, OPTIONS, Option, Scope
from scripts.cli_page import CLI_PAGE, render_cli_page
from scripts.drift import write_or_check

ROOT = Path(__file__).resolve().parent.parent
TYPED = ROOT / "server/mockcontroller/options/typed.py"
TYPED_FAULTS = ROOT / "server/mockcontroller/faults/typed.py"
OPTIONS_PAGE = ROOT / "docs/options.md"
REQUESTS_PAGE = ROOT / "docs/requests.md"
FAULTS_PAGE = ROOT / "docs/faults.md"

_TYPED_HEAD = '''"""The types of the options, written by ``make generate`` from ``table.py``."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from os import PathLike
from typing import TypedDict

'''

_TYPED_FAULTS_HEAD = '''"""The types of the fault parameters, written by ``make generate``."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, TypedDict

from mockcontroller.exchange.received import ReceivedRequest


'''

_OPTIONS_HEAD = """\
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


_WORDS_BEGIN = """\
| parameter | default | description |
| --- | --- | --- |
"""

_REQUESTS_HEAD = """\
# Requests that mock-controller serves

Written by `make generate` from the handlers in `server/mockcontroller/handlers`; not edited by hand.

The versions are those of Kafka 4.4. The mock of an older release takes those which that release takes. The last column
says what a real node does and the mock doesn't.

## As a controller

| request | api key | versions | left out |
| --- | --- | --- | --- |
"""

_AT_BROKERS_HEAD = """
## As a broker

These are for the clients of `--broker-listen` ([brokers.md](brokers.md)).

| request | api key | versions | who answers | left out |
| --- | --- | --- | --- | --- |
"""

_WITHOUT_MESSAGES_HEAD = """
The mock has no messages, groups and transactions. What is about these is answered as by a broker that leads no
partition and coordinates no group, so that clients look for another one:

"""


def typed() -> str:
    """The module of typed dicts, formatted as the project's code is."""
    text = _TYPED_HEAD + "\n\n".join(
        [
            _class("ServerOptions", "TypedDict", "Where a mock listens, and what it puts up with.", _OF_A_SERVER),
            _class("SharedOptions", "TypedDict", "What the nodes of a cluster have in common.", _SHARED),
            _class("NodeOptions", "SharedOptions", "What makes one node.", _in(Scope.NODE)),
            _class("MockOptions", "ServerOptions, NodeOptions", "What `mockcontroller.running` takes.", _STORAGE),
            _class(
                "ClusterOptions",
                "ServerOptions, SharedOptions",
                "What `mockcontroller.running_cluster` takes.",
                _OF_SEVERAL,
            ),
            _class("AnyOptions", "MockOptions", "What a mock of one node or of several may take.", [OPTIONS["nodes"]]),
        ]
    )
    return _formatted(text, TYPED)


def typed_faults() -> str:
    """The module with the TypedDict of fault options. The API is a positional argument."""
    words = [parameter for parameter in PARAMETERS.values() if parameter.name != "api"]
    lines = [f"    {word.name}: {word.annotation}" for word in words]
    head = ["class FaultOptions(TypedDict, total=False):", '    """``docs/faults.md`` says what each does."""', ""]
    return _formatted(_TYPED_FAULTS_HEAD + "\n".join([*head, *lines, ""]), TYPED_FAULTS)


def _formatted(text: str, path: Path) -> str:
    command = [sys.executable, "-m", "ruff", "format", "--quiet", "--stdin-filename", str(path), "-"]
    return subprocess.run(command, input=text, capture_output=True, text=True, check=True, cwd=ROOT).stdout


def _in(*scopes: Scope) -> list[Option]:
    return [option for option in OPTIONS.values() if option.scope in scopes]


_OF_A_SERVER, _STORAGE = _in(Scope.SERVER), _in(Scope.STORAGE)
_SHARED = [option for option in _in(Scope.CLUSTER) if option.name in OF_ONE_NODE]
_OF_SEVERAL = [OPTIONS["nodes"], OPTIONS["from_"]]
_TAKEN = {
    "running": [*_OF_A_SERVER, *_SHARED, *_in(Scope.NODE), *_STORAGE],
    "running_cluster": [*_OF_A_SERVER, *_SHARED, *_OF_SEVERAL],
}

RUNNING = ROOT / "server/mockcontroller/embedded/start.py"
_LIST_BEGINS = "    Options, of which ``docs/options.md`` says more (this list is written by ``make generate``):\n\n"


def running() -> str:
    """The module of the functions that start mocks.  Their docstrings list the options, so that editors show them."""
    text = RUNNING.read_text("utf-8")
    for function, taken in _TAKEN.items():
        start = text.index(_LIST_BEGINS, text.index(f"\ndef {function}(")) + len(_LIST_BEGINS)
        end = text.index('    """', start)
        text = text[:start] + "".join(_item(option) for option in OPTIONS.values() if option in taken) + text[end:]
    return text


def _item(option: Option) -> str:
    """The option's value and summary. The summary is its help text up to the first semicolon."""
    says = f": {option.help.partition('; ')[0]}"
    line = f"* ``{option.name}`` {option.metavar}".rstrip() + says
    return textwrap.fill(line, 120, initial_indent="    ", subsequent_indent="      ") + "\n"


def _class(name: str, base: str, says: str, options: Iterable[Option]) -> str:
    lines = [f"class {name}({base}, total=False):", f'    """{says}  ``docs/options.md`` says what each does."""', ""]
    return "\n".join([*lines, *(f"    {option.name}: {option.type.annotation}" for option in options), ""])


def requests_page() -> str:
    """The page of all requests that have a handler."""
    at_brokers = dict(_served("broker"))
    rejected = {
        key: handler for key, handler in at_brokers.items() if handler.function.__module__ == data_plane.__name__
    }
    return "".join(
        [
            _REQUESTS_HEAD,
            *(f"| {_api(key)} | {handler.left_out} |\n" for key, handler in _served("controller")),
            _AT_BROKERS_HEAD,
            *(
                f"| {_api(key)} | {_who_responses(key, handler)} | {handler.left_out} |\n"
                for key, handler in at_brokers.items()
                if key not in rejected
            ),
            _WITHOUT_MESSAGES_HEAD,
            textwrap.fill(", ".join(f"{_APIS[key].name} ({key})" for key in rejected) + ".", 130),
            "\n",
        ]
    )


_APIS = release_facts(RELEASES[-1]).apis


def _served(listener: ListenerKind) -> Iterator[tuple[ApiKey, Handler[Any]]]:
    return ((key, handler) for key in sorted(ApiKey) if (handler := handler_of(key, listener)) is not None)


def _api(key: ApiKey) -> str:
    api = _APIS[key]
    return f"{api.name} | {key} | {api.min if api.min == api.max else f'{api.min} to {api.max}'}"


def _who_responses(key: ApiKey, handler: Handler[Any]) -> str:
    if handler.function is forward_to_leader:
        return "the active controller"
    return "the active controller, after the broker's own checks" if key in FORWARDED else "the broker"


def faults_page() -> str:
    """The faults page with its option table."""
    page = FAULTS_PAGE.read_text("utf-8")
    start = page.index(_WORDS_BEGIN) + len(_WORDS_BEGIN)
    rows = (_cells(f"`{parameter.form}`", parameter.otherwise, parameter.help) for parameter in PARAMETERS.values())
    return page[:start] + "".join(f"{row}\n" for row in rows) + page[page.index("\n\n", start - 1) + 1 :]


def options_page() -> str:
    """The page of all options."""
    return _OPTIONS_HEAD + "".join(f"{row}\n" for row in map(_row, OPTIONS.values()))


def _row(option: Option) -> str:
    value = f" {option.metavar}" if option.metavar else ""
    in_a_program = "–" if option.scope is Scope.PROCESS else f"`{option.name}`"
    default = f"{option.default:,}" if option.type is NUMBER and option.default is not None else option.default_text
    about = option.scope.value + ("*" if option.in_nodes else "")
    return _cells(f"`{option.flag}{value}`", in_a_program, default, about, option.help)


def _cells(*texts: str) -> str:
    return "| " + " | ".join(text.replace("|", "\\|") for text in texts) + " |"


def main() -> int:
    """Run the command; returns the exit code."""
    return write_or_check(
        "scripts.generate_mock",
        {
            TYPED: typed(),
            TYPED_FAULTS: typed_faults(),
            RUNNING: running(),
            OPTIONS_PAGE: options_page(),
            CLI_PAGE: render_cli_page(),
            REQUESTS_PAGE: requests_page(),
            FAULTS_PAGE: faults_page(),
        },
    )


if __name__ == "__main__":
    sys.exit(main())
