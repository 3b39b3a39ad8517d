"""The directories of real controllers that operators have reported, and a way to run the planner on them."""

import json

from tests.support.archives import extract_archive
from tests.support.commands.command_lines import run_line
from tests.support.paths import GOLDEN

NODE = """\
process.roles=broker,controller
node.id=1
listeners=CONTROLLER://127.0.0.1:22120,PLAINTEXT://127.0.0.1:22121
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:22120
"""
"""The properties of the node of ``cluster-3.9``."""


def extract_clusters(root):
    extract_archive(GOLDEN / "clusters" / "reports.tar.xz", root)
    return root


def run_json(line):
    """Run a command line, and return its exit code and JSON report."""
    code, out, err = run_line(f"{line} --format json")
    assert out, err
    return code, json.loads(out)
