"""Our rules for a node's configs against each release's own classes, on whole configs with random edits.

``make differential`` draws 5,000 configs, and prints what our rules miss.
"""

import random
import re
from collections import Counter

import pytest

from kafkaproto.config.node_rules import validate_node
from kafkaproto.protocol.releases import REGISTERING_RELEASES, RELEASES, get_measured_version
from mockcontroller.real_kafka.input_validator import InputValidator
from tests.differential.node_configs.mutations import mutate
from tests.differential.node_configs.shapes import draw_config
from tests.property.random_messages import ROUNDS

pytestmark = pytest.mark.interop

CONFIG_COUNT = 250 * ROUNDS


def test_our_rules_reject_what_a_release_newly_rejects_and_nothing_that_it_accepts(kafka_tools, seed):
    rng = random.Random(seed)
    configs = [mutate(rng, draw_config(rng)) for _ in range(CONFIG_COUNT)]
    accepted_earlier = set()
    failures = []
    for release in REGISTERING_RELEASES:
        accepted, reasons = _validate_with_kafka(kafka_tools(get_measured_version(release)), configs)
        rejected_by_us = {index for index, config in enumerate(configs) if validate_node(config, release).violations}
        newly_rejected = reasons.keys() & accepted_earlier
        missed = newly_rejected - rejected_by_us
        _print_statistics(
            release, reasons, accepted=accepted, newly_rejected=newly_rejected, rejected_by_us=rejected_by_us
        )

        # We may never reject a valid config, and may miss 1% of the newly rejected ones.
        failures += [f"{release} accepts {configs[index]}" for index in accepted & rejected_by_us]
        if release in RELEASES and len(missed) > len(newly_rejected) // 100:
            failures += [f"{release} rejects {configs[index]}: {reasons[index]}" for index in missed]
        accepted_earlier |= accepted
    assert failures == []
    # These are the results of the newest release.
    assert len(accepted) > CONFIG_COUNT // 20, "the edits are too harmful"
    assert len(newly_rejected) > CONFIG_COUNT // 20, "the edits are too harmless"


def _print_statistics(release, reasons, *, accepted, newly_rejected, rejected_by_us):
    """Print how our verdicts compare with Kafka's. The keyword arguments are sets of config indexes."""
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
                # Only the node knows whether it has a plugin.
                if not rejection.missing_plugin:
                    reasons[index] = rejection.reason
    return accepted, reasons


def _categorize(reason):
    return re.sub(r"Invalid value .* for configuration (\S+):.*", r"invalid \1", reason)[:120]
