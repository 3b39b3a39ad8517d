"""Runs Kafka's tools in one long-lived JVM, which saves a second per command."""

import subprocess
from base64 import b64decode, b64encode
from contextlib import ExitStack, closing, contextmanager
from multiprocessing.connection import wait
from pathlib import Path

from kafkaproto.kraft.binaries.java import java_environment
from mockcontroller.real_kafka.main_classes import main_class
from mockcontroller.real_kafka.tools import TOOL_TIMEOUT_S

PROGRAM = Path(__file__).with_name("java") / "Tools.java"


class ToolRunner:
    """Sends commands to ``Tools.java``, which starts on first use, and again after a tool has exited the JVM.

    Each command and each result is one line of tab-separated fields, with texts in base64.
    """

    def __init__(self, tools, *, log_level):
        self._version = tools.version
        self._command = tools.command(str(PROGRAM), log_level=log_level)
        self._cleanup = ExitStack()
        self._jvm = None

    def run(self, tool, *arguments):
        """Return the exit code, stdout and stderr. ``tool`` is a tool's name or a qualified Java class name."""
        if self._jvm is None:
            self._start_jvm()
        class_name = tool if "." in tool else main_class(tool, self._version)
        fields = [b64encode(str(field).encode()) for field in (class_name, *arguments)]
        try:
            self._jvm.stdin.write(b"\t".join(fields) + b"\n")
            self._jvm.stdin.flush()
            return self._read_result(tool)
        except BaseException:
            # After a timeout, the next command would get the result of this one.
            self.close()
            raise

    def close(self):
        self._jvm = None
        self._cleanup.close()

    def _start_jvm(self):
        self._jvm = subprocess.Popen(
            self._command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=java_environment()
        )
        self._cleanup.enter_context(self._jvm)
        self._cleanup.callback(self._jvm.kill)

    def _read_result(self, tool):
        if not wait([self._jvm.stdout], TOOL_TIMEOUT_S):
            raise subprocess.TimeoutExpired(tool, TOOL_TIMEOUT_S)
        exit_code, stdout, stderr = self._jvm.stdout.readline().split(b"\t")
        if not exit_code:
            # The tool exited the JVM instead of returning.
            exit_code = self._jvm.wait()
            self.close()
        return int(exit_code), b64decode(stdout).decode(), b64decode(stderr).decode()


@contextmanager
def resident_tools(tools):
    """Yield `ToolRunner.run` for a JVM without logging. ``tools`` is the ``KafkaTools`` of a release."""
    with closing(ToolRunner(tools, log_level="off")) as runner:
        yield runner.run
