"""Adapts the remainder of a request, without the items that a fault failed, before it is handled."""

from __future__ import annotations

import copy
from dataclasses import replace
from typing import TYPE_CHECKING

from kafkaproto.messages import ShareFetchRequest
from kafkaproto.protocol.api_keys import ApiKey

if TYPE_CHECKING:
    from kafkaproto.protocol.frames import Request


def adapt_remainder(request: Request, remainder: Request) -> Request:
    """Return the request to send to the broker in place of ``remainder``."""
    if request.api_key != ApiKey.FETCH:
        return _preserve_share_session(request, remainder)
    # Kafka does not wait for records once a partition has an error.
    body = copy.copy(remainder.body)
    body.max_wait_ms = 0  # type: ignore[attr-defined]
    return replace(remainder, body=body)


def _preserve_share_session(request: Request, remainder: Request) -> Request:
    """Keep the broker's share session in step with its client.

    A client names a partition when it adds it to the session, and afterwards only to acknowledge records. If the broker
    never saw that request's partition, the client would wait for its records forever.

    The failed partitions stay in a ShareFetch, without their acknowledgements. It asks for no records, since the broker
    would lock those of the failed partitions too. The other partitions' records come with the next response.
    """
    if not isinstance(request.body, ShareFetchRequest) or not isinstance(remainder.body, ShareFetchRequest):
        return remainder
    handled = {
        (topic.topic_id, partition.partition_index) for topic in remainder.body.topics for partition in topic.partitions
    }
    body = copy.deepcopy(request.body)
    for topic in body.topics:
        for partition in topic.partitions:
            if (topic.topic_id, partition.partition_index) not in handled:
                partition.acknowledgement_batches = []
    body.max_records = 0
    body.max_wait_ms = 0
    return replace(request, body=body)
