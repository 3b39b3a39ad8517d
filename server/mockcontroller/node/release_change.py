"""Installs another release on a node that is down."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from kafkaproto.common.command_options import OptionError
from kafkaproto.kraft.controller_rules.startup import describe_unsupported_feature
from kafkaupgrade.rollout.processes.command_template import KEEP
from mockcontroller.node.errors import ClusterStateError

if TYPE_CHECKING:
    from mockcontroller.options.node import NodeConfig


def parse_release(release: object) -> str | None:
    """Return the release to install, or ``None`` for the ``keep`` that ``apply`` passes. Raises ``OptionError``."""
    # As a number, 4.10 would be 4.1.
    if not isinstance(release, str):
        raise OptionError(f'release: expected a string such as "4.4", not {type(release).__name__}')
    return None if release == KEEP else release


def change_release(config: NodeConfig, release: str, finalized_levels: Mapping[str, int]) -> NodeConfig:
    """Return the node's config on that release. Raises ``OptionError``, or `ClusterStateError` if it cannot start."""
    changed = config.with_release(release)
    check_finalized_levels(config.node_id, changed.release, finalized_levels)
    return changed


def check_finalized_levels(node_id: int, release: str, finalized_levels: Mapping[str, int]) -> None:
    """Raise `ClusterStateError` if a node cannot start on the release, because that lacks a finalized level."""
    problem = describe_unsupported_feature(release, finalized_levels)
    if problem is not None:
        raise ClusterStateError(f"node {node_id} cannot start: {problem}, which is finalized")
