"""Rules about edits to a node's server.properties that change the node's place in the cluster at its next start.

``kafkaupgrade`` defines the terms *situation*, *member* and *inherent*.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace

from kafkaproto.common.constants import PROCESS_ROLES, QUORUM_BOOTSTRAP_SERVERS, STATIC_VOTERS
from kafkaproto.common.wording import format_names
from kafkaproto.config import node_listeners
from kafkaproto.config.node_rules.endpoints import INTER_BROKER_LISTENER, INTER_BROKER_PROTOCOL
from kafkaproto.config.precedence import DIRECTORY_CONFIGS, LOG_DIRS, METADATA_LOG_DIR, list_directories
from kafkaproto.kraft.diagnosis.advice import AFTER_STOP_GATE, Advice
from kafkaproto.protocol.addresses import Address
from kafkaupgrade.checks.findings import Finding, Severity, report_unknown, report_unknown_setting, rule
from kafkaupgrade.checks.retired_roles import (
    advise_on_retired_broker,
    advise_on_retiring_controller,
    has_retired_broker,
    may_have_retired_broker,
)
from kafkaupgrade.checks.rules.quorum import may_be_declared_gone
from kafkaupgrade.facts.cluster import Properties
from kafkaupgrade.facts.config_files import VARIABLE_PREFIX
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import (
    read_bootstrap_servers,
    read_bound_address,
    read_roles,
    read_setting,
    read_voter_list,
)
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

_ESSENTIAL_SETTINGS = (PROCESS_ROLES, node_listeners.LISTENERS, node_listeners.OF_CONTROLLERS)
_VOTER_ADDRESS_SETTINGS = (STATIC_VOTERS, QUORUM_BOOTSTRAP_SERVERS)
"""A node needs one of these settings to find the voters."""
_PLACEMENT_SETTINGS = (
    "log.dirs",
    "log.dir",
    "metadata.log.dir",
    node_listeners.LISTENERS,
    node_listeners.OF_CONTROLLERS,
    node_listeners.PROTOCOLS,
)
"""The settings that determine where a node's data is, and how its peers connect to it."""
_BROKER_PLACEMENT_SETTINGS = (*_PLACEMENT_SETTINGS, INTER_BROKER_LISTENER, INTER_BROKER_PROTOCOL)

_OMITTED = Unknown("the running node has it, but its file does not; pass the whole file")
_ONLY_FILE = Unknown("a file does not show whether it was edited since the last start", inherent=True)
_EDITED = Unknown(
    "its file differs from what it runs with; apply that change in a restart of its own, with apply --restart-all"
)
_EDITED_FOR_RESTART = Unknown(
    "its file differs from what it runs with, and only the restart can show the result. To go on, check that edit "
    "yourself, and give apply --accept risk=files_keep_directories_and_listeners"
)


def _report_edit(situation: Situation, member: Member, problem: str, if_intended: Advice | None = None) -> Finding:
    """Report a harmful edit to a node's file. It is a blocker if the upgrade has to restart that node.

    ``if_intended`` is the advice for an operator who wants that change.
    """
    severity = Severity.BLOCKER if situation.is_outdated(member) else Severity.HAZARD
    text = f"The config of node {member.node_id} {problem}."
    advice = Advice.of("correct it before that node restarts")
    if if_intended is not None:
        advice = Advice.of(f"{advice.text}, unless that is intended. {if_intended.text}", *if_intended.commands)
    return Finding(severity, text, advice, node_ids=(member.node_id,), needs_operator=True)


@rule(source="KIP-631")
def files_keep_roles(situation: Situation) -> Iterator[Finding]:
    """A node that starts without one of its roles never rejoins as that voter or broker."""
    for member in situation.members.values():
        running_config = member.config.current
        file_config = member.config.next
        if not read_roles(file_config) and may_have_retired_broker(member):
            yield _report_retired_broker(situation, member)
        if isinstance(file_config, Unknown):
            continue
        if not isinstance(running_config, Unknown):
            for subject in _list_omitted_settings(member, running_config, file_config):
                yield report_unknown(subject, _OMITTED, member.node_id)

        roles_text = read_setting(file_config, PROCESS_ROLES)
        if isinstance(roles_text, Unknown):
            yield report_unknown_setting(PROCESS_ROLES, roles_text, member)
            continue
        roles = node_listeners.split_list(roles_text)
        if not roles:
            # A broker in ZooKeeper mode has no roles.
            continue

        if member.is_voter and "controller" not in roles:
            yield _report_missing_controller_role(situation, member)
        if member.broker is not None and "broker" not in roles:
            yield _report_missing_broker_role(situation, member)


