"""Decides from the metadata log whether a topic change was made, if its retry was rejected.

The end of the log is recorded before the change, and the log is read only if a result is in doubt. With bootstrap
servers the outcome stays unknown: a broker's metadata may lag by any amount, so it proves neither the earlier state nor
the current state.

A result is *in doubt* if an earlier attempt may have made the change. For example, a retry of CreateTopics after a lost
response gets TOPIC_ALREADY_EXISTS, whether the first attempt or another client created the topic.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping

from kafkaproto.client.cluster_description import BROKERS
from kafkaproto.client.errors import ClientError
from kafkaproto.client.item_calls import ItemResults, find_rejected_repeats
from kafkaproto.client.observation import Observation
from kafkaproto.client.router import RequestRouter
from kafkaproto.client.topic_states import TopicState
from kafkaproto.client.verification import build_unknown_outcome, wait_for_change
from kafkaproto.protocol.error_codes import ErrorCode

Judge = Callable[[str, TopicState | None, TopicState | None], bool | None]
"""A function that takes a topic's name and its states before and after a change, and returns whether it was made.

`kafkaproto.client.topic_states` explains the three possible results.
"""

_TopicStates = Mapping[str, TopicState]


def observe_log_end(router: RequestRouter) -> Observation[int]:
    """Return an observation of the high watermark, to be read before a change."""

    async def observe(deadline: float) -> int:
        if router.endpoint_type == BROKERS:
            raise ClientError("a broker's metadata may be stale")
        quorum = await router.read_log_end(deadline)
        return quorum.high_watermark

    return Observation(observe, router.config)


async def _read_history(
    router: RequestRouter, names: Collection[str], log_end: Observation[int]
) -> tuple[_TopicStates, _TopicStates]:
    """Return the states of the topics before and after the change, as `read_topic_states` does."""
    from kafkaproto.client.observer import MetadataObserver
    from kafkaproto.client.topic_log import read_topic_states

    if isinstance(log_end.state, ClientError):
        raise log_end.state
    async with MetadataObserver(**router.build_client_arguments()) as observer:
        return await read_topic_states(observer, names, log_end.state)


async def resolve_rejected_retries(
    router: RequestRouter,
    results: ItemResults[str, None],
    rejection: ErrorCode,
    log_end: Observation[int],
    judge: Judge,
) -> Mapping[str, ClientError | None]:
    """Return the results, after checking each ``rejection`` that an earlier attempt may have caused.

    The result becomes a success if the earlier attempt made the change, stays the rejection if it did not, and
    becomes an ``OutcomeUnknownError`` if the log does not show which.
    """
    unresolved = find_rejected_repeats(results, rejection)
    if not unresolved:
        return results.by_item

    async def resolve_from_log() -> bool:
        before, after = await _read_history(router, unresolved, log_end)
        for name in list(unresolved):
            was_made = judge(name, before.get(name), after.get(name))
            if was_made is None:
                continue
            error = unresolved.pop(name)
            error.outcome_unknown = False
            results.by_item[name] = None if was_made else error
        return not unresolved

    try:
        # The controller may reject a retry because of records that are not committed yet, so this has to wait.
        await wait_for_change(
            resolve_from_log, failure="the topic is not as requested, or another client has changed it"
        )
    except ClientError as reason:
        for name, rejected_retry in unresolved.items():
            results.by_item[name] = build_unknown_outcome(rejected_retry, reason)
    return results.by_item
