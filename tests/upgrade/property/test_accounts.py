"""Judges the accounts and the gates of disturbed rollouts from outside."""

from functools import partial

import pytest

from tests.upgrade.property.account_property import Mishap, generate_small_cluster, verify_accounts
from tests.upgrade.property.runner import list_cluster_numbers, verify_clusters

pytestmark = [pytest.mark.extended, pytest.mark.core]


MISHAPS = list(Mishap)


@pytest.mark.parametrize("number", list_cluster_numbers(len(MISHAPS), soak_count=200))
def test_run_accounts_for_each_changed_node_and_stops_none_on_a_stale_gate(number, seed):
    verify = partial(verify_accounts, MISHAPS[number % len(MISHAPS)])
    verify_clusters(verify, seed, [number], generate=generate_small_cluster)
