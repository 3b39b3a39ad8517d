"""``explain-upgrade --plan``: each command, what blocks it, how it went on a copy, and where there is no way back."""

from __future__ import annotations

import pytest

from kafkaproto.messages import KRaftVersionRecord, VotersRecord
from mockcontroller.decisions.features.validation import Update
from mockcontroller.metadata.image import Image
from mockcontroller.metadata.quorum import Voter
from mockcontroller.options.behaviour import VANILLA, Behaviour
from mockcontroller.upgrade.blockers import UpgradeContext
from mockcontroller.upgrade.plan import UpgradePlan, plan_upgrade
from tests.unit.decisions.features.test_validation import ELR, OF_4_0, OF_4_4, controller, image_of, situation

AROUND = UpgradeContext(frozenset({3000, 3001}))


def planned(image: Image, around: UpgradeContext = AROUND, **levels: int) -> UpgradePlan:
    updates = [Update(f"{name.replace('_', '.')}.version", level) for name, level in levels.items()]
    before = image.clone()
    found = plan_upgrade(situation(image), updates, around)
    assert image == before
    return found


def test_every_level_is_a_step() -> None:
    found = planned(image_of(controller(3001, OF_4_4)), transaction=2, kraft=1, metadata=25)
    assert not found.blocked
    steps = found.as_json()["steps"]
    assert [(step["feature"], step["from"], step["to"], step["wayBack"]) for step in steps] == [
        ("metadata.version", 21, 22, True),
        ("metadata.version", 22, 23, False),
        ("metadata.version", 23, 24, True),
        ("metadata.version", 24, 25, True),
        ("transaction.version", 0, 1, True),
        ("transaction.version", 1, 2, True),
        ("kraft.version", 0, 1, False),
    ]
    assert found.loses_metadata is found.steps[1]
    *_, last = found.lines()
    assert last == "from step 2 on metadata.version can't go back to level 21: metadata would get lost"


def test_a_step_that_is_blocked_holds_back_what_needs_it() -> None:
    """9990 can't go beyond 22, and eligible leader replicas need 23."""
    old = controller(9990, {**OF_4_4, "metadata.version": (7, 22)})
    found = planned(image_of(old), metadata=24, eligible_leader_replicas=1)
    lines = list(found.lines())
    assert lines[0].endswith("blocked by 1 obstacle")
    assert lines[2].endswith("1 of 4 steps can be taken")
    assert lines[3].endswith("metadata.version=22 (4.0-IV0): done")
    assert lines[4].endswith("metadata.version=23 (4.0-IV1): blocked by obstacle 1; there is no way back")
    assert lines[5].endswith("metadata.version=24 (4.0-IV2): blocked by obstacle 1")
    assert lines[6].endswith(
        f"{ELR}=1: blocked by {ELR} can't be set to level 1: it needs metadata.version at level 23 (4.0-IV1); "
        "first, or with it: kafka-features upgrade --feature metadata.version=23"
    )
    assert [step["done"] for step in found.as_json()["steps"]] == [True, False, False, False]
    assert found.as_json()["steps"][1]["obstacles"][0]["nodeId"] == 9990


@pytest.mark.parametrize("behaviour", [Behaviour(), VANILLA])
def test_controllers_that_are_gone_are_retired_on_the_way(behaviour: Behaviour) -> None:
    """As late as they block, and only if commands can do it. One that runs stays."""
    image = image_of(*(controller(one, OF_4_0) for one in (3001, 9990, 9991)), metadata_version=24)
    image.quorum.set_kraft_version(KRaftVersionRecord(kraft_version=1))
    image.quorum.set_voters(VotersRecord(voters=[Voter(one).entry() for one in (3000, 3001)]))
    found = planned(image, UpgradeContext(frozenset({3000, 3001}), behaviour, {9991}.__contains__), metadata=26)
    assert found.blocked
    retired = [step.command.split()[:4] for step in found.steps if step.update is None]
    if behaviour.patched:
        assert [step.update is None for step in found.steps] == [False, True, True, True, False]
        assert retired == [
            ["kafka-metadata-quorum", "remove-controller", "--controller-id", "3001"],
            ["kafka-cluster", "decommission-controller", "--controller-id", "3001"],
            ["kafka-cluster", "decommission-controller", "--controller-id", "9990"],
        ]
    else:
        assert retired == []
    left = {one.node_id for one in found.steps[-1].obstacles}
    assert left == ({9991} if behaviour.patched else {3001, 9990, 9991})


def test_where_there_is_nothing_to_do_and_where_the_way_leads_back() -> None:
    found = planned(image_of(), metadata=21)
    assert (found.blocked, found.steps) == (False, ())
    assert "there is no step to take" in list(found.lines())[-1]
    found = planned(image_of(metadata_version=25), metadata=21)
    assert (found.blocked, len(found.steps)) == (True, 1)


def test_as_markdown() -> None:
    found = planned(image_of(controller(9990, OF_4_0)), metadata=26)
    text = "\n".join(found.markdown())
    assert "\n\n1. metadata.version can't be set to level 26: controller 9990 supports" in text
    assert "\n| 2 | `kafka-features upgrade --feature metadata.version=23` | 4.0-IV1 | done | **no** |\n" in text
    assert text.count("\n| ") == 2 + len(found.steps)
