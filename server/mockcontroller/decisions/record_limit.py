"""The limit on the number of records that a real controller writes for one request.

Kafka enforces it in two ways. Most APIs reject the whole request with `TOO_MANY_RECORDS`, and write nothing. Others
write the records that fit, and fail each further item with `EXCESS_ITEM`.
"""

from __future__ import annotations

import logging
from collections.abc import Iterable
from itertools import accumulate

from kafkaproto.common.constants import RECORDS_MAX
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.exchange.pacing import collect_paced
from mockcontroller.exchange.requests import RequestContext

logger = logging.getLogger("mockcontroller.handlers")

TOO_MANY_RECORDS = (ErrorCode.POLICY_VIOLATION, f"one request may write at most {RECORDS_MAX} records")
"""The error code and message for a request that exceeds the limit."""
EXCESS_ITEM = (ErrorCode.UNKNOWN_SERVER_ERROR, None)
"""The error of an item whose records do not fit. Kafka sends no message with it, so `log_excess` names the cause."""


def log_excess(context: RequestContext) -> None:
    """Log why items of a request get `EXCESS_ITEM`."""
    logger.warning(
        "%s from %s needs more than %d records, so it gets UNKNOWN_SERVER_ERROR, as it does from Kafka",
        context.api_name,
        context.client.peer,
        RECORDS_MAX,
    )


async def exceeds_record_limit(record_counts: Iterable[int]) -> bool:
    """Return whether the sum of the counts exceeds the limit. Other requests are served while they are computed."""
    return any(await collect_paced(total > RECORDS_MAX for total in accumulate(record_counts)))
