"""Carries out plans with ``kafka-upgrade apply``, and does what its last events ask of an operator.

COMMAND stops, changes and launches a node. Only ``apply`` finds out whether the node has recovered. The observer waits
only before and after a plan, and while a node is stopped.

docs/reference/apply.md describes the events.
"""

from __future__ import annotations

from .apply_process import ApplyProcess
from .manual_steps import ManualSteps
from .outages import list_topics
from .planner import add_connection, check_downgrade_claims, request_report
from .polling import TIMEOUT_S

STRIMZI_LISTENER = "CONTROLPLANE-9090"
_COMMAND_WAITS = "--command-waits"


class Executor:
    """Runs ``apply`` on a cluster, and has the ``observer`` check each stop of a node."""

    def __init__(self, cluster, observer):
        self._cluster = cluster
        self.observer = observer
        self.manual_steps = ManualSteps(cluster, observer)
        self.events = []
        """The events of all runs so far."""
        self.process = None
        """The latest run."""
        self._requested_options = []
        self._announced_stops = {}
        """By node id, the outages of each of its remaining stops."""

    def execute_plan(self, report, *options, manually=False):
        """Carry out the plan that these options gave, and check that only the announced outages occur."""
        self.observer.check_present(report["outages"])
        is_unsafe = any(step["safe"] is False for step in report["plan"])
        if is_unsafe:
            self._check_refusal(options, reason="is not safe")
        if is_unsafe or manually:
            self.manual_steps.take(*report["plan"])
        else:
            self.complete(*options)
        self.observer.check_available("after the last step", excused=list_topics(report["outages"]))

    def restart_each_node(self, release=None, properties=()):
        """Perform a rolling restart, in which each node also gets this release and these properties."""
        earlier_stops = self.observer.stops
        for node in self._cluster.nodes.values():
            node.change(release, properties)
        if self._cluster.listener == STRIMZI_LISTENER:
            self._check_refusal(["--restart-all"], reason="Strimzi")
            self.manual_steps.take(*request_report(self._cluster, "plan", "--restart-all")["plan"])
        else:
            acceptances = [f"--accept=change={name}" for name in properties]
            acceptances += ["--accept=risk=later-release"] if release else []
            self.complete("--restart-all", *acceptances)
        assert self.observer.stops - earlier_stops == len(self._cluster.nodes)

    def complete(self, *options):
        """Repeat ``apply`` through its holds and manual steps, until no step remains."""
        earlier_steps = []
        ending = self.apply(*options)
        while ending["event"] != "completed":
            assert ending["event"] in {"held", "manual"}, ending
            assert ending["step"] not in earlier_steps, ending
            earlier_steps.append(ending["step"])
            next_options = ["--finalize"] if ending["event"] == "held" else self._take_manual_step(ending)
            ending = self.apply(*options, *next_options)
        self._requested_options.clear()

    def apply(self, *options, command=None, on_event=None):
        """Run ``apply``, again with any options that a refusal asks for, and return the last event.

        ``command`` takes the place of `restart`, and ``on_event`` that of `check_recovery`.
        """
        while True:
            ending = self._run(options, command or self.restart, on_event or self.check_recovery)
            requested = _list_requested_options(ending)
            if set(requested) <= set(self._requested_options):
                return ending
            self._requested_options += requested

    def restart(self, restart):
        """Do the work of COMMAND. The new process exists when this returns, as ``--command-waits`` states."""
        node = self._cluster.nodes[restart["nodeId"]]
        if node.alive:
            assert restart["okToStop"] is not None, f"{node} runs, but the plan takes it to be down"
            self.manual_steps.stop(node, self._announced_stops[node.node_id].pop(0))
        node.change_as_planned(restart)
        self._cluster.launch(node)

    def check_recovery(self, event):
        """Check that a node is back if the event says so."""
        if event["event"] == "restarted":
            self.observer.check_recovered(self._cluster.nodes[event["nodeId"]])

    def list_events(self, kind):
        return [event for event in self.events if event["event"] == kind]

    def list_touched_ids(self):
        """Return the node of each call of COMMAND."""
        return [event["nodeId"] for event in self.list_events("restarting")]

    def _run(self, options, command, on_event):
        options = ["--wait", str(TIMEOUT_S), "--stable-for", "0", *options, *self._requested_options]
        steps = []
        with ApplyProcess(self._cluster, add_connection(self._cluster, options)) as self.process:
            for event in self.process.iter_events(command):
                self.events.append(event)
                on_event(event)
                if event["event"] == "plan":
                    self._announced_stops = _list_announced_stops(event["report"])
                elif event["event"] == "step":
                    steps.append(event["step"])
        ending = self.events[-1]
        if ending["event"] != "failed":
            for step in steps:
                check_downgrade_claims(self._cluster, step)
        return ending

    def _check_refusal(self, options, reason):
        ending = self.apply(*options)
        assert ending["event"] == "refused", ending
        assert any(reason in text for text in ending["seen"]), ending

    def _take_manual_step(self, ending):
        """Take the step, and return the options with which to go on."""
        if ending.get("waitForSnapshot"):
            self.manual_steps.force_snapshots(ending["step"])
            return ["--confirm-snapshots"]
        self.manual_steps.take(ending["step"])
        return []


def _list_requested_options(ending):
    if ending["event"] != "refused":
        return []
    options = [f"--accept={value}" for value in ending["accept"]]
    if any(_COMMAND_WAITS in reason for reason in ending["seen"]):
        options.append(_COMMAND_WAITS)
    return options


def _list_announced_stops(report):
    stops = {}
    for step in report["plan"]:
        for restart in step["restarts"]:
            if restart["okToStop"] is not None:
                outages = [outage for outage in step["outages"] if outage["nodeId"] == restart["nodeId"]]
                stops.setdefault(restart["nodeId"], []).append(outages)
    return stops
