"""Real Kafka, fetched once by Maven, and its command-line tools, run as processes.

    tools = KafkaTools("4.4.0")
    done = tools.cluster("cluster-id", "--bootstrap-controller", "127.0.0.1:9093")
    done.returncode, done.stdout, done.stderr

A release's jars are downloaded once per cache directory, even by concurrent processes. A missing prerequisite raises
`KafkaUnavailable`.

The caller judges what a tool prints and its exit code. Calls block, so trio code makes them in a worker thread.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import TypedDict, Unpack

from mockcontroller.real_kafka.class_archive import JVM_OPTION_VARIABLES, ClassArchive, is_archive_allowed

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

JAVA_FEATURE_RELEASE = 17
"""The oldest Java that brokers, controllers and tools of Kafka 4.0 and later run on."""

_WANTED_JAVA = f"Kafka needs Java {JAVA_FEATURE_RELEASE} or later"

MAVEN_TIMEOUT_S = 900.0
PROGRESS_INTERVAL_S = 3.0
TOOL_TIMEOUT_S = 120.0
"""Longer than the 60 s after which Kafka's admin client itself gives up, so that its own error is seen first."""

# Pinned: the version that Maven falls back to depends on Maven's own release.
_DEPENDENCY_PLUGIN = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1"

_VERSION = re.compile(r"(\d+)\.(\d+)\.(\d+)(-[A-Za-z0-9]+)?")

# The main classes of each tool, newest first, with the release from which on each is used.
_TOOLS = "org.apache.kafka.tools"
_MAIN_CLASSES: Mapping[str, Sequence[tuple[tuple[int, int], str]]] = {
    "kafka-cluster": (((3, 7), f"{_TOOLS}.ClusterTool"),),
    "kafka-features": (((3, 7), f"{_TOOLS}.FeatureCommand"),),
    "kafka-metadata-quorum": (((3, 7), f"{_TOOLS}.MetadataQuorumCommand"),),
    "kafka-configs": (((4, 4), f"{_TOOLS}.ConfigCommand"), ((3, 7), "kafka.admin.ConfigCommand")),
    "kafka-acls": (((4, 0), f"{_TOOLS}.AclCommand"), ((3, 7), "kafka.admin.AclCommand")),
    "kafka-storage": (((3, 3), "kafka.tools.StorageTool"),),
    "kafka-dump-log": (((4, 3), f"{_TOOLS}.DumpLogSegments"), ((3, 7), "kafka.tools.DumpLogSegments")),
    "kafka-topics": (((3, 7), f"{_TOOLS}.TopicCommand"),),
    "kafka-get-offsets": (((3, 7), f"{_TOOLS}.GetOffsetShell"),),
    "kafka-console-producer": (((4, 0), f"{_TOOLS}.ConsoleProducer"), ((3, 7), "kafka.tools.ConsoleProducer")),
    "kafka-console-consumer": (((3, 8), f"{_TOOLS}.consumer.ConsoleConsumer"), ((3, 7), "kafka.tools.ConsoleConsumer")),
    "kafka-consumer-groups": (
        ((3, 8), f"{_TOOLS}.consumer.group.ConsumerGroupCommand"),
        ((3, 7), "kafka.admin.ConsumerGroupCommand"),
    ),
    "kafka-leader-election": (((3, 7), f"{_TOOLS}.LeaderElectionCommand"),),
    "kafka-server-start": (((3, 3), "kafka.Kafka"),),
}

# Each of these makes the JVM print a line of its own on stderr, or changes how wide a help text is laid out.
_DISTURBING_VARIABLES = (*JVM_OPTION_VARIABLES, "CLASSPATH", "COLUMNS")

_POM = """\
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>kafkaproto</groupId>
  <artifactId>kafka-jars</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>{version}</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-tools</artifactId><version>{version}</version></dependency>
  </dependencies>
</project>
"""


class KafkaUnavailable(Exception):  # noqa: N818 - a state of the machine; tests turn it into a skip
    """Real Kafka can't be run on this machine.

    `missing` names what is lacking: `java`, `mvn` or `kafka <version>`. `reason` is one line that says why.
    """

    def __init__(self, missing: str, reason: str) -> None:
        super().__init__(f"{missing}: {reason}")
        self.missing = missing
        self.reason = reason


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


def parse_version(version: str) -> tuple[int, int, int]:
    """`4.2.1` or `4.2.1-rc0` → (4, 2, 1).

    ValueError for any other form: what passes is safe in a path and in a pom.
    """
    match = _VERSION.fullmatch(version)
    if match is None:
        raise ValueError(f"not a Kafka version: {version!r} (expected a form like 4.4.0)")
    return int(match[1]), int(match[2]), int(match[3])


