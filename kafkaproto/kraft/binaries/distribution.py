"""The cache of Kafka releases. Each is downloaded once per cache directory, even by concurrent processes."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from kafkaproto.kraft.binaries.maven import download_release

_VERSION = re.compile(r"(\d+)\.(\d+)\.(\d+)(?:-[A-Za-z0-9]+)?")
_SERVER_JAR = re.compile(r"kafka_2\.\d+-(\d+\.\d+\.\d+)")
_MAIN_JARS = ("kafka_2.13", "kafka-tools", "kafka-clients")


def parse_version(version: str) -> tuple[int, int, int]:
    """Return the three numbers of a version such as `4.2.1` or `4.2.1-rc0`.

    Raises ValueError for any other form, so a version that passes is safe in a path and in a POM.
    """
    match = _VERSION.fullmatch(version)
    if match is None:
        raise ValueError(f"not a Kafka version: {version!r} (expected a form like 4.4.0)")
    major, minor, patch = map(int, match.groups())
    return major, minor, patch


def default_cache(env: Mapping[str, str] | None = None) -> Path:
    """Return the directory that holds one `kafka-<version>` directory per downloaded release.

    It is `$KAFKAPROTO_CACHE`, or else `kafkaproto` in the user's XDG cache directory.
    """
    env = os.environ if env is None else env
    if configured_cache := env.get("KAFKAPROTO_CACHE"):
        return Path(configured_cache)
    user_cache = Path(env.get("XDG_CACHE_HOME", ""))
    # The XDG specification says to ignore relative values.
    if not user_cache.is_absolute():
        user_cache = Path(env.get("HOME") or Path.home()) / ".cache"
    return user_cache / "kafkaproto"


@dataclass(frozen=True, slots=True)
class KafkaDistribution:
    """The jars of one Kafka release and of its run-time dependencies, which are in ``directory``."""

    version: str
    directory: Path
    jars: tuple[Path, ...]

    @property
    def classpath(self) -> str:
        """The jars as a value for ``java -cp``."""
        return os.pathsep.join(str(jar) for jar in self.jars)

    @classmethod
    def fetch(cls, version: str, *, cache: Path | None = None) -> KafkaDistribution:
        """Return a release from the cache, after downloading it if it is missing.

        Blocks while another process downloads into the same cache. Raises `KafkaUnavailable`, and ValueError for a
        malformed version.
        """
        parse_version(version)
        if cache is None:
            cache = default_cache()
        # Maven and the nodes run in other directories.
        cache = cache.absolute()
        distribution = cls._find_cached(version, cache)
        if distribution is not None:
            return distribution

        cache.mkdir(parents=True, exist_ok=True)
        # One lock for all versions, since Maven's local repository does not support several writers either.
        with _hold_lock(cache / "fetch.lock"):
            distribution = cls._find_cached(version, cache)
            if distribution is None:
                download_release(version, cache / f"kafka-{version}")
                distribution = cls._find_cached(version, cache)
        if distribution is None:
            raise KafkaUnavailable(f"kafka {version}", f"Maven succeeded, but its main jars are not in {cache}")
        return distribution

    @classmethod
    def find_build(cls, home: Path) -> KafkaDistribution:
        """Return the build that was extracted into ``home``, whose version is given without any suffix.

        Raises ValueError unless the directory has exactly one.
        """
        # The nodes run in other directories.
        home = home.absolute()
        jars = sorted((home / "libs").glob("*.jar"))
        versions = {match[1] for jar in jars if (match := _SERVER_JAR.match(jar.name))}
        if len(versions) != 1:
            raise ValueError(f"expected an extracted build of Kafka, with one libs/kafka_2.13-VERSION.jar, in {home}")
        return cls(versions.pop(), home, tuple(jars))

    @classmethod
    def _find_cached(cls, version: str, cache: Path) -> KafkaDistribution | None:
        directory = cache / f"kafka-{version}"
        lib = directory / "lib"
        if not all((lib / f"{name}-{version}.jar").is_file() for name in _MAIN_JARS):
            return None
        # Sorted: the order of a directory differs between file systems, and with it which class would win.
        # Kafka 3.x depends on a second logging binding, which would take precedence and print nothing.
        jars = sorted(jar for jar in lib.glob("*.jar") if not jar.name.startswith("slf4j-reload4j"))
        return cls(version, directory, tuple(jars))


@contextmanager
def _hold_lock(path: Path) -> Iterator[None]:
    """Hold an exclusive lock on a file, across processes and threads. The system releases it if the process dies."""
    if sys.platform == "win32":
        # Windows has no flock. Concurrent fetches then download twice, and the final rename lets one of them win.
        yield
    else:
        import fcntl

        with path.open("w") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            yield
