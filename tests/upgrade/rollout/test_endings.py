"""A run says what it waits for, and its last screen has the node, the cause and the next command."""

import itertools
from dataclasses import replace

import pytest
import trio

from kafkaproto.client import ClientError
from kafkaproto.protocol.addresses import Address
from kafkaupgrade import Goal, RunOptions, Unknown, apply_plan, inspect_cluster
from kafkaupgrade.commands.apply_output import EventPrinter
from kafkaupgrade.facts.members import find_release_ranges
from kafkaupgrade.inspection.live import ClusterInspector
from kafkaupgrade.rollout.cluster.access import ClusterAccess
from kafkaupgrade.rollout.command_line import CommandLine
from kafkaupgrade.rollout.entry_points import Console
from kafkaupgrade.rollout.verification.config_settings import Origin, Setting
from mockcontroller import running_cluster
from tests.support.upgrade.clusters import build_cluster, change_controller, stop, with_topic_configs

COMMAND_LINE = CommandLine(["kafka-upgrade", "apply", "-C", "c1:9093", "--release-version", "4.2"], ["./restart"])


def after_first_node(cluster, change):
    def on_event(event):
        if event.kind == "restarted" and len(cluster.requests) == 1:
            cluster.facts = change(cluster.facts)

    cluster.on_event = on_event


@pytest.mark.extended
def test_the_last_screen_after_a_failure_at_node_30_of_40_has_the_node_the_cause_and_the_command(cluster, capsys):
    def restart(request):
        cluster.start(request.planned)
        if request.node_id == 30:
            cluster.settings[30] = {name: Setting(Origin.DEFAULT, "8") for name in cluster.settings[30]}

    cluster.facts = build_cluster("4.1", brokers=range(4, 41))
    cluster.settings[30] = {f"config.{number}": Setting(Origin.STATIC, "16") for number in range(4)}
    cluster.connection["_console"] = Console(COMMAND_LINE)
    cluster.restart = restart
    printer = EventPrinter("text", verbose=False)
    # A function has no COMMAND to show.
    cluster.on_event = lambda event: event.kind == "would-restart" or printer(event)

    cluster.apply(hosts={30: "kafka30"})

    output = capsys.readouterr().out
    assert "(30 of 40)" in output
    screen = output.splitlines()[-24:]
    for text in (
        "Node 30 has lost configs",
        "config.0 has fallen back",
        '"Seen" above',
        "Act now",
        COMMAND_LINE.format(),
    ):
        assert text in "\n".join(screen)
    assert "node 30 on kafka30" in screen[-1]


def test_the_host_to_look_at_is_that_of_the_node_that_blocks(cluster):
    cluster.restart = lambda request: (
        cluster.start(request.planned),
        setattr(cluster, "facts", stop(cluster.facts, 3)),
    )

    ending = cluster.apply()

    assert (ending.node_id, ending.sections[-1].items[-1].text[-14:]) == (2, " node 3 on c3.")


def test_a_total_outage_names_each_node_and_those_that_were_never_touched(tmp_path):
    with running_cluster(nodes="1=4.2,2=4.2,3=4.2") as cluster:

        def kill_all(_node):
            for node_id in (2, 3, 1):
                cluster.kill(node_id)

        options = RunOptions(state_file=tmp_path / "state.json", wait_s=0)
        connection = {"bootstrap_controllers": cluster.bootstrap, "leader_wait_s": 0}
        first = apply_plan(Goal(restart_all=True), kill_all, options, **connection)
        resumed = apply_plan(Goal(restart_all=True), kill_all, options, **connection)
        with pytest.raises(ClientError, match="no other bootstrap address responds either") as outage:
            inspect_cluster(**connection)

    assert all(address in str(outage.value) for address in connection["bootstrap_controllers"].split(","))
    for ending in (first, resumed):
        assert ending.fields["seen"][:2] == [
            "No node responds: nodes 1, 2, 3.",
            "Not responding, although COMMAND never ran there: nodes 1, 3.",
        ]
        assert "--expect-cluster-id" in ending.fields["goBackRestarts"][0]["okToStop"]
    assert "start every node" in first.fields["goOn"]


@pytest.fixture
def silent_nodes(cluster, monkeypatch):
    """The reasons of the nodes that do not respond when they are asked directly."""
    reasons = {}

    async def call_roll(_access, contacts):
        return {node_id: reason for node_id, reason in reasons.items() if node_id in contacts}

    monkeypatch.setattr(ClusterAccess, "call_roll", call_roll)
    for node_id in cluster.facts.controllers:
        cluster.facts = change_controller(cluster.facts, node_id, address=Address(f"c{node_id}", 9093))
    return reasons


def slow_down_inspections(cluster, monkeypatch, seconds):
    async def inspect(_inspector):
        await trio.sleep(seconds)
        return cluster.facts

    monkeypatch.setattr(ClusterInspector, "inspect", inspect)


def test_a_hung_follower_is_not_reported_as_a_lost_leader(cluster, silent_nodes, monkeypatch):
    def restart(request):
        silent_nodes[2] = "no response within 5 s"
        slow_down_inspections(cluster, monkeypatch, 25)
        raise OSError("ssh timed out")

    cluster.restart = restart

    assert cluster.apply().fields["seen"][1:] == ["Node 2 did not respond at c2:9093: no response within 5 s."]


