"""Runs ``kafka-metadata-quorum`` against a mock in this process, and inspects the result."""

from __future__ import annotations

from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.messages import VotersRecord
from kafkaproto.tools.kafka.kafka_metadata_quorum import main
from mockcontroller import MockCluster, MockController
from tests.support.commands import in_process


def run_at(mock: MockController | MockCluster, *arguments: str) -> in_process.RunResult:
    return in_process.run(main, "--bootstrap-controller", mock.bootstrap, *arguments)


def find_directory_id(mock: MockController | MockCluster, voter_id: int) -> str:
    voters = [voter for record in mock.records if isinstance(record, VotersRecord) for voter in record.voters]
    return uuid_to_text(next(voter.voter_directory_id for voter in voters if voter.voter_id == voter_id))


def list_received_keys(cluster: MockCluster, *, node_id: int) -> list[int]:
    return [request.api_key for request in cluster.nodes[node_id].received]


def expect_error_line(result: in_process.RunResult) -> str:
    """Check that the command failed with one error line, and return that line."""
    code, _, stderr = result
    assert code == 1
    assert stderr.startswith("kafka-metadata-quorum: ")
    assert stderr.count("\n") == 1
    return stderr


def find_last_voters(mock: MockCluster) -> VotersRecord:
    return next(record for record in reversed(mock.records) if isinstance(record, VotersRecord))