def main_class(tool: str, version: str) -> str:
    """The Java class behind a tool's script, such as `kafka-configs`, in that release.

    ValueError for an unknown tool, a malformed version, or a release that is too old.
    """
    choices = _MAIN_CLASSES.get(tool)
    if choices is None:
        raise ValueError(f"unknown Kafka tool: {tool!r} (known: {', '.join(sorted(_MAIN_CLASSES))})")
    release = parse_version(version)[:2]
    for first, name in choices:
        if release >= first:
            return name
    raise ValueError(f"Kafka {version} is too old: {tool} is supported from {first[0]}.{first[1]} on")


def default_cache(env: Mapping[str, str] | None = None) -> Path:
    """The directory that holds one `kafka-<version>` directory per release fetched.

    `$KAFKAPROTO_CACHE`, else `kafkaproto` in the user's XDG cache directory.
    """
    env = os.environ if env is None else env
    own = env.get("KAFKAPROTO_CACHE")
    if own:
        return Path(own)
    xdg = env.get("XDG_CACHE_HOME", "")
    # The XDG specification asks to ignore relative values.
    base = Path(xdg) if Path(xdg).is_absolute() else Path(env.get("HOME") or Path.home()) / ".cache"
    return base / "kafkaproto"


def find_java(env: Mapping[str, str] | None = None) -> Path:
    """The `java` of `$JAVA_HOME`, else of the PATH. KafkaUnavailable if there is none, or none that is new enough."""
    env = os.environ if env is None else env
    home = env.get("JAVA_HOME")
    if home:
        found = shutil.which("java", path=str(Path(home) / "bin"))
        if found is None:
            raise KafkaUnavailable("java", f"JAVA_HOME is {home}, and there is no bin/java in it")
    else:
        found = shutil.which("java", path=env.get("PATH", ""))
        if found is None:
            raise KafkaUnavailable("java", f"not on the PATH, and JAVA_HOME is not set; {_WANTED_JAVA}")
    release = _parse_java_version(_read_java_version(found))
    if release is None:
        raise KafkaUnavailable("java", f"{found} -version doesn't say which version it is")
    if release < JAVA_FEATURE_RELEASE:
        raise KafkaUnavailable("java", f"{found} is Java {release}; {_WANTED_JAVA}")
    return Path(found)


@cache
def _read_java_version(java: str) -> str:
    """A text that identifies the JVM's build, and has its version as ``java -version`` prints it."""
    # A JDK describes itself in a file, which saves starting it. A wrapper script has none.
    with suppress(OSError):
        description = (Path(java).resolve().parent.parent / "release").read_text("utf-8", "replace")
        if version := re.search(r'^JAVA_VERSION=("\d[^"]*")', description, re.MULTILINE):
            return f"java version {version[1]}\n{description}"
    try:
        done = subprocess.run(
            [java, "-version"], env=java_environment(), capture_output=True, text=True, errors="replace", timeout=60,
            check=False,
        )  # fmt: skip
    except (OSError, subprocess.TimeoutExpired) as error:
        raise KafkaUnavailable("java", f"{java} can't be run: {error}") from error
    return done.stderr + done.stdout


def _parse_java_version(text: str) -> int | None:
    match = re.search(r'version "(\d+)(?:\.(\d+))?', text)
    if match is None:
        return None
    major = int(match[1])
    # Up to Java 8 the feature release was the second number: 1.8.0.
    return int(match[2]) if major == 1 and match[2] else major


def java_environment(extra: Mapping[str, str] | None = None) -> dict[str, str]:
    """This process's environment, without the variables that change what a tool prints, and with `extra` on top."""
    env = {name: value for name, value in os.environ.items() if name not in _DISTURBING_VARIABLES}
    env.update(extra or {})
    return env


@dataclass(frozen=True, slots=True)
class KafkaDistribution:
    """The jars of one Kafka release with all that they need at run time, in one directory."""

    version: str
    folder: Path
    jars: tuple[Path, ...]

    @property
    def classpath(self) -> str:
        return os.pathsep.join(str(jar) for jar in self.jars)

    @classmethod
    def fetch(cls, version: str, *, cache: Path | None = None) -> KafkaDistribution:
        """The release from the cache.

        If it isn't there, Maven fetches it into the cache first, completely or not at all. Blocks while another process
        fetches into the same cache. Raises KafkaUnavailable, and ValueError for a malformed version.
        """
        parse_version(version)
        # Maven and the nodes run in other directories.
        cache = (default_cache() if cache is None else cache).absolute()
        present = cls._open(version, cache)
        if present is not None:
            return present
        cache.mkdir(parents=True, exist_ok=True)
        # One lock for all versions: Maven's own local repository isn't made for several writers either.
        with _locked(cache / "fetch.lock"):
            present = cls._open(version, cache)
            if present is None:
                _fetch_by_maven(version, cache / f"kafka-{version}")
                present = cls._open(version, cache)
        if present is None:
            raise KafkaUnavailable(f"kafka {version}", f"Maven succeeded, but its main jars are not in {cache}")
        return present

    @classmethod
    def _open(cls, version: str, cache: Path) -> KafkaDistribution | None:
        directory = cache / f"kafka-{version}"
        lib = directory / "lib"
        main = ("kafka_2.13", "kafka-tools", "kafka-clients")
        if not all((lib / f"{name}-{version}.jar").is_file() for name in main):
            return None
        # Sorted: the order of a directory differs between file systems, and with it which class would win.
        # Kafka 3.x depends on a second logging binding, which would take precedence and print nothing.
        jars = sorted(jar for jar in lib.glob("*.jar") if not jar.name.startswith("slf4j-reload4j"))
        return cls(version, directory, tuple(jars))


