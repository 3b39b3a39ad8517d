"""Creates fresh topics for each run, and deletes the topics and groups that a run leaves behind."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

import trio

from everyfault.application.kafka.coordinators import delete_groups
from everyfault.application.kafka.direct_client import POLL_S, DirectClient
from everyfault.application.kafka.group_offsets import commit_start_offsets
from everyfault.application.kafka.topic_reader import TopicReader
from everyfault.application.kafka.topics import TopicAccess
from everyfault.application.run.input_start import InputStart
from everyfault.process.placeholders import OUTPUT_TOPIC
from kafkaproto.common.command_options import OptionError

if TYPE_CHECKING:
    from collections.abc import Collection

    from everyfault.application.model.entries import Partition
    from everyfault.application.observe.positions import Positions
    from everyfault.application.subject.application import Application
    from everyfault.application.subject.workspace import Workspace

_ASSIGNMENT_WAIT_S = 5.0
"""How long after its first Fetch an application may take to fetch the other partitions."""
_POLLING_WAIT_S = 2.0
"""After a reader has polled the end offsets for this long, the runner assumes that it has chosen its start offsets."""


class RunTopics:
    """Creates and deletes the topics for all runs of one application.

    Topics that already exist when this object is created are kept between runs. The exception is an application with
    fixed topic names, for which those topics are deleted and created again after a run has written to them.
    """

    def __init__(self, client: DirectClient, application: Application) -> None:
        self._client = client
        self._application = application
        self._access = TopicAccess(client)
        self._initial_names = self._access.keep_definitions()
        self.lasting_names = set() if application.has_fixed_names else self._initial_names
        """The topics that may have records of earlier runs."""
        self.start = InputStart()

    async def create(self, workspace: Workspace) -> None:
        """Create the topics of a run."""
        self._client.check_brokers()
        await self._client.cluster.leadership.wait_until_in_sync()
        application = self._application
        names = {*map(workspace.expand, [*application.input_records, *application.outputs.topics])}
        if application.has_fixed_names:
            names |= self._initial_names - self._access.list_names()
        else:
            names.add(workspace.expand(OUTPUT_TOPIC))
        await self._access.create(names)

    async def commit_start_offsets(self, workspace: Workspace, subscriptions: Collection[tuple[str, str]]) -> None:
        """Commit offset 0 for each of these groups and topics, which have placeholders."""
        for group, topic in subscriptions:
            # A topic between two stages may exist only once the application has created it.
            if workspace.expand(topic) in self._access.list_names() - self.lasting_names:
                await commit_start_offsets(self._client, workspace.expand(group), workspace.expand(topic))

    async def wait_for_fetches(self, names: Collection[str], positions: Positions) -> None:
        """Wait until the application has begun to read these topics, so that it will see records written afterwards.

        The wait ends once the application has sent a Fetch for every partition, or a few seconds after its first Fetch,
        since it may not read all partitions. For a reader that only polls the end offsets, the polling is enough.
        """
        topics = map(self._client.get_topic, names)
        partitions = {(topic.name, index) for topic in topics for index in topic.partitions}
        deadline = math.inf
        while not partitions <= positions.fetch_offsets.keys() and trio.current_time() < deadline:
            if self.start.polls_ends and any(positions.waits_at_end(each, _POLLING_WAIT_S) for each in partitions):
                return
            if not partitions.isdisjoint(positions.fetch_offsets):
                deadline = min(deadline, trio.current_time() + _ASSIGNMENT_WAIT_S)
            await trio.sleep(POLL_S)

    async def list_end_offsets(self, names: Collection[str]) -> dict[Partition, int]:
        """Return the end offset of each partition of these topics."""
        offsets = await TopicReader(self._client).list_end_offsets([self._client.get_topic(name) for name in names])
        return {(self._client.image.topics[topic_id], index): offset for (topic_id, index), offset in offsets.items()}

    async def delete(self) -> None:
        """Delete the topics of the finished run, and all groups if the application has fixed names.

        Topics that the application has created are deleted too, since each topic slows down the cluster.
        """
        names = self._access.list_names() - self._initial_names
        if not self._application.has_fixed_names:
            await self._access.delete(names)
            return
        end_offsets = await self.list_end_offsets(self._access.list_names() & self._initial_names)
        names.update(name for (name, _), offset in end_offsets.items() if offset)
        topic_ids = [self._client.get_topic(name).topic_id for name in names]
        await delete_groups(self._client)
        await self._access.delete(names)
        if any(topic_id in self._client.image.topics for topic_id in topic_ids):
            raise OptionError("delete.topic.enable: must be true, since each run needs topics with fixed names anew")
        await self._client.wait_for_metadata()
