"""Settles the errors of retried changes of topics, from the metadata log.

The log's end is noted before the change, and the log is read only if a result is in doubt. Through a broker the outcome
stays unknown: a broker's metadata may lag by any amount, so it proves neither the earlier state nor the current one.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping

from kafkaproto.client.cluster import build_unknown_outcome
from kafkaproto.client.cluster_description import BROKERS
from kafkaproto.client.errors import ClientError
from kafkaproto.client.item_calls import ItemAdmin, ItemResults, find_rejected_repeats
from kafkaproto.client.observation import Observation
from kafkaproto.client.topic_states import TopicState
from kafkaproto.protocol.error_codes import ErrorCode

Judge = Callable[[str, TopicState | None, TopicState | None], bool | None]
"""Gets a topic's name and both states. `kafkaproto.client.topic_states` explains the result."""

_States = Mapping[str, TopicState]


class TopicHistoryAdmin(ItemAdmin):
    """The part of `TopicsAdmin` that verifies changes."""

    def _observe_log_end(self) -> Observation[int]:
        async def observe(deadline: float) -> int:
            if self._endpoint_type == BROKERS:
                raise ClientError("a broker's metadata may be stale")
            quorum = await self._read_log_end(deadline)
            return quorum.high_watermark

        return Observation(observe, self._config)

    async def _read_history(self, names: Collection[str], log_end: Observation[int]) -> tuple[_States, _States]:
        from kafkaproto.client.topic_log import TopicLogReader

        if isinstance(log_end.state, ClientError):
            raise log_end.state
        async with TopicLogReader(**self._arguments()) as reader:
            return await reader.read_topics(names, log_end.state)

    async def _settle(
        self, results: ItemResults[str, None], rejection: ErrorCode, log_end: Observation[int], judge: Judge
    ) -> Mapping[str, ClientError | None]:
        """The results, in which each ``rejection`` that an earlier attempt may have caused is replaced by a verdict."""
        unsettled = find_rejected_repeats(results, rejection)

        async def judge_unsettled() -> bool:
            before, after = await self._read_history(unsettled, log_end)
            for name in list(unsettled):
                was_made = judge(name, before.get(name), after.get(name))
                if was_made is None:
                    continue
                error = unsettled.pop(name)
                error.outcome_unknown = False
                results.by_item[name] = None if was_made else error
            return not unsettled

        if not unsettled:
            return results.by_item
        try:
            # The controller may reject a retry because of records that are not committed yet.
            await self._eventually(judge_unsettled, "the topic is not as requested, or another client has changed it")
        except ClientError as reason:
            for name, rejected in unsettled.items():
                results.by_item[name] = build_unknown_outcome(rejected, reason)
        return results.by_item
