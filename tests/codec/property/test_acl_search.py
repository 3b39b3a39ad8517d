"""Tests that random ACLs are found in the metadata image, directly and by filters (S4 in docs/dev/requirements.md)."""

from __future__ import annotations

import random

import pytest

from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.kraft.metadata.acl_search import AclFilter, find_acls
from kafkaproto.kraft.metadata.acls import Acl, AclPattern
from tests.support.codec.random_acls import random_acl, replay_acls


def draw_filter(rng: random.Random) -> AclFilter:
    """Draw a filter in which each field is a wildcard, or that of a random ACL."""
    template = random_acl(rng)
    return AclFilter(
        resource_type=rng.choice([AclResourceType.ANY, template.pattern.resource_type]),
        name=rng.choice([None, template.pattern.name]),
        pattern_type=rng.choice([PatternType.ANY, PatternType.MATCH, template.pattern.type]),
        principal=rng.choice([None, None, template.principal]),
        host=rng.choice([None, None, template.host]),
        operation=rng.choice([AclOperation.ANY, AclOperation.ANY, template.operation]),
        permission=rng.choice([AclPermission.ANY, template.permission]),
    )


def _matches_name(acl_filter: AclFilter, pattern: AclPattern) -> bool:
    if acl_filter.name in (None, pattern.name):
        return True
    if acl_filter.pattern_type != PatternType.MATCH:
        return False
    # MATCH also finds the prefixes and the wildcard that apply to the named resource.
    if pattern.type == PatternType.PREFIXED:
        return acl_filter.name.startswith(pattern.name)
    return pattern.name == "*"


def _matches_filter(acl_filter: AclFilter, acl: Acl) -> bool:
    pattern = acl.pattern
    return (
        _matches_name(acl_filter, pattern)
        and acl_filter.resource_type in (AclResourceType.ANY, pattern.resource_type)
        and acl_filter.pattern_type in (PatternType.ANY, PatternType.MATCH, pattern.type)
        and acl_filter.principal in (None, acl.principal)
        and acl_filter.host in (None, acl.host)
        and acl_filter.operation in (AclOperation.ANY, acl.operation)
        and acl_filter.permission in (AclPermission.ANY, acl.permission)
    )


@pytest.mark.parametrize("seed", range(10))
def test_image_and_its_clone_have_every_replayed_acl(seed: int) -> None:
    rng = random.Random(seed)
    acls = [random_acl(rng) for _ in range(80)]
    image = replay_acls(acls, rng)
    assert all(image.has(acl) for acl in acls)
    assert dict(image.clone()) == dict(image)


@pytest.mark.extended
@pytest.mark.parametrize("seed", range(10))
def test_filters_agree_with_the_naive_model(seed: int) -> None:
    """DescribeAcls and DeleteAcls use these filters."""
    print(f"seed {seed}")
    rng = random.Random(seed)
    acls = [random_acl(rng) for _ in range(80)]
    image = replay_acls(acls, rng)
    nonempty_results = 0
    for _ in range(300):
        acl_filter = draw_filter(rng)
        matching = sorted(find_acls(image, acl_filter))
        assert matching == [(acl_id, acl) for acl_id, acl in image.items() if _matches_filter(acl_filter, acl)]
        if matching:
            nonempty_results += 1
    assert nonempty_results
