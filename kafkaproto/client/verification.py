"""Sends a change that is not idempotent, and verifies its outcome from the cluster's state if a retry is rejected."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection
from contextlib import suppress

import trio

from kafkaproto.client.cluster_description import BROKERS
from kafkaproto.client.errors import AdminError, ClientError, OutcomeUnknownError
from kafkaproto.client.observation import Observation
from kafkaproto.client.router import RequestRouter
from kafkaproto.client.write_journal import find_written_api
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode

_PUBLISH_DELAYS_S = (0, 0.1, 0.3, 0.6, 1, 2)
"""The delays between reads of the state, while waiting for a node to publish a committed change."""

Verifier = Callable[[], Awaitable[bool]]
"""A function that returns whether the cluster's current state shows a change."""


async def send_and_verify(
    router: RequestRouter,
    message: Message,
    response_class: type[Message],
    rejection: ErrorCode,
    observe: Callable[[float], Awaitable[Verifier | None]],
    *,
    final: Collection[int] = (),
    retried_once: Collection[int] = (),
    results_field: str = "",
) -> None:
    """Send a change that is not idempotent, and verify its outcome if a retry is rejected.

    The server returns the same ``rejection`` for an invalid target as for a repeat of a successful change, so only
    the cluster's state distinguishes the two. ``observe`` reads that state before the first attempt. It returns a
    `Verifier` for a valid target and ``None`` for an invalid target, and raises ``ClientError`` if the state is
    inconclusive.

    A broker repeats a forwarded request by itself if it loses the controller's response. So a broker's
    ``rejection`` is verified even if this client has not retried.

    Error codes in ``final`` are not retried. Codes in ``retried_once`` get one retry if there is a verifier.
    ``results_field`` may name a list in the response, whose entries are checked for errors too.
    """
    observation = Observation(observe, router.config)
    final_codes = {*final, *retried_once}

    async def attempt(deadline: float) -> None:
        connection = await router.connect_for_writing(deadline)
        # This raises if the server lacks the API, in which case there is no need to read the state.
        connection.version_of(type(message))

        # The retry loop reads ``final_codes`` after each failure. The codes in ``retried_once`` are final, except
        # for the first send of a change whose outcome can be verified.
        final_codes.update(retried_once)
        # ``read`` returns true only once, when it finishes reading the state.
        is_first_send = await observation.read(deadline)
        has_verifier = observation.state is not None and not isinstance(observation.state, ClientError)
        if is_first_send and has_verifier:
            final_codes.difference_update(retried_once)

        try:
            await router.send(message, response_class, deadline, results_field)
        except AdminError as error:
            if error.code == ErrorCode.NOT_LEADER_OR_FOLLOWER and router.endpoint_type == BROKERS:
                # A broker forwards voter changes to a former leader until DescribeQuorum shows it the new one.
                with suppress(ClientError):
                    await router.read_quorum(deadline)
            raise

    try:
        await router.call_with_retries(attempt, final=final_codes, writes=find_written_api(message))
    except AdminError as error:
        if error.code != rejection:
            raise
        if not error.outcome_unknown:
            if router.endpoint_type == BROKERS and await _verify_forwarded_change(observation.state, error):
                return
            raise
        # The verification settles the outcome, or raises an error of its own.
        error.outcome_unknown = False
        if not await _verify_earlier_attempt(observation.state, error):
            raise


async def wait_for_change(verify: Verifier, failure: str = "the target is still listed") -> bool:
    """Return true once ``verify`` finds the change, which a node may publish some time after it is committed.

    Raises ``ClientError`` with the message ``failure`` after a few seconds.
    """
    for delay in _PUBLISH_DELAYS_S:
        await trio.sleep(delay)
        if await verify():
            return True
    raise ClientError(failure)


async def _verify_forwarded_change(observed: Verifier | ClientError | None, rejection: AdminError) -> bool:
    """Return whether the change was made although a broker has rejected the client's only attempt.

    ``observed`` is as for `_verify_earlier_attempt`. If the state cannot show the outcome, the rejection stands, since
    it is usually genuine, and gets a note.
    """
    try:
        return await _verify_earlier_attempt(observed, rejection)
    except OutcomeUnknownError:
        rejection.note = "a broker also returns this error if it has made the change, and then repeated the request"
        return False


async def _verify_earlier_attempt(observed: Verifier | ClientError | None, rejection: AdminError) -> bool:
    """Return whether an attempt before the rejected retry made the change.

    ``observed`` is the result of reading the state before the first attempt. Raises ``OutcomeUnknownError`` if the
    state could not be read then, or can't be read now.
    """
    if observed is None:
        return False
    if isinstance(observed, ClientError):
        raise build_unknown_outcome(rejection, observed)

    try:
        return await observed()
    except ClientError as error:
        read_error = error
    raise build_unknown_outcome(rejection, read_error)


def build_unknown_outcome(rejection: AdminError, reason: ClientError) -> OutcomeUnknownError:
    """Build the error for a rejected retry. ``reason`` is why the state does not show what the earlier attempt did."""
    error = OutcomeUnknownError(
        f"a retry of {rejection.api} got {rejection.name} ({rejection.code}), so either an earlier attempt succeeded "
        f"or it would have got the same error, and the state does not show which ({reason})"
    )
    error.__cause__ = rejection
    return error
