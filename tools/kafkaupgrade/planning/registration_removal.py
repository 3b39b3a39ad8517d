"""Plans the removal of the registrations of nodes that are gone, which would otherwise block the new feature levels."""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.protocol.levels import CONTROLLER_UNREGISTRATION_LEVEL
from kafkaupgrade.facts.dry_runs import names_controller
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import UnknownFactError
from kafkaupgrade.planning import decision_steps, membership_steps, transitions
from kafkaupgrade.planning.simulation import Simulation
from kafkaupgrade.planning.steps import Step


class RegistrationRemoval:
    """Generates those steps of one plan, and advances its simulation past each.

    A controller may need two steps, since a low metadata.version can only mark its registration.
    """

    def __init__(self, simulation: Simulation) -> None:
        self._simulation = simulation
        self._decommissioned_ids: list[int] = []
        """The controllers whose registrations are only marked as decommissioned, and remain to be deleted."""

    @property
    def _situation(self) -> Situation:
        return self._simulation.situation

    def unregister_brokers(self, explained_ids: set[int]) -> Iterator[Step]:
        """Unregister the brokers that are gone, except those that may hold the only copy of a partition.

        A broker that stays needs a decision, unless an earlier one has named it, as ``explained_ids`` says.
        Raises ``UnknownFactError`` if a broker is gone and the facts may lack a partition.
        """
        facts = self._situation.facts
        gone_ids = [node_id for node_id, broker in facts.brokers.items() if self._situation.is_gone(broker)]
        gap = self._situation.partition_gap
        if gone_ids and gap is not None:
            raise UnknownFactError(gap.subject, gap.unknown)
        removable_ids = [node_id for node_id in gone_ids if node_id not in self._situation.indispensable_broker_ids]

        steps = [membership_steps.plan_broker_unregistration(self._situation, node_id) for node_id in removable_ids]
        yield from self._simulation.apply_steps(steps, transitions.remove_brokers(facts, removable_ids))

        kept_ids = set(gone_ids).difference(removable_ids)
        unexplained_ids = sorted(kept_ids - explained_ids)
        if unexplained_ids:
            yield decision_steps.plan_decision_on_kept_brokers(self._situation, unexplained_ids)

    def decommission_controllers(self) -> Iterator[Step]:
        """Decommission the controllers that are gone, and the stale controllers that may block the target."""
        situation = self._situation
        steps_by_id = {}
        for node_id, controller in situation.facts.controllers.items():
            is_retired = situation.is_gone(controller) or situation.is_stale(controller)
            if not is_retired or controller.registered is None:
                continue
            if node_id in situation.listed_ids:
                # A leader rejects every update while its controller.quorum.voters lists a decommissioned controller.
                continue
            if membership_steps.needs_decommissioning(situation, controller):
                steps_by_id[node_id] = membership_steps.plan_decommissioning(situation, node_id)
                # Below this level, the command only marks the registration instead of deleting it.
                if situation.level < CONTROLLER_UNREGISTRATION_LEVEL:
                    self._decommissioned_ids.append(node_id)
            elif controller.decommissioned or situation.deletes_unread(controller):
                self._decommissioned_ids.append(node_id)

        outcome = transitions.remove_controllers(situation.facts, steps_by_id.keys())
        # Without the log, only the controller that Kafka names is certain to need its step, so it goes first.
        ordered_ids = sorted(steps_by_id, key=lambda node_id: not names_controller(situation.facts, node_id))
        yield from self._simulation.apply_steps([steps_by_id[node_id] for node_id in ordered_ids], outcome)

    def delete_registrations(self) -> Iterator[Step]:
        """Delete the decommissioned registrations, if the finalized metadata.version allows that."""
        if self._situation.level < CONTROLLER_UNREGISTRATION_LEVEL:
            return
        steps = [
            membership_steps.plan_controller_unregistration(self._situation, node_id)
            for node_id in self._decommissioned_ids
        ]
        outcome = transitions.remove_controllers(self._situation.facts, self._decommissioned_ids)
        yield from self._simulation.apply_steps(steps, outcome)
