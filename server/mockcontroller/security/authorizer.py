"""Creates a node's authorizer from its options."""

from __future__ import annotations

from kafkaproto.kraft.controller_rules.authorizer import FIRST_RELEASE_WITH_HOST_RANGES, Authorizer, StandardAuthorizer
from kafkaproto.protocol.releases import is_since
from mockcontroller.options.node import NodeConfig


def authorizer_of(config: NodeConfig) -> Authorizer | None:
    """Create the authorizer that a node's config specifies, or return ``None`` if it has none."""
    settings = config.authorizer
    if settings is None:
        return None
    return StandardAuthorizer(
        super_users=settings.super_users,
        allow_everyone_if_no_acl_found=settings.allow_everyone_if_no_acl_found,
        host_ranges=is_since(config.release, FIRST_RELEASE_WITH_HOST_RANGES),
    )
