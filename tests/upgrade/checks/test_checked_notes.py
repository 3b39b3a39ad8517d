"""Each upgrade note that names a rule or a patch defect is really covered by it."""

from dataclasses import replace

import pytest

from kafkaproto.kraft.metadata.features import MIGRATION
from kafkaupgrade.checks.patches import PATCH_DEFECTS
from scripts.notes_page import read_notes
from tests.support.upgrade.clusters import build_cluster, build_controller, configure, plan, stop, with_topic_configs

NOTES = read_notes()
PLAIN = build_cluster("3.9", brokers=(4,))
OLD_HANDLER = "org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerLoginCallbackHandler"


def set_config(name, value):
    return configure(PLAIN, 4, {name: value})


AFFECTED_CLUSTERS = {
    "restart one node": PLAIN,
    "cannot be lowered": PLAIN,
    "ZooKeeper": replace(PLAIN, log=replace(PLAIN.log, migration_state=MIGRATION)),
    "3.3 or later": replace(PLAIN, log=replace(PLAIN.log, has_legacy_level=True)),
    "metrics.jmx": set_config("metrics.jmx.blacklist", "a"),
    "`secured`": set_config("sasl.login.callback.handler.class", OLD_HANDLER),
    "message.format.version": with_topic_configs(PLAIN, orders={"message.format.version": "2.8"}),
    "master.key": set_config("delegation.token.master.key", "secret"),
    "required.acks": set_config("offsets.commit.required.acks", "1"),
    "difference.max.ms": set_config("log.message.timestamp.difference.max.ms", "1"),
    "copier": set_config("remote.log.manager.copier.thread.pool.size", "-1"),
    "`log.segment.bytes`": set_config("log.segment.bytes", "1000"),
    "`segment.bytes`": with_topic_configs(PLAIN, orders={"segment.bytes": "1000"}),
    "eligible leader": set_config("min.insync.replicas", "2"),
    "num.replica.fetchers": set_config("num.replica.fetchers", "0"),
    "KIP-1161": set_config("metric.reporters", "a,"),
    "JWKS": set_config("sasl.oauthbearer.jwks.endpoint.url", "https://idp.test"),
    "KIP-1312": stop(PLAIN.with_controllers(build_controller(9, "4.4")), 9),
}
"""A cluster that the note affects, by a phrase of the note."""


@pytest.mark.extended
@pytest.mark.parametrize("note", [note for note in NOTES if note.rule], ids=lambda note: note.change[:30])
def test_rule_of_a_note_finds_an_affected_cluster(note):
    [facts] = [facts for phrase, facts in AFFECTED_CLUSTERS.items() if phrase in note.change]
    target = "3.5" if "lowered" in note.change else "4.4"
    assert note.rule in {finding.rule for finding in plan(facts, target).findings if finding.unknown is None}


@pytest.mark.parametrize("note", [note for note in NOTES if note.patch], ids=lambda note: note.patch)
def test_defect_of_a_note_is_fixed_in_its_patch_release(note):
    [defect] = [defect for defect in PATCH_DEFECTS if note.patch in defect.effect]
    assert note.version in defect.fixed_in
