"""The service of the delivery guide and the README on a real broker, with few cases, so that each change can run it."""

import json
import re
import sys

import pytest

from mockcontroller.real_kafka.process import reserve_port
from tests.everyfault.command.every_fault_runs import run_every_fault
from tests.everyfault.interop.delivery_commands import SERVICE_FLAGS
from tests.everyfault.interop.example_service import EXAMPLES, LOSSY_SERVICE, MASKS, copy_examples
from tests.support.browser import open_at_width, save_screenshot, wait_for_text
from tests.support.docs.console import Session, parse_steps
from tests.support.docs.pages import find_files
from tests.support.paths import ROOT

pytestmark = pytest.mark.usefixtures("newest_kafka")

PAGE = (ROOT / "docs/guides/testing/delivery.md").read_text("utf-8")
CRASH_BEFORE_WRITE = "crash=before@Produce#1"


def write_service(directory, source, *options):
    """Return the arguments of every-fault for a service and its input."""
    port = reserve_port()
    program = directory / "billing.py"
    program.write_text(source.replace(":9092", f":{port}"))
    files = ["--input", str(EXAMPLES / "orders.txt"), "--html", str(directory / "report.html")]
    address = ["--broker-listen", f"127.0.0.1:{port}"]
    return [*SERVICE_FLAGS, *address, *options, *files, "--", sys.executable, str(program)]


def judge_service(directory, source, faults):
    """Return the exit code, and the outcome of each case with its lost and duplicated records."""
    process = run_every_fault(*write_service(directory, source, "--faults", faults, "--format", "json"))

    assert process.stdout, process.stderr
    cases = json.loads(process.stdout)["cases"]
    return process.returncode, [
        (case["outcome"], case["delivery"]["lost"], case["delivery"]["duplicated"]) for case in cases
    ]


def test_service_that_commits_first_loses_a_record(tmp_path, request):
    assert judge_service(tmp_path, LOSSY_SERVICE, CRASH_BEFORE_WRITE) == (1, [("lost", 1, 0)])

    # The verdict is checked also where Chromium is missing.
    browser = request.getfixturevalue("browser")
    open_at_width(browser, tmp_path / "report.html", 900)
    figure = wait_for_text(browser, "figure", "process\nfetches\nwrites\ncommits")
    marks = ("OffsetCommit#1 commits past the lost record", "<- crash=before", "is killed", "restarts")
    assert re.search(".*\n.*".join(marks), figure.text), figure.text
    save_screenshot(figure, "lost-record")


@pytest.mark.core
def test_example_prints_what_the_readme_shows(tmp_path):
    port = reserve_port()
    copy_examples(tmp_path / "examples", port)
    page = (ROOT / "README.md").read_text("utf-8").replace(":9092", f":{port}")

    with Session(tmp_path, MASKS) as session:
        session.check(*parse_steps(find_files(page)["verdict.txt"]))


@pytest.mark.core
def test_service_that_commits_last_only_repeats_a_record(tmp_path):
    write, commit = re.search(r"```text\n(.*\n)(.*\n)```", PAGE).groups()
    repaired = LOSSY_SERVICE.replace(commit + write, write + commit)

    verdict = judge_service(tmp_path, repaired, f"{CRASH_BEFORE_WRITE},crash=after@Produce#1")

    assert verdict == (0, [("same", 0, 0), ("duplicated", 0, 1)])
