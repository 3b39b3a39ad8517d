"""Finds the log directories that are cordoned (KIP-1066) once the metadata.version supports that.

``kafkaupgrade`` defines the terms *situation* and *member*.
"""

from __future__ import annotations

import posixpath
from collections.abc import Iterator

from kafkaproto.common.constants import CORDONED_LOG_DIRS
from kafkaproto.config.node_listeners import split_list
from kafkaproto.config.precedence import DIRECTORY_CONFIGS, LOG_DIRS, list_directories
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaupgrade.checks.feature_switches import build_process
from kafkaupgrade.checks.notes.notice import NODE, Evidence, Scope, Subject
from kafkaupgrade.facts.cluster import Properties
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

_ALL_DIRECTORIES = ["*"]


def find_cordoning_brokers(scope: Scope) -> Iterator[Subject]:
    """Yield the brokers that cordon a directory. One before 4.3 shows that the config is set, but not its value."""
    for member in scope.members:
        text = _read_final_configs(scope.situation, member).get(CORDONED_LOG_DIRS, "")
        if isinstance(text, Unknown):
            yield Subject(NODE, str(member.node_id), Evidence.POSSIBLE)
        elif split_list(text):
            yield Subject(NODE, str(member.node_id))


def find_lack_of_directories(scope: Scope) -> Advice | None:
    """Return the remedy if every broker is known to cordon all its directories."""
    if not all(_cordons_all(_read_final_configs(scope.situation, member)) for member in scope.members):
        return None
    return Advice.of(
        "no broker could then take a replica, so no topic could be created. Remove that config from the files, and "
        "pass them with --server-properties. Restart a broker that already has the new binaries"
    )


def _read_final_configs(situation: Situation, member: Member) -> Properties:
    """Return the known configs that a broker runs with when the plan finalizes. An edit needs a restart to count."""
    is_restarted = situation.goal.restart_all or situation.needs_new_binaries(member)
    file = member.config.next if is_restarted or isinstance(member.config.current, Unknown) else member.config.current
    known_file = {} if isinstance(file, Unknown) else file
    return build_process(situation, member, known_file, situation.get_next_release(member)).configs


def _cordons_all(configs: Properties) -> bool:
    text = configs.get(CORDONED_LOG_DIRS, "")
    if isinstance(text, Unknown):
        return False
    cordoned = split_list(text)
    if cordoned == _ALL_DIRECTORIES:
        return True
    if any(isinstance(configs.get(name), Unknown) for name in DIRECTORY_CONFIGS):
        return False
    values = {name: str(configs[name]) for name in DIRECTORY_CONFIGS if name in configs}
    return set(list_directories(values, LOG_DIRS)) <= set(map(posixpath.normpath, cordoned))
