"""Runs client libraries' own integration suites with --real-brokers, through its proxy, and on real Kafka.

``make suites-test`` fails if a test passes on real Kafka, but not in both other setups. The suites are downloaded into
build/suites, which also gets their logs.
Only the tests selected here connect solely to the given server, so review the selection when changing a version.
"""

import argparse
import json
import os
import re
import subprocess
import sys
from collections import Counter
from contextlib import contextmanager
from pathlib import Path
from xml.etree import ElementTree

from mockcontroller.real_kafka.process import free_port
from mockcontroller.real_kafka.quorum_member import OF_ONE_BROKER
from tests.interop.real_kafka import RealBroker, RealController

BUILD_DIR = Path(__file__).parents[2] / "build" / "suites"
TIMEOUT_S = 1800
MAX_ATTEMPTS = 3
# kafka-python's tests assume these.
BROKER_PROPERTIES = {"node.id": "0", "group.min.session.timeout.ms": "1000"}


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
    REQUIREMENTS = ("pytest", "pytest-timeout", "pytest-mock", "lz4", "xxhash", "zstandard", "python-snappy", "crc32c")
    # The SASL and SSL tests need servers of their own.
    TESTS = tuple(f"test/integration/test_{name}_integration.py" for name in ("admin", "consumer", "producer"))

    def __init__(self):
        self.source = BUILD_DIR / f"kafka_python-{self.VERSION}"
        self.python = BUILD_DIR / "venv/bin/python"

    def install(self):
        """Download the suite and its requirements, unless an earlier run did."""
        stub = self.source / "test/service.py"
        if stub.exists():
            return
        subprocess.run([sys.executable, "-m", "venv", BUILD_DIR / "venv"], check=True)
        pip = [self.python, "-m", "pip", "--quiet", "--disable-pip-version-check"]
        subprocess.run([*pip, "install", *self.REQUIREMENTS], check=True)
        sdist = "--no-deps", "--no-binary=kafka-python", f"kafka-python=={self.VERSION}"
        subprocess.run([*pip, "download", "--dest", BUILD_DIR, *sdist], check=True)
        subprocess.run(["tar", "xzf", f"{self.source}.tar.gz"], cwd=BUILD_DIR, check=True)
        # The source distribution lacks these two files.
        (self.source / "test/__init__.py").touch()
        stub.write_text("ExternalService = SpawnedService = lambda *_: None\n")

    def run(self, server, tests, log):
        """Return "pass", "fail" or "skip" for each test."""
        report = log.with_suffix(".xml")
        report.unlink(missing_ok=True)
        command = [self.python, "-m", "pytest", "--timeout-method=signal", f"--junit-xml={report}", *tests]
        run_logged(command, log, self.source, KAFKA_ROOT=".", KAFKA_VERSION="4.3.0", KAFKA_URI=f"tcp://{server}")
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


SUITES = {"kafka-python": KafkaPython, "franz-go": FranzGo}


@contextmanager
def start_mock(*options):
    command = [
        sys.executable,
        "-m",
        "mockcontroller",
        "--listen=127.0.0.1:0",
        "--real-brokers=1",
        "--num-partitions=4",
        "--authorizer=standard",
        "--super-users=User:ANONYMOUS",
        "--end-with-stdin",
        "--log-level=warning",
        *(f"--real-broker-property={name}={value}" for name, value in BROKER_PROPERTIES.items()),
        *options,
    ]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as mock:
        yield json.loads(mock.stdout.readline())["bootstrap_server"]


@contextmanager
def start_proxy():
    address = f"127.0.0.1:{free_port()}"
    with start_mock("--proxy-brokers", f"--broker-listen={address}") as server:
        assert server == address
        yield address


MOCK_SETUPS = {"mock": start_mock, "proxy": start_proxy}


@contextmanager
def start_kafka():
    shared_properties = {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS",
        "num.partitions": "4",
    }
    with RealController("4.4.0", properties=shared_properties) as controller:
        port = free_port()
        properties = {
            **OF_ONE_BROKER,
            **shared_properties,
            **BROKER_PROPERTIES,
            "advertised.listeners": f"PLAINTEXT://127.0.0.1:{port}",
        }
        with RealBroker(controller, node_id=0, properties=properties, port=port) as broker:
            yield broker.bootstrap


def find_passing(suite, start, label):
    """The tests that pass. Some depend on timing and leave state behind, so failures are retried on a new cluster."""
    results = {}
    tests = suite.TESTS
    for attempt in range(1, MAX_ATTEMPTS + 1):
        with start() as server:
            results |= suite.run(server, tests, BUILD_DIR / f"{label}-{attempt}.log")
        tests = [name for name, result in results.items() if result == "fail"]
        counts = ", ".join(f"{count} {result}" for result, count in Counter(results.values()).items())
        print(f"{label}, attempt {attempt}: {counts}", *tests, sep="\n  ")
        if not tests:
            break
    return {name for name, result in results.items() if result == "pass"}


def main():
    """Run the suites in each setup. Returns the problems as text for ``sys.exit``, or None."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", choices=SUITES)
    only = parser.parse_args().only
    BUILD_DIR.mkdir(parents=True, exist_ok=True)
    problems = []
    names = [only] if only else list(SUITES)
    for name in names:
        suite = SUITES[name]()
        suite.install()
        passing_on_kafka = find_passing(suite, start_kafka, f"{name}-kafka")
        for setup, start in MOCK_SETUPS.items():
            missing = passing_on_kafka - find_passing(suite, start, f"{name}-{setup}")
            problems += [f"{name}: passes on real Kafka, but not with the {setup}: {test}" for test in sorted(missing)]
        if not passing_on_kafka:
            problems.append(f"{name}: nothing passes on real Kafka; see {BUILD_DIR}")
    return "\n".join(problems) or None


if __name__ == "__main__":
    sys.exit(main())
