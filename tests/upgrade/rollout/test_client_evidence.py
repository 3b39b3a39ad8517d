"""A run does not begin while the operator's evidence has a rejected client, unless that is accepted."""

from kafkaupgrade import Goal, read_client_evidence
from tests.support.upgrade.logs import RECORDED_LOG


def test_a_rejected_client_needs_an_acceptance_before_the_first_restart(cluster):
    goal = Goal(release_version="4.2", client_evidence=read_client_evidence(RECORDED_LOG, "4.2"))

    refusal = cluster.apply(goal)
    assert (refusal.kind, refusal.fields["accept"], cluster.restarted_ids) == (
        "refused",
        ["risk=clients_are_accepted"],
        [],
    )

    assert cluster.apply(goal, accept=refusal.fields["accept"]).kind == "held"
    assert cluster.apply(goal, finalize=True).kind == "completed"
