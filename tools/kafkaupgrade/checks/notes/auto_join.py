"""Finds the controllers that add themselves to the voter set (KIP-853).

With auto-join, a controller does so whenever it observes a dynamic quorum. Earlier releases ignore the setting, and
hide its value in DescribeConfigs.
"""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.common.constants import AUTO_JOIN
from kafkaupgrade.checks.notes.conditions import NodeConfig, equals
from kafkaupgrade.checks.notes.notice import NODE, Evidence, Scope, Subject
from kafkaupgrade.facts.members import Member

_ENABLED = NodeConfig(AUTO_JOIN, equals("true"))


def may_join(member: Member) -> bool:
    """Return whether the node may have auto-join, as it runs or in its file."""
    return any(_ENABLED.examine_file(config) is not None for config in (member.config.current, member.config.next))


def may_end_dynamic(scope: Scope) -> bool:
    """Return whether the quorum may be dynamic, now or after the plan."""
    situation = scope.situation
    return situation.facts.quorum.is_dynamic is not False or situation.goal.dynamic_quorum


def find_joining_controllers(scope: Scope) -> Iterator[Subject]:
    """Yield the controllers with auto-join that stay in the cluster, and do not vote now."""
    for member in scope.members:
        has_new_directory = member.controller is not None and member.controller.new_directory_id is not None
        if member.is_voter and not has_new_directory:
            continue
        evidence = _ENABLED.examine_file(member.config.next)
        if evidence is not None:
            yield Subject(NODE, str(member.node_id), evidence)


def find_returning_voters(scope: Scope) -> Iterator[Subject]:
    """Yield the voters with auto-join that the plan removes."""
    situation = scope.situation
    peer_evidence = {_ENABLED.examine_file(member.config.next) for member in scope.members}
    peers_may_join = not peer_evidence.isdisjoint({Evidence.CERTAIN, Evidence.POSSIBLE})
    for node_id in sorted(situation.voter_ids & situation.goal.gone):
        evidence = _ENABLED.examine_file(situation.facts.get_static_config(node_id).next)
        if evidence is Evidence.UNREAD and peers_may_join:
            # A gone node describes nothing, but controllers usually share their configs.
            evidence = Evidence.POSSIBLE
        if evidence is not None:
            yield Subject(NODE, str(node_id), evidence)
