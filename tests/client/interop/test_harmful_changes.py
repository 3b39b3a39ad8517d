"""Our tools reject a harmful change on real Kafka, and make the correct one beside it."""

from kafkaproto.client import ConfigResourceType, Resource
from kafkaproto.client.blocking import AdminClient
from kafkaproto.common.constants import AUTO_JOIN, QUORUM_BOOTSTRAP_SERVERS
from kafkaproto.common.uuids import uuid_to_text
from mockcontroller.real_kafka.process import reserve_port
from tests.support.commands.command_lines import run_line
from tests.support.real_kafka.nodes import RealBroker, RealCombined, add_stale_registration, wait_until
from tests.support.real_kafka.real_quorum import RealQuorum
from tests.support.releases import NEWEST

MIN_ISR = "min.insync.replicas"
FETCH_COMPLETED_AFTER_MS = 1000
"""Twice the time for which a leader holds a fetch."""


def describe_quorum(bootstrap):
    with AdminClient(bootstrap_controllers=bootstrap) as admin:
        return admin.describe_metadata_quorum()


def list_voter_ids(bootstrap):
    return {voter.replica_id for voter in describe_quorum(bootstrap).voters}


def find_directory_id(bootstrap, node):
    return next(voter.directory_id for voter in describe_quorum(bootstrap).voters if voter.replica_id == node.node_id)


def restart_with(node, properties):
    """Restart a node with further lines in its file, which override the earlier ones."""
    node.stop()
    with node.config_file.open("a") as file:
        file.writelines(f"\n{name}={value}" for name, value in properties.items())
    node.restart()


def remove_voter(bootstrap, node, options="", connection=None):
    target = f"-i {node.node_id} -d={uuid_to_text(find_directory_id(bootstrap, node))}"
    connection = connection or f"--bootstrap-controller {bootstrap}"
    return run_line(f"kafka-metadata-quorum {connection} remove-controller {target} {options}")


def test_broker_is_unregistered_only_once_it_no_longer_runs(make_real_controller):
    controller = make_real_controller(NEWEST, node_id=1)
    with RealBroker(controller, node_id=2) as broker, RealCombined(NEWEST, 3, join=controller) as combined:
        connections = (f"-C {controller.bootstrap}", f"-b {broker.bootstrap}")

        def unregister(node, connection):
            return run_line(f"kafka-cluster unregister {connection} --id {node.node_id}")

        def assert_rejected(node):
            for connection in connections:
                code, out, err = unregister(node, connection)
                assert (code, out) == (1, "")
                assert "so it is running" in err

        assert_rejected(broker)
        assert_rejected(combined)
        add_stale_registration(controller, broker.node_id)
        assert_rejected(broker)

        # A dedicated controller goes on fetching under the id of the former broker.
        combined.stop()
        make_real_controller(NEWEST, node_id=combined.node_id, join=controller)
        assert unregister(combined, connections[1]) == (0, "Broker 3 is no longer registered.\n", "")
        assert "BROKER_ID_NOT_REGISTERED" in unregister(combined, connections[0]).err

        broker.kill()
        assert unregister(broker, connections[0]) == (0, "Broker 2 is no longer registered.\n", "")


def test_voter_with_auto_join_is_removed_only_once_it_cannot_join_again(make_real_controller):
    leader = make_real_controller(NEWEST, node_id=1)
    follower = make_real_controller(NEWEST, node_id=2, join=leader, properties={AUTO_JOIN: "true"})
    wait_until(lambda: list_voter_ids(leader.bootstrap) == {1, 2}, "it has joined")
    for options in ("", "--dry-run"):
        code, out, err = remove_voter(leader.bootstrap, follower, options)
        assert (code, out) == (1, "")
        assert "do not stop it for good. First set that config to false" in err

    with AdminClient(bootstrap_controllers=leader.bootstrap) as admin:
        admin.remove_raft_voter(follower.node_id, find_directory_id(leader.bootstrap, follower))
    wait_until(lambda: list_voter_ids(leader.bootstrap) == {1, 2}, "it has joined again")

    restart_with(follower, {AUTO_JOIN: "false"})
    code, _, err = remove_voter(leader.bootstrap, follower)
    assert (code, err) == (0, "")
    follower.stop()
    assert list_voter_ids(leader.bootstrap) == {1}


def test_voter_is_kept_while_it_is_the_only_one_that_a_broker_lists(tmp_path):
    with RealQuorum(NEWEST, node_ids=(1, 2, 3), quorum="dynamic", folder=tmp_path) as quorum:
        listed, unlisted = quorum.followers()
        with RealBroker(listed, node_id=4, properties={QUORUM_BOOTSTRAP_SERVERS: listed.bootstrap}) as broker:
            for connection in (f"--bootstrap-controller {quorum.bootstrap}", f"--bootstrap-server {broker.bootstrap}"):
                code, out, err = remove_voter(quorum.bootstrap, listed, "--unregister", connection)
                assert (code, out) == (1, "")
                assert "node 4 could not find the next leader" in err

                code, _, err = remove_voter(quorum.bootstrap, unlisted, "--dry-run", connection)
                assert (code, err) == (0, "")

            directory_id = uuid_to_text(find_directory_id(quorum.bootstrap, listed))
            listed.kill()
            command = f"--bootstrap-controller {quorum.bootstrap} remove-controller -i {listed.node_id}"
            code, _, err = run_line(f"kafka-metadata-quorum {command} -d={directory_id}")
            assert code == 0
            assert "warning: node 4 could not find the next leader" in err


