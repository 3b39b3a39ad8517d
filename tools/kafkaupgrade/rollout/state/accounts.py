"""Accounts for each node that a rollout may have changed.

Such a node is verified, pending, declared gone, or not verified for a stated reason. The journal passes each change of
the state through `keep_accounts`, so no trigger can drop a node. Each ending reports `list_doubts`.
"""

from __future__ import annotations

from dataclasses import replace

from kafkaupgrade.rollout.state.records import NodeAccount, State

UNVERIFIED = NodeAccount(gaps=("its restart: no run has verified it",))
UNGATED = NodeAccount(gaps=("its restart: it had no gate, and no run has verified it",))
ROLLED_BACK = NodeAccount(gaps=("its rollback: no run has verified it",))
GONE = NodeAccount(gaps=("its restart: the node was declared gone",))

UNCHECKED_PROCESS = "its process: the verified one was not seen to run, and no other has been checked"
UNSEEN_PROCESS = "whether it has restarted since: that needs the metadata log, and for a controller 3.7-IV0"
_OTHER_GOAL = "its restart: it was checked only for another goal"


def keep_accounts(before: State, after: State) -> State:
    """Return ``after`` with an account for each changed node of ``before`` that is no longer pending.

    A restart that leaves the pending ones is not verified, until a further change says otherwise.
    """
    ended_ids = [node_id for node_id in before.begun_ids if node_id not in after.pending]
    accounts = {**before.accounts, **after.accounts, **dict.fromkeys(ended_ids, UNVERIFIED)}
    for node_id, earlier in before.accounts.items():
        if earlier.lasting_gaps:
            accounts[node_id] = accounts[node_id].add_lasting_gaps(*earlier.lasting_gaps)
    return replace(after, accounts=accounts)


def list_doubts(state: State) -> dict[int, list[str]]:
    """Return what is not verified on each changed node that is not pending. Only a done node may have no entry."""
    done_ids = state.restarted_ids
    changed_ids = {*state.accounts, *(node.node_id for node in state.changes)}
    doubts = {}
    for node_id in sorted(changed_ids.difference(state.begun_ids)):
        account = state.accounts.get(node_id, UNVERIFIED)
        gaps = [*account.lasting_gaps, *account.gaps]
        if account.incident is not None:
            gaps = [f"its process: it {account.incident}", *(gap for gap in gaps if gap != UNCHECKED_PROCESS)]
        if account.process is not None and not account.process.changes_at_each_start:
            gaps.append(UNSEEN_PROCESS)
        if account.process is not None and node_id not in done_ids:
            gaps.append(_OTHER_GOAL)
        doubts[node_id] = list(dict.fromkeys(gaps))
    return doubts
