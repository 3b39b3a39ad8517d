"""``mock-controller serve``: one process that creates clusters on demand."""

from __future__ import annotations

import os
from collections.abc import Sequence

from kafkaproto.common.command_options import OptionError
from kafkaproto.tools.arguments import OneLineParser
from mockcontroller.command.arguments import add_options
from mockcontroller.command.process import PROGRAM, Process, exit_on_signal
from mockcontroller.listener.limits import raise_descriptor_limit
from mockcontroller.options.table import GROUPS, OPTIONS, Scope

COMMAND = "serve"

_DESCRIPTOR_LIMIT = 100_000
"""The file descriptor limit to request. An idle single-node cluster uses one."""

_DESCRIPTION = """\
Creates and controls clusters on HTTP requests. A cluster starts in milliseconds, so each test, in any
language, can have its own.

When it is ready, one line of JSON is printed on stdout:
  {"event": "ready", "control": "http://127.0.0.1:40123"}
GET /openapi.json describes all routes. mock-controller --control adds the same port to an ordinary mock.
"""

_EPILOG = """\
example:
  mock-controller serve --control 127.0.0.1:9990
  curl -H 'Content-Type: application/json' -d '{"register": ["9990=4.0"]}' http://127.0.0.1:9990/clusters
"""


def build_parser() -> OneLineParser:
    """Build the argument parser."""
    parser = OneLineParser(prog=f"{PROGRAM} {COMMAND}", description=_DESCRIPTION, epilog=_EPILOG, allow_abbrev=False)
    add_options(parser, [option for option in OPTIONS.values() if option.scope is Scope.PROCESS])
    add_options(parser.add_argument_group("real nodes, for every cluster"), GROUPS["real nodes"])
    parser.set_defaults(control="127.0.0.1:0")
    return parser


def main(argv: Sequence[str]) -> int:
    """Run the command and return its exit code.

    Raises ``SystemExit`` for ``--help`` and invalid options.
    """
    exit_on_signal()
    parser = build_parser()
    options = vars(parser.parse_args(argv))
    process = Process(parser, options)
    # The process has taken its own options, so only those for real nodes are left.
    if options:
        from mockcontroller.node.real_nodes.environment import build_environment

        try:
            os.environ.update(build_environment(**options))
        except OptionError as error:
            parser.error(str(error))
    raise_descriptor_limit(_DESCRIPTOR_LIMIT)
    return process.run(plan=None)
