"""The guides' scripts for Strimzi, Docker and offline hosts, with stand-ins for kubectl and docker."""

import os
import re
import subprocess
import sys

import pytest
import trustme

from mockcontroller import running, running_cluster
from tests.support.certificates import Certificates
from tests.support.docs.console import PATH
from tests.support.docs.pages import find_files
from tests.support.paths import ROOT

GUIDES = ROOT / "docs/guides"
BLOCKS = find_files(
    "".join((GUIDES / page).read_text("utf-8") for page in ("upgrades/deployments.md", "installing.md"))
)

# Stands in for `kubectl get secret NAME -o jsonpath={.data.FIELD}`. A secret is a directory with a file for each field.
# `kubectl port-forward` does nothing, since the mock already listens at the forwarded ports.
KUBECTL = r"""
kubectl() {
    if [ "$1" = port-forward ]; then return 0; fi
    secret_name=$3
    jsonpath=$5
    field=$(echo "$jsonpath" | sed 's/.*data\.//; s/[\\}]//g')
    base64 "$secret_name/$field"
}
"""
# Stands in for `docker run OPTIONS --entrypoint TOOL IMAGE ARGUMENTS`, and runs `TOOL ARGUMENTS` locally.
DOCKER = """
docker() {
    while [ "$1" != --entrypoint ]; do shift; done
    tool=$2
    shift 3
    "$tool" "$@"
}
"""

# plan.sh connects to these controllers, and plans an upgrade to the metadata.version of Kafka 3.9.
CONTROLLER_IDS = (0, 1, 2)
LEVEL_OF_3_9 = 21


def run_script(directory, *parts, path=PATH):
    """Run the parts as one shell script, which must succeed, and return its stdout."""
    command = ["sh", "-eu", "-c", "\n".join(parts)]
    environment = os.environ | {"PATH": path, "KAFKAPROTO_PURE": "1"}
    result = subprocess.run(command, cwd=directory, env=environment, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


@pytest.fixture
def strimzi_properties(tmp_path):
    """Write the secrets, and return the server.properties of controllers that require the operator's certificate."""
    certificates = Certificates(tmp_path, trustme.CA())
    operator = certificates.authority.issue_cert("cluster-operator")
    secrets = {
        "my-cluster-cluster-ca-cert/ca.crt": certificates.authority.cert_pem,
        "my-cluster-cluster-operator-certs/cluster-operator.key": operator.private_key_pem,
        "my-cluster-cluster-operator-certs/cluster-operator.crt": operator.cert_chain_pems[0],
    }
    for name, content in secrets.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        content.write_to_path(tmp_path / name)
    return certificates.write_controller_properties("*.my-cluster-kafka-brokers.kafka.svc", client_auth="required")


def replace_forwarded_ports(script, mock):
    """Use the mock's ports where the page forwards port 1909N to node N, both in literals and in its loop over $id."""
    ports = [str(mock.node(node_id).port) for node_id in CONTROLLER_IDS]
    script = re.sub(r"1909(?P<node_id>\d)", lambda match: ports[int(match["node_id"])], script)
    port_of_current_id = f"$(echo {','.join(ports)} | cut -d, -f$((id + 1)))"
    return script.replace("1909$id", port_of_current_id)


def test_the_strimzi_recipe_plans_a_command_that_works_through_the_forwarded_ports(tmp_path, strimzi_properties):
    (tmp_path / "client.properties").write_text(BLOCKS["client.properties"])
    with running_cluster(
        nodes="0=4.0,1=4.0,2=4.0", quorum="static", metadata_version="3.7", config=strimzi_properties
    ) as mock:
        # The first bootstrap address must not be the leader's.
        mock.elect(CONTROLLER_IDS[-1])
        plan_script = replace_forwarded_ports(BLOCKS["plan.sh"], mock)
        plan = run_script(tmp_path, KUBECTL, BLOCKS["certificate.sh"], plan_script)
        upgrade_command = plan.splitlines()[-1]
        assert run_script(tmp_path, upgrade_command) == f"metadata.version was upgraded to {LEVEL_OF_3_9}.\n"


def test_the_tools_run_in_place_of_the_entry_point(tmp_path):
    with running(metadata_version="3.9") as mock:
        output = run_script(tmp_path, DOCKER, BLOCKS["image.sh"].replace("localhost:9093", mock.bootstrap))
    assert f"Cluster ID: {mock.cluster_id}" in output


def test_the_planner_reads_the_configs_that_are_fetched_from_containers(tmp_path):
    stand_ins = """
    kubectl() { echo node.id=0; echo num.replica.fetchers=0; }
    docker() { echo HOME=/; echo KAFKA_NODE_ID=1; echo KAFKA_NUM_REPLICA_FETCHERS=0; }
    """
    with running_cluster(nodes="0=4.0,1=4.0,2=4.0") as mock:
        files = "--server-properties node-0.properties node-1.env"
        plan = f"kafka-upgrade plan -C {mock.bootstrap} --release-version 4.2 {files} || [ $? = 1 ]"
        output = run_script(tmp_path, stand_ins, BLOCKS["configs.sh"], plan)
    assert "num.replica.fetchers=1" in output
    assert "KAFKA_NUM_REPLICA_FETCHERS=1" in output


def test_the_tools_install_from_a_directory_of_wheels(tmp_path):
    subprocess.run([sys.executable, "-m", "venv", tmp_path / "builder"], check=True)
    path = f"{tmp_path / 'builder/bin'}{os.pathsep}{os.environ['PATH']}"
    # The page builds from the current directory, but the script runs outside the checkout.
    collect = BLOCKS["collect.sh"].replace(" .\n", f" '{ROOT}'\n")
    output = run_script(tmp_path, collect, BLOCKS["install.sh"], path=path)
    assert output.splitlines()[-1].startswith("kafka-cluster 0.")
