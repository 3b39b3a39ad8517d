"""every-fault checks that a client has added its voter."""

import contextlib

from everyfault.cases.outcomes import Outcome
from kafkaproto.client import ClientConfig, ClientError, RaftEndpoint
from kafkaproto.client.blocking import AdminClient
from mockcontroller import every_fault


def add_observer_and_ignore_errors(mock):
    with AdminClient(bootstrap_controllers=mock.bootstrap, config=ClientConfig(retries=0)) as admin:
        (observer,) = admin.describe_metadata_quorum().observers
        node = mock.nodes[observer.replica_id]
        with contextlib.suppress(ClientError):
            admin.add_raft_voter(
                node.node_id, observer.directory_id, [RaftEndpoint("CONTROLLER", node.host, node.port)]
            )


def test_voter_that_was_not_added_is_a_false_success():
    faults = "drop=before@AddRaftVoter,drop=after@AddRaftVoter"
    report = every_fault(add_observer_and_ignore_errors, faults=faults, nodes="1=4.4,2=4.4,3=4.4", voters="1,2")

    assert [result.outcome for result in report.results] == [Outcome.FALSE_SUCCESS, Outcome.SAME]
    assert "VotersRecord" in report.results[0].difference[0]
