"""Restores the partitions that an incremental Fetch omits."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

from mockcontroller.exchange.fetch_sessions import is_incremental, opens_session

if TYPE_CHECKING:
    from everyfault.application.model.entries import Partition


class FetchSessions:
    """The offsets that the brokers remember for each fetch session of one run.

    ``find_name`` returns the name of a topic in a request. A broker chooses each session id at random, so the id alone
    identifies a session.
    """

    def __init__(self, find_name: Callable[[Any], str]) -> None:
        self._find_name = find_name
        self._offsets_by_id: dict[int, Mapping[Partition, int]] = {}

    def record_request(self, request: Any) -> Mapping[Partition, int]:
        """Return the offset of each partition that a Fetch asks for, whether it names the partition or not."""
        named_offsets = {
            (self._find_name(topic), partition.partition): partition.fetch_offset
            for topic in request.topics
            for partition in topic.partitions
        }
        if not is_incremental(request) or request.session_id not in self._offsets_by_id:
            return named_offsets
        offsets = {**self._offsets_by_id[request.session_id], **named_offsets}
        for topic in request.forgotten_topics_data:
            for index in topic.partitions:
                offsets.pop((self._find_name(topic), index), None)
        self._offsets_by_id[request.session_id] = offsets
        return offsets

    def record_response(self, request: Any, offsets: Mapping[Partition, int], response: Any) -> None:
        """Remember the ``offsets`` of a Fetch if its response has opened a session."""
        if opens_session(request) and response.session_id:
            self._offsets_by_id[response.session_id] = offsets
