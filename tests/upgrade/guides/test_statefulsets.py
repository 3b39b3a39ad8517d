"""The restart script of statefulsets.md, with a stand-in for kubectl.

`python -m tests.upgrade.kubernetes` runs the whole page.
"""

import json
import os
import re
import subprocess

import pytest

from kafkaproto.protocol.releases import LAST_TESTED_PATCHES
from tests.support.docs.console import PATH
from tests.support.docs.pages import find_files
from tests.support.paths import ROOT

PAGE = (ROOT / "docs/guides/upgrades/statefulsets.md").read_text("utf-8")
SCRIPT = find_files(PAGE)["restart-pod.sh"]
HOST = "kafka-broker-10.kafka-headless.kafka.svc.cluster.local"
DELETION = "deleted kafka-broker-10\n"

# It knows the StatefulSet kafka-broker, whose fields are in the environment.
KUBECTL = r"""
kubectl() {
    case $* in
        "get -n kafka statefulset/kafka-broker -o "*.serviceName}) printf kafka-headless ;;
        "get -n kafka statefulset/kafka-broker -o "*.updateStrategy.type}) printf %s "$STRATEGY" ;;
        "get -n kafka statefulset/kafka-broker -o "*.image}) printf %s "$IMAGE" ;;
        "get -n kafka statefulset/kafka-broker -o "*.terminationGracePeriodSeconds}) printf %s "$GRACE" ;;
        "delete -n kafka pod "*) echo "deleted $5"; echo "$*" >&2; return "$DELETE_STATUS" ;;
        *) echo "NotFound: $4" >&2; return 1 ;;
    esac
}
"""


def run_script(
    *, host=HOST, release="4.4.0", strategy="OnDelete", image="kafka:4.4.0", restart=None, delete_status=0, grace="30"
):
    fields = {"STRATEGY": strategy, "IMAGE": image, "DELETE_STATUS": str(delete_status), "GRACE": grace}
    return subprocess.run(
        ["sh", "-c", KUBECTL + SCRIPT, "restart-pod.sh", host, release],
        input=json.dumps({"nodeId": 110, "properties": {}, "dropVoters": []} | (restart or {})),
        env=os.environ | fields | {"PATH": PATH},
        capture_output=True,
        text=True,
        check=False,
    )


def assert_refusal(result, message):
    assert (result.returncode, result.stdout, result.stderr) == (1, "", f"{message}\n")


@pytest.mark.parametrize("host", [HOST, "kafka-broker-10.kafka-headless", "kafka-broker-10"])
def test_script_deletes_the_pod_that_the_host_names(host):
    result = run_script(host=host)

    assert (result.returncode, result.stdout) == (0, DELETION)


@pytest.mark.parametrize("image", ["registry.test:5000/kafka:4.4.0-debian-12-r3", "kafka:4.4.0@sha256:0123"])
def test_script_accepts_a_suffix_or_a_digest_after_the_release(image):
    assert run_script(image=image).stdout == DELETION


@pytest.mark.parametrize(("configured", "allowed_s"), [("", 600), ("0", 600), ("30", 600), ("1800", 1800)])
def test_script_gives_the_pod_ten_minutes_or_the_charts_longer_period(configured, allowed_s):
    arguments = run_script(grace=configured).stderr.split()

    assert arguments[-2:] == [f"--grace-period={allowed_s}", f"--timeout={allowed_s + 300}s"]


def test_script_accepts_any_image_with_keep():
    assert run_script(release="keep", image="kafka:latest").stdout == DELETION


@pytest.mark.parametrize("release", ["4.4.0", "keep"])
def test_script_refuses_a_rolling_update(release):
    result = run_script(release=release, strategy="RollingUpdate")

    assert_refusal(result, "statefulset/kafka-broker needs the update strategy OnDelete.")


@pytest.mark.extended
@pytest.mark.parametrize(
    "image",
    ["kafka:3.9.2", "kafka:4.4.10", "kafka:14.4.1", "kafka:4.4", "kafka:latest", "kafka-4.4.1:3.9.2", "keep", ""],
)
def test_script_refuses_a_template_without_the_release(image):
    result = run_script(release="4.4.1", image=image)

    assert_refusal(result, f"statefulset/kafka-broker has the image '{image}', not Kafka 4.4.1.")


@pytest.mark.parametrize("restart", [{"properties": {"log.cleaner.threads": None}}, {"dropVoters": [0]}])
def test_script_refuses_config_edits(restart):
    assert_refusal(run_script(restart=restart), "This script cannot edit configs.")


@pytest.mark.parametrize("host", ["kafka-broker-1.example.test", "kafka-broker-1.kafka-headless-2.kafka.svc"])
def test_script_refuses_a_host_outside_the_headless_service(host):
    assert_refusal(run_script(host=host), f"{host} may be another pod's address. Add --host ID=POD.")


def test_script_refuses_a_pod_without_a_statefulset_as_under_strimzi():
    result = run_script(host="my-cluster-controller-0.my-cluster-kafka-brokers.kafka.svc")

    assert_refusal(result, "NotFound: statefulset/my-cluster-controller")


def test_script_fails_if_the_deletion_fails():
    assert run_script(delete_status=1).returncode == 1


def test_page_names_the_versions_of_which_the_long_test_builds_images():
    versions = set(re.findall(r"^\$ sh \S+ (\d\S+)$", PAGE, re.MULTILINE))

    assert versions == {LAST_TESTED_PATCHES["3.9"], LAST_TESTED_PATCHES["4.4"]}
