"""Three combined mock nodes on a virtual clock, whose responses a test can edit once a node has restarted."""

import inspect
from contextlib import asynccontextmanager
from dataclasses import replace
from functools import wraps
from unittest import mock

import trio

from kafkaproto.client import AdminClient
from kafkaproto.messages import PartitionChangeRecord
from kafkaproto.protocol.api_keys import ApiKey
from kafkaupgrade import Goal, RunOptions, apply_plan_async
from kafkaupgrade.rollout.endings.gaps import NO_RECORDS
from mockcontroller.controller.combined_nodes import reconcile
from mockcontroller.decisions.configs import static_configs
from tests.upgrade.property.reports import choose_connection
from tests.upgrade.property.simulation import BROKER_PORT, run_virtually
from tests.upgrade.property.specs import ClusterSpec, NodeSpec, TopicSpec
from tests.upgrade.property.startup import simulate

FIRST = 2
"""The node that restarts first, since node 1 leads the quorum."""
BALANCED = ((1, 2, 3), (2, 3, 1), (3, 1, 2), (2, 1, 3))
ORDERS = TopicSpec("orders", BALANCED)
OFFSETS = TopicSpec("__consumer_offsets", BALANCED)
QUICK = {"stable_for_s": 0}
HIDDEN_LOG = {"through_broker": True, "hides_controllers": True}
SHORT_LAG_TIME = {"replica.lag.time.max.ms": "2000"}
WATCH_S = 8
"""The watch of a probe at that lag time. Each further second would cost a round of a gate."""


class ServingCluster:
    """``on_start`` is called with each node that is about to start again."""

    def __init__(self, simulated, state_file):
        self.simulated = simulated
        self.state_file = state_file
        self.events = []
        self.restarted_ids = []
        self.requests = []
        """The node id and the body of each request."""
        self.on_start = lambda node_id: None
        self.on_event = lambda event: None
        self.connection = choose_connection(simulated)
        self._edits = {}
        self._respond = simulated.handle_request
        simulated.handle_request = self._handle

    def edit(self, api_key: ApiKey, function):
        """Call ``function(node_id, response)`` before each response of this API is sent."""
        self._edits[api_key] = function

    def list_leaders(self, topic="orders"):
        return [partition.leader for partition in self.simulated.image.topics.find(topic).partitions.values()]

    def list_events(self, kind):
        return [event for event in self.events if event.kind == kind]

    async def shrink_isr(self, topic, index):
        """Drop the followers of a partition for good, as a leader does that they cannot reach."""
        found = self.simulated.image.topics.find(topic)
        partition = found.partitions[index]
        self.simulated.raft.broker_state.lagging |= set(partition.replicas) - {partition.leader}
        await self.simulated.write(
            PartitionChangeRecord(topic_id=found.topic_id, partition_id=index, isr=[partition.leader])
        )

    def make_admin(self):
        return AdminClient(bootstrap_servers=self.simulated.list_addresses("broker"))

    async def apply(self, *, goal=None, verify=None, **options):
        """Run a rolling restart, and return the last event."""

        async def check(node):
            # The clock would jump while a thread runs.
            return verify(node)

        run_options = replace(RunOptions(state_file=self.state_file, wait_s=5, stable_for_s=WATCH_S), **options)
        return await apply_plan_async(
            goal or Goal(restart_all=True),
            self.restart,
            run_options,
            on_event=self._record,
            verify=verify and check,
            **self.connection,
        )

    def _record(self, event):
        self.events.append(event)
        self.on_event(event)

    async def restart(self, request):
        node_id = request.node_id
        if node_id in self.simulated.processes:
            await self.simulated.stop(node_id)
        self.restarted_ids.append(node_id)
        self.simulated.install(node_id, request.planned.release, drop_voters=(), properties={})
        self.on_start(node_id)
        await self.start(node_id)

    async def start(self, node_id):
        await self.simulated.start(node_id)
        await self.simulated.settle()
        await reconcile(self.simulated.raft)

    async def _handle(self, controller, context):
        self.requests.append((controller.node_id, context.request.body))
        reply = self._respond(controller, context)
        if inspect.isawaitable(reply):
            reply = await reply
        if function := self._edits.get(context.request.header.request_api_key):
            function(controller.node_id, reply.body)
        return reply


@asynccontextmanager
async def serve(directory, *topics, properties=SHORT_LAG_TIME, **fields):
    """Yield a `ServingCluster` with these topics, or with `ORDERS`. ``fields`` are those of `ClusterSpec`."""
    nodes = tuple(NodeSpec(node_id, "4.2", "broker,controller", voter_list=(1, 2, 3)) for node_id in (1, 2, 3))
    fields = {"metadata_version": "4.2", **fields}
    spec = ClusterSpec(nodes=nodes, voters=(1, 2, 3), is_dynamic=False, topics=topics or (ORDERS,), **fields)
    with mock.patch.object(static_configs, "list_controller_settings", return_value=properties):
        async with simulate(spec) as simulated:
            yield ServingCluster(simulated, directory / "state.json")


def block_listener(cluster, is_blocked):
    """Reject each probe of the broker listener of a node while ``is_blocked(node_id)``."""
    connect = cluster.connection["connect"]

    async def connect_unless_blocked(address):
        is_probe = "probe_listeners" in trio.lowlevel.current_task().name
        if is_probe and address.port == BROKER_PORT and is_blocked(int(address.host[len("node-")])):
            raise ConnectionRefusedError(111, "")
        return await connect(address)

    cluster.connection["connect"] = connect_unless_blocked


def list_own_gaps(ending):
    """Return what an ending lists as not verified, but for the limit that each has."""
    *gaps, limit = ending.fields["notVerified"]
    assert limit.endswith(NO_RECORDS)
    return gaps


def list_items(ending, title):
    """Return the texts that an ending prints under this heading."""
    return [item.text for section in ending.sections if section.title == title for item in section.items]


def check_stopped_at_first(cluster, ending, *accept):
    assert (ending.kind, ending.node_id, ending.fields["accept"]) == ("failed", FIRST, list(accept)), ending
    assert cluster.restarted_ids == [FIRST]


def virtually(test):
    """Run an async test on a clock that jumps whenever all tasks wait."""

    @wraps(test)
    def run(**arguments):
        run_virtually(lambda: test(**arguments))

    return run
