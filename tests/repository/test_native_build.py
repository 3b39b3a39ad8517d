"""The C extension is built where possible, and otherwise the reason is reported. A small source stands in for it."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import sysconfig
from pathlib import Path

import pytest

from scripts.native.compiling import CannotBuildError, compile_native
from tests.support.paths import ROOT

pytestmark = pytest.mark.extended


_HEADER = "#define ANSWER 41"
_SOURCE = """
#include <Python.h>
#include <stdlib.h>
#include "answer.h"

/* Reads out of bounds for index 4, which the compiler cannot detect. */
static PyObject *pick(PyObject *Py_UNUSED(module), PyObject *index) {
    int *numbers = malloc(4 * sizeof(int));
    for (int i = 0; i < 4; i++) numbers[i] = ANSWER;
    long picked = numbers[PyLong_AsLong(index)];
    free(numbers);
    return PyLong_FromLong(picked);
}

static PyMethodDef functions[] = {{"pick", pick, METH_O, NULL}, {NULL, NULL, 0, NULL}};
static struct PyModuleDef module = {PyModuleDef_HEAD_INIT, "_native", NULL, 0, functions, NULL, NULL, NULL, NULL};
PyMODINIT_FUNC PyInit__native(void) { return PyModule_Create(&module); }
"""


_PICK_PROGRAM = "from kafkaproto.backends.native._native import pick; print(pick({index}))"
_OUT_OF_BOUNDS_INDEX = 4
_INVALID_READ_LINE = _SOURCE.splitlines().index("    long picked = numbers[PyLong_AsLong(index)];") + 1

_WITHOUT_COMPILER = pytest.mark.parametrize(
    ("environment", "compiler"),
    [
        pytest.param({"CC": "no-such-compiler"}, "no-such-compiler", id="CC does not exist"),
        pytest.param({"CC": "false"}, "false", id="CC always fails"),
        pytest.param({"PATH": "/nowhere"}, "cc", id="default compiler is not on the path"),
    ],
)


class Checkout:
    """A copy of the build scripts, with a virtual environment that is ready."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.native = directory / "kafkaproto/backends/native"
        self.binary = self.native / "_native.abi3.so"

    def populate(self) -> None:
        """Write the stand-in source, copy the build scripts, and link this test run's virtual environment."""
        directory = self.directory
        self.native.mkdir(parents=True)
        (self.native / "answer.h").write_text(_HEADER, encoding="utf-8")
        (self.native / "source.c").write_text(_SOURCE, encoding="utf-8")
        shutil.copytree(ROOT / "scripts/native", directory / "scripts/native")
        # These must be regular packages, or those of the real checkout would be found in their place.
        for package in ("kafkaproto", "scripts"):
            (directory / package / "__init__.py").touch()
        shutil.copyfile(ROOT / "kafkaproto/backends/native/__init__.py", self.native / "__init__.py")
        for name in ("Makefile", "pyproject.toml", "requirements.lock", "requirements-serve.lock"):
            shutil.copyfile(ROOT / name, directory / name)
        (directory / ".venv").mkdir()
        for name in ("bin", "lib", "pyvenv.cfg"):
            (directory / ".venv" / name).symlink_to(Path(sys.prefix, name))
        (directory / ".venv/.serve-ready").write_text(f"{directory}\n", encoding="utf-8")
        (directory / ".venv/.ready").touch()

    def run(self, *command: str, **environment: str) -> subprocess.CompletedProcess[str]:
        """Run a command without the build variables of this test run."""
        env = {name: value for name, value in os.environ.items() if name not in {"CC", "CI", "KAFKAPROTO_PURE"}}
        env = {name: value for name, value in env.items() if not name.startswith("MAKE")} | environment
        return subprocess.run(
            command, cwd=self.directory, env=env, capture_output=True, text=True, timeout=120, check=False
        )

    def make(self, *arguments: str, **environment: str) -> subprocess.CompletedProcess[str]:
        return self.run("make", *arguments, **environment)

    def read_compiled_constant(self) -> str:
        return self.run(sys.executable, "-c", _PICK_PROGRAM.format(index=0)).stdout


