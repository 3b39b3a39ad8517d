"""The way from what is finalized to the wanted levels, command by command.

Each step raises one feature by one level. If a controller that is gone blocks it, the commands that retire this
controller are steps before it. The steps are tried one after the other on a copy of the image: what stands against a
step is found as for a request, and the records of a step that passes are replayed. So a later step meets the cluster
that the earlier ones leave.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import Any

from kafkaproto.protocol.releases import METADATA_VERSION, ReleaseFacts
from mockcontroller.decisions.features.records import update_batches
from mockcontroller.decisions.features.validation import FeatureContext, Update, can_downgrade
from mockcontroller.decisions.quorum.decommission import build_removal_record
from mockcontroller.decisions.quorum.voter_changes import voters_batch
from mockcontroller.metadata.log import Batch, PendingBatch
from mockcontroller.metadata.quorum import Voter
from mockcontroller.upgrade import remedies
from mockcontroller.upgrade.blockers import Blocker, Report, Role, UpgradeContext, escape_markdown, find_blockers


@dataclass(frozen=True, slots=True)
class Step:
    """One command, and what blocked it when it was tried.

    ``about`` is the name of the metadata.version that it leads to, or says what the controller is that it retires.
    ``update`` and ``before`` are the levels to which and from which it raises a feature, if it does. ``can_downgrade``
    tells whether its effect could be taken back.
    """

    command: str
    about: str
    update: Update | None = None
    before: int | None = None
    obstacles: tuple[Blocker, ...] = ()
    has_way_back: bool = True

    def as_json(self) -> dict[str, object]:
        update = self.update
        return {
            "command": self.command, "about": self.about or None, "feature": None if update is None else update.feature,
            "from": self.before, "to": None if update is None else update.level, "done": not self.obstacles,
            "wayBack": self.has_way_back, "obstacles": [obstacle.as_json() for obstacle in self.obstacles],
        }  # fmt: skip


@dataclass(frozen=True, slots=True)
class UpgradePlan:
    """``whole`` is the report on all updates at once, on the cluster as it is.

    From the step ``loses_metadata`` on, metadata.version can't go back to ``present``, its level now. It is ``None`` if
    it always can.
    """

    whole: Report
    steps: tuple[Step, ...]
    present: int
    loses_metadata: Step | None

    @property
    def blocked(self) -> bool:
        return self.whole.blocked

    def lines(self) -> Iterator[str]:
        """The lines of the report, then one for each step."""
        yield from self.whole.lines()
        yield self._summary()
        for number, step in enumerate(self.steps, 1):
            about = f" ({step.about})" if step.about else ""
            back = "" if step.has_way_back else "; there is no way back"
            yield f"step {number} of {len(self.steps)}: {step.command}{about}: {self._outcome(step)}{back}"
        yield from self._warning()

    def markdown(self) -> Iterator[str]:
        """The same as Markdown, with the steps as a table."""
        yield from self.whole.markdown()
        yield ""
        yield self._summary()
        yield ""
        yield "| step | command | about | result | way back |"
        yield "| ---: | --- | --- | --- | --- |"
        for number, step in enumerate(self.steps, 1):
            back = "yes" if step.has_way_back else "**no**"
            yield f"| {number} | `{step.command}` | {step.about} | {escape_markdown(self._outcome(step))} | {back} |"
        for warning in self._warning():
            yield ""
            yield warning

    def as_json(self) -> dict[str, Any]:
        return {
            **self.whole.as_json(),
            "steps": [step.as_json() for step in self.steps],
            "losesMetadataFromStep": self._first_loss,
        }

    @property
    def _first_loss(self) -> int | None:
        return None if self.loses_metadata is None else self.steps.index(self.loses_metadata) + 1

    def _summary(self) -> str:
        if not self.steps:
            return "there is no step to take: all features have these levels"
        done = sum(not step.obstacles for step in self.steps)
        return f"tried one after the other on a copy in memory: {done} of {len(self.steps)} steps can be taken"

    def _outcome(self, step: Step) -> str:
        """``done``, or what blocks: an obstacle to the whole by its number, any other in full."""
        if not step.obstacles:
            return "done"
        numbers = {_what(obstacle): number for number, alike in enumerate(self.whole.groups(), 1) for obstacle in alike}
        known = sorted({numbers[_what(obstacle)] for obstacle in step.obstacles if _what(obstacle) in numbers})
        found = [f"obstacle {', '.join(map(str, known))}"] if known else []
        found += [obstacle.text for obstacle in step.obstacles if _what(obstacle) not in numbers]
        return f"blocked by {'; '.join(found)}"

    def _warning(self) -> Iterator[str]:
        if self._first_loss is not None:
            yield (
                f"from step {self._first_loss} on metadata.version can't go back to level {self.present}: metadata "
                "would get lost"
            )


def _what(obstacle: Blocker) -> object:
    """What is in the way, whichever step it blocks: a node, a config or a rule."""
    if obstacle.is_config or obstacle.node_id is None:
        return obstacle.found.reason
    return obstacle.role, obstacle.node_id


def plan_upgrade(situation: FeatureContext, updates: Sequence[Update], around: UpgradeContext) -> UpgradePlan:
    """Find the steps to these updates, and try them. The situation's image stays as it is."""
    present = situation.level(METADATA_VERSION)
    trial = _Trial(situation, around)
    steps: list[Step] = []
    loses_metadata = None
    for update, before in _levels_to(situation, updates):
        steps += trial.take(update, before)
        if loses_metadata is None and update.feature == METADATA_VERSION:
            back = can_downgrade(situation.facts, METADATA_VERSION, update.level, present)
            loses_metadata = None if back else steps[-1]
    return UpgradePlan(find_blockers(situation, updates, around), tuple(steps), present, loses_metadata)