def _list_omitted_settings(member: Member, running_config: Properties, file_config: Properties) -> list[str]:
    """Describe each setting that the node runs with and cannot start without, but that its file lacks."""
    omitted = []
    for name in _ESSENTIAL_SETTINGS:
        if _is_set(running_config, name) and not _is_set(file_config, name):
            omitted.append(f"the {name}")
    if _has_voter_addresses(running_config) and not _has_voter_addresses(file_config):
        omitted.append("the addresses of the voters")
    if omitted:
        # An omitted listener setting would otherwise be reported again, as a missing controller listener.
        return omitted
    if member.controller is not None and _omits_controller_listener(running_config, file_config):
        return ["the controller listener"]
    return []


def _omits_controller_listener(running_config: Properties, file_config: Properties) -> bool:
    """Return whether the node is known to run with a controller listener, but its file defines none."""
    if isinstance(read_bound_address(running_config), Unknown):
        return False
    bound_address = read_bound_address(file_config)
    if not isinstance(bound_address, Unknown):
        return False
    # A placeholder such as ${env:NAME} is an Unknown among the file's values, and is reported separately.
    is_hidden_by_placeholder = bound_address in file_config.values()
    return not is_hidden_by_placeholder


def _is_set(properties: Properties, name: str) -> bool:
    return properties.get(name, "") != ""


def _has_voter_addresses(properties: Properties) -> bool:
    return any(_is_set(properties, name) for name in _VOTER_ADDRESS_SETTINGS)


def _report_missing_controller_role(situation: Situation, member: Member) -> Finding:
    """Report a voter whose file lacks the controller role, which it may have given up on purpose."""
    problem = f"lacks the role controller in {PROCESS_ROLES}"
    # --gone spares a broker with the same id only while that runs.
    keeps_broker = member.broker is not None and member.broker.running is True
    if not keeps_broker or not may_be_declared_gone(situation, member):
        return _report_edit(situation, member, problem, advise_on_retiring_controller(situation, member))
    remedy = f"correct it before that node restarts or, if that voter is retired, pass --gone {member.node_id}"
    return replace(_report_edit(situation, member, problem), advice=Advice.of(remedy))


def _report_missing_broker_role(situation: Situation, member: Member) -> Finding:
    """Report a registered broker whose file lacks the broker role, whether or not it already runs without it."""
    if has_retired_broker(member):
        return _report_retired_broker(situation, member)
    order = Advice.of(
        f"To retire that broker, reassign its replicas, restart the node {AFTER_STOP_GATE}, and plan again to "
        "unregister the broker"
    )
    finding = _report_edit(situation, member, f"lacks the role broker in {PROCESS_ROLES}", order)
    if may_have_retired_broker(member):
        return replace(finding, advice=advise_on_retired_broker(situation, member))
    return finding


def _report_retired_broker(situation: Situation, member: Member) -> Finding:
    """Report a broker's registration that the node did not renew at its last start."""
    if has_retired_broker(member):
        problem = "runs without the role broker, but is still registered as one. No restart changes that"
    else:
        problem = "has registered newer binaries as a controller, but not as a broker"
    text = f"Node {member.node_id} {problem}."
    advice = advise_on_retired_broker(situation, member)
    # The plan ends at this finding, so none of an upgrade's steps would be checked.
    is_upgrade = any(situation.raises(update.feature) for update in situation.goal.updates)
    severity = Severity.HAZARD if is_upgrade else Severity.WARNING
    return Finding(severity, text, advice, node_ids=(member.node_id,), needs_operator=True)


@rule(source="KIP-595, KIP-853; measured on 3.9.1 and 4.0.2")
def files_keep_static_voters(situation: Situation) -> Iterator[Finding]:
    """A static quorum is what each node lists. One that omits a voter counts another majority."""
    if situation.is_dynamic:
        return
    staying_voter_ids = {voter.node_id for voter in situation.voting_members} & situation.voters.keys()
    for member in situation.members.values():
        file_list = read_voter_list(member.config.next)
        # A controller that only observes needs no list.
        needs_list = member.is_voter or member.broker is not None
        if isinstance(file_list, Unknown) or not needs_list:
            continue
        if file_list:
            yield from _check_voter_list(situation, member, file_list, staying_voter_ids)
        else:
            yield _report_missing_voter_list(situation, member)


