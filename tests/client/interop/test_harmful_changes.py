"""Our tools reject a harmful change on real Kafka, and make the correct one beside it."""

from contextlib import ExitStack

from kafkaproto.client import ConfigResourceType, Resource
from kafkaproto.client.blocking import AdminClient
from kafkaproto.common.constants import AUTO_JOIN, QUORUM_BOOTSTRAP_SERVERS
from kafkaproto.common.uuids import uuid_to_text
from mockcontroller.real_kafka.process import reserve_port
from tests.support.commands.command_lines import run_line
from tests.support.real_kafka.nodes import RealBroker, RealCombined, add_stale_registration, wait_until
from tests.support.real_kafka.voters import create_voters, start_voters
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


def test_voter_with_auto_join_is_removed_only_once_it_cannot_join_again(make_real_cluster):
    cluster = make_real_cluster(1)
    leader = cluster.active
    follower = cluster.add(f"2={NEWEST}/controller-quorum-auto-join-enable=on")
    wait_until(lambda: list_voter_ids(leader.bootstrap) == {1, 2}, "it has joined")
    for options in ("", "--dry-run"):
        code, out, err = remove_voter(leader.bootstrap, follower, options)
        assert (code, out) == (1, "")
        assert "do not stop it for good. First set that config to false" in err

    with AdminClient(bootstrap_controllers=leader.bootstrap) as admin:
        admin.remove_raft_voter(follower.node_id, find_directory_id(leader.bootstrap, follower))
    wait_until(lambda: list_voter_ids(leader.bootstrap) == {1, 2}, "it has joined again")

    cluster.stop(2)
    cluster.start(2, properties={AUTO_JOIN: False})
    code, _, err = remove_voter(leader.bootstrap, follower)
    assert (code, err) == (0, "")
    cluster.wait_for(lambda: cluster.active_id == 1)
    cluster.stop(2)
    assert list_voter_ids(leader.bootstrap) == {1}


def test_voter_is_kept_while_it_is_the_only_one_that_a_broker_lists(make_real_cluster):
    quorum = make_real_cluster(1, 2, 3)
    listed, unlisted = quorum.nodes[2], quorum.nodes[3]
    quorum.add(f"4={NEWEST}/roles=broker")
    quorum.stop(4)
    quorum.start(4, properties={QUORUM_BOOTSTRAP_SERVERS: listed.bootstrap})
    for connection in (f"--bootstrap-controller {quorum.bootstrap}", f"--bootstrap-server {quorum.bootstrap_server}"):
        code, out, err = remove_voter(quorum.bootstrap, listed, "--unregister", connection)
        assert (code, out) == (1, "")
        assert "node 4 could not find the next leader" in err

        code, _, err = remove_voter(quorum.bootstrap, unlisted, "--dry-run", connection)
        assert (code, err) == (0, "")

    directory_id = uuid_to_text(find_directory_id(quorum.bootstrap, listed))
    quorum.kill(listed.node_id)
    command = f"--bootstrap-controller {quorum.bootstrap} remove-controller -i {listed.node_id}"
    code, _, err = run_line(f"kafka-metadata-quorum {command} -d={directory_id}")
    assert code == 0
    assert "warning: node 4 could not find the next leader" in err


def test_voter_is_removed_only_if_a_live_majority_remains(make_real_cluster):
    quorum = make_real_cluster(1, 2, 3)
    directory_ids = {voter.replica_id: voter.directory_id for voter in describe_quorum(quorum.bootstrap).voters}

    def remove(node_id, options=""):
        target = f"-i {node_id} -d={uuid_to_text(directory_ids[node_id])}"
        connection = f"--bootstrap-controller {quorum.bootstrap}"
        return run_line(f"kafka-metadata-quorum {connection} remove-controller {target} {options}")

    quorum.kill(2)
    wait_until(
        lambda: describe_quorum(quorum.bootstrap).find_fetch_age_ms(2) > FETCH_COMPLETED_AFTER_MS,
        "its last fetch has ended",
    )
    for node_id, options in ((3, ""), (1, "--dry-run")):
        code, _, err = remove(node_id, options)
        assert code == 1
        assert "lacks voter 2 " in err

    # The command begins before the election, so the new leader knows no fetch yet.
    quorum.start(2)
    leader_id = quorum.active_id
    quorum.kill(leader_id)
    assert remove(leader_id).code == 0

    assert remove(quorum.active_id).code == 0
    assert len(describe_quorum(quorum.bootstrap).voters) == 1


def test_static_quorum_becomes_dynamic_only_once_each_voter_advertises_its_listed_address(tmp_path):
    unusable = f"localhost:{reserve_port()}"
    properties = {"advertised.listeners": f"CONTROLLER://{unusable}"}
    voters = create_voters(NEWEST, (1, 2, 3), "static", tmp_path, metadata_version="4.1", properties=properties)
    bootstrap = ",".join(node.bootstrap for node in voters)
    with ExitStack() as stack:
        start_voters(voters, stack)

        def upgrade(options, connection=f"--bootstrap-controller {bootstrap}"):
            return run_line(f"kafka-features {connection} upgrade {options}")

        code, out, _ = upgrade("--feature kraft.version=1")
        assert code == 1
        for node in voters:
            assert f"Voter {node.node_id} advertises {unusable}" in out

        code, out, err = upgrade("--release-version 4.4")
        assert code == 0
        assert "metadata.version was upgraded" in out
        assert "kraft.version is left out" in err
        assert not describe_quorum(bootstrap).is_dynamic

        for node in voters:
            node.kill()
        for node in voters:
            # The last line for a key wins.
            correction = f"advertised.listeners=CONTROLLER://{node.bootstrap}\n"
            node.config_file.write_text(node.config_file.read_text() + correction)
            node.launch()
        for node in voters:
            node.wait_until_ready()

        with RealBroker(voters[0], node_id=9) as broker:
            # Kafka rejects the level until each voter has reported to the leader.
            wait_until(lambda: upgrade("--feature kraft.version=1 --dry-run").code == 0, "Kafka accepts the level")
            assert upgrade("--release-version 4.4 --dry-run").err == ""
            code, _, err = upgrade("--release-version 4.4", f"--bootstrap-server {broker.bootstrap}")
        assert (code, err) == (0, "")
        assert describe_quorum(bootstrap).is_dynamic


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
