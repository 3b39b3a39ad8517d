"""Warns a reader who is about to grant a permission that a report names as missing."""

from __future__ import annotations

import re
from collections.abc import Sequence

from kafkaproto.common.constants import AclOperation
from kafkaupgrade.text.document import Item

ACL_CAUTION = (
    "Under allow.everyone.if.no.acl.found=true, a new ACL can lock out clients and brokers. "
    "If a node's file has that setting, connect as a super user instead of granting a permission."
)
"""It is conditional, since running nodes hide the setting."""

_OPERATIONS = "|".join(operation.name for operation in AclOperation)
# Other operations, such as ALL, may also be the name of a listener or a topic.
_PERMISSION = re.compile(rf"\b(?:CLUSTER_ACTION|CLUSTER_AUTHORIZATION_FAILED|(?:{_OPERATIONS}) permission)\b")


def add_acl_caution(gaps: Sequence[Item]) -> list[Item]:
    """Return the gaps, followed by the caution if one names a permission. A state file keeps gaps only as text."""
    if any(_PERMISSION.search(gap.text) for gap in gaps):
        return [*gaps, Item(ACL_CAUTION)]
    return list(gaps)
