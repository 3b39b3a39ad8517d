"""The tests that the README and the guides show pass unchanged on real nodes.

``make long NAME=operator-test`` runs all tests of the example operator on each release.
"""

import os
import re
import shutil
import subprocess

import pytest

from kafkaproto.protocol.releases import get_measured_version
from tests.support.docs.console import PATH, Session
from tests.support.docs.pages import Reader, find_files, read_manual
from tests.support.paths import ROOT
from tests.support.programs import require_program

pytestmark = pytest.mark.usefixtures("newest_kafka")

MANUAL = read_manual()
JAVA_TEST_OF_THE_PATCH = """
class PatchTest {
    @org.junit.jupiter.api.Test
    void patchedClusterStarts() throws Exception {
        ControlTest.start();
        try {
            ControlTest.callControl("POST", "/clusters", "{\\"behaviour\\": \\"patched\\"}");
        } finally {
            ControlTest.stop();
        }
    }
}
"""


def run_script(script, directory, **variables):
    """Return the output of a script, which must succeed."""
    environment = {**os.environ, "PATH": PATH, **variables}
    result = subprocess.run(
        ["sh", "-euc", script], cwd=directory, env=environment, capture_output=True, text=True, check=False
    )
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


def follow_steps(page, directory):
    """Follow a guide up to its verification, which runs its first test on the mock."""
    steps, _, _ = page.partition("## Verify the result")
    with Session(directory) as session:
        Reader(directory, session).read(steps)


def test_lines_of_the_readme_run_a_test_on_the_mock_and_on_two_releases(kafka_tools):
    kafka_tools(get_measured_version("3.9"))
    script = find_files(MANUAL["README.md"])["both-sides.sh"]

    output = run_script(script, ROOT, PYTEST_ADDOPTS="-p no:cacheprovider -k test_old_controller_stays")

    assert output.count(" 1 passed, ") == 3


def test_example_of_the_operator_guide_passes_on_kafka(tmp_path):
    page = MANUAL["docs/guides/testing/operator.md"]
    shutil.copytree(ROOT / "examples", tmp_path / "examples")
    (test,) = re.findall(r"^```python\n(.*?)^```$", page, re.MULTILINE | re.DOTALL)
    (tmp_path / "examples/test_operator.py").write_text(test, "utf-8")

    output = run_script(find_files(page)["on-kafka.sh"], tmp_path, PYTEST_ADDOPTS="-p no:asyncio")

    assert " 1 passed in " in output


def test_go_test_passes_on_both_sides_and_one_that_needs_the_mock_is_skipped(tmp_path):
    require_program("go")
    page = MANUAL["docs/guides/testing/go.md"]
    files = find_files(page)
    follow_steps(page, tmp_path)
    (tmp_path / "broker_test.go").write_text(files["broker_test.go"], "utf-8")

    output = run_script(files["on-kafka.sh"], tmp_path)

    assert "--- PASS: TestCreateTopicIsRetriedAfterNotController" in output
    assert "--- SKIP: TestNoRecordIsLostWithItsLeader" in output


def test_java_test_passes_on_both_sides_and_one_that_needs_the_mock_is_skipped(tmp_path):
    require_program("mvn")
    page = MANUAL["docs/guides/testing/java.md"]
    follow_steps(page, tmp_path)
    (tmp_path / "src/test/java/PatchTest.java").write_text(JAVA_TEST_OF_THE_PATCH, "utf-8")

    output = run_script(find_files(page)["on-kafka.sh"], tmp_path)

    assert re.search(r"Tests run: 1\b.*Skipped: 0\b.*ControlTest", output)
    assert re.search(r"Tests run: 1\b.*Skipped: 1\b.*PatchTest", output)