def _check_voter_list(
    situation: Situation, member: Member, file_list: Mapping[int, Address], staying_voter_ids: set[int]
) -> Iterator[Finding]:
    """Yield findings if the voter list in a node's file drops a voter that stays, or changes its address."""
    running_list = read_voter_list(member.config.current)
    expected_ids = set(staying_voter_ids)
    if not isinstance(running_list, Unknown) and not member.config.is_from_file:
        # The restart does not drop a voter that the running node already lacks. That case has its own warning.
        expected_ids &= running_list.keys()

    missing_ids = sorted(expected_ids - file_list.keys())
    if missing_ids:
        problem = f"lacks {format_names('voter', missing_ids)} in {STATIC_VOTERS}"
        removal = Advice.of(f"To remove a voter, plan with --gone {','.join(map(str, missing_ids))} before you stop it")
        yield _report_edit(situation, member, problem, removal)

    if isinstance(running_list, Unknown):
        return
    common_ids = staying_voter_ids & file_list.keys() & running_list.keys()
    moved_ids = sorted(voter_id for voter_id in common_ids if file_list[voter_id] != running_list[voter_id])
    if moved_ids:
        reason = f"the file has other addresses for {format_names('voter', moved_ids)} than the running node"
        yield report_unknown(f"the {STATIC_VOTERS}", Unknown(reason), member.node_id)


def _report_missing_voter_list(situation: Situation, member: Member) -> Finding:
    """Report a node of a static quorum whose file has no voter list."""
    bootstrap_servers = read_bootstrap_servers(member.config.next)
    sets_bootstrap_servers = isinstance(bootstrap_servers, Unknown) or bool(bootstrap_servers)
    if sets_bootstrap_servers:
        problem = f"has {QUORUM_BOOTSTRAP_SERVERS}, but a static quorum needs {STATIC_VOTERS}"
        return _report_edit(situation, member, problem)
    if member.config.current != member.config.next:
        return report_unknown(f"the {STATIC_VOTERS}", _OMITTED, member.node_id)
    # No node runs in a static quorum without a list, so the file shows only part of the node's configs.
    unset = Unknown("it is not in the file", inherent=True)
    return report_unknown(f"the {STATIC_VOTERS}", unset, member.node_id, hazard_depends=False)


@rule(source="KIP-631, KIP-853")
def files_keep_directories_and_listeners(situation: Situation) -> Iterator[Finding]:
    """Only a restart shows whether a node finds its data in other directories, and is reached at other listeners."""
    for member in situation.members.values():
        if member.config.is_from_file:
            # Other rules compare the file with the ids and addresses that the cluster has stored.
            yield report_unknown(
                "the earlier directories and listeners", _ONLY_FILE, member.node_id, hazard_depends=False
            )
            continue
        setting_names = _PLACEMENT_SETTINGS if member.broker is None else _BROKER_PLACEMENT_SETTINGS
        for name in setting_names:
            if name in DIRECTORY_CONFIGS and _keeps_directories(member):
                continue
            running_value = read_setting(member.config.current, name)
            file_value = read_setting(member.config.next, name)
            if isinstance(running_value, Unknown) or isinstance(file_value, Unknown):
                continue
            if node_listeners.split_list(running_value) != node_listeners.split_list(file_value):
                yield _report_edited_placement(situation, name, member)
    yield from _report_omitted_directories(situation)


def _report_edited_placement(situation: Situation, name: str, member: Member) -> Finding:
    """Report an edit of a directory or listener, which may be the very purpose of a rolling restart."""
    if not situation.goal.restart_all:
        return report_unknown(f"the {name}", _EDITED, member.node_id)
    return replace(report_unknown(f"the {name}", _EDITED_FOR_RESTART, member.node_id), is_choice=True)


def _keeps_directories(member: Member) -> bool:
    """Return whether a node's file is known to give the directories in effect, under whichever names."""
    if member.config.current is member.config.next:
        return True
    directories = []
    for properties in (member.config.current, member.config.next):
        if isinstance(properties, Unknown) or any(
            isinstance(properties.get(name), Unknown) for name in DIRECTORY_CONFIGS
        ):
            return False
        values = {name: str(properties[name]) for name in DIRECTORY_CONFIGS if name in properties}
        directories.append([list_directories(values, name) for name in (LOG_DIRS, METADATA_LOG_DIR)])
    return directories[0] == directories[1]


def _report_omitted_directories(situation: Situation) -> Iterator[Finding]:
    """Warn if the directories depend on the image, which an environment file does not name."""
    files = situation.facts.config_files
    standard_ids = [node_id for node_id, file in files.items() if file.variable_prefix == VARIABLE_PREFIX]
    if node_ids := tuple(node_id for node_id in standard_ids if "log.dirs" in files[node_id].script_names):
        text = (
            f"The environment of {format_names('node', node_ids)} lacks KAFKA_LOG_DIRS. Confluent's image sets the "
            "present directory itself, but Apache's would start on an empty one."
        )
        yield Finding(Severity.WARNING, text, Advice.of("set that variable"), node_ids=node_ids)