@contextmanager
def _locked(path: Path) -> Iterator[None]:
    """Hold an exclusive lock on a file, across processes and threads; released by the system if the process dies."""
    if sys.platform == "win32":
        # No flock there. Two fetches at once then cost a download more; the rename at the end still lets one win.
        yield
    else:
        import fcntl

        with path.open("w") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            yield


def _fetch_by_maven(version: str, target: Path) -> None:
    """Build `target` in a temporary directory beside it, then rename it into place."""
    maven = shutil.which("mvn")
    if maven is None:
        raise KafkaUnavailable("mvn", f"not on the PATH; it is needed once, to fetch Kafka {version}")
    sys.stderr.write(f"Downloading Kafka {version} into {target} (first use only)\n")
    with tempfile.TemporaryDirectory(prefix=f".{target.name}-", dir=target.parent) as scratch:
        work = Path(scratch)
        (work / "pom.xml").write_text(_POM.format(version=version), encoding="utf-8")
        lib = work / "kafka" / "lib"
        output = f"-DoutputDirectory={lib}"
        _maven(maven, version, work, "copy-dependencies", "-DincludeScope=runtime", output)
        # Kafka's jars bring the logging interface, but nothing that writes. The simple binding starts fastest; it has
        # to be of the interface's own version, which only the resolved jars reveal.
        interface = next(iter(lib.glob("slf4j-api-*.jar")), None)
        if interface is None:
            raise KafkaUnavailable(f"kafka {version}", "its dependencies hold no slf4j-api")
        binding = f"org.slf4j:slf4j-simple:{interface.stem.removeprefix('slf4j-api-')}"
        _maven(maven, version, work, "copy", f"-Dartifact={binding}", output)
        if target.exists():
            # The directory lacks the main jars, so an interrupted removal has left it.
            shutil.rmtree(target)
        lib.parent.rename(target)