def _levels_to(situation: FeatureContext, updates: Sequence[Update]) -> Iterator[tuple[Update, int]]:
    """Each level from the finalized one to the wanted one, with the level before it.

    metadata.version comes first, as other features need it.
    """
    for update in sorted(updates, key=lambda change: change.feature != METADATA_VERSION):
        current = situation.level(update.feature)
        if current != update.level:
            between = [
                step_level
                for step_level in _levels(situation.facts, update.feature)
                if current < step_level < update.level
            ]
            for before, level in pairwise([current, *between, update.level]):
                yield Update(update.feature, level), before


def _levels(facts: ReleaseFacts, feature: str) -> Iterator[int]:
    """The levels that a feature can have, in ascending order."""
    if feature == METADATA_VERSION:
        return (version.level for version in facts.metadata_versions if version.production)
    return (known.level for known in facts.features[feature].levels)


class _Trial:
    """A copy of a cluster, on which commands are carried out."""

    def __init__(self, situation: FeatureContext, around: UpgradeContext) -> None:
        self._image = situation.image.clone()
        self._image.abort_transaction()
        self._situation = replace(situation, image=self._image)
        self._around = around

    def take(self, update: Update, before: int) -> Iterator[Step]:
        """Raise the feature if nothing blocks it any more once the controllers that are gone are retired."""
        situation, feature = self._situation, update.feature
        for obstacle in find_blockers(situation, [update], self._around).obstacles:
            yield from self._retire(obstacle)
        report = find_blockers(situation, [update], self._around)
        if not report.blocked:
            self._write(*update_batches(situation, [update], [Voter(voter) for voter in sorted(self._around.voters)]))
        names = {
            version.level: version.version
            for version in situation.facts.metadata_versions
            if feature == METADATA_VERSION
        }
        yield Step(
            remedies.upgrade_feature(feature, update.level),
            names.get(update.level, ""),
            update,
            before,
            report.obstacles,
            can_downgrade(situation.facts, feature, update.level, before),
        )

    def _retire(self, obstacle: Blocker) -> Iterator[Step]:
        """Take a controller away that is known to be gone, if commands can do it."""
        role, controller_id, quorum = obstacle.role, obstacle.node_id, self._image.quorum
        level, behaviour = self._image.features.metadata_version or 0, self._around.behaviour
        command = remedies.retire(behaviour, level, controller_id)
        if role not in (Role.STALE, Role.GONE_VOTER) or controller_id is None or not command:
            return
        if controller_id in self._situation.static_voters:
            # Only an edit of controller.quorum.voters takes it out.
            return
        if role is Role.GONE_VOTER:
            yield Step(remedies.remove_voter(quorum, controller_id), str(role))
            self._write(voters_batch(voter for voter in quorum.recorded_voters if voter.voter_id != controller_id))
            self._around = replace(self._around, voters=self._around.voters - {controller_id})
        yield Step(command, str(role))
        record = build_removal_record(self._image.registrations[controller_id], behaviour, level, self._situation.facts)
        if record is not None:
            self._write(PendingBatch.data(record))

    def _write(self, *drafts: PendingBatch) -> None:
        for draft in drafts:
            self._image.replay(Batch(self._image.end_offset, 0, 0, draft.control, draft.records))
