"""Tests the options that enable and configure the authorizer."""

from __future__ import annotations

import pytest

from kafkaproto.common.command_options import OptionError
from mockcontroller.options.node import NodeConfig
from mockcontroller.security import authorizer_of


@pytest.mark.parametrize(
    ("options", "principals"),
    [
        ({"super_users": " User:a ; User:b;;"}, {"User:a", "User:b"}),
        ({"super_users": "User:CN=a,O=b"}, {"User:CN=a,O=b"}),
        ({"super_users": ["User:a", "Group:b:c"]}, {"User:a", "Group:b:c"}),
        ({}, set()),
    ],
)
def test_super_users_are_parsed_like_kafkas_setting(options: dict[str, object], principals: set[str]) -> None:
    config = NodeConfig.of(authorizer="standard", **options)
    assert config.authorizer is not None
    assert config.authorizer.super_users == principals


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"authorizer": "opa"}, "--authorizer opa"),
        ({"authorizer": "standard", "super_users": "alice"}, "--super-users alice"),
        ({"super_users": "User:alice"}, "--authorizer standard"),
        ({"allow_everyone_if_no_acl_found": True}, "--authorizer standard"),
    ],
)
def test_invalid_authorizer_options_are_rejected(options: dict[str, object], message: str) -> None:
    with pytest.raises(OptionError, match=message) as raised:
        NodeConfig.of(**options)
    assert "\n" not in str(raised.value)


def test_no_authorizer_by_default() -> None:
    assert authorizer_of(NodeConfig.of()) is None
