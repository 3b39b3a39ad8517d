"""Downloads and runs the integration tests of kafka-python and franz-go.

Only the tests selected here connect solely to the given server, so review the selection when changing a version.
"""

import json
import os
import re
import subprocess
import sys
from xml.etree import ElementTree

from tests.support.paths import ROOT

BUILD_DIR = ROOT / "build" / "suites"
TIMEOUT_S = 1800


def run_logged(command, log, directory, **variables):
    """Run a command, and return its output.

    Inherited settings of the suites are dropped, since they could name other servers.
    """
    inherited = {name: value for name, value in os.environ.items() if not re.match("KGO|KAFKA|ZOOKEEPER|PYTEST", name)}
    with log.open("w") as output:
        subprocess.run(
            command,
            cwd=directory,
            env=inherited | variables,
            stdout=output,
            stderr=output,
            timeout=TIMEOUT_S,
            check=False,
        )
    return log.read_text(errors="replace")


class KafkaPython:
    """Downloads and runs kafka-python's integration tests."""

    VERSION = "3.0.13"
    NEWEST_KNOWN_KAFKA = "4.3.0"
    REQUIREMENTS = ("pytest", "pytest-timeout", "pytest-mock", "lz4", "xxhash", "zstandard", "python-snappy", "crc32c")
    # The SASL and SSL tests need servers of their own.
    TESTS = tuple(f"test/integration/test_{name}_integration.py" for name in ("admin", "consumer", "producer"))

    def __init__(self):
        self.source = BUILD_DIR / f"kafka_python-{self.VERSION}"
        self.python = BUILD_DIR / "venv/bin/python"

    def install(self):
        """Download the suite and its requirements, unless an earlier run did."""
        service_stub = self.source / "test/service.py"
        if service_stub.exists():
            return
        subprocess.run([sys.executable, "-m", "venv", BUILD_DIR / "venv"], check=True)
        pip = [self.python, "-m", "pip", "--quiet", "--disable-pip-version-check"]
        subprocess.run([*pip, "install", *self.REQUIREMENTS], check=True)
        sdist = "--no-deps", "--no-binary=kafka-python", f"kafka-python=={self.VERSION}"
        subprocess.run([*pip, "download", "--dest", BUILD_DIR, *sdist], check=True)
        subprocess.run(["tar", "xzf", f"{self.source}.tar.gz"], cwd=BUILD_DIR, check=True)
        # The source distribution lacks these two files. The stub comes last, so it marks a complete installation.
        (self.source / "test/__init__.py").touch()
        service_stub.write_text("ExternalService = SpawnedService = lambda *_: None\n")

    def run(self, server, tests, log):
        """Return "pass", "fail" or "skip" for each test."""
        report = log.with_suffix(".xml")
        report.unlink(missing_ok=True)
        command = [self.python, "-m", "pytest", "--timeout-method=signal", f"--junit-xml={report}", *tests]
        run_logged(
            command,
            log,
            self.source,
            KAFKA_ROOT=".",
            KAFKA_VERSION=self.NEWEST_KNOWN_KAFKA,
            KAFKA_URI=f"tcp://{server}",
        )
        results = {}
        for case in ElementTree.parse(report).iter("testcase"):
            tags = {child.tag for child in case}
            name = f"{case.get('classname').replace('.', '/')}.py::{case.get('name')}"
            if tags & {"failure", "error"}:
                results[name] = "fail"
            elif "skipped" in tags:
                results[name] = "skip"
            else:
                results[name] = "pass"
        return results


class FranzGo:
    """Builds and runs franz-go's integration tests."""

    MODULE = "github.com/twmb/franz-go@v1.22.4"
    # All that use KGO_SEEDS. The others need no broker, or connect to fixed addresses.
    TESTS = (
        "Test848RegexBrokerResolves", "TestAddRemovePartitions", "TestClient_Produce", "TestConsumeRegex",
        "TestClient_ProduceLargeMessages", "TestConsumeMaxDecompressBatchBytes", "TestConsumeRegexShareSkipsInternal",
        "TestConsumeTopicRetrieval", "TestConsumeTopicRetrieval_Many", "TestDirectPartitionPurge", "TestGroupETL",
        "TestGroupSimple", "TestHookPollStart", "TestIssue1034", "TestIssue325", "TestIssue337", "TestIssue434",
        "TestIssue523", "TestIssue648", "TestIssue769", "TestIssue810", "TestIssue831", "TestIssue865",
        "TestIssueFetchLargerThanBrokerMaxReadBytes", "TestIssueProduceBrokerTooOldFailsRecords",
        "TestIssueProduceSyncManualPartitionNegativeDoesNotPanic", "TestPauseIssue489", "TestPauseIssueOct2023",
        "TestPing", "TestPooling", "TestShareGroup", "TestShareGroupAckOnClose", "TestShareGroupETL",
        "TestShareGroupOffsetsAdmin", "TestTxnEtl", "TestUnknownGroupOffsetFetchPinned",
    )  # fmt: skip

    def __init__(self):
        self.program = BUILD_DIR / "kgo.test"

    def install(self):
        """Download the module, and compile its tests."""
        module = json.loads(subprocess.check_output(["go", "mod", "download", "-json", self.MODULE], cwd=BUILD_DIR))
        subprocess.run(["go", "test", "-c", "-o", self.program, "./pkg/kgo"], cwd=module["Dir"], check=True)

    def run(self, server, tests, log):
        """Return "pass", "fail" or "skip" for each test. A test without a result has failed."""
        output = run_logged(
            [self.program, "-test.v", "-test.timeout=10m", f"-test.run=^({'|'.join(tests)})$"],
            log,
            BUILD_DIR,
            KGO_SEEDS=server,
            KGO_TEST_RF="1",
            KGO_TEST_RECORDS="2000",
            KGO_TEST_MAX_TOPIC_PARTS="3",
        )
        results = re.findall(r"^--- (PASS|FAIL|SKIP): (\w+) ", output, re.MULTILINE)
        return dict.fromkeys(tests, "fail") | {name: result.lower() for result, name in results}
