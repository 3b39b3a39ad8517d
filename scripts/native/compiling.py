"""Compiles the C codec. It needs only the standard library, since it runs in the build backend too."""

from __future__ import annotations

import os
import shlex
import subprocess
import sys
import sysconfig
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BINARY = ROOT / "kafkaproto/backends/native/_native.abi3.so"

_FLAGS = ["-O3", "-fPIC", "-shared", "-fvisibility=hidden", "-Wall", "-Wextra", "-DPy_LIMITED_API=0x030B0000"]
# On macOS a module must declare that it finds Python's functions in the process that loads it.
_MACOS_FLAGS = ["-undefined", "dynamic_lookup"]
# Each record takes several calls into Python, and this saves a jump in each.
_ELF_FLAGS = ["-fno-plt"]
_ON_DEBIAN = "on Debian: apt-get install gcc python3-dev"


class CannotBuildError(Exception):
    """This machine or this Python cannot build the C codec, whatever its sources are."""


def compile_native(binary: Path, *flags: str) -> None:
    """Compile the extension module into ``binary``.

    Raises ``CannotBuildError``, or ``CalledProcessError`` after the compiler has printed its errors.
    """
    # A module that was built from other sources would be worse than none.
    binary.unlink(missing_ok=True)
    sources = [str(path) for path in sorted(BINARY.parent.glob("*.c"))]
    command = [*find_compiler(), *_FLAGS, *flags, f"-I{_find_python_headers()}", *sources]
    if sysconfig.get_platform().startswith("macosx"):
        command += _MACOS_FLAGS
    else:
        command += _ELF_FLAGS
    print(f"make: compiling the codec in C with {command[0]}", file=sys.stderr)
    binary.parent.mkdir(parents=True, exist_ok=True)
    # The module is moved into place only when it is complete, since a program may start meanwhile.
    with tempfile.TemporaryDirectory(dir=binary.parent) as directory:
        output = Path(directory, binary.name)
        subprocess.run([*command, "-o", str(output)], check=True)
        output.replace(binary)


def find_compiler() -> list[str]:
    """Return the compiler's command: ``$CC`` if it is set, and otherwise Python's own compiler or ``cc``."""
    if configured_compiler := os.environ.get("CC"):
        commands = [configured_compiler]
    else:
        commands = [sysconfig.get_config_var("CC") or "cc", "cc"]
    for command in map(shlex.split, commands):
        if _can_compile(command):
            return command
    raise CannotBuildError(f"{commands[-1]} can't compile C ({_ON_DEBIAN})")


def _can_compile(command: list[str]) -> bool:
    # The compiler is run, since a program on the PATH need not work, and is of no use without the C headers.
    try:
        subprocess.run([*command, "-E", "-x", "c", "-"], input=b"#include <stdio.h>", capture_output=True, check=True)
    except (OSError, subprocess.CalledProcessError):
        return False
    return True


def _find_python_headers() -> str:
    if sys.implementation.name != "cpython" or os.name != "posix" or sysconfig.get_config_var("Py_GIL_DISABLED"):
        raise CannotBuildError("the codec in C needs CPython with its global lock, and not Windows")
    directory = sysconfig.get_path("include")
    if not Path(directory, "Python.h").exists():
        raise CannotBuildError(f"{directory} has no Python.h ({_ON_DEBIAN})")
    return directory
