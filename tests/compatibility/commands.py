"""Runs command lines in this process, and collects what a script would see of them."""

import json
import shlex
from pkgutil import resolve_name
from string import Template

from tests.compatibility.recordings import mask, mask_text
from tests.compatibility.surface import read_scripts
from tests.support.commands import in_process
from tests.support.paths import ROOT

CLUSTER_ID = "zbYBjy6jQsecZuWVTQWD4g"
FRAME = "00000012005e00000000000700026d65000000270600"
"""An UnregisterController request for node 9990."""

SCRIPTS = read_scripts(ROOT)


def split_command(line, variables):
    """Return the entry point and arguments of a command line, with each ``$NAME`` substituted."""
    script, *arguments = shlex.split(Template(line).substitute(variables))
    return SCRIPTS[script], arguments


def parse_json_stream(text):
    """Return the values of one JSON document, or of JSON lines."""
    try:
        return [json.loads(text)]
    except json.JSONDecodeError:
        return [json.loads(line) for line in text.splitlines()]


class Transcript:
    """Results by command line. The text of errors is not stable, so stderr is not kept."""

    def __init__(self, **variables):
        self.variables = variables
        self.results = {}

    def run(self, line):
        """Run a command, record its exit code, and return its stdout."""
        assert line not in self.results, line
        entry_point, arguments = split_command(line, self.variables)
        exit_code, stdout, _ = in_process.run(resolve_name(entry_point), *arguments)
        self.results[line] = {"exit_code": exit_code}
        return stdout

    def run_text(self, line, mask_more=str):
        """Run a command, and record its exit code and lines. Padding depends on the values, and is dropped."""
        stdout = mask_more(mask_text(self.run(line)))
        self.results[line]["stdout"] = [" ".join(row.split()) for row in stdout.splitlines()]

    def run_json(self, line, unstable_keys=()):
        """Run a command, and record its exit code and JSON values."""
        values = parse_json_stream(self.run(line))
        self.results[line]["stdout"] = mask(values, unstable_keys)
