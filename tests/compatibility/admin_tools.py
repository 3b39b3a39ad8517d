"""Exit codes and output of the ``kafka-*`` tools. The commands share one cluster, so their order matters."""

import re
from pathlib import Path

from mockcontroller import running_cluster
from tests.compatibility.commands import CLUSTER_ID, Transcript
from tests.support.closed_address import reserve_address

# The cluster's voters are 3000 to 3002.
RUNNING_VOTER = 3000
VOTER_TO_REMOVE = 3002
# Kafka 4.0 controllers that are registered, but no longer run.
STALE_TO_UNREGISTER = 9990
STALE_TO_DECOMMISSION = 9991
UNKNOWN_NODE = 77

SERVER_PROPERTIES = """\
process.roles=controller
node.id={node_id}
controller.listener.names=CONTROLLER
listeners=CONTROLLER://{address}
controller.quorum.bootstrap.servers={address}
log.dirs=storage
"""


def mask_ids(text):
    """Replace random UUIDs and the working directory."""
    text = text.replace(f"{Path.cwd()}/", "")
    # A UUID is 22 characters of URL-safe base64. The cluster id is fixed, and so is kept.
    return re.sub(rf"(?<![\w-])(?!{CLUSTER_ID})[\w-]{{22}}(?![\w-])", "<uuid>", text)


def mask_quorum_status(text):
    """Replace the ids and the lag, which is a difference between clock readings."""
    return re.sub(r"(MaxFollowerLagTimeMs:\s+)-?\d+", r"\1<ms>", mask_ids(text))


def mask_error_text(text):
    return re.sub(r"ERROR: .*", "ERROR: <text>", text)


def mask_port_column(text):
    return re.sub(r"(127\.0\.0\.1) +\d+", r"\1 <port>", text)


def run_storage(transcript):
    transcript.run_text("kafka-storage random-uuid", mask_ids)
    transcript.run_text("kafka-storage version-mapping --release-version 4.2")
    transcript.run_text("kafka-storage feature-dependencies --feature eligible.leader.replicas.version=1")
    transcript.run("kafka-storage info -c server.properties")
    format_command = f"kafka-storage format -c server.properties -t {CLUSTER_ID} --no-initial-controllers"
    transcript.run(f"{format_command} --release-version 9.9")
    transcript.run_text(f"{format_command} --release-version 4.2", mask_ids)
    transcript.run(format_command)
    transcript.run(f"{format_command} --ignore-formatted")
    transcript.run_text("kafka-storage info --config server.properties", mask_ids)


def run_reads(transcript):
    transcript.run_text("kafka-cluster cluster-id $CONTROLLER")
    transcript.run_text("kafka-cluster list-endpoints $CONTROLLER", mask_port_column)
    transcript.run_text("kafka-cluster list-endpoints $BROKER --include-fenced-brokers", mask_port_column)
    transcript.run_text("kafka-cluster api-versions $CONTROLLER", mask_error_text)
    transcript.run_text("kafka-features $CONTROLLER describe")
    transcript.run_text("kafka-features $CONTROLLER version-mapping --release-version 4.2")
    transcript.run_text("kafka-features $CONTROLLER feature-dependencies --feature eligible.leader.replicas.version=1")
    transcript.run_text("kafka-metadata-quorum $CONTROLLER describe --status", mask_quorum_status)
    transcript.run_text("kafka-metadata-quorum $CONTROLLER describe --replication", mask_ids)


