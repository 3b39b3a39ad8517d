"""Whatever is installed is complete: in an environment with nothing else, the examples of two pages run."""

from __future__ import annotations

import os
import re
import subprocess
import sys
import venv
from pathlib import Path

import pytest

from tests.unit.docs.console import ROOT

(_ON_THE_PAGE,) = re.findall(r"```sh\n(.*?)```", (ROOT / "docs/installing.md").read_text("utf-8"), re.DOTALL)

_SOURCES = f"""
rm -rf build/sources
{sys.executable} -m hatchling build --target sdist --directory build/sources
KAFKAPROTO_PURE=1 pip install "$(echo build/sources/*)[control]"
"""


@pytest.fixture
def environment(tmp_path: Path) -> dict[str, str]:
    """The variables of a shell in which an empty virtual environment is active."""
    venv.create(tmp_path / "environment", with_pip=True)
    # What make tells the programs that it runs is not for the make that the page calls.
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("MAKE")}
    return inherited | {"PATH": f"{tmp_path}/environment/bin{os.pathsep}{inherited['PATH']}"}


@pytest.mark.parametrize("command", [_ON_THE_PAGE, _SOURCES], ids=["as the page says", "sources, without C"])
def test_the_examples_run(command: str, environment: dict[str, str], tmp_path: Path) -> None:
    pages = "tests/unit/docs/test_pages.py tests/interop/test_other_languages.py -k 'README.md or control-curl'"
    examples = f"python -m pytest -p no:cacheprovider {pages}"
    # There the checkout's packages are out of sight.
    for name in ("tests", "pyproject.toml"):
        (tmp_path / name).symlink_to(ROOT / name)
    steps = {command: ROOT, "pip install hypothesis pytest pytest-timeout pytest-trio": ROOT, examples: tmp_path}
    for words, folder in steps.items():
        done = subprocess.run(
            ["sh", "-euc", words], cwd=folder, env=environment, capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, done.stdout + done.stderr
