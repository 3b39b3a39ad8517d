"""Runs the command-line tools of real Kafka as processes.

    tools = KafkaTools("4.4.0")
    result = tools.cluster("cluster-id", "--bootstrap-controller", "127.0.0.1:9093")
    result.returncode, result.stdout, result.stderr

The caller judges a tool's output and exit code. Calls block, so trio code makes them in a worker thread. A missing
prerequisite raises `KafkaUnavailable`.
"""

from __future__ import annotations

import os
import subprocess
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TypedDict, Unpack

from kafkaproto.kraft.binaries.distribution import KafkaDistribution, default_cache
from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from kafkaproto.kraft.binaries.java import find_java, java_environment, read_java_version
from mockcontroller.real_kafka.class_archive import ClassArchive, is_archive_allowed
from mockcontroller.real_kafka.main_classes import main_class

__all__ = [
    "Completed",
    "KafkaDistribution",
    "KafkaTools",
    "KafkaUnavailable",
    "default_cache",
    "find_java",
    "java_environment",
    "main_class",
]

TOOL_TIMEOUT_S = 120.0
"""Longer than the 60 s after which Kafka's admin client itself gives up, so that its own error is seen first."""

# A tool runs for about a second, which is too short for an optimizing JIT or parallel GC.
_SHORT_RUN_OPTIONS = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xshare:auto")
_LOCALE_OPTIONS = ("-Dfile.encoding=UTF-8", "-Duser.language=en")
# A build brings its own logger, which is Log4j 2 from Kafka 4.0 on, and logs next to nothing by default.
_LOG4J_OPTIONS = (
    "-Dlog4j2.level=INFO",
    f"-Dlog4j.configuration={Path(__file__).with_name('log4j.properties').as_uri()}",
)


@dataclass(frozen=True, slots=True)
class Completed:
    """The result of a tool run. `args` starts with the main class; `seconds` is wall-clock time."""

    args: tuple[str, ...]
    returncode: int
    stdout: str
    stderr: str
    seconds: float


class RunOptions(TypedDict, total=False):
    """The keyword options of a tool run."""

    timeout: float
    """Seconds; TOOL_TIMEOUT_S unless given."""
    stdin: str
    """The tool's whole input; empty unless given."""
    env: Mapping[str, str]
    """Environment variables set on top of this process's own."""


class KafkaTools:
    """The command-line tools of one Kafka release. Each call runs a process of its own.

    The constructor downloads the release if the cache lacks it. It raises `KafkaUnavailable`, and ValueError for a
    malformed version. ``build`` replaces the stock release.
    """

    def __init__(self, version: str, *, cache: Path | None = None, build: KafkaDistribution | None = None) -> None:
        # Check for Java before downloading anything.
        self.java = find_java()
        self.distribution = build or KafkaDistribution.fetch(version, cache=cache)
        self.version = version
        self.is_stock = build is None
        self.jvm_options: Sequence[str] = () if self.is_stock else _LOG4J_OPTIONS

    def __repr__(self) -> str:
        return f"KafkaTools({self.version!r})"

    @property
    def class_archive(self) -> ClassArchive:
        """The class data sharing archive of this release and JVM."""
        java_version = read_java_version(str(self.java))
        return ClassArchive.locate(self.distribution.directory, self.distribution.jars, self.java, java_version)

    def prepare_class_archive(self) -> None:
        """Start to write the archive in the background, if it is due.

        Call it after a start, with which the writer would otherwise compete for the processor. A build gets none,
        since its directory belongs to the user.
        """
        if self.is_stock and is_archive_allowed((), java_environment()) and self.class_archive.is_due():
            # Imported only here, because most starts find an archive.
            from mockcontroller.real_kafka.archive_writer import start_writing

            # No thread can be started at a thread limit, or while the interpreter exits.
            with suppress(RuntimeError):
                start_writing(self)

    def command(
        self,
        main: str,
        *args: str,
        heap_mb: int = 256,
        log_level: str = "warn",
        log_times: bool = False,
        env: Mapping[str, str] | None = None,
    ) -> list[str]:
        """Return the command line that runs a main class, and logs at `log_level` or above to stderr.

        `env` is the whole environment in which it will run. The default is this process's.
        """
        if env is None:
            env = os.environ
        archive_options: Sequence[str] = ()
        if is_archive_allowed(self.jvm_options, env):
            archive_options = self.class_archive.build_jvm_options()
        return [
            str(self.java),
            *_SHORT_RUN_OPTIONS,
            f"-Xmx{heap_mb}m",
            *_LOCALE_OPTIONS,
            f"-Dorg.slf4j.simpleLogger.defaultLogLevel={log_level}",
            f"-Dorg.slf4j.simpleLogger.showDateTime={str(log_times).lower()}",
            "-Dorg.slf4j.simpleLogger.dateTimeFormat=yyyy-MM-dd HH:mm:ss,SSS",
            *archive_options,
            *self.jvm_options,
            "-cp",
            self.distribution.classpath,
            main,
            *args,
        ]

    def run(self, main: str, *args: str, **options: Unpack[RunOptions]) -> Completed:
        """Run a main class to its end, whatever its exit code.

        If it takes longer than `timeout`, it is killed, and subprocess.TimeoutExpired has the output so far.
        """
        env = java_environment(options.get("env"))
        start = time.monotonic()
        process = subprocess.run(
            self.command(main, *args, env=env),
            input=options.get("stdin", ""),
            env=env,
            timeout=options.get("timeout", TOOL_TIMEOUT_S),
            capture_output=True,
            text=True,
            encoding="utf-8",
            errors="replace",
            check=False,
        )
        seconds = time.monotonic() - start
        self.prepare_class_archive()
        return Completed(
            args=(main, *args),
            returncode=process.returncode,
            stdout=process.stdout,
            stderr=process.stderr,
            seconds=seconds,
        )

    def _run_tool(self, tool: str, args: Sequence[str], options: RunOptions) -> Completed:
        return self.run(main_class(tool, self.version), *args, **options)

    def cluster(self, *args: str, **options: Unpack[RunOptions]) -> Completed:
        """Run `kafka-cluster`."""
        return self._run_tool("kafka-cluster", args, options)

    def features(self, *args: str, **options: Unpack[RunOptions]) -> Completed:
        """Run `kafka-features`."""
        return self._run_tool("kafka-features", args, options)

    def metadata_quorum(self, *args: str, **options: Unpack[RunOptions]) -> Completed:
        """Run `kafka-metadata-quorum`."""
        return self._run_tool("kafka-metadata-quorum", args, options)

    def configs(self, *args: str, **options: Unpack[RunOptions]) -> Completed:
        """Run `kafka-configs`."""
        return self._run_tool("kafka-configs", args, options)

    def acls(self, *args: str, **options: Unpack[RunOptions]) -> Completed:
        """Run `kafka-acls`."""
        return self._run_tool("kafka-acls", args, options)

    def storage(self, *args: str, **options: Unpack[RunOptions]) -> Completed:
        """Run `kafka-storage`."""
        return self._run_tool("kafka-storage", args, options)

    def dump_log(self, *args: str, **options: Unpack[RunOptions]) -> Completed:
        """Run `kafka-dump-log`."""
        return self._run_tool("kafka-dump-log", args, options)
