"""Brokers whose replicas end up in other log directories or racks."""

from __future__ import annotations

import re
import shlex
import threading
from functools import partial

from kafkaproto.protocol.api_keys import ApiKey
from tests.support.releases import NEWEST_RELEASE

from .node import BROKER, CONTROLLER, MIN_ISR
from .planner import run_gate
from .polling import TIMEOUT_S
from .request_filter import FILTER_IP, RequestFilter
from .upgrade import under_load

_NODES = {1: CONTROLLER, 2: BROKER, 3: BROKER}
_FIRST_BROKER = 2
_ROLL = ("--restart-all",)
_UPGRADE = ("--release-version", NEWEST_RELEASE)
_RACK = "broker.rack"
_PARTITIONS = "single-*"


def check_restored_volume(cluster, *, release, goal, is_even):
    """The run stops at a broker whose second volume was replaced, and its advice brings back every record."""
    broker, directories = _boot_with_volumes(cluster, release, is_even=is_even)
    volume = directories[1]
    original = broker.folder / "original"
    keep = broker.folder / "new copies"
    keep.mkdir()

    def restart(planned, *, replaces_volume=False):
        node = cluster.nodes[planned["nodeId"]]
        node.stop()
        if replaces_volume and node is broker:
            volume.rename(original)
            node.storage_options.append("--ignore-formatted")
            node.format_data()
        node.change_as_planned(planned)
        cluster.launch(node)

    # A producer's records would be in the new copies, which the advice only keeps.
    singles = cluster.topics.acknowledged
    cluster.topics.acknowledged = {}
    cluster.topics.create("orders", {MIN_ISR: "1"})
    with under_load(cluster, final_roll=False) as executor:
        ending = executor.apply(*goal, command=partial(restart, replaces_volume=True))
        assert ending["message"] == "Node 2 has returned without its data.", ending
        assert executor.list_touched_ids() == [1, _FIRST_BROKER]

        broker.stop()
        volume.rename(broker.folder / "replacement")
        original.rename(volume)
        (script,) = re.findall(r"(?ms)^LOG_DIRS=.*^done\)$", ending["goOn"])
        result = cluster.shell.run(f"ORIGINAL={shlex.quote(str(volume))}\nKEEP={shlex.quote(str(keep))}\n{script}")
        assert result.returncode == 0, result.stderr
        moved = {path.name for path in keep.iterdir()}
        assert moved == set(re.findall(r"(?m)^(\S+): from ", ending["goOn"]))
        assert moved or is_even
        _start_with_late_assignments(cluster, broker)
        topics = cluster.probe.read_metadata().loaded.image.topics.all()
        # Only from 3.7 on does the controller know the directory of a replica.
        assert any(topic.partitions[0].leader < 0 for topic in topics) == (release != "3.6")

        ending = executor.apply(*goal, command=restart)
        if goal == _UPGRADE:
            assert ending["message"] == "Node 2 needs one more restart.", ending
            (gate,) = re.findall(r"(?m)^kafka-upgrade ok-to-stop.*", ending["goOn"])
            assert run_gate(cluster, gate, TIMEOUT_S)["outcome"] == "passed"
            cluster.restart(_FIRST_BROKER)
            ending = executor.apply(*goal, command=restart)
        assert ending["event"] == ("completed" if goal == _ROLL else "held"), ending
    cluster.topics.acknowledged |= singles
    assert cluster.topics.find_lost_records() == {}


def _start_with_late_assignments(cluster, broker):
    """Let the broker be unfenced before it has reported its directories. Otherwise a race decides that."""
    started = threading.Event()

    def admit(api_key):
        return api_key != ApiKey.ASSIGN_REPLICAS_TO_DIRS or started.wait(TIMEOUT_S)

    cluster.enter_context(RequestFilter(cluster.nodes[1], admit))
    cluster.network.redirect(client_id=broker.node_id, server_id=1, ip=FILTER_IP)
    cluster.start(broker)
    started.set()


def _boot_with_volumes(cluster, release, *, is_even):
    """Return the first broker and its directories, with 2 partitions of one replica each, or else with 1, 4 and 1."""
    cluster.define(release, _NODES)
    broker = cluster.nodes[_FIRST_BROKER]
    first, second, third = directories = [broker.data_folder, broker.folder / "second", broker.folder / "third"]
    broker.settings["log.dirs"] = ",".join(map(str, directories))
    cluster.start_all()
    for number in range(6):
        cluster.topics.create(f"single-{number}", replicas=[_FIRST_BROKER])
    if not is_even:
        broker.stop()
        for directory in (first, third):
            partition = min(directory.glob(_PARTITIONS))
            partition.rename(second / partition.name)
        cluster.start(broker)
    assert [len(list(path.glob(_PARTITIONS))) for path in directories] == ([2, 2, 2] if is_even else [1, 4, 1])
    return broker, directories


def check_one_rack_for_all(cluster):
    """The run stops at the first broker that gets the rack of another."""
    _boot_with_racks(cluster, {2: "a", 3: "b"})
    for node in cluster.list_running(BROKER):
        node.change(properties={_RACK: "b"})
    with under_load(cluster, final_roll=False) as executor:
        ending = executor.apply(*_ROLL)
        assert (ending["event"], ending["accept"]) == ("failed", [f"change={_RACK}"]), ending
        assert executor.list_touched_ids() == [1, _FIRST_BROKER]


def check_renamed_racks(cluster):
    """New names stop nothing, even if a run pauses while the two brokers of a rack have different ones."""
    _boot_with_racks(cluster, {2: "a", 3: "a", 4: "b"})
    for node in cluster.list_running(BROKER):
        node.change(properties={_RACK: f"zone-{node.settings[_RACK]}"})
    with under_load(cluster, final_roll=False) as executor:
        assert executor.apply(*_ROLL, "--max-nodes", "2")["event"] == "paused"
        ending = executor.apply(*_ROLL)
        assert ending["event"] == "completed", ending
    assert [event["nodeId"] for event in executor.list_events("restarted") if "racks" in event["verified"]] == [2, 3, 4]


def _boot_with_racks(cluster, racks):
    settings = {node_id: {_RACK: rack} for node_id, rack in racks.items()}
    cluster.boot("3.9", {1: CONTROLLER, **dict.fromkeys(racks, BROKER)}, settings=settings)
    cluster.topics.create("orders", {MIN_ISR: "1"})


PLACEMENT_CHECKS = {
    "place-uneven-volumes-3.6": partial(check_restored_volume, release="3.6", goal=_ROLL, is_even=False),
    "place-uneven-volumes-upgrade": partial(check_restored_volume, release="3.9", goal=_UPGRADE, is_even=False),
    "place-even-volumes": partial(check_restored_volume, release="3.9", goal=_ROLL, is_even=True),
    "place-one-rack-for-all": check_one_rack_for_all,
    "place-renamed-racks": check_renamed_racks,
}
