"""Watches a node during the steps, since some responses occur only between two settled states."""

from __future__ import annotations

import threading
from contextlib import closing, suppress

from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from tests.interop.differential.quorum_histories.connection import Connection
from tests.interop.differential.quorum_histories.requests import DESCRIBE_BROKERS, DESCRIBE_CONTROLLERS, DESCRIBE_QUORUM
from tests.interop.differential.quorum_histories.steps import BROKER_IDS
from tests.support.differential.responses import is_closed

_STOP_CHECK_S = 0.01


def name_error(api: str, code: int) -> str:
    """Return the kind of a response that has this error."""
    return f"{api} with {ErrorCode(code).name}"


NO_CONTROLLER_ID = "DescribeCluster with the controller id -1"
NO_HIGH_WATERMARK = "DescribeQuorum without a high watermark"
NOT_LEADER = name_error("DescribeQuorum", ErrorCode.NOT_LEADER_OR_FOLLOWER)


def classify(response: dict) -> str | None:
    """Return the kind of a response to DescribeCluster or DescribeQuorum, or ``None`` for an ordinary success.

    A kind has no node ids, because any voter may win an election.
    """
    if "controllerId" in response:
        if response["errorCode"]:
            return name_error("DescribeCluster", response["errorCode"])
        return NO_CONTROLLER_ID if response["controllerId"] < 0 else None
    if error_code := response["errorCode"] or response["topics"][0]["partitions"][0]["errorCode"]:
        return name_error("DescribeQuorum", error_code)
    return NO_HIGH_WATERMARK if response["topics"][0]["partitions"][0]["highWatermark"] < 0 else None


class Watcher:
    """Polls one node in a thread, and collects the kinds of its responses."""

    def __init__(self, node_id: int, port: int, interval_s: float) -> None:
        # A broker would forward DescribeQuorum, and so learn of a new leader earlier than its history lets it.
        self._requests = [DESCRIBE_BROKERS] if node_id in BROKER_IDS else [DESCRIBE_CONTROLLERS, DESCRIBE_QUORUM]
        self._port = port
        self._interval_s = interval_s
        self._kinds: set[str | None] = set()
        self._latest_kinds: list[str | None] = [None] * len(self._requests)
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._watch, daemon=True)
        self._thread.start()

    def list_kinds(self) -> list[str]:
        return sorted(self._kinds - {None})

    def forget_earlier_kinds(self) -> None:
        """Keep only the kinds of the latest responses, which a step may end before the next poll."""
        self._kinds = set(self._latest_kinds)

    def stop(self) -> None:
        self._stopping.set()
        self._thread.join()

    def _watch(self) -> None:
        while not self._stopping.wait(self._interval_s):
            # A node that starts or ends refuses and closes connections.
            with suppress(ConnectionError), closing(Connection(self._port)) as connection:
                self._poll(connection)

    def _poll(self, connection: Connection) -> None:
        while True:
            for index, request in enumerate(self._requests):
                response = self._ask(connection, *request)
                if response is None:
                    return
                self._latest_kinds[index] = classify(response)
                self._kinds.add(self._latest_kinds[index])
            self._stopping.wait(self._interval_s)

    def _ask(self, connection: Connection, request: Message, version: int) -> dict | None:
        """Wait for the response as long as a pause lasts. Return ``None`` if the connection or the watcher ends."""
        connection.send(request, version)
        while not self._stopping.is_set():
            response = connection.receive(_STOP_CHECK_S)
            if response is not None:
                return None if is_closed(response) else response
        return None