def test_another_node_that_hangs_comes_first_in_the_cause_and_among_the_hosts(cluster, silent_nodes):
    def restart(request):
        cluster.start(request.planned)
        cluster.facts = change_controller(cluster.facts, 3, responds=Unknown("no response"))
        silent_nodes[3] = "no response within 5 s"

    cluster.restart = restart
    ending = cluster.apply()

    assert ending.fields["seen"][0].startswith("Node 3 did not respond")
    assert "log of node 3 on c3" in ending.sections[-1].items[-1].text


@pytest.mark.parametrize("responds", [False, True])
def test_a_node_that_is_cut_off_is_told_from_one_that_is_down(cluster, silent_nodes, responds):
    if not responds:
        silent_nodes[2] = "Connection refused"
    cluster.restart = lambda request: setattr(cluster, "facts", stop(cluster.facts, 2))

    assert cluster.apply().fields["seen"][0].startswith("Running, but not following") == responds


@pytest.mark.extended
@pytest.mark.parametrize(
    ("change", "reason"),
    [
        (lambda facts: with_topic_configs(facts, a={"segment.bytes": "100"}), "dynamic segment.bytes"),
        (
            lambda facts: change_controller(facts, 2, registered=find_release_ranges("3.9"), responds=True),
            "Restart node 2. It runs without a controller registration",
        ),
    ],
)
def test_a_step_that_was_not_approved_comes_with_its_reason(cluster, change, reason):
    cluster.facts = build_cluster("3.9", brokers=(1, 2, 3))
    after_first_node(cluster, change)

    assert reason in cluster.apply().fields["seen"][0]


def test_a_change_of_the_order_is_reported_once(cluster):
    after_first_node(cluster, lambda facts: replace(facts, quorum=replace(facts.quorum, leader_id=3)))

    cluster.apply()

    assert [event.message for event in cluster.list_events("notice") if "order" in event.message] == [
        "The order has changed, since node 3 now leads the quorum. It is now nodes 1, 3."
    ]


def test_a_second_restart_of_a_node_changes_neither_the_count_nor_the_order(cluster):
    cluster.facts = build_cluster("3.7", brokers=(1, 2, 3), dynamic=False)
    cluster.show_processes()

    cluster.apply()

    positions = [event.message.partition("(")[2] for event in cluster.list_events("restarting")]
    assert positions == ["1 of 3)", "2 of 3)", "3 of 3)", "once more)", "once more)"]
    assert not any("order" in event.message for event in cluster.list_events("notice"))


def test_a_log_gets_a_line_every_30_seconds_and_a_terminal_the_times(cluster, monkeypatch):
    times = []
    ticks = []
    slow_down_inspections(cluster, monkeypatch, 100)
    cluster.restart = lambda request: None
    cluster.on_event = lambda event: times.append(trio.current_time())
    cluster.connection["_console"] = Console(on_tick=ticks.append)

    cluster.apply(wait_s=300)

    assert max(later - earlier for earlier, later in itertools.pairwise([0, *times])) <= 30
    assert cluster.list_events("waiting")[-1].message.endswith(" left)")
    assert "Checking that it is back and in sync. (0:10 elapsed, 4:50 left)" in [tick.describe() for tick in ticks]


@pytest.mark.parametrize(("wait_s", "duration_s"), [(30, 100), (150, 155)], ids=["first check", "later check"])
def test_the_wait_bounds_a_gate_whose_nodes_hang_but_not_its_first_check(cluster, monkeypatch, wait_s, duration_s):
    times = {}
    cluster.restart = lambda request: slow_down_inspections(cluster, monkeypatch, 100)
    cluster.on_event = lambda event: times.update({event.kind: trio.current_time()})

    cluster.apply(wait_s=wait_s)

    assert times["failed"] - times["gate"] == pytest.approx(duration_s)


def test_the_wait_never_cuts_short_a_watch_that_passes(cluster, monkeypatch):
    slow_down_inspections(cluster, monkeypatch, 20)

    assert cluster.apply(wait_s=1, stable_for_s=60).kind == "held"


@pytest.mark.parametrize(("release", "level", "is_marked"), [("3.9", 19, False), ("4.2", 27, True)])
def test_a_run_calls_a_step_irreversible_only_if_its_plan_does(cluster, capsys, release, level, is_marked):
    facts = build_cluster(release, dynamic=False)
    cluster.facts = replace(facts, levels={"metadata.version": level})
    cluster.on_event = EventPrinter("text", verbose=False)

    assert cluster.apply(release, finalize=True).kind == "completed"

    output = capsys.readouterr().out
    assert output.count("IRREVERSIBLE") == 2 * is_marked
    assert "new binaries" not in output
    assert "Restarts" not in output


def test_restarts_that_keep_the_release_are_not_called_new_binaries(cluster, capsys):
    cluster.facts = replace(build_cluster("3.9", dynamic=False), levels={"metadata.version": 19})
    cluster.on_event = EventPrinter("text", verbose=False)
    goal = Goal(release_version="3.9", restart_all=True)

    assert cluster.apply(goal, command=["true"], command_waits=True, dry_run=True).kind == "ready"

    output = capsys.readouterr().out
    assert "Restart nodes" in output
    assert "new binaries" not in output


def test_a_failed_check_does_not_call_a_reversible_step_irreversible(cluster):
    cluster.facts = replace(build_cluster("3.9", dynamic=False), levels={"metadata.version": 19})

    async def fail(_node):
        return False

    cluster.connection["verify"] = fail
    ending = cluster.apply("3.9", finalize=True)

    assert (ending.kind, ending.message) == ("failed", "Your check fails, so the next step was not taken.")
