"""Kafka's admin tools as the tests get them: in one JVM per release, wherever that gives the same result."""

import atexit
import threading
import time
from functools import cache
from pathlib import Path

from kafkaproto.kraft.binaries.java import java_environment
from mockcontroller.real_kafka.main_classes import main_class
from mockcontroller.real_kafka.tools import Completed, KafkaTools

from .resident_tools import ToolRunner

_ADMIN_TOOLS = (
    "kafka-acls",
    "kafka-cluster",
    "kafka-configs",
    "kafka-dump-log",
    "kafka-features",
    "kafka-metadata-quorum",
    "kafka-storage",
    "kafka-topics",
)
"""Unlike the console clients, these read no input and end by themselves."""

_busy = threading.Lock()


def _read_process_context():
    """Return what a process inherits, apart from the variables in which pytest names its worker and test."""
    return Path.cwd(), {name: value for name, value in java_environment().items() if not name.startswith("PYTEST_")}


_INITIAL_CONTEXT = _read_process_context()


@cache
def _get_runner(version):
    runner = ToolRunner(KafkaTools(version), log_level="warn")
    atexit.register(runner.close)
    return runner


class SharedTools(KafkaTools):
    """Like `KafkaTools`, but a call starts a process only if it needs one, or if the JVM is busy with another call."""

    def run(self, main, *args, **options):
        if options or not self._can_share(main, args) or not _busy.acquire(blocking=False):
            return super().run(main, *args, **options)
        start = time.monotonic()
        try:
            exit_code, stdout, stderr = _get_runner(self.version).run(main, *args)
        finally:
            _busy.release()
        return Completed((main, *args), exit_code, stdout, stderr, seconds=time.monotonic() - start)

    def _can_share(self, main, args):
        is_admin_tool = main in {main_class(tool, self.version) for tool in _ADMIN_TOOLS}
        has_own_context = self.jvm_options or _read_process_context() != _INITIAL_CONTEXT
        return is_admin_tool and not has_own_context and not self._has_client_settings(main, args)

    def _has_client_settings(self, main, args):
        """Return whether an option, by its full name, gives a file of client settings.

        A JVM would keep their logins, security providers and TLS sessions for the next client.
        """
        options = {str(argument).partition("=")[0] for argument in args}
        # For other tools, these two name a node's or a topic's configs.
        if main == main_class("kafka-cluster", self.version) and options & {"--config", "-c"}:
            return True
        return "--command-config" in options
