"""Runs one of this project's programs in a process that is forked from a warm one, which saves its imports.

The program has its own process, output and exit code, and this process's environment and directory. A test of signals,
descriptors, imports or a variable that is read at import needs ``subprocess`` instead.
"""

import multiprocessing
import os
import runpy
import subprocess
import sys
import tempfile
from pathlib import Path

TIMEOUT_S = 60

# A test process has threads, so it cannot be forked itself.
_CONTEXT = multiprocessing.get_context("forkserver")
_CONTEXT.set_forkserver_preload(
    ["__main__", __name__, "kafkaproto.client.blocking", "mockcontroller.command.main", "mockcontroller.node.cluster"]
)


def run_module(module, *arguments):
    """Do as ``python -m module arguments``, and return a ``CompletedProcess`` with the output as text."""
    with tempfile.TemporaryDirectory() as directory:
        stdout, stderr = Path(directory, "stdout"), Path(directory, "stderr")
        process = _CONTEXT.Process(target=_run_in_child, args=(module, arguments, dict(os.environ), stdout, stderr))
        process.start()
        try:
            process.join(TIMEOUT_S)
            exit_code = process.exitcode
        finally:
            process.kill()
            process.join()
            process.close()
        if exit_code is None:
            raise subprocess.TimeoutExpired([module, *arguments], TIMEOUT_S)
        return subprocess.CompletedProcess([module, *arguments], exit_code, stdout.read_text(), stderr.read_text())


def _run_in_child(module, arguments, environment, stdout, stderr):
    os.environ.clear()
    os.environ.update(environment)
    for path, stream in ((stdout, sys.stdout), (stderr, sys.stderr)):
        with path.open("wb") as file:
            os.dup2(file.fileno(), stream.fileno())
    sys.argv[1:] = map(os.fspath, arguments)
    runpy.run_module(module, run_name="__main__", alter_sys=True)
