"""No call that only Linux or POSIX has is unguarded. CI runs on Linux alone, so these tests analyse and simulate."""

from __future__ import annotations

import ast
import os
import re
import subprocess
import sys

import pytest

from mockcontroller.real_kafka.process_group import IN_NEW_GROUP, kill_group
from tests.repository.source_files import SOURCES
from tests.support.paths import ROOT

POSIX_MODULES = {"curses", "fcntl", "grp", "posix", "pty", "pwd", "readline", "resource", "syslog", "termios", "tty"}

DIFFERENT_ON_WINDOWS = re.compile(r"\b(?:os\.(?:read|write|dup|kill|exec[lv]p?e?)|select\.select)\b")
"""Windows has these, so mypy accepts them. But its sockets are not file descriptors, and it has no exec or kill."""

REVIEWED_CALLS = {
    ("kafkaupgrade/commands/apply_output.py", "os.read"): "reads stdin",
    ("kafkaupgrade/commands/demo_command.py", "os.execv"): "Windows gets an error instead",
    ("mockcontroller/command/real_kafka.py", "os.execv"): "Windows runs a subprocess instead",
    ("mockcontroller/command/stdin_watch.py", "os.kill"): "ends this process, on Windows with another exit code",
    ("mockcontroller/command/stdin_watch.py", "os.read"): "reads stdin",
    ("mockcontroller/listener/response_queue.py", "os.write"): "only under SocketWatch, on Linux",
    ("mockcontroller/listener/session.py", "os.read"): "only under SocketWatch, on Linux",
    ("mockcontroller/logs/stdio.py", "os.dup"): "only in Output, which Windows does not use",
    ("mockcontroller/logs/stdio.py", "os.write"): "only in Output, which Windows does not use",
    ("mockcontroller/logs/stdio.py", "select.select"): "only in Output, which Windows does not use",
    ("mockcontroller/real_kafka/process_group.py", "os.kill"): "only on Linux",
    ("mockcontroller/real_kafka/supervised_node.py", "os.kill"): "only for pause, which Windows rejects",
    (
        "kafkaupgrade/rollout/processes/process_groups.py",
        "os.kill",
    ): "only under the lock of apply, which Windows refuses",
    ("kafkaupgrade/rollout/processes/locks.py", "os.write"): "writes a file",
    ("mockcontroller/storage/high_watermark.py", "os.write"): "writes a file",
    ("mockcontroller/storage/segments.py", "os.write"): "writes a file",
}


@pytest.mark.parametrize("platform", ["win32", "darwin"])
@pytest.mark.extended
def test_the_code_type_checks(platform: str) -> None:
    # A cache for each platform, so that the cache of `make lint` stays valid.
    options = ["--platform", platform, "--cache-dir", f".mypy_cache/{platform}"]
    # Guarded code is unreachable on some platforms.
    options += ["--no-warn-unreachable", "--no-warn-unused-ignores"]
    command = [sys.executable, "-m", "mypy", *options, "kafkaproto", "server", "tools"]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


def list_top_level_imports(path) -> set[str]:
    modules = set()
    for statement in ast.parse(path.read_bytes()).body:
        if isinstance(statement, ast.Import):
            modules.update(alias.name for alias in statement.names)
        elif isinstance(statement, ast.ImportFrom):
            modules.add(statement.module)
    return modules


@pytest.mark.extended
def test_no_module_always_imports_a_posix_module() -> None:
    """mypy has stubs of these modules for Windows too, and rejects only the use of their members."""
    assert [name for name, path in SOURCES.items() if list_top_level_imports(path) & POSIX_MODULES] == []


def test_calls_that_differ_on_windows_are_reviewed() -> None:
    calls = {
        (name, call) for name, path in SOURCES.items() for call in DIFFERENT_ON_WINDOWS.findall(path.read_text("utf-8"))
    }
    assert calls == set(REVIEWED_CALLS)


def test_without_process_groups_the_leader_is_killed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(os, "killpg")
    with subprocess.Popen([sys.executable, "-c", "input()"], stdin=subprocess.PIPE, **IN_NEW_GROUP) as process:
        kill_group(process)
        assert process.wait() < 0
