"""The released class `UpgradeSource`, as an adapter to ``inspect_cluster`` and ``inspect_directory``."""

from __future__ import annotations

import argparse
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from kafkaproto.client import ClientConfig, ClientError
from kafkaproto.kraft.controller_rules.features import Update
from kafkaproto.kraft.log_reading.replay import Progress
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.sets import SchemaSet
from kafkaupgrade import ClusterFacts, Goal, Unknown, inspect_cluster, inspect_directory
from kafkaupgrade.commands.upgrade_options import describe_source
from kafkaupgrade.facts.image_facts import NOT_IN_THE_LOG
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.inspection.file_facts import add_listed_controllers
from mockcontroller.released.cluster import Upgrade

if TYPE_CHECKING:
    from kafkaproto.kraft.controller_rules.configs.rules import ConfigRules


class UpgradeSource:
    """Inspects the cluster or directory that the command-line options name."""

    def __init__(
        self,
        options: argparse.Namespace,
        config: ClientConfig,
        codec: SchemaSet,
        report: Callable[[Progress], None],
        say: Callable[[str], object],
    ) -> None:
        """Run the inspection. ``report`` receives its progress, and ``say`` receives its notices.

        Raises ``ClientError``, ``DirectoryError`` or ``ToolError`` if the metadata log can't be read.
        """
        images: list[Image] = []
        config_file = None if options.command_config is None else str(options.command_config)
        inputs = describe_source(options) | {
            "config": config,
            "config_file": config_file,
            "codec": codec,
            "on_progress": report,
            "on_notice": say,
            "on_image": images.append,
            # The voters are an argument of `build`.
            "static_voters": None,
            # With a target, an unreadable log would lead to a dry run of the upgrade. Here it is an error.
            "release_version": None,
        }
        if options.source is None:
            self._facts = inspect_cluster(**inputs)
        else:
            self._facts = inspect_directory(options.source, **inputs)
        if isinstance(self._facts.log, Unknown):
            raise ClientError(self._facts.log.reason)

        self._image = images[-1]
        self._release_version = options.release_version
        self._is_live = options.source is None

    def build(
        self, updates: Sequence[Update], static: tuple[int, ...] | None, gone: Iterable[int], rules: ConfigRules | None
    ) -> Upgrade:
        """Evaluate the feature updates against the inspected cluster.

        ``static`` overrides the active controller's ``controller.quorum.voters``. ``gone`` has the ids of the nodes
        that are permanently gone.
        """
        facts = self._facts if static is None else self._override_static_voters(static)
        goal = Goal(
            release_version=self._release_version,
            explicit_updates=tuple(updates),
            gone=frozenset(gone),
            config_rules=rules,
            predicts_kafka=True,
        )
        return Upgrade.of(Situation(facts, goal), self._image)

    def _override_static_voters(self, voter_ids: tuple[int, ...]) -> ClusterFacts:
        """Return a copy of the facts in which ``controller.quorum.voters`` has these ids."""
        quorum = replace(self._facts.quorum, declared_voter_ids=frozenset(voter_ids))
        # The setting is the voter set only in a static quorum. ``is_dynamic`` may also be ``Unknown``.
        is_known_to_be_static = quorum.is_dynamic is False
        if is_known_to_be_static:
            quorum = replace(quorum, voters=tuple(map(Voter, voter_ids)))

        # A voter that was not found in a live cluster counts as stopped. A directory does not show which nodes run.
        running = False if self._is_live else NOT_IN_THE_LOG
        return add_listed_controllers(replace(self._facts, quorum=quorum), running=running)
