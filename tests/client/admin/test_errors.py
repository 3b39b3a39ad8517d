"""Tests the attributes of the client's errors, and that they can cross a process boundary."""

import pickle

import pytest

from kafkaproto.client import (
    AdminError,
    AuthenticationError,
    ClientError,
    ClusterIdError,
    ConfigError,
    ConnectionClosedError,
    ConnectionLostError,
    DeadlineError,
    NodeUnreachableError,
    NotReadyError,
    ProtocolError,
    UnsupportedByServerError,
)
from kafkaproto.client.errors import WrongNodeError
from kafkaproto.client.observer import SnapshotGoneError
from kafkaproto.records.snapshot import SnapshotId
from tests.support.client.scripted_cluster import DENIED, LEADER


@pytest.mark.parametrize(
    ("error_class", "arguments"),
    [
        (ConfigError, {"option": "retries", "reason": "is negative", "file": "client.properties"}),
        (NodeUnreachableError, {"address": LEADER, "reason": "refused"}),
        (ConnectionClosedError, {"address": LEADER}),
        (ConnectionLostError, {"address": LEADER, "api": "Fetch", "reason": "timed out"}),
        (WrongNodeError, {"address": LEADER}),
        (ClusterIdError, {"address": LEADER, "reason": "belongs to another cluster"}),
        (AuthenticationError, {"address": LEADER, "reason": "speaks TLS"}),
        (NotReadyError, {"address": LEADER, "reason": "no node is listed"}),
        (ProtocolError, {"address": LEADER, "reason": "it speaks HTTP"}),
        (UnsupportedByServerError, {"address": LEADER, "api": "Fetch", "reason": "it is a broker"}),
        (AdminError, {"api": "Fetch", "code": DENIED, "server_message": "denied", "address": LEADER}),
        (DeadlineError, {"seconds": 60, "last": ClientError("no leader")}),
        (SnapshotGoneError, {"snapshot": SnapshotId(end_offset=7, epoch=1), "address": LEADER}),
    ],
)
def test_error_built_with_keywords_survives_pickling(error_class, arguments):
    error = error_class(**arguments)
    restored = pickle.loads(pickle.dumps(error))
    assert str(restored) == str(error)


def test_new_admin_error_does_not_claim_a_lost_connection():
    error = AdminError("Fetch", DENIED, server_message=None, address=LEADER)
    assert not error.after_lost_connection
