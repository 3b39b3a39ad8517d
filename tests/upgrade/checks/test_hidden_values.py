"""Tests which of the static configs that a running node hides make a report incomplete."""

from dataclasses import replace

import pytest

from kafkaproto.config.providers import PROVIDERS
from kafkaupgrade import Unknown
from kafkaupgrade.checks.findings import Severity
from tests.support.upgrade.clusters import build_cluster, configure, edit_file, list_failed_rules, plan

HIDDEN = Unknown("the node hides it", inherent=True)
CLUSTER = build_cluster("3.9")
WITH_PROVIDERS = configure(CLUSTER, node_id=2, values={PROVIDERS: HIDDEN, f"{PROVIDERS}.file.class": HIDDEN})


@pytest.mark.parametrize(("target", "assumed_ids"), [("4.1", []), ("4.2", [(2,)]), ("4.4", [(2,)])])
def test_hidden_providers_are_an_assumption_for_a_release_that_validates_them(target, assumed_ids):
    assessment = plan(WITH_PROVIDERS, target)
    assumptions = assessment.select(Severity.ASSUMPTION)
    assert assessment.is_complete
    assert all(step.is_safe for step in assessment.steps)
    assert [finding.node_ids for finding in assumptions if PROVIDERS in finding.text] == assumed_ids


def test_empty_provider_in_a_file_blocks():
    facts = edit_file(WITH_PROVIDERS, node_id=2, values={PROVIDERS: "file,"})
    assert "static_configs_are_accepted" in list_failed_rules(plan(facts, "4.4"))


def test_unknown_providers_that_only_a_file_has_are_not_checked():
    config = replace(WITH_PROVIDERS.static_configs[2], is_from_file=True)
    assert not plan(CLUSTER.with_static_configs({2: config}), "4.4").is_complete
    assert not plan(edit_file(CLUSTER, node_id=2, values={PROVIDERS: HIDDEN}), "4.4").is_complete


@pytest.mark.parametrize(
    ("name", "is_complete"),
    [
        pytest.param("listener.name.controller.oauthbearer.sasl.login.read.timeout.ms", True, id="same limits"),
        pytest.param("num.replica.fetchers", False, id="stricter limits"),
        pytest.param("share.coordinator.threads", False, id="never parsed"),
        pytest.param("replica.fetch.wait.max.ms", False, id="limited by another config"),
    ],
)
def test_hidden_value_passes_only_if_the_running_node_has_applied_the_same_limits(name, is_complete):
    assert plan(configure(CLUSTER, node_id=2, values={name: HIDDEN}), "4.4").is_complete is is_complete