def test_voter_is_removed_only_if_a_live_majority_remains(tmp_path):
    with RealQuorum(NEWEST, node_ids=(1, 2, 3), quorum="dynamic", folder=tmp_path) as quorum:
        directory_ids = {voter.replica_id: voter.directory_id for voter in describe_quorum(quorum.bootstrap).voters}

        def remove(node, options=""):
            target = f"-i {node.node_id} -d={uuid_to_text(directory_ids[node.node_id])}"
            connection = f"--bootstrap-controller {quorum.bootstrap}"
            return run_line(f"kafka-metadata-quorum {connection} remove-controller {target} {options}")

        down, running = quorum.followers()
        down.kill()
        wait_until(
            lambda: describe_quorum(quorum.bootstrap).find_fetch_age_ms(down.node_id) > FETCH_COMPLETED_AFTER_MS,
            "its last fetch has ended",
        )
        for node, options in ((running, ""), (quorum.active(), "--dry-run")):
            code, _, err = remove(node, options)
            assert code == 1
            assert f"lacks voter {down.node_id} " in err

        # The command begins before the election, so the new leader knows no fetch yet.
        down.restart()
        leader = quorum.active()
        leader.kill()
        assert remove(leader).code == 0

        assert remove(quorum.active()).code == 0
        assert len(describe_quorum(quorum.bootstrap).voters) == 1


def test_static_quorum_becomes_dynamic_only_once_each_voter_advertises_its_listed_address(tmp_path):
    unusable = f"localhost:{reserve_port()}"
    properties = {"advertised.listeners": f"CONTROLLER://{unusable}"}
    with RealQuorum(NEWEST, (1, 2, 3), metadata_version="4.1", properties=properties, folder=tmp_path) as quorum:

        def upgrade(options, connection=f"--bootstrap-controller {quorum.bootstrap}"):
            return run_line(f"kafka-features {connection} upgrade {options}")

        code, out, _ = upgrade("--feature kraft.version=1")
        assert code == 1
        for node in quorum.controllers:
            assert f"Voter {node.node_id} advertises {unusable}" in out

        code, out, err = upgrade("--release-version 4.4")
        assert code == 0
        assert "metadata.version was upgraded" in out
        assert "kraft.version is left out" in err
        assert not describe_quorum(quorum.bootstrap).is_dynamic

        for node in quorum.controllers:
            node.kill()
        for node in quorum.controllers:
            # The last line for a key wins.
            correction = f"advertised.listeners=CONTROLLER://{node.bootstrap}\n"
            node.config_file.write_text(node.config_file.read_text() + correction)
            node.launch()
        for node in quorum.controllers:
            node.wait_until_ready()

        with RealBroker(quorum.active(), node_id=9) as broker:
            # Kafka rejects the level until each voter has reported to the leader.
            wait_until(lambda: upgrade("--feature kraft.version=1 --dry-run").code == 0, "Kafka accepts the level")
            assert upgrade("--release-version 4.4 --dry-run").err == ""
            code, _, err = upgrade("--release-version 4.4", f"--bootstrap-server {broker.bootstrap}")
        assert (code, err) == (0, "")
        assert describe_quorum(quorum.bootstrap).is_dynamic


def test_only_a_stopped_observer_is_decommissioned_even_if_a_broker_has_its_id(make_real_controller):
    leader = make_real_controller(NEWEST, node_id=1)
    observer = make_real_controller(NEWEST, node_id=2, join=leader)
    with RealBroker(leader, node_id=9) as broker:
        connections = (f"-C {leader.bootstrap}", f"-b {broker.bootstrap}")

        def decommission(node_id, connection):
            return run_line(f"kafka-cluster decommission-controller {connection} --id {node_id}")

        for connection in connections:
            assert "it is the active controller" in decommission(leader.node_id, connection).err
            assert "it is running" in decommission(observer.node_id, connection).err
            assert "CONTROLLER_ID_NOT_REGISTERED (136)" in decommission(broker.node_id, connection).err

            add_stale_registration(leader, broker.node_id)
            code, _, err = decommission(broker.node_id, connection)
            assert (code, err) == (0, "")

        observer.kill()
        code, _, err = decommission(observer.node_id, connections[0])
        assert (code, err) == (0, "")


def test_static_min_isr_of_a_broker_survives_finalizing(make_real_controller):
    controller = make_real_controller(NEWEST, metadata_version="3.9")
    with (
        RealBroker(controller, properties={MIN_ISR: "2"}) as broker,
        AdminClient(bootstrap_servers=broker.bootstrap) as admin,
    ):
        connections = (f"--bootstrap-controller {controller.bootstrap}", f"--bootstrap-server {broker.bootstrap}")

        def upgrade(connection, options=""):
            return run_line(f"kafka-features {connection} upgrade --release-version 4.4 {options}")

        def assert_accepted():
            for connection in connections:
                code, out, err = upgrade(connection, "--dry-run")
                assert (code, err) == (0, ""), out

        def assert_rejected(values):
            for connection in connections:
                code, out, _ = upgrade(connection)
                assert code == 1
                assert f"would lower {MIN_ISR} {values}" in out
            return out[out.index("kafka-configs") :]

        assert_accepted()
        assert admin.create_topics("orders") == {"orders": None}
        assert run_line(assert_rejected("(2 on broker 1) to 1")).code == 0
        assert_accepted()

        admin.alter_configs(Resource(ConfigResourceType.BROKER, "1"), {MIN_ISR: 3})
        assert run_line(assert_rejected("(3 on broker 1) to 2")).code == 0
        assert upgrade(connections[1]).code == 0
        assert [entry.value for entry in admin.describe_configs("orders") if entry.name == MIN_ISR] == ["3"]

        # The broker may not have applied the new level yet.
        add_stale_registration(controller, 9)
        _, out, _ = run_line(f"kafka-cluster unregister-controller -b {broker.bootstrap} --id 9")
        assert out == "Controller 9 is no longer registered.\n"
