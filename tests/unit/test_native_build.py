"""The codec in C is built wherever it can be, and it is said where it can't; the sources here are a small stand-in."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import sysconfig
from pathlib import Path

import pytest

from scripts.native.compiling import CannotBuildError, compile_native

_ROOT = Path(__file__).resolve().parents[2]

_HEADER = "#define ANSWER 41"
_SOURCE = """
#include <Python.h>
#include <stdlib.h>
#include "answer.h"

/* Reads beside the array where the index is its length, which no compiler sees beforehand. */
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


_PICK = "from kafkaproto.native._native import pick; print(pick({}))"


class Checkout:
    """A copy of what builds, with a virtual environment that is ready."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.native = folder / "kafkaproto/native"
        self.binary = self.native / "_native.abi3.so"
        self.native.mkdir(parents=True)
        (self.native / "answer.h").write_text(_HEADER, encoding="utf-8")
        (self.native / "source.c").write_text(_SOURCE, encoding="utf-8")
        shutil.copytree(_ROOT / "scripts/native", folder / "scripts/native")
        # The folders must be whole packages, or those of the real checkout would be found in their place.
        for package in ("kafkaproto", "scripts"):
            (folder / package / "__init__.py").touch()
        shutil.copyfile(_ROOT / "kafkaproto/native/__init__.py", self.native / "__init__.py")
        for name in ("Makefile", "pyproject.toml", "requirements.lock"):
            shutil.copyfile(_ROOT / name, folder / name)
        (folder / ".venv").mkdir()
        for name in ("bin", "lib", "pyvenv.cfg"):
            (folder / ".venv" / name).symlink_to(Path(sys.prefix, name))
        (folder / ".venv/.ready").write_text(f"{folder}\n", encoding="utf-8")

    def run(self, *command: str, **environment: str) -> subprocess.CompletedProcess[str]:
        """Without what the tests themselves were started with."""
        env = {name: value for name, value in os.environ.items() if name not in {"CC", "CI", "KAFKAPROTO_PURE"}}
        env = {name: value for name, value in env.items() if not name.startswith("MAKE")} | environment
        return subprocess.run(
            command, cwd=self.folder, env=env, capture_output=True, text=True, timeout=120, check=False
        )

    def make(self, *arguments: str, **environment: str) -> subprocess.CompletedProcess[str]:
        return self.run("make", *arguments, **environment)

    def answer(self) -> str:
        return self.run(sys.executable, "-c", _PICK.format(0)).stdout


@pytest.fixture
def checkout(tmp_path: Path) -> Checkout:
    return Checkout(tmp_path)


def test_a_changed_source_is_built_again(checkout: Checkout) -> None:
    """Any target does it, and nothing is built where nothing changed."""
    assert checkout.make("setup").returncode == 0
    built = checkout.binary.stat().st_mtime_ns
    assert checkout.answer() == "41\n"
    assert checkout.make("setup").returncode == 0
    assert checkout.binary.stat().st_mtime_ns == built
    (checkout.native / "answer.h").write_text("#define ANSWER 42", encoding="utf-8")
    assert checkout.make("setup").returncode == 0
    assert checkout.answer() == "42\n"


@pytest.mark.parametrize("environment", [{"CC": "no-such-compiler"}, {"CC": "false"}, {"PATH": "/nowhere"}])
def test_without_a_compiler_one_line_says_so(checkout: Checkout, environment: dict[str, str]) -> None:
    """An older binary does not stay, and where CI is set it is an error."""
    checkout.binary.touch()
    build = [sys.executable, "-m", "scripts.native"]
    done = checkout.run(*build, **environment)
    assert done.returncode == 0
    assert done.stdout == ""
    reason = f"{environment.get('CC', 'cc')} can't compile C (on Debian: apt-get install gcc python3-dev)"
    assert done.stderr == f"make: the codec is the pure Python one: {reason}\n"
    assert not checkout.binary.exists()
    assert checkout.run(*build, **environment, CI="true").returncode == 1


def test_make_goes_on_without_a_compiler(checkout: Checkout) -> None:
    """So all targets work on such a machine."""
    done = checkout.make("setup", CC="no-such-compiler")
    assert done.returncode == 0
    assert done.stderr.count("\n") == 1
    assert checkout.make("setup", CC="no-such-compiler", CI="true").returncode != 0


def test_without_the_headers_of_python(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The folder that lacks them is named."""
    monkeypatch.setattr(sysconfig, "get_path", lambda name: str(tmp_path))
    with pytest.raises(CannotBuildError, match=rf"{tmp_path} has no Python\.h \(on Debian: apt-get "):
        compile_native(tmp_path / "_native.abi3.so")


def test_a_source_that_does_not_compile_is_an_error(checkout: Checkout) -> None:
    """What the compiler says is shown, and no binary of the sources before stays."""
    assert checkout.make("setup").returncode == 0
    (checkout.native / "answer.h").write_text("#define ANSWER unheard_of", encoding="utf-8")
    done = checkout.make("setup")
    assert done.returncode != 0
    assert "unheard_of" in done.stderr
    assert not checkout.binary.exists()


def test_what_the_sanitizers_report_is_an_error(checkout: Checkout) -> None:
    """Also in a process whose end nobody looks at."""
    program = f"import subprocess, sys; subprocess.run([sys.executable, '-c', '{_PICK.format(4)}'])"
    (checkout.folder / "test_pick.py").write_text(f"def test_pick():\n    {program}\n", encoding="utf-8")
    done = checkout.run(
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
    assert "1 passed" in done.stdout, done.stderr
    assert done.returncode == 1
    assert "source.c:10 in pick" in done.stderr
