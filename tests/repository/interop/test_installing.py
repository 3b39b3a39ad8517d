"""Installs the project into an empty environment, and runs the examples of two documentation pages there."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import venv
from pathlib import Path

import pytest

from tests.support.docs.pages import find_files
from tests.support.paths import ROOT

(DOCUMENTED_INSTALL,) = re.findall(
    r"```sh\n(.*?)```", (ROOT / "docs/guides/installing.md").read_text("utf-8"), re.DOTALL
)

PURE_SDIST_INSTALL = f"""
rm -rf build/sources
{sys.executable} -m hatchling build --target sdist --directory build/sources
KAFKAPROTO_PURE=1 pip install "$(echo build/sources/*)[control]"
"""

SERVE_INSTALL = """
pip install --require-hashes -r requirements-serve.lock
KAFKAPROTO_PURE=1 pip install --no-deps --no-build-isolation .
python -c "import pytest, pytest_timeout, pytest_trio"
"""

INSTALL_TEST_TOOLS = "pip install hypothesis pytest pytest-timeout pytest-trio"
RUN_EXAMPLES = (
    "python -m pytest -p no:cacheprovider"
    " 'tests/repository/docs/test_pages.py::test_examples_print_what_the_page_shows[README.md]'"
    " 'tests/interop/test_other_languages.py::test_examples_print_the_documented_output[reference/control-curl]'"
)
"""Runs the examples of the README, and the curl example of the control API."""


def assert_script_succeeds(script: str, environment: dict[str, str], *, cwd: Path) -> None:
    command = ["sh", "-euc", script]
    result = subprocess.run(command, cwd=cwd, env=environment, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.fixture
def environment(tmp_path: Path) -> dict[str, str]:
    """The variables of a shell in which an empty virtual environment is active."""
    venv.create(tmp_path / "environment", with_pip=True)
    # The outer make's variables must not reach the make that the page calls.
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("MAKE")}
    return inherited | {"PATH": f"{tmp_path}/environment/bin{os.pathsep}{inherited['PATH']}"}


@pytest.mark.parametrize(
    "command",
    [DOCUMENTED_INSTALL, PURE_SDIST_INSTALL, SERVE_INSTALL],
    ids=["documented", "sdist without C", "packages of make serve"],
)
def test_examples_run_in_a_fresh_installation(command: str, environment: dict[str, str], tmp_path: Path) -> None:
    assert_script_succeeds(command, environment, cwd=ROOT)
    assert_script_succeeds(INSTALL_TEST_TOOLS, environment, cwd=ROOT)

    # The examples run in tmp_path, so they cannot import the checkout's packages.
    for name in ("tests", "pyproject.toml"):
        (tmp_path / name).symlink_to(ROOT / name)
    assert_script_succeeds(RUN_EXAMPLES, environment, cwd=tmp_path)


RUN_MOCK = "mock-controller --listen 127.0.0.1:0 --end-with-stdin </dev/null | grep ready"
BUILD_WHEEL = f'{sys.executable} -m hatchling build --target wheel --directory "$OUTSIDE"'
README_FILES = find_files((ROOT / "README.md").read_text("utf-8"))
DEMO = find_files((ROOT / "docs/start/kafka-upgrade.md").read_text("utf-8"))["demo.sh"]
INSTALL_AND_RUN_DEMO = {
    "README": "pip install pipx\n" + README_FILES["installation.sh"] + DEMO,
    "wheel": f'{BUILD_WHEEL}\ncd "$OUTSIDE"\npip install ./*.whl\nkafka-upgrade demo\n',
    "git URL": f'cd "$OUTSIDE"\npip install "kafkaproto @ git+file://localhost{ROOT}"\nkafka-upgrade demo\n',
}
"""The last two install no extra. git installs the last commit."""


@pytest.mark.parametrize("source", ["README", pytest.param("wheel", marks=pytest.mark.core), "git URL"])
def test_demo_mock_and_operator_example_run_in_a_fresh_installation(
    source: str, environment: dict[str, str], tmp_path: Path
) -> None:
    pipx = {"PIPX_HOME": tmp_path / "pipx", "PIPX_BIN_DIR": tmp_path / "environment/bin", "PIPX_MAN_DIR": tmp_path}
    environment |= {name: str(path) for name, path in pipx.items()} | {"OUTSIDE": str(tmp_path)}

    assert_script_succeeds(INSTALL_AND_RUN_DEMO[source] + RUN_MOCK, environment, cwd=ROOT)

    # pipx installs only the commands, and not the pytest plugin.
    if source != "README":
        shutil.copytree(ROOT / "examples", tmp_path / "examples")
        assert_script_succeeds("pip install pytest\npytest -q examples", environment, cwd=tmp_path)


def test_installation_of_the_delivery_guide_has_the_command_and_the_client(environment, tmp_path):
    script = find_files((ROOT / "docs/guides/testing/delivery.md").read_text("utf-8"))["example.sh"]
    modules = "confluent_kafka, everyfault.application.trial"
    checks = f"every-fault --help\npython -I -c 'import {modules}'\ntest -f billing.py"

    assert_script_succeeds(script.replace("~", str(tmp_path)) + checks, environment, cwd=ROOT)
