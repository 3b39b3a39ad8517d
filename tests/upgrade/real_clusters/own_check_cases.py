"""Nodes that pass each check of a run, and that only a ``--verify`` of the guide own-checks.md stops."""

from __future__ import annotations

import shlex

from javaproperties import dumps

from kafkaproto.client import ClientConfig
from kafkaupgrade.rollout.endings.gaps import NO_RECORDS
from tests.support.docs.pages import find_files
from tests.support.paths import ROOT
from tests.support.real_kafka.secured import build_password_settings, format_jaas_config
from tests.support.releases import NEWEST_RELEASE

from .kafka_scripts import install_scripts
from .node import BROKER, COMBINED, CONTROLLER, MIN_ISR
from .upgrade import under_load

_JAAS = "listener.name.controller.plain.sasl.jaas.config"


def _follow_guide(cluster, name, replacements):
    """Write the guide's script with this cluster's addresses, and return the option that runs it."""
    files = find_files((ROOT / "docs/guides/upgrades/own-checks.md").read_text("utf-8"))
    script = files[f"{name}.sh"]
    for example, actual in replacements.items():
        assert example in script
        script = script.replace(example, actual)
    (cluster.directory / f"{name}.sh").write_text(script)
    install_scripts(cluster)
    return shlex.split(files[f"{name}-option.txt"])


def check_canary(cluster):
    """The canary passes on a healthy broker, and stops the run at one that cannot load zstd."""
    cluster.boot("4.2", {1: CONTROLLER, 2: BROKER, 3: BROKER})
    cluster.topics.create("orders", {MIN_ISR: "1"})
    (cluster.directory / "app.properties").touch()
    verify = _follow_guide(cluster, "canary", {"kafka1:9092,kafka2:9092,kafka3:9092": cluster.broker_addresses})
    cluster.nodes[3].jvm_options = ["-DZstdTempFolder=/nonexistent"]
    upgrade = ("--release-version", NEWEST_RELEASE)

    with under_load(cluster, final_roll=False) as executor:
        ending = executor.apply(*upgrade, *verify)
        assert (ending["accept"], ending["doneNodeIds"]) == (["verify=3"], [1, 2]), ending
        leftovers = cluster.probe.read_partitions().keys() - {"orders", "__consumer_offsets"}
        # The script deletes its topic after a pass and after a failure. Only the end of --wait may kill it before.
        assert len(leftovers) <= 1, leftovers
        for topic in leftovers:
            assert topic.startswith("canary-3-"), leftovers
            cluster.topics.acknowledged[topic] = set()
            cluster.topics.delete(topic)

        ending = executor.apply(*upgrade)
        assert (ending["event"], NO_RECORDS in ending["notVerified"][-1]) == ("held", True), ending


def _format_users(accepted_password):
    options = f'username="peer" password="old" user_peer="{accepted_password}" user_admin="admin"'
    return format_jaas_config("plain.Plain", options=options)


def _boot_with_peer_user(cluster):
    """Start voters whose next files accept another password than they send."""
    cluster.settings |= {
        "listener.security.protocol.map": "CONTROLLER:SASL_PLAINTEXT,CLIENT:PLAINTEXT",
        "sasl.enabled.mechanisms": "PLAIN",
        "sasl.mechanism.controller.protocol": "PLAIN",
        _JAAS: _format_users("old"),
    }
    sasl = {"security.protocol": "SASL_PLAINTEXT"}
    admin = sasl | build_password_settings("PLAIN", user="admin", password="admin")
    peer = sasl | build_password_settings("PLAIN", user="peer", password="old")
    (cluster.directory / "peer.properties").write_text(dumps(peer))
    cluster.controller_config = ClientConfig.from_properties(admin)
    cluster.planner_credentials = ["--controller-command-config", cluster.write_client_properties("admin", admin)]
    cluster.boot(NEWEST_RELEASE, dict.fromkeys((1, 2, 3), COMBINED))
    cluster.topics.create("orders", {MIN_ISR: "1"})
    for node in cluster.nodes.values():
        node.change(properties={_JAAS: _format_users("new")})


def check_peer_credentials(cluster):
    """The check with the voters' credentials passes before the first restart, and stops the run after it."""
    _boot_with_peer_user(cluster)
    # Here each node has its own port.
    endpoints = " ".join(f"kafka{node_id}) address={node.endpoint} ;;" for node_id, node in cluster.nodes.items())
    lookup = f"case $1 in {endpoints} esac\nexec "
    verify = _follow_guide(cluster, "peer", {"exec ": lookup, "$1:9093": "$address"})
    hosts = [f"--host={node_id}=kafka{node_id}" for node_id in cluster.nodes]

    with under_load(cluster, final_roll=False) as executor:
        ending = executor.apply("--restart-all", "--wait", "60", *hosts, *verify)
        (node_id,) = executor.list_touched_ids()
        assert ending["accept"] == [f"verify={node_id}"], ending


def check_rejected_peers(cluster):
    """Without that check, the run warns before its first restart, and names each voter once the quorum is lost."""
    _boot_with_peer_user(cluster)
    with under_load(cluster, final_roll=False) as executor:
        ending = executor.apply("--restart-all", "--max-nodes", "2")
        assert "accepts the other voters" in " ".join(ending["notVerified"]), ending
        kinds = ["warning" if "unverifiedVoters" in event else event["event"] for event in executor.events]
        assert kinds.index("warning") < kinds.index("restarting")

        def restart(planned):
            node = cluster.nodes[planned["nodeId"]]
            node.stop()
            cluster.launch(node)

        ending = executor.apply("--restart-all", "--wait", "45", command=restart)
        assert "changed voters 1, 2, 3. A changed voter may reject the authentication" in ending["seen"][0], ending

        for node in cluster.nodes.values():
            node.kill()
            node.change(properties={_JAAS: _format_users("old")})
        cluster.start_all()


OWN_CHECKS = {
    "own-canary": check_canary,
    "own-peer-credentials": check_peer_credentials,
    "own-rejected-peers": check_rejected_peers,
}
