"""Downloads the jars of a Kafka release with Maven."""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from kafkaproto.kraft.binaries.errors import KafkaUnavailable

MAVEN_TIMEOUT_S = 900.0
PROGRESS_INTERVAL_S = 3.0

_QUOTED_OUTPUT_MAX = 300
"""How many characters of Maven's output an error quotes, if no line of it is marked as an error."""

# Pinned, because the version that Maven falls back to depends on Maven's own release.
_DEPENDENCY_PLUGIN = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1"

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


def download_release(version: str, target: Path) -> None:
    """Download a release's jars into ``target``/lib, completely or not at all. Raises `KafkaUnavailable`."""
    maven = shutil.which("mvn")
    if maven is None:
        raise KafkaUnavailable("mvn", f"not on the PATH; it is needed once, to fetch Kafka {version}")
    sys.stderr.write(f"Downloading Kafka {version} into {target} (first use only)\n")
    # Beside the target, so that the final rename is atomic.
    with tempfile.TemporaryDirectory(prefix=f".{target.name}-", dir=target.parent) as scratch:
        project = Path(scratch)
        (project / "pom.xml").write_text(_POM.format(version=version), encoding="utf-8")
        lib = project / "kafka" / "lib"
        output_option = f"-DoutputDirectory={lib}"
        _run_goal(maven, version, project, goal="copy-dependencies", options=["-DincludeScope=runtime", output_option])

        binding = _choose_logging_binding(version, lib)
        _run_goal(maven, version, project, goal="copy", options=[f"-Dartifact={binding}", output_option])

        if target.exists():
            # The directory lacks the main jars, so an interrupted removal has left it.
            shutil.rmtree(target)
        lib.parent.rename(target)


def _choose_logging_binding(version: str, lib: Path) -> str:
    """Return the coordinates of the SLF4J binding to add.

    Kafka's jars bring the logging API, but nothing that writes. The simple binding starts fastest. It must have the
    API's version, which only the resolved jars reveal.
    """
    api_jar = next(lib.glob("slf4j-api-*.jar"), None)
    if api_jar is None:
        raise KafkaUnavailable(f"kafka {version}", "its dependencies hold no slf4j-api")
    return f"org.slf4j:slf4j-simple:{api_jar.stem.removeprefix('slf4j-api-')}"


def _run_goal(maven: str, version: str, project: Path, *, goal: str, options: list[str]) -> None:
    """Run a goal of the dependency plugin in the project's directory."""
    # By default Maven only warns about an invalid checksum, and the damaged jar would stay in the cache.
    command = [maven, "--batch-mode", "--strict-checksums", f"{_DEPENDENCY_PLUGIN}:{goal}", *options]
    log_file = project / "maven.log"
    try:
        with log_file.open("wb") as output:
            process = subprocess.Popen(command, cwd=project, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    except OSError as error:
        raise KafkaUnavailable("mvn", f"{maven} can't be run: {error}") from error
    try:
        _wait_with_progress(process, version, log_file)
    finally:
        process.kill()
        process.wait()
    if process.returncode != 0:
        raise _explain_failure(version, log_file.read_text(errors="replace"))


def _wait_with_progress(process: subprocess.Popen[bytes], version: str, log_file: Path) -> None:
    start = time.monotonic()
    while process.returncode is None:
        try:
            process.wait(PROGRESS_INTERVAL_S)
        except subprocess.TimeoutExpired:
            seconds = time.monotonic() - start
            if seconds > MAVEN_TIMEOUT_S:
                reason = f"Maven took longer than {MAVEN_TIMEOUT_S:.0f} s"
                raise KafkaUnavailable(f"kafka {version}", reason) from None
            file_count = log_file.read_bytes().count(b"Downloaded from")
            sys.stderr.write(f"  Maven has downloaded {file_count} files in {seconds:.0f} s\n")


def _explain_failure(version: str, output: str) -> KafkaUnavailable:
    reason = _extract_reason(output)
    if "JAVA_HOME" in output:
        return KafkaUnavailable("java", reason)
    return KafkaUnavailable(f"kafka {version}", f"Maven can't fetch it: {reason}")


def _extract_reason(output: str) -> str:
    """Return the part of Maven's output that explains a failure."""
    # Only the name is kept, since the full line lists every artifact and address.
    if missing_artifact := re.search(r"Could not find artifact \S+", output):
        return missing_artifact[0]
    for line in output.splitlines():
        _, _, error_text = line.partition("[ERROR]")
        if error_text.strip():
            return error_text.strip()
    return output.strip()[:_QUOTED_OUTPUT_MAX] or "no output"
