"""Runs tests again where the result may differ: without C, under sanitizers, on Debian's Python and on old packages."""

import subprocess
import sys
import tomllib

import pytest

from tests.support.paths import ROOT
from tests.support.programs import require_program, skip_or_fail
from tests.support.seeding import build_ordinary_environment

pytestmark = pytest.mark.timeout(3600)

DEBIAN_PYTHON = "/usr/bin/python3"
PARALLEL = ("-q", "--numprocesses=auto", "--dist=loadfile")


def assert_succeeds(*command, **variables):
    assert subprocess.run(command, cwd=ROOT, env=build_ordinary_environment() | variables, check=False).returncode == 0


def test_codec_passes_without_its_c_extension():
    assert_succeeds(sys.executable, "-m", "pytest", *PARALLEL, "-m", "pure", KAFKAPROTO_PURE="1")


def test_codec_passes_under_the_sanitizers():
    require_program("gcc")
    assert_succeeds(sys.executable, "-m", "scripts.native.sanitize", *PARALLEL, "-m", "sanitized")


def test_text_parsers_and_security_pass_on_debians_own_python(tmp_path):
    check_version = [require_program(DEBIAN_PYTHON), "-c", "import sys; sys.exit(sys.version_info < (3, 11))"]
    if subprocess.run(check_version, check=False).returncode:
        skip_or_fail(f"{DEBIAN_PYTHON} is older than 3.11")
    # Without the C extension, as after the README's installation.
    settings = [f"VENV={tmp_path}/venv", f"PYTHON={DEBIAN_PYTHON}", "MARKERS=debian"]
    assert_succeeds("make", "test", *settings, KAFKAPROTO_PURE="1")


def list_lowest_versions():
    """Return the runtime dependencies, pinned to the lowest versions that pyproject.toml allows."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    # The quick tests don't use the extra "kerberos", which needs a compiler.
    requirements = [*project["dependencies"], *project["optional-dependencies"]["control"]]
    assert [requirement for requirement in requirements if ">=" not in requirement] == [], "each needs a lower bound"
    return [requirement.replace(">=", "==") for requirement in requirements]


@pytest.mark.soak_only
def test_quick_tests_pass_on_the_lowest_versions_of_the_dependencies(tmp_path):
    # An environment that uv has created lacks pip.
    assert_succeeds(sys.executable, "-m", "venv", tmp_path / "installer")
    assert_succeeds(
        tmp_path / "installer/bin/pip", "install", "-q", f"--target={tmp_path}/lowest", *list_lowest_versions()
    )
    assert_succeeds(sys.executable, "-m", "pytest", *PARALLEL, "-m", "not extended", PYTHONPATH=f"{tmp_path}/lowest")
