"""``kafkaproto wireshark``: write a Wireshark dissector for the message definitions."""

from __future__ import annotations

import argparse
import sys

from kafkaproto.sets import SchemaSet
from kafkaproto.tools.inspect.usage import UsageError
from kafkaproto.tools.runner import SUCCESS

_EXAMPLES = """\
  kafkaproto wireshark > ~/.local/lib/wireshark/plugins/kafkaproto.lua     for Wireshark and tshark from now on
  tshark -X lua_script:kafkaproto.lua -r capture.pcap                      for this run
  tshark … -d tcp.port==19092,kafkaproto                                   on other ports than 9092 and 9093
  tshark … -Y 'kafkaproto.unregister_controller_request.controller_id == 9990'"""


def add_wireshark(parser: argparse.ArgumentParser) -> None:
    """Set up the ``wireshark`` command, which has no arguments of its own."""
    parser.epilog = _EXAMPLES
    parser.set_defaults(command=_print_dissector)


def _print_dissector(_: argparse.Namespace, schemas: SchemaSet) -> int:
    from kafkaproto.wireshark.tables import dissector

    if sys.stdout.isatty():
        raise UsageError("this is a program in Lua for Wireshark, so write it into a file: … > kafkaproto.lua")
    sys.stdout.write(dissector(schemas))
    return SUCCESS
