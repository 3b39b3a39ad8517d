"""The pytest plugins work on the lowest pytest and pluggy that docs/reference/compatibility.md names."""

from __future__ import annotations

import os
import re
import site
import subprocess
import venv
from collections.abc import Callable
from pathlib import Path
from textwrap import dedent

import pytest

from tests.support.mocks.sample_tests import SYNC_TESTS, TRIO_TESTS
from tests.support.paths import ROOT

PAGE = (ROOT / "docs/reference/compatibility.md").read_text("utf-8")
[(PYTEST_VERSION, PLUGGY_VERSION)] = re.findall(r"need pytest (\S+) and pluggy (\S+),", PAGE)
SAMPLE_TEST_COUNT = 6
"""The number of test cases in each of SYNC_TESTS and TRIO_TESTS, two sample modules that use the plugin's fixtures."""

RunTests = Callable[[str], str]


@pytest.fixture(scope="module")
def python(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The interpreter of an environment with the lowest pytest and pluggy. Other packages come from the current one."""
    directory = tmp_path_factory.mktemp("environment")
    venv.create(directory, with_pip=True)
    python = directory / "bin/python"
    subprocess.run(
        [python, "-m", "pip", "install", "--quiet", f"pytest=={PYTEST_VERSION}", f"pluggy=={PLUGGY_VERSION}"],
        check=True,
    )
    (packages,) = directory.glob("lib/*/site-packages")
    (packages / "current.pth").write_text(f"import site; site.addsitedir({site.getsitepackages()[0]!r})\n", "utf-8")
    return python


@pytest.fixture
def run_tests(python: Path, tmp_path: Path) -> RunTests:
    """Run a test module, and return the output. Other projects' plugins need a newer pytest, and are not loaded."""

    def run(source: str) -> str:
        (tmp_path / "test_module.py").write_text(dedent(source), "utf-8")
        plugins = ["-p", "mockcontroller", "-p", "mockcontroller-every-fault", "-p", "trio"]
        result = subprocess.run(
            [python, "-m", "pytest", "-W", "error", *plugins],
            cwd=tmp_path,
            env=os.environ | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
            capture_output=True,
            text=True,
            check=False,
        )
        assert f"pytest-{PYTEST_VERSION}, pluggy-{PLUGGY_VERSION}" in result.stdout, result.stdout + result.stderr
        return result.stdout

    return run


def test_unrelated_tests_keep_their_outcomes(run_tests: RunTests) -> None:
    output = run_tests("""
    import pytest

    def test_passes(): pass
    def test_fails(): assert False
    def test_is_skipped(): pytest.skip()
    """)
    assert "= 1 failed, 1 passed, 1 skipped in " in output


@pytest.mark.parametrize(
    "source", [SYNC_TESTS, TRIO_TESTS.replace("{mark}", "@pytest.mark.trio")], ids=["sync", "trio"]
)
def test_sample_tests_that_use_the_fixtures_pass(run_tests: RunTests, source: str) -> None:
    assert f"= {SAMPLE_TEST_COUNT} passed in " in run_tests(source)


def test_untriggered_faults_are_reported(run_tests: RunTests) -> None:
    output = run_tests("""
    def test_passes_otherwise(mock_controller):
        mock_controller.fault("UnregisterController", drop="after")

    def test_fails_anyway(mock_controller):
        mock_controller.fault("DescribeCluster", drop="after")
        raise LookupError("its own")
    """)
    assert "= 2 failed in " in output
    assert re.search(r"^E.*no request triggered the fault UnregisterController", output, re.MULTILINE)
    assert re.search(r"^E.*its own\nE.*no request triggered the fault DescribeCluster", output, re.MULTILINE)


def test_every_fault_fixture_fails_the_test_of_a_client_without_retries(run_tests: RunTests) -> None:
    output = run_tests("""
    from kafkaproto.client import ClientConfig
    from kafkaproto.client.blocking import AdminClient

    def unregister(cluster):
        with AdminClient(bootstrap_controllers=cluster.bootstrap, config=ClientConfig(retries=0)) as admin:
            admin.unregister_controller(9990)

    def test_without_retries(every_fault):
        every_fault(unregister, register=["9990=4.0"], timeout=2)
    """)
    assert "= 1 failed in " in output
    assert "UnregisterController" in output