@pytest.fixture
def checkout(tmp_path: Path) -> Checkout:
    checkout = Checkout(tmp_path)
    checkout.populate()
    return checkout


def test_extension_is_rebuilt_only_after_a_source_changes(checkout: Checkout) -> None:
    assert checkout.make("setup").returncode == 0
    build_time = checkout.binary.stat().st_mtime_ns
    assert checkout.read_compiled_constant() == "41\n"
    assert checkout.make("setup").returncode == 0
    assert checkout.binary.stat().st_mtime_ns == build_time
    (checkout.native / "answer.h").write_text("#define ANSWER 42", encoding="utf-8")
    assert checkout.make("setup").returncode == 0
    assert checkout.read_compiled_constant() == "42\n"


@_WITHOUT_COMPILER
def test_missing_compiler_is_reported_and_the_outdated_binary_removed(checkout, environment, compiler):
    checkout.binary.touch()
    build = [sys.executable, "-m", "scripts.native"]
    result = checkout.run(*build, **environment)
    assert result.returncode == 0
    assert result.stdout == ""
    reason = f"{compiler} can't compile C (on Debian: apt-get install gcc python3-dev)"
    assert result.stderr == f"make: the codec is the pure Python one: {reason}\n"
    assert not checkout.binary.exists()


@_WITHOUT_COMPILER
def test_missing_compiler_is_an_error_in_ci(checkout, environment, compiler):
    assert checkout.run(sys.executable, "-m", "scripts.native", **environment, CI="true").returncode == 1


def test_setup_reports_compiling_on_stderr_only(checkout: Checkout) -> None:
    result = checkout.make("setup", CC="cc")
    assert result.stderr == "make: compiling the codec in C with cc\n"
    assert result.stdout == ""


def test_make_continues_without_a_compiler(checkout: Checkout) -> None:
    result = checkout.make("setup", CC="no-such-compiler")
    assert result.returncode == 0
    assert result.stderr.count("\n") == 1


def test_make_fails_without_a_compiler_in_ci_even_after_an_earlier_setup(checkout: Checkout) -> None:
    checkout.make("setup", CC="no-such-compiler")
    assert checkout.make("setup", CC="no-such-compiler", CI="true").returncode != 0


def test_missing_python_headers_are_reported_with_their_directory(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sysconfig, "get_path", lambda name: str(tmp_path))
    with pytest.raises(CannotBuildError, match=rf"{tmp_path} has no Python\.h \(on Debian: apt-get "):
        compile_native(tmp_path / "_native.abi3.so")


def test_a_source_that_does_not_compile_is_an_error(checkout: Checkout) -> None:
    """The compiler's output is shown, and the outdated binary is removed."""
    assert checkout.make("setup").returncode == 0
    (checkout.native / "answer.h").write_text("#define ANSWER unheard_of", encoding="utf-8")
    result = checkout.make("setup")
    assert result.returncode != 0
    assert "unheard_of" in result.stderr
    assert not checkout.binary.exists()


def test_sanitizer_report_of_an_unchecked_subprocess_fails_the_run(checkout: Checkout) -> None:
    invalid_read = _PICK_PROGRAM.format(index=_OUT_OF_BOUNDS_INDEX)
    program = f"import subprocess, sys; subprocess.run([sys.executable, '-c', '{invalid_read}'])"
    (checkout.directory / "test_pick.py").write_text(f"def test_pick():\n    {program}\n", encoding="utf-8")
    result = checkout.run(
        sys.executable,
        "-m",
        "scripts.native.sanitize",
        "-c",
        os.devnull,
        "--rootdir",
        ".",
        "test_pick.py",
        PYTEST_DISABLE_PLUGIN_AUTOLOAD="1",
    )
    assert "1 passed" in result.stdout, result.stderr
    assert result.returncode == 1
    assert f"source.c:{_INVALID_READ_LINE} in pick" in result.stderr
