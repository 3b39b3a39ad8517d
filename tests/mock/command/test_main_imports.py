"""Tests that ``mock-controller`` imports only what it needs, which keeps its startup fast."""

from __future__ import annotations

import ast
import subprocess
import sys

import pytest

from tests.support.mocks.controller_process import TIMEOUT_S

LAZY_PACKAGES = (
    "kafkaproto.client",
    "kafkaproto.backends.compiler",
    "kafkaproto.config",
    "kafkaproto.kraft.binaries",
    "kafkaproto.kraft.controller_rules.configs",
    "kafkaproto.kraft.controller_rules.features",
    "kafkaproto.kraft.log_reading",
    "kafkaproto.sets",
    "kafkaproto.schema.sources",
    "kafkaupgrade",
    "mockcontroller.decisions",
    "mockcontroller.exchange",
    "mockcontroller.handlers",
    "mockcontroller.security",
    "mockcontroller.storage",
)
UNNEEDED_LIBRARIES = {
    "rich",
    "scramp",
    "crc32c",
    "cramjam",
    "javaproperties",
    "structlog",
    "pytest",
    "importlib_metadata",
    "asyncio",
    # A dataclass takes a quarter of a millisecond or more to make, a NamedTuple or a plain class far less.
    "dataclasses",
}
MAX_OWN_MODULES = 92
"""The budget for startup. Each module takes about a third of a millisecond to import."""
PRINT_MODULES_WHEN_READY = """
import sys
from mockcontroller.command import main as cli, process

def print_modules_and_exit(*_):
    print(sorted(sys.modules))
    process._exit_immediately()

process._print_ready = print_modules_and_exit
cli.main(["--listen", "127.0.0.1:0"])
"""


@pytest.fixture(scope="module")
def modules() -> list[str]:
    """The names of the modules that are loaded when the mock is ready."""
    # Unbuffered, since the process exits at once.
    result = subprocess.run(
        [sys.executable, "-u", "-c", PRINT_MODULES_WHEN_READY],
        capture_output=True,
        text=True,
        timeout=TIMEOUT_S,
        check=True,
    )
    return ast.literal_eval(result.stdout)


@pytest.mark.extended
def test_startup_imports_no_unneeded_library(modules):
    assert "encodings.idna" not in modules, "an IP address needs no tables of international names"
    loaded = {name.partition(".")[0] for name in modules}
    assert "trio" in loaded
    assert not loaded & UNNEEDED_LIBRARIES


def test_startup_imports_no_lazy_package(modules):
    assert [name for name in modules if name.startswith(LAZY_PACKAGES)] == []


def test_startup_stays_within_its_module_budget(modules):
    own_modules = [
        name for name in modules if name.startswith(("everyfault", "kafkaproto", "kafkaupgrade", "mockcontroller"))
    ]
    assert len(own_modules) <= MAX_OWN_MODULES, own_modules
