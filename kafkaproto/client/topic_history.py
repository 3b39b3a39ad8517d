"""Reads the states of topics before and after a change, to settle the errors of retries.

A broker describes the topics. At controllers only the log's end is noted, and the log is read if a result is in doubt.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from functools import partial

from kafkaproto.client.cluster import build_unknown_outcome
from kafkaproto.client.cluster_description import CONTROLLERS
from kafkaproto.client.configs import ConfigsAdmin, Resource
from kafkaproto.client.connection import Connection, check
from kafkaproto.client.errors import AdminError, ClientError
from kafkaproto.client.item_calls import ItemAdmin, ItemResults, find_rejected_repeats
from kafkaproto.client.observation import Observation
from kafkaproto.client.topic_states import TopicState
from kafkaproto.client.topic_views import TopicDescription, convert_topic
from kafkaproto.constants import ConfigResourceType, ConfigSource
from kafkaproto.messages import MetadataRequest, MetadataResponse
from kafkaproto.messages.metadata_request import MetadataRequestTopic
from kafkaproto.protocol.error_codes import ErrorCode

States = Mapping[str, TopicState | ClientError | None]
"""By topic name: its state, why that can't be read, or ``None`` if the topic does not exist."""

History = Callable[[Sequence[str]], Awaitable[tuple[States, States]]]
"""Returns the states of these topics before the change, and now."""

Judge = Callable[[str, TopicState | None, TopicState | None], bool | None]
"""Gets a topic's name and both states. `kafkaproto.client.topic_states` explains the result."""


async def read_topics(
    connection: Connection, names: Sequence[str], deadline: float
) -> dict[str, TopicDescription | AdminError]:
    """Send Metadata once. It never creates a topic."""
    topics = [MetadataRequestTopic(name=name) for name in names]
    request = MetadataRequest(topics=topics, allow_auto_topic_creation=False)
    response = await connection.request(request, MetadataResponse, deadline)
    check("Metadata", response.error_code, None, connection)
    results: dict[str, TopicDescription | AdminError] = {}
    for topic in response.topics:
        name = topic.name or ""
        if topic.error_code:
            results[name] = AdminError("Metadata", topic.error_code, None, connection.address)
        else:
            results[name] = convert_topic(name, topic)
    return results


class TopicHistoryAdmin(ItemAdmin, ConfigsAdmin):
    """The part of `TopicsAdmin` that verifies changes."""

    def _observe_topics(self, names: Sequence[str], with_configs: Collection[str] = ()) -> Observation[History]:
        """``with_configs`` names the topics whose configs the judge needs."""

        async def observe(deadline: float) -> History:
            if self._endpoint_type == CONTROLLERS:
                quorum = await self._read_log_end(deadline)
                return partial(self._read_log_history, quorum.high_watermark)
            before = await self._read_states(names, deadline)
            return partial(self._read_broker_history, before, with_configs)

        return Observation(observe, self._config)

    async def _read_log_history(self, offset: int, names: Sequence[str]) -> tuple[States, States]:
        from kafkaproto.client.topic_log import TopicLogReader

        async with TopicLogReader(**self._arguments()) as reader:
            before, after = await reader.read_topics(names, offset)
        return {name: before.get(name) for name in names}, {name: after.get(name) for name in names}

    async def _read_broker_history(
        self, before: States, with_configs: Collection[str], names: Sequence[str]
    ) -> tuple[States, States]:
        after = await self._call(partial(self._read_states, names))
        for name, state in after.items():
            if name not in with_configs or not isinstance(state, TopicState):
                continue
            try:
                entries = await self.describe_configs(Resource(ConfigResourceType.TOPIC, name))
            except ClientError as error:
                after[name] = error
                continue
            own = (entry for entry in entries if entry.source is ConfigSource.DYNAMIC_TOPIC_CONFIG)
            state.configs = {entry.name: entry.value for entry in own}
        return before, after

    async def _read_states(self, names: Sequence[str], deadline: float) -> dict[str, TopicState | ClientError | None]:
        topics = await read_topics(await self._for_metadata(deadline), names, deadline)
        omitted = ClientError("Metadata has no result for the topic")
        return {name: _convert_to_state(topics.get(name, omitted)) for name in names}

    async def _settle(
        self, results: ItemResults[str, None], rejection: ErrorCode, before: Observation[History], judge: Judge
    ) -> Mapping[str, ClientError | None]:
        """The results, in which each ``rejection`` that an earlier attempt may have caused is replaced by a verdict."""
        unsettled = find_rejected_repeats(results, rejection)
        reasons: dict[str, object] = {}

        async def judge_unsettled(history: History) -> bool:
            earlier, now = await history(list(unsettled))
            for name in list(unsettled):
                verdict = _apply_judge(judge, name, earlier[name], now[name])
                if isinstance(verdict, ClientError):
                    reasons[name] = verdict
                    continue
                error = unsettled.pop(name)
                error.outcome_unknown = False
                results.by_item[name] = None if verdict else error
            return not unsettled

        failure: ClientError | None = None
        if isinstance(before.state, ClientError):
            failure = before.state
        elif unsettled:
            try:
                await self._eventually(partial(judge_unsettled, before.state))
            except ClientError as error:
                failure = error
        for name, rejected in unsettled.items():
            results.by_item[name] = build_unknown_outcome(rejected, reasons.get(name, failure))
        return results.by_item


def _convert_to_state(topic: TopicDescription | ClientError) -> TopicState | ClientError | None:
    if isinstance(topic, TopicDescription):
        return TopicState(topic.topic_id, {partition.index: partition.replicas for partition in topic.partitions})
    is_absent = isinstance(topic, AdminError) and topic.code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    return None if is_absent else topic


def _apply_judge(
    judge: Judge, name: str, before: TopicState | ClientError | None, after: TopicState | ClientError | None
) -> bool | ClientError:
    """Whether the change was made, or why that is not known."""
    if isinstance(before, ClientError):
        return before
    if isinstance(after, ClientError):
        return after
    verdict = judge(name, before, after)
    return ClientError("the topic is not as requested") if verdict is None else verdict
