"""What keeps a run from beginning, and which option changes that."""

from dataclasses import replace

import pytest

from kafkaupgrade import Goal, RolloutError, Unknown
from kafkaupgrade.facts.cluster import Gap
from kafkaupgrade.rendering.finding_items import list_not_checked
from tests.support.upgrade.clusters import (
    BOOTSTRAP_SERVERS,
    Topic,
    build_cluster,
    build_static_cluster,
    change_controller,
    configure,
    edit_file,
    plan,
    with_topic_configs,
    with_topics,
)

COMBINED = build_cluster("3.9", brokers=(1, 2, 3))
OLD_COMBINED = build_cluster("3.7", brokers=(1, 2, 3), dynamic=False)
NEW_LISTENER = {"listeners": "CONTROLLER://c2:9093,PLAINTEXT://c2:9094"}
FACTS_BY_ACCEPTANCE = {
    "incomplete": replace(COMBINED, gaps=(Gap("some records", Unknown("their type is unknown")),)),
    "quorum": build_cluster("3.9", voters=(1,)),
    "offline=a,b": with_topics(COMBINED, a=Topic((1,), 1), b=Topic((2,), 1)),
    "under-min-isr=a": with_topics(COMBINED, a=Topic((1, 2), 2)),
    "edit=segment.bytes": with_topic_configs(COMBINED, a={"segment.bytes": "100"}),
    "edit=log.segment.bytes": configure(COMBINED, 2, {"log.segment.bytes": "100"}),
    "risk=unclean-election": with_topic_configs(OLD_COMBINED, a={"unclean.leader.election.enable": "true"}),
    "risk=nodes_can_find_next_leader": configure(build_cluster("3.9", brokers=(4,)), 4, {BOOTSTRAP_SERVERS: "c1:9093"}),
    "risk=shutdown_is_controlled": configure(COMBINED, 2, {"controlled.shutdown.enable": "false"}),
}


def assert_refused(cluster, result, reason=""):
    assert (result.kind, result.exit_code) == ("refused", 1)
    assert reason in " ".join(result.fields["seen"])
    assert cluster.requests == cluster.steps == []
    assert list(cluster.state_file.parent.iterdir()) == []


@pytest.mark.extended
@pytest.mark.parametrize("value", FACTS_BY_ACCEPTANCE)
def test_only_the_printed_acceptance_lets_a_run_begin(cluster, value):
    cluster.facts = FACTS_BY_ACCEPTANCE[value]
    cluster.show_processes()
    others = [other for other in FACTS_BY_ACCEPTANCE if other not in (value, "offline=a,b")]

    refusal = cluster.apply(accept=others)

    assert_refused(cluster, refusal)
    assert refusal.fields["accept"] == [value]
    assert refusal.fields["goOn"].endswith(f"--accept {value}")
    assert cluster.apply(accept=[value]).kind == "held"


def test_restart_that_adds_a_listener_needs_only_its_own_acceptance(cluster):
    cluster.facts = edit_file(COMBINED, 2, NEW_LISTENER)
    cluster.show_processes()
    value = "risk=files_keep_directories_and_listeners"

    refusal = cluster.apply(Goal(restart_all=True))

    assert_refused(cluster, refusal, "Only the restart can show")
    assert refusal.fields["accept"] == [value]
    (gap,) = list_not_checked(plan(cluster.facts, None, restart_all=True))
    assert ("restart of its own" in gap, f"--accept {value}" in gap) == (False, True)
    assert cluster.apply(Goal(restart_all=True), accept=[value]).kind == "completed"


def test_acceptance_of_a_new_listener_covers_no_other_gap(cluster):
    cluster.facts = edit_file(FACTS_BY_ACCEPTANCE["incomplete"], 2, NEW_LISTENER)
    cluster.show_processes()

    refusal = cluster.apply(Goal(restart_all=True), accept=["risk=files_keep_directories_and_listeners"])

    assert refusal.fields["accept"] == ["incomplete"]
    assert cluster.apply(Goal(restart_all=True), accept=["incomplete"]).kind == "completed"


def test_upgrade_still_asks_for_a_separate_restart_to_add_a_listener(cluster):
    cluster.facts = edit_file(COMBINED, 2, NEW_LISTENER)

    assert cluster.apply().fields["accept"] == ["incomplete"]
    assert "restart of its own" in list_not_checked(plan(cluster.facts))[0]


def test_leader_is_not_stopped_if_a_list_turns_out_stale_during_the_run(cluster):
    cluster.facts = build_cluster("4.1", brokers=(4,))

    def reveal_list(event):
        if event.kind == "gate" and event.node_id == 1:
            cluster.facts = configure(cluster.facts, 4, {BOOTSTRAP_SERVERS: "c1:9093"})

    cluster.on_event = reveal_list
    ending = cluster.apply()

    assert (ending.kind, cluster.restarted_ids) == ("failed", [2, 3])
    assert f"Set {BOOTSTRAP_SERVERS}=c1:9093,c2:9093,c3:9093 on those nodes" in ending.fields["goOn"]
    assert ending.fields["accept"] == ["risk=nodes_can_find_next_leader"]
    assert ending.fields["goOn"].endswith("--replan --accept risk=nodes_can_find_next_leader")
    assert cluster.apply(accept=ending.fields["accept"], replan=True).kind == "held"