def run_upgrade(transcript):
    # Blocked by the stale registrations.
    transcript.run("kafka-features $CONTROLLER upgrade --release-version 4.2")
    for node_id in (RUNNING_VOTER, UNKNOWN_NODE):
        transcript.run(f"kafka-cluster unregister-controller $CONTROLLER --id {node_id}")
        transcript.run(f"kafka-cluster decommission-controller $CONTROLLER --id {node_id}")
        transcript.run(f"kafka-cluster decommission-controller $CONTROLLER --id {node_id} --reregister")
    transcript.run_text(f"kafka-cluster unregister-controller $CONTROLLER --id {STALE_TO_UNREGISTER}")
    transcript.run(f"kafka-cluster decommission-controller $CONTROLLER --id {STALE_TO_DECOMMISSION}")
    transcript.run_text("kafka-features $CONTROLLER upgrade --release-version 4.3 --dry-run")
    transcript.run_text("kafka-features $CONTROLLER upgrade --release-version 4.3")
    transcript.run_text("kafka-features $CONTROLLER downgrade --feature transaction.version=1")
    transcript.run_text("kafka-features $CONTROLLER disable --feature group.version")
    transcript.run("kafka-features $CONTROLLER downgrade --metadata 3.7")
    transcript.run("kafka-features $CONTROLLER disable --feature metadata.version")


def run_configs(transcript):
    for entity, config in (("--topic orders", "retention.ms"), ("--user alice", "producer_byte_rate")):
        transcript.run_text(f"kafka-configs $BROKER {entity} --alter --add-config {config}=1000")
        transcript.run_text(f"kafka-configs $BROKER {entity} --describe")
        transcript.run(f"kafka-configs $BROKER {entity} --alter --add-config {config}=invalid")
        transcript.run_text(f"kafka-configs $BROKER {entity} --alter --delete-config {config}")


def run_membership_changes(transcript, cluster):
    replication = transcript.run("kafka-metadata-quorum $BROKER describe --replication")
    # The directory id is the second column of the voter's row.
    transcript.variables["DIRECTORY"] = re.search(rf"^{VOTER_TO_REMOVE}\s+(\S+)", replication, re.MULTILINE)[1]
    add = "kafka-metadata-quorum $CONTROLLER --command-config server.properties add-controller"
    transcript.run_text(f"{add} --dry-run", mask_ids)
    # Rejected, since it is already a voter.
    transcript.run(add)
    remove = "kafka-metadata-quorum $CONTROLLER remove-controller --controller-directory-id=$DIRECTORY"
    transcript.run(f"{remove} -i {UNKNOWN_NODE}")
    transcript.run_text(f"{remove} -i {VOTER_TO_REMOVE} --dry-run", mask_ids)
    transcript.run_text(f"{remove} -i {VOTER_TO_REMOVE}", mask_ids)
    transcript.run(f"kafka-cluster unregister $CONTROLLER --id {UNKNOWN_NODE}")
    # A running broker is rejected.
    cluster.kill(VOTER_TO_REMOVE)
    transcript.run_text(f"kafka-cluster unregister $CONTROLLER --id {VOTER_TO_REMOVE}")


def record_admin_tools():
    """Run every tool, and return the results by command line."""
    with (
        reserve_address() as stale_address,
        running_cluster(
            nodes="3000=4.4,3001=4.4,3002=4.4",
            cluster_id=CLUSTER_ID,
            metadata_version="4.0",
            register=[f"{STALE_TO_UNREGISTER}=4.0@{stale_address}", f"{STALE_TO_DECOMMISSION}=4.0@{stale_address}"],
            broker_listen="127.0.0.1:0",
            topic=["orders"],
            seed=1,
        ) as cluster,
    ):
        Path("server.properties").write_text(SERVER_PROPERTIES.format(node_id=VOTER_TO_REMOVE, address=stale_address))
        transcript = Transcript(
            CONTROLLER=f"--bootstrap-controller {cluster.bootstrap}",
            BROKER=f"--bootstrap-server {cluster.bootstrap_server}",
        )
        for run in (run_storage, run_reads, run_upgrade, run_configs):
            run(transcript)
        run_membership_changes(transcript, cluster)
    for tool in ("cluster", "configs", "features", "metadata-quorum", "storage"):
        for arguments in ("", " --help", " --version", " --unknown"):
            transcript.run(f"kafka-{tool}{arguments}")
    return transcript.results
