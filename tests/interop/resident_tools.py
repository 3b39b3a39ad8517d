"""Kafka 4.4.0's tools in one resident JVM, which saves a second per command."""

import subprocess
from base64 import b64decode, b64encode
from contextlib import ExitStack, contextmanager
from pathlib import Path

from mockcontroller.real_kafka.java import java_environment
from mockcontroller.real_kafka.main_classes import main_class


@contextmanager
def resident_tools(tools):
    """Yield ``run(tool, *arguments)``, which returns the exit code, stdout and stderr.

    ``tool`` is a tool's name or a qualified Java class name. Each command and result is one line of tab-separated
    fields, with texts in base64. The JVM starts on first use, and again after a tool has exited it.
    """
    command = tools.command(str(Path(__file__).with_name("Tools.java")), log_level="off")
    java = None

    def run(tool, *arguments):
        nonlocal java
        if java is None or java.returncode is not None:
            java = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=java_environment())
            stack.enter_context(java)
            stack.callback(java.kill)
        class_name = tool if "." in tool else main_class(tool, tools.version)
        fields = (class_name, *map(str, arguments))
        java.stdin.write(b"\t".join(b64encode(field.encode()) for field in fields) + b"\n")
        java.stdin.flush()
        code, out, err = java.stdout.readline().split(b"\t")
        # The code is empty if the tool exited the JVM.
        return int(code or java.wait()), b64decode(out).decode(), b64decode(err).decode()

    with ExitStack() as stack:
        yield run
