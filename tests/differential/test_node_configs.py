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

CONFIGS = 250 * ROUNDS


def test_our_rules_reject_what_a_release_newly_rejects_and_nothing_that_it_accepts(kafka_tools, seed):
    source = random.Random(seed)
    configs = [mutate(source, draw_config(source)) for _ in range(CONFIGS)]
    accepted_earlier = set()
    failures = []
    for release in REGISTERING_RELEASES:
        with InputValidator(kafka_tools(get_measured_version(release)).distribution.jars) as kafka:
            rejections = dict(enumerate(map(kafka.validate_node, configs)))
        accepted = {index for index, found in rejections.items() if not found}
        # Only the node knows whether it has a plugin.
        reasons = {
            index: each.reason for index, found in rejections.items() for each in found if not each.missing_plugin
        }
        ours = {index for index, config in enumerate(configs) if validate_node(config, release).violations}
        newly_rejected = reasons.keys() & accepted_earlier
        missed = newly_rejected - ours
        print(
            f"\n{release}: {len(accepted):,} accepted, of which we reject {len(accepted & ours)}; "
            f"{len(newly_rejected):,} newly rejected, of which we miss {len(missed)}; "
            f"{len(reasons):,} rejected, of which we miss {len(reasons.keys() - ours)}; "
            f"{CONFIGS - len(accepted) - len(reasons)} lack only a plugin"
        )
        for kind, count in Counter(_name_kind(reasons[index]) for index in reasons.keys() - ours).most_common():
            print(f"{count:>6}  {kind}")
        failures += [f"{release} accepts {configs[index]}" for index in accepted & ours]
        if release in RELEASES and len(missed) > len(newly_rejected) // 100:
            failures += [f"{release} rejects {configs[index]}: {reasons[index]}" for index in missed]
        accepted_earlier |= accepted
    assert failures == []
    assert min(len(accepted), len(newly_rejected)) > CONFIGS // 20, "the edits are too harmless or too harmful"


def _name_kind(reason):
    return re.sub(r"Invalid value .* for configuration (\S+):.*", r"invalid \1", reason)[:120]
