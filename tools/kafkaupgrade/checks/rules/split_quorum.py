"""The rule that all sources describe one quorum. If they do not, no other rule can be trusted.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.common.constants import STATIC_VOTERS
from kafkaproto.common.wording import format_names
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaupgrade.checks.findings import Finding, Severity, rule
from kafkaupgrade.facts.cluster import BootstrapGroup
from kafkaupgrade.facts.node_settings import read_voter_list
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

_CAUTION = (
    "leave every node as it is until you know which quorum has the cluster's metadata, since a node that changes "
    "sides can lose its log"
)


@rule(source="KIP-595, KIP-853; measured on 4.4.0")
def sources_show_one_quorum(situation: Situation) -> Iterator[Finding]:
    """Two quorums can each look healthy, even with one cluster id, while they write different metadata logs."""
    groups = situation.facts.bootstrap_groups
    if groups:
        has_one_id = len({group.cluster_id for group in groups} - {None}) <= 1
        subject = "quorums, each with a leader" if has_one_id else "clusters"
        text = " ".join([f"The bootstrap addresses lead to {len(groups)} {subject}.", *map(_describe_group, groups)])
        advice = f"correct the list if an address is not meant to be in it. Otherwise {_CAUTION}"
        yield Finding(Severity.BLOCKER, text, Advice.of(advice), needs_operator=True, is_lasting=True)
        return

    # Both files of a node usually have the same voters, so one finding is enough.
    for node_id, text in dict(_list_other_voter_sets(situation)).items():
        advice = f"omit that file if the node has left for good. Otherwise {_CAUTION}"
        yield Finding(Severity.BLOCKER, text, Advice.of(advice), (node_id,), needs_operator=True, is_lasting=True)


def _describe_group(group: BootstrapGroup) -> str:
    details = [] if group.cluster_id is None else [f"cluster {group.cluster_id}"]
    if group.leader_id is not None:
        details += [f"leader {group.leader_id}", format_names("voter", group.voter_ids)]
    return f"At {','.join(map(str, group.addresses))}: {', '.join(details)}."


def _list_other_voter_sets(situation: Situation) -> Iterator[tuple[int, str]]:
    """Yield each node whose files make it a voter of a static quorum that shares no voter with the leader's.

    The voters of a dynamic quorum may all have been replaced since such a file was written.
    """
    facts = situation.facts
    quorum = facts.quorum
    if quorum.is_dynamic is not False or quorum.has_leader is not True or isinstance(quorum.voters, Unknown):
        return
    sources: list[tuple[int, str, frozenset[int]]] = []
    for node_id, config in facts.static_configs.items():
        voter_list = read_voter_list(config.next)
        if not isinstance(voter_list, Unknown):
            sources.append((node_id, STATIC_VOTERS, frozenset(voter_list)))
    for node_id, state in facts.stored_states.items():
        if state.voter_ids is not None and state.is_certain:
            sources.append((node_id, "quorum-state", state.voter_ids))

    leader_voters = format_names("voter", sorted(situation.voters))
    for node_id, source, voter_ids in sources:
        # The list of a node that does not vote by it, such as a broker, is no quorum.
        if node_id in voter_ids and node_id not in situation.goal.gone and voter_ids.isdisjoint(situation.voters):
            text = (
                f"The {source} of node {node_id} has {format_names('voter', sorted(voter_ids))}, but the leader has "
                f"{leader_voters}. With no voter in common, these are two quorums, and the running one may have "
                "begun with an empty log."
            )
            yield node_id, text