def test_the_outage_of_many_topics_is_accepted_by_its_digest(cluster):
    cluster.facts = with_topics(COMBINED, **{f"t{index}": Topic((1 + index % 2,), 1) for index in range(120)})

    (value,) = cluster.apply().fields["accept"]

    assert value.startswith("offline=sha256:")
    assert cluster.apply(accept=[value]).kind == "held"


def test_a_strimzi_cluster_is_refused(cluster):
    cluster.facts = build_cluster(listener="CONTROLPLANE-9090", dynamic=False)

    assert_refused(cluster, cluster.apply(), "Strimzi")


def test_no_acceptance_permits_a_step_that_is_not_safe(cluster):
    cluster.facts = build_static_cluster({1: {1, 2, 3}, 2: {1, 2, 3}})

    result = cluster.apply(Goal(release_version="4.2", gone={3}), accept=list(FACTS_BY_ACCEPTANCE))

    assert_refused(cluster, result, "is not safe")


def test_a_restart_that_cannot_be_seen_needs_a_command_that_waits(cluster):
    assert_refused(cluster, cluster.apply(Goal(restart_all=True)), "--command-waits")

    assert cluster.apply(Goal(restart_all=True), command_waits=True).kind == "completed"
    assert [(request.node_id, request.release) for request in cluster.requests] == [
        (2, "keep"),
        (3, "keep"),
        (1, "keep"),
    ]


def test_restarts_need_a_command(cluster):
    assert_refused(cluster, cluster.apply(command=[]), "give the COMMAND")


def test_a_declined_plan_leaves_no_trace(cluster):
    assert_refused(cluster, cluster.apply(confirm=lambda _: False), "not approved")


def test_a_dry_run_shows_the_values_of_each_command_and_changes_nothing(cluster):
    cluster.facts = COMBINED
    command = ["echo", "{node_id}@{host}", "{roles}", "{release}"]

    result = cluster.apply(command=command, dry_run=True, hosts={3: "{release}"})

    assert (result.kind, result.exit_code) == ("ready", 0)
    assert [event.fields["placeholders"] for event in cluster.list_events("would-restart")] == [
        {"node_id": node_id, "host": host, "roles": "broker,controller", "release": "4.2.2"}
        for node_id, host in (("2", "c2"), ("3", "{release}"), ("1", "c1"))
    ]
    assert list(cluster.state_file.parent.iterdir()) == []


def test_a_dry_run_fails_if_the_first_gate_would_wait(cluster):
    cluster.facts = change_controller(cluster.facts, 3, caught_up=False)

    assert_refused(cluster, cluster.apply(dry_run=True), "not caught up")


def advertise(facts, *hosts):
    return facts.with_brokers(replace(facts.brokers[4], hosts=hosts))


@pytest.mark.parametrize(
    ("hosts", "reason"),
    [
        ((), "is unknown"),
        *(
            ((host,), "loopback")
            for host in ("localhost", "LocalHost.", "127.0.0.5", "127.1", "::1", "::ffff:127.0.0.1")
        ),
        *(((host,), "shared") for host in ("c1", "C1.")),
        *(((host,), "read as an option") for host in ("-oProxyCommand=x", "a;b", "a b", "$(a)", "a\n")),
    ],
)
def test_a_doubtful_host_must_be_mapped(cluster, hosts, reason):
    cluster.facts = advertise(build_cluster(brokers=(4,)), *hosts)

    assert_refused(cluster, cluster.apply(command=["echo", "{host}"], dry_run=True), reason)
    assert cluster.apply(command=["echo", "{host}"], dry_run=True, hosts={1: "a", 4: "b"}).kind == "ready"
    assert cluster.apply(command=["echo", "{node_id}"], dry_run=True).kind == "ready"


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"goal": Goal()}, "--release-version or --restart-all"),
        ({"accept": ["everything"]}, "--accept 'everything'"),
        ({"accept": ["offline="]}, "--accept 'offline='"),
        ({"hosts": {9: "a"}}, "--host 9"),
        ({"hosts": {1: "-a"}}, "--host 1"),
        ({"wait_s": -1}, "wait_s"),
        ({"command": ["echo", "{hostname}"]}, r"did you mean \{host\}"),
        ({"command": ["echo", "{node-id}"]}, r"did you mean \{node_id\}"),
        ({"command": ["echo", "{version}"]}, r"did you mean \{release\}"),
        ({"command": ["echo 1"]}, "not an executable program"),
        ({"command": "echo"}, "list of arguments"),
        ({"state_file": "/dev/null/state.json"}, "--state-file /dev/null/state.json"),
    ],
)
def test_an_invalid_option_is_named(cluster, arguments, message):
    with pytest.raises(RolloutError, match=message):
        cluster.apply(**arguments)
