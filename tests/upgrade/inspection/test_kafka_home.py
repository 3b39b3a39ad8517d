"""Tests the errors of ``--kafka-home`` that need no Java."""

import os

import pytest

from tests.support.commands.command_lines import run_line

pytestmark = pytest.mark.skipif(os.name != "posix", reason="the stand-in for Java is a shell script")

JAVA = """\
#!/bin/sh
if [ "$1" = -version ]; then echo 'openjdk version "21"' >&2; exit 0; fi
echo "java.lang.InternalError: Module jdk.compiler not in boot Layer" >&2
exit 1
"""


@pytest.fixture
def java_home(tmp_path, monkeypatch):
    """Set JAVA_HOME to a stub of a JRE, which has no compiler."""
    java = tmp_path / "jre" / "bin" / "java"
    java.parent.mkdir(parents=True)
    java.write_text(JAVA)
    java.chmod(0o755)
    monkeypatch.setenv("JAVA_HOME", str(tmp_path / "jre"))
    monkeypatch.chdir(tmp_path)


def read_error(options):
    code, out, err = run_line(f"kafka-upgrade check --from . {options}")
    assert code == 2
    assert out == ""
    assert err.count("\n") == 1
    return err


@pytest.mark.usefixtures("java_home")
@pytest.mark.parametrize(
    ("jars", "options", "expected"),
    [
        ((), "--kafka-home auto", "--kafka-home needs --release-version"),
        ((), "--kafka-home auto --release-version 3.6", "a target of 3.7 or later"),
        ((), "--kafka-home missing --release-version 4.4", "--kafka-home missing: no such directory"),
        ((), "--kafka-home . --release-version 4.4", "has Kafka's jars"),
        (("4.3.1", "4.4.0"), "--kafka-home . --release-version 4.4", "mixes releases"),
        (("4.4.0",), "--kafka-home . --release-version 4.4", "set JAVA_HOME to a JDK"),
    ],
)
def test_unusable_home_is_an_error(tmp_path, jars, options, expected):
    (tmp_path / "libs").mkdir()
    for version in jars:
        (tmp_path / "libs" / f"kafka-clients-{version}.jar").touch()
    assert expected in read_error(options)


def test_missing_java_is_an_error_before_any_download(tmp_path, monkeypatch):
    monkeypatch.delenv("JAVA_HOME", raising=False)
    monkeypatch.setenv("PATH", str(tmp_path))
    assert "--kafka-home auto: java: not on the PATH" in read_error("--kafka-home auto --release-version 4.4")
