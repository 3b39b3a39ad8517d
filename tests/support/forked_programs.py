"""Runs one of this project's programs in a process that is forked from a warm one, which saves its imports.

The program has its own process, pipes and exit code, and this process's environment and directory. All such processes
share a hash seed. A test of that, or of signals, descriptors, imports or a variable that is read at import, needs
``subprocess`` instead.
"""

import atexit
import multiprocessing
import os
import runpy
import subprocess
import sys
import time
from contextlib import ExitStack
from multiprocessing.connection import wait

TIMEOUT_S = 60
_CHUNK_BYTES = 2**16

# A test process has threads, so it cannot be forked itself.
_CONTEXT = multiprocessing.get_context("forkserver")
_CONTEXT.set_forkserver_preload(
    ["__main__", __name__, "kafkaproto.client.blocking", "mockcontroller.command.main", "mockcontroller.node.cluster"]
)


def run_module(module, *arguments):
    """Do as ``python -m module arguments``, and return a ``CompletedProcess`` with the output as text."""
    command = [module, *map(os.fspath, arguments)]
    deadline = time.monotonic() + TIMEOUT_S
    with ExitStack() as cleanup:
        readers, writers = zip(_CONTEXT.Pipe(duplex=False), _CONTEXT.Pipe(duplex=False), strict=True)
        for end in (*readers, *writers):
            cleanup.enter_context(end)
        process = _CONTEXT.Process(target=_run_in_child, args=(command, dict(os.environ), writers))
        process.start()
        cleanup.callback(_end_process, process)
        for writer in writers:
            writer.close()

        stdout, stderr = _read_pipes(readers, deadline)
        process.join(deadline - time.monotonic())
        if process.exitcode is None:
            raise subprocess.TimeoutExpired(command, TIMEOUT_S, stdout, stderr)
        return subprocess.CompletedProcess(command, process.exitcode, stdout, stderr)


def _read_pipes(readers, deadline):
    """Return the text of each pipe, up to its end or the deadline."""
    outputs = dict.fromkeys(readers, b"")
    open_readers = set(readers)
    while open_readers and time.monotonic() < deadline:
        for reader in wait(open_readers, deadline - time.monotonic()):
            chunk = os.read(reader.fileno(), _CHUNK_BYTES)
            outputs[reader] += chunk
            if not chunk:
                open_readers.remove(reader)
    return [output.decode() for output in outputs.values()]


def _end_process(process):
    process.kill()
    process.join()
    process.close()


def _run_in_child(command, environment, writers):
    os.environ.clear()
    os.environ.update(environment)
    stdout_writer, stderr_writer = writers
    sys.stdout = _redirect(sys.stdout, stdout_writer)
    sys.stderr = _redirect(sys.stderr, stderr_writer)
    sys.argv = command
    try:
        runpy.run_module(command[0], run_name="__main__", alter_sys=True)
    finally:
        # Not every version of multiprocessing calls these, and the mock drains its log in one.
        atexit._run_exitfuncs()


def _redirect(stream, writer):
    """Return a new stream for the same descriptor, since the old one remembers that it could seek."""
    os.dup2(writer.fileno(), stream.fileno())
    writer.close()
    buffering = 1 if stream.line_buffering else -1
    return open(stream.fileno(), "w", buffering, stream.encoding, stream.errors, closefd=False)
