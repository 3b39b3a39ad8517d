"""Compares our rules for a node's configs with each release's own classes, on whole configs with random edits.

A config is "newly rejected" if a release rejects it and an older release accepts it, so that it would break an upgrade.
``make soak AREA=interop`` draws 5,000 configs, and prints what our rules miss.
"""

import random
import re
from collections import Counter
from dataclasses import dataclass

import pytest

from kafkaproto.config.node_rules import validate_node
from kafkaproto.protocol.releases import REGISTERING_RELEASES, RELEASES, get_measured_version
from kafkaupgrade.inspection.input_validator import InputValidator
from tests.interop.differential.node_configs.mutations import mutate
from tests.interop.differential.node_configs.shapes import draw_config
from tests.support.seeding import ROUNDS, SEED

pytestmark = pytest.mark.usefixtures("seed")

CONFIG_COUNT = 250 * ROUNDS
MAX_MISSED_PERCENT = 1
MAX_CATEGORY_LENGTH = 120


@dataclass(frozen=True)
class Verdicts:
    """The verdicts for one release. Each config is identified by its index in the `configs` fixture."""

    accepted_by_kafka: set[int]
    kafka_reasons: dict[int, str]
    """The reason for each config that Kafka rejects."""
    newly_rejected: set[int]
    rejected_by_us: set[int]


@pytest.fixture(scope="module")
def configs():
    rng = random.Random(SEED)
    return [mutate(rng, draw_config(rng)) for _ in range(CONFIG_COUNT)]


@pytest.fixture(scope="module")
def verdicts_by_release(kafka_tools, configs):
    """The verdicts for each release from 3.7 on."""
    by_release = {}
    accepted_earlier = set()
    for release in REGISTERING_RELEASES:
        accepted, reasons = _validate_with_kafka(kafka_tools(get_measured_version(release)), configs)
        rejected_by_us = {index for index, config in enumerate(configs) if validate_node(config, release).violations}
        by_release[release] = Verdicts(
            accepted_by_kafka=accepted,
            kafka_reasons=reasons,
            newly_rejected=reasons.keys() & accepted_earlier,
            rejected_by_us=rejected_by_us,
        )
        _print_statistics(release, by_release[release])
        accepted_earlier |= accepted
    return by_release


@pytest.mark.parametrize("release", REGISTERING_RELEASES)
def test_our_rules_accept_every_config_that_kafka_accepts(configs, verdicts_by_release, release):
    verdicts = verdicts_by_release[release]
    falsely_rejected = verdicts.accepted_by_kafka & verdicts.rejected_by_us
    assert [configs[index] for index in falsely_rejected] == []


@pytest.mark.parametrize("release", RELEASES)
def test_our_rules_reject_nearly_every_newly_rejected_config(configs, verdicts_by_release, release):
    """docs/dev/upgrade-tests.md states this limit for the releases from 3.9 on."""
    verdicts = verdicts_by_release[release]
    missed = verdicts.newly_rejected - verdicts.rejected_by_us
    limit = len(verdicts.newly_rejected) * MAX_MISSED_PERCENT // 100
    assert len(missed) <= limit, "\n".join(f"{configs[index]}: {verdicts.kafka_reasons[index]}" for index in missed)


def test_edits_produce_both_accepted_and_newly_rejected_configs(verdicts_by_release):
    newest_release = RELEASES[-1]
    verdicts = verdicts_by_release[newest_release]
    five_percent = CONFIG_COUNT // 20
    assert len(verdicts.accepted_by_kafka) > five_percent, "the edits are too harmful"
    assert len(verdicts.newly_rejected) > five_percent, "the edits are too harmless"


def _print_statistics(release, verdicts):
    accepted = verdicts.accepted_by_kafka
    reasons = verdicts.kafka_reasons
    newly_rejected = verdicts.newly_rejected
    rejected_by_us = verdicts.rejected_by_us
    missed = reasons.keys() - rejected_by_us
    print(
        f"\n{release}: {len(accepted):,} accepted, of which we reject {len(accepted & rejected_by_us)}; "
        f"{len(newly_rejected):,} newly rejected, of which we miss {len(newly_rejected - rejected_by_us)}; "
        f"{len(reasons):,} rejected, of which we miss {len(missed)}; "
        f"{CONFIG_COUNT - len(accepted) - len(reasons)} lack only a plugin"
    )
    missed_categories = Counter(_categorize(reasons[index]) for index in missed)
    for category, count in missed_categories.most_common():
        print(f"{count:>6}  {category}")


def _validate_with_kafka(tools, configs):
    """Return the indexes of the accepted configs, and a reason for each rejected index."""
    accepted = set()
    reasons = {}
    with InputValidator(tools.distribution.jars) as kafka:
        for index, config in enumerate(configs):
            rejections = kafka.validate_node(config)
            if not rejections:
                accepted.add(index)
            for rejection in rejections:
                # A missing plugin class gives no verdict, since a deployed node may have that class.
                if not rejection.missing_plugin:
                    reasons[index] = rejection.reason
    return accepted, reasons


def _categorize(reason):
    """Drop the value from a reason, so that the rejections of one config name are counted together."""
    return re.sub(r"Invalid value .* for configuration (\S+):.*", r"invalid \1", reason)[:MAX_CATEGORY_LENGTH]
