"""Finds a JVM that can run Kafka, and builds the environment to run it in."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from collections.abc import Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path

from kafkaproto.kraft.binaries.errors import KafkaUnavailable

JAVA_FEATURE_RELEASE = 17
"""The oldest Java that brokers, controllers and tools of Kafka 4.0 and later run on."""

_REQUIREMENT = f"Kafka needs Java {JAVA_FEATURE_RELEASE} or later"
_VERSION_TIMEOUT_S = 60

# Each of these makes the JVM print an extra line on stderr, loads other classes, or changes the width of help texts.
JVM_OPTION_VARIABLES = ("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS")
_DISTURBING_VARIABLES = (*JVM_OPTION_VARIABLES, "CLASSPATH", "COLUMNS")


def find_java(env: Mapping[str, str] | None = None) -> Path:
    """Return the `java` of `$JAVA_HOME`, or else of the PATH.

    Raises `KafkaUnavailable` if there is none, or if it is too old.
    """
    java = _find_executable(os.environ if env is None else env)
    release = _parse_feature_release(read_java_version(java))
    if release is None:
        raise KafkaUnavailable("java", f"{java} -version doesn't say which version it is")
    if release < JAVA_FEATURE_RELEASE:
        raise KafkaUnavailable("java", f"{java} is Java {release}; {_REQUIREMENT}")
    return Path(java)


def _find_executable(env: Mapping[str, str]) -> str:
    java_home = env.get("JAVA_HOME")
    if java_home:
        java = shutil.which("java", path=str(Path(java_home) / "bin"))
        if java is None:
            raise KafkaUnavailable("java", f"JAVA_HOME is {java_home}, and there is no bin/java in it")
        return java
    java = shutil.which("java", path=env.get("PATH", ""))
    if java is None:
        raise KafkaUnavailable("java", f"not on the PATH, and JAVA_HOME is not set; {_REQUIREMENT}")
    return java


@cache
def read_java_version(java: str) -> str:
    """Return a text that identifies the JVM's build, and contains its version as ``java -version`` prints it."""
    # A JDK describes itself in a file, which saves starting it. A wrapper script has no such file.
    with suppress(OSError):
        release_file = Path(java).resolve().parent.parent / "release"
        description = release_file.read_text(encoding="utf-8", errors="replace")
        if version := re.search(r'^JAVA_VERSION=("\d[^"]*")', description, re.MULTILINE):
            return f"java version {version[1]}\n{description}"
    try:
        process = subprocess.run(
            [java, "-version"],
            env=java_environment(),
            capture_output=True,
            text=True,
            errors="replace",
            timeout=_VERSION_TIMEOUT_S,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        raise KafkaUnavailable("java", f"{java} can't be run: {error}") from error
    return process.stderr + process.stdout


def _parse_feature_release(version_text: str) -> int | None:
    match = re.search(r'version "(?P<major>\d+)(?:\.(?P<minor>\d+))?', version_text)
    if match is None:
        return None
    major = int(match["major"])
    # Up to Java 8 the feature release was the second number: 1.8.0.
    if major == 1 and match["minor"]:
        return int(match["minor"])
    return major


def java_environment(extra: Mapping[str, str] | None = None) -> dict[str, str]:
    """Return this process's environment without the variables that change a tool's output, and with `extra` added."""
    env = {name: value for name, value in os.environ.items() if name not in _DISTURBING_VARIABLES}
    env.update(extra or {})
    return env
