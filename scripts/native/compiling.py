"""The compile command for the C codec. It needs only the standard library."""

from __future__ import annotations

import os
import shlex
import subprocess
import sys
import sysconfig
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BINARY = ROOT / "kafkaproto/native/_native.abi3.so"

_FLAGS = ["-O3", "-fPIC", "-shared", "-fvisibility=hidden", "-Wall", "-Wextra", "-DPy_LIMITED_API=0x030B0000"]
# On macOS a module must say that it finds Python's functions in the process that loads it.
_MACOS_FLAGS = ["-undefined", "dynamic_lookup"]
_ON_DEBIAN = "on Debian: apt-get install gcc python3-dev"


class CannotBuildError(Exception):
    """This machine or this Python can't have the codec in C, whatever the sources are."""


def compile_native(binary: Path, *flags: str) -> None:
    """Writes the module, or raises ``CannotBuildError``, or ``CalledProcessError`` after what the compiler printed."""
    # One that was built from other sources would be worse than none.
    binary.unlink(missing_ok=True)
    command = [*compiler(), *_FLAGS, *flags, f"-I{_headers()}", *map(str, sorted(BINARY.parent.glob("*.c")))]
    if sysconfig.get_platform().startswith("macosx"):
        command += _MACOS_FLAGS
    binary.parent.mkdir(parents=True, exist_ok=True)
    # It is moved to its place when it is whole, since a program may start meanwhile.
    with tempfile.TemporaryDirectory(dir=binary.parent) as directory:
        whole = Path(directory, binary.name)
        subprocess.run([*command, "-o", str(whole)], check=True)
        whole.replace(binary)


def compiler() -> list[str]:
    """The compiler: ``CC``, else Python's, else ``cc``."""
    named = os.environ.get("CC")
    commands = [named] if named else [sysconfig.get_config_var("CC") or "cc", "cc"]
    for command in map(shlex.split, commands):
        if _compiles(command):
            return command
    raise CannotBuildError(f"{commands[-1]} can't compile C ({_ON_DEBIAN})")


def _compiles(command: list[str]) -> bool:
    # Each is run, since a name on the path need not work, and a compiler is of no use without the headers of C.
    try:
        subprocess.run([*command, "-E", "-x", "c", "-"], input=b"#include <stdio.h>", capture_output=True, check=True)
    except (OSError, subprocess.CalledProcessError):
        return False
    return True


def _headers() -> str:
    if sys.implementation.name != "cpython" or os.name != "posix" or sysconfig.get_config_var("Py_GIL_DISABLED"):
        raise CannotBuildError("the codec in C needs CPython with its global lock, and not Windows")
    directory = sysconfig.get_path("include")
    if not Path(directory, "Python.h").exists():
        raise CannotBuildError(f"{directory} has no Python.h ({_ON_DEBIAN})")
    return directory