def _maven(maven: str, version: str, directory: Path, goal: str, *options: str) -> None:
    # By default Maven only warns about a wrong checksum, and the damaged jar would stay in the cache.
    command = [maven, "--batch-mode", "--strict-checksums", f"{_DEPENDENCY_PLUGIN}:{goal}", *options]
    log, started = directory / "maven.log", time.monotonic()
    try:
        with log.open("wb") as output:
            process = subprocess.Popen(command, cwd=directory, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    except OSError as error:
        raise KafkaUnavailable("mvn", f"{maven} can't be run: {error}") from error
    try:
        while process.returncode is None:
            try:
                process.wait(PROGRESS_INTERVAL_S)
            except subprocess.TimeoutExpired:
                seconds, files = time.monotonic() - started, log.read_bytes().count(b"Downloaded from")
                if seconds > MAVEN_TIMEOUT_S:
                    reason = f"Maven took longer than {MAVEN_TIMEOUT_S:.0f} s"
                    raise KafkaUnavailable(f"kafka {version}", reason) from None
                sys.stderr.write(f"  Maven has downloaded {files} files in {seconds:.0f} s\n")
    finally:
        process.kill()
        process.wait()
    if process.returncode != 0:
        raise KafkaUnavailable(*_explain_maven_failure(version, log.read_text(errors="replace")))


def _explain_maven_failure(version: str, output: str) -> tuple[str, str]:
    """What is missing, and the part of Maven's output that says why."""
    lines = [line.partition("[ERROR]")[2].strip() for line in output.splitlines() if "[ERROR]" in line]
    absent = re.search(r"Could not find artifact \S+", output)
    # Keep only the name; the full line lists every artifact and address.
    reason = absent[0] if absent else next(filter(None, lines), output.strip()[:300] or "no output")
    if "java" in output.lower() and "JAVA_HOME" in output:
        return "java", reason
    return f"kafka {version}", f"Maven can't fetch it: {reason}"


class KafkaTools:
    """The command-line tools of one Kafka release. Each call runs a process of its own.

    Making one fetches the release if the cache lacks it. Raises KafkaUnavailable, and ValueError for a malformed
    version.
    """

    def __init__(self, version: str, *, cache: Path | None = None) -> None:
        # Check for Java before downloading anything.
        self.java = find_java()
        self.distribution = KafkaDistribution.fetch(version, cache=cache)
        self.version = version
        self.jvm_options: Sequence[str] = ()

    def __repr__(self) -> str:
        return f"KafkaTools({self.version!r})"

    @property
    def class_archive(self) -> ClassArchive:
        """The class data sharing archive of this release and JVM."""
        java_version = _read_java_version(str(self.java))
        return ClassArchive.locate(self.distribution.folder, self.distribution.jars, self.java, java_version)

    def prepare_class_archive(self) -> None:
        """Start to write the archive in the background, if it is due.

        Call it after a start, with which the writer would otherwise compete for the processor.
        """
        if is_archive_allowed((), java_environment()) and self.class_archive.is_due():
            # Imported only here, because most starts find an archive.
            from mockcontroller.real_kafka.archive_writer import start_writing

            # No thread can be started at a thread limit, or while the interpreter exits.
            with suppress(RuntimeError):
                start_writing(self)

    def command(
        self, main: str, *args: str, heap_mb: int = 256, log_level: str = "warn", log_times: bool = False,
        env: Mapping[str, str] | None = None,
    ) -> list[str]:  # fmt: skip
        """The command line that runs a main class. What it logs at `log_level` or above goes to stderr.

        `env` is the whole environment in which it will run; this process's unless given.
        """
        use_archive = is_archive_allowed(self.jvm_options, os.environ if env is None else env)
        archive_options = self.class_archive.build_jvm_options() if use_archive else []
        return [
            str(self.java),
            # A tool runs for about a second, too short for an optimizing JIT or parallel GC.
            "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xshare:auto", f"-Xmx{heap_mb}m",
            "-Dfile.encoding=UTF-8", "-Duser.language=en",
            f"-Dorg.slf4j.simpleLogger.defaultLogLevel={log_level}",
            f"-Dorg.slf4j.simpleLogger.showDateTime={str(log_times).lower()}",
            "-Dorg.slf4j.simpleLogger.dateTimeFormat=yyyy-MM-dd HH:mm:ss,SSS",
            *archive_options, *self.jvm_options, "-cp", self.distribution.classpath, main, *args,
        ]  # fmt: skip

    def run(self, main: str, *args: str, **options: Unpack[RunOptions]) -> Completed:
        """Run a main class to its end, whatever its exit code.

        If it takes longer than `timeout`, it is killed, and subprocess.TimeoutExpired has the output so far.
        """
        timeout = options.get("timeout", TOOL_TIMEOUT_S)
        env = java_environment(options.get("env"))
        start = time.monotonic()
        done = subprocess.run(
            self.command(main, *args, env=env), input=options.get("stdin", ""), env=env,
            timeout=timeout, capture_output=True, text=True, encoding="utf-8", errors="replace", check=False,
        )  # fmt: skip
        seconds = time.monotonic() - start
        self.prepare_class_archive()
        return Completed((main, *args), done.returncode, done.stdout, done.stderr, seconds)

    def _tool(self, tool: str, args: Sequence[str], options: RunOptions) -> Completed:
        return self.run(main_class(tool, self.version), *args, **options)

    def cluster(self, *args: str, **options: Unpack[RunOptions]) -> Completed:
        """Run `kafka-cluster`."""
        return self._tool("kafka-cluster", args, options)

    def features(self, *args: str, **options: Unpack[RunOptions]) -> Completed:
        """Run `kafka-features`."""
        return self._tool("kafka-features", args, options)

    def metadata_quorum(self, *args: str, **options: Unpack[RunOptions]) -> Completed:
        """Run `kafka-metadata-quorum`."""
        return self._tool("kafka-metadata-quorum", args, options)

    def configs(self, *args: str, **options: Unpack[RunOptions]) -> Completed:
        """Run `kafka-configs`."""
        return self._tool("kafka-configs", args, options)

    def acls(self, *args: str, **options: Unpack[RunOptions]) -> Completed:
        """Run `kafka-acls`."""
        return self._tool("kafka-acls", args, options)

    def storage(self, *args: str, **options: Unpack[RunOptions]) -> Completed:
        """Run `kafka-storage`."""
        return self._tool("kafka-storage", args, options)

    def dump_log(self, *args: str, **options: Unpack[RunOptions]) -> Completed:
        """Run `kafka-dump-log`."""
        return self._tool("kafka-dump-log", args, options)
