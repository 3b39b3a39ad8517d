"""Writes a rollback as one POSIX shell script, which restarts each node with the operator's COMMAND between its gates.

Kafka shows no patch versions, so the script takes them as arguments. Every other value is quoted, since hosts and
configs come from the cluster. The arguments of COMMAND may be secret, so only the file has them, which is private.
"""

from __future__ import annotations

import glob
import json
import re
import shlex
import stat
import sys
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from kafkaproto.client.fetch_activity import WATCH_S
from kafkaproto.records.files import write_atomically
from kafkaproto.tools.runner import visible
from kafkaupgrade.facts.gate_terms import DEFAULT_WAIT_S, NO_KEEP_RECORDS, ONLY_LEVELS, STATE_FILE
from kafkaupgrade.planning.steps import Restart
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.endings.rollback import NodeRollback, Rollback, plan_rollback
from kafkaupgrade.rollout.processes.command_template import CommandTemplate, NodeRestart
from kafkaupgrade.rollout.processes.locks import SCRIPT_SCOPE, name_command_lock, name_run_lock
from kafkaupgrade.rollout.processes.restarters import CommandRestarter
from kafkaupgrade.rollout.state.records import ChangedNode
from kafkaupgrade.rollout.verification.node_requests import build_request, format_roles
from kafkaupgrade.text.phrases import format_all_nodes

_VERSION_MARK = "\N{OBJECT REPLACEMENT CHARACTER}"
"""Stands for the old version until the values are quoted."""
_RELEASE_PATTERN = re.compile(r"\d+\.\d+")

_HEADER = """\
#!/bin/sh
# Rolls back {nodes}, one at a time. It stops at the first failure.
#
# Usage: {usage}
# It restarts no node once anyone has finalized a level that the old binaries do not support.
#
# DOWN=ID,...  These nodes' processes have ended. They start first, without ok-to-stop.
# SKIP=ID,...  These nodes need no restart: they are rolled back, or COMMAND has left them untouched.
# ACCEPT_DATA_LOSS=yes  Stops a broker even if that makes all replicas delete the records that one of them has lost.
set -eu
fail() {{ printf '%s\\n' "$*" >&2; exit 1; }}
is_listed() {{ case ",$1," in *",$2,"*) return 0 ;; *) return 1 ;; esac; }}
"""

# The gates read the known losses from the state file, so that this stays right whatever a later run finds or accepts.
_RECORD_GUARD = f"""\
keep_records() {{
    if [ "${{ACCEPT_DATA_LOSS:-}}" = yes ]; then
        echo "Not verified: the first offsets. With ACCEPT_DATA_LOSS=yes, all replicas may lose records."
        "$@" {NO_KEEP_RECORDS}
        return
    fi
    status=0
    if [ -e "$state_file" ]; then
        "$@" {STATE_FILE} "$state_file" || status=$?
    else
        "$@" || status=$?
    fi
    # The override helps only if the gate passes without the comparison.
    if [ "$status" -ne 0 ] && "$@" {NO_KEEP_RECORDS} --wait 0 >/dev/null 2>&1; then
        echo "To go on without comparing the first offsets, set ACCEPT_DATA_LOSS=yes." \\
            "All replicas may then delete the records that one of them has lost." >&2
    fi
    return "$status"
}}
"""

# Nodes that are down may keep the cluster from responding, so only a certain verdict stops the script.
_LEVEL_GUARD = """\
require_levels() {
    status=0
    "$@" || status=$?
    if [ "$status" -eq 1 ]; then
        trap 'rm -f -- "$command_lock"' EXIT
        fail "The rollback has stopped, since the old binaries would not start. Its state file is kept."
    fi
    [ "$status" -eq 0 ] || echo "Not verified: that the old binaries support the finalized levels."
}
"""

_MAIN = """\
down=${{DOWN:-}}
finished=${{SKIP:-}}
for node in $(printf '%s' "$down,$finished" | tr , ' '); do
    is_listed {id_list} "$node" || fail "DOWN and SKIP take ids among {id_list}, and $node is not one of them."
done
case "$down$finished" in *[!0-9,]*) fail "DOWN and SKIP take node ids, separated by commas." ;; esac

# The same command line must not restart a node without its gate once that node runs again.
for node in {ids}; do
    if is_listed "$down" "$node" && ! is_listed "$finished" "$node" && [ -e "$started.$node" ]; then
        fail "An earlier attempt ran COMMAND for node $node." \\
            "If the node is running, remove it from DOWN. If it is not, delete $started.$node."
    fi
done

# This keeps kafka-upgrade apply from beginning, and is taken first so that neither can miss the other.
for lock in "$command_lock" "$command_lock".[0-9]*; do
    [ ! -e "$lock" ] || fail "A COMMAND or another rollback may still be running. If none is, delete $lock" \\
        "and each file like it."
done
(set -C; echo "$$ $(uname -n) {scope}" >"$command_lock") || fail "Cannot create the lock $command_lock."
trap 'rm -f -- "$command_lock"' EXIT
trap 'exit 130' HUP INT TERM
[ ! -e "$run_lock" ] || fail "kafka-upgrade apply may be running. If it is not, delete $run_lock."

report_stop() {{
    rm -f -- "$command_lock"
    echo "The rollback has stopped $position, and its state file is kept." >&2
    echo "Repair the cause, and run this again${{finished:+ with SKIP=$finished}}." >&2
    [ -z "$down" ] || echo "Remove each node that runs by then from DOWN." >&2
}}
position="before its first node"
trap report_stop EXIT
[ -z "$down" ] || check_levels 0
for node in {ids}; do
    if is_listed "$down" "$node" && ! is_listed "$finished" "$node"; then
        position="at node $node"
        echo "Starting node $node."
        : >"$started.$node"
        "restart_$node"
    fi
done
check_levels {wait_s}
for node in {ids}; do
    if is_listed "$finished" "$node"; then
        continue
    fi
    position="at node $node"
    if ! is_listed "$down" "$node"; then
        echo "Rolling back node $node."
        "ok_to_stop_$node"
        "restart_$node"
    fi
    "verify_$node"
    finished=${{finished:+$finished,}}$node
done
position="after its last node"
{last_check}
trap - EXIT

rm -f -- {files} "$started".* "$command_lock"
echo "The rollback has ended with a healthy cluster, and its state file is deleted."
"""


def name_script(context: RunContext) -> Path:
    """Return the path of the script, which is beside the state file."""
    return Path(f"{context.state_file}.rollback.sh")


def delete_script(context: RunContext) -> None:
    """Delete the script of an earlier ending, since it is about to miss a change, or to be harmful."""
    prefix = _name_marker_prefix(context)
    for path in (name_script(context), *prefix.parent.glob(f"{glob.escape(prefix.name)}.*")):
        with suppress(OSError):
            path.unlink()


def _name_marker_prefix(context: RunContext) -> Path:
    """Return the prefix of the files by which the script notes each node that it has started without a gate."""
    return Path(f"{context.state_file}.rollback.started")


def update_script(context: RunContext) -> None:
    """Write the script for the present state, since a run that is killed has no ending to do that."""
    rollback = plan_rollback(context)
    if rollback.nodes:
        # The ending reports a file that cannot be written.
        with suppress(OSError):
            save_script(context, rollback)


def save_script(context: RunContext, rollback: Rollback) -> None:
    """Write the script, unless an earlier one has the COMMAND that this run lacks. Raises ``OSError``."""
    path = name_script(context)
    if context.restarter is not None or not path.exists():
        script = format_script(context, rollback, is_private=True)
        write_atomically(path, script.encode(errors="surrogateescape"))
    else:
        path.chmod(path.stat().st_mode & stat.S_IRWXU)


def format_usage(context: RunContext, rollback: Rollback) -> str:
    """Return the command line that runs the script, with a placeholder for each version."""
    # Unlike the real path, this is as short as the operator has made it.
    path = Path(f"{context.options.state_file}.rollback.sh")
    if path.resolve() != name_script(context) or str(path).startswith("-"):
        path = name_script(context)
    versions = [f"{release}.PATCH" if release else "OLD_VERSION" for release in list_old_releases(rollback)]
    confirmation = "RESTORED=yes " if list_manual_work(rollback) else ""
    return confirmation + shlex.join(["sh", str(path), *versions])


def list_old_releases(rollback: Rollback) -> list[str | None]:
    """Return the releases whose patch versions the script needs. ``None`` stands for one that no run could see."""
    upgraded = [node.change for node in rollback.nodes if node.change.release is not None]
    return sorted(set(map(_get_old_release, upgraded)), key=str)


def _get_old_release(node: ChangedNode) -> str | None:
    # The release becomes a pattern of the shell, which cannot be quoted.
    return node.previous_release if _RELEASE_PATTERN.fullmatch(node.previous_release or "") else None


def list_manual_work(rollback: Rollback) -> list[str]:
    """Return what the operator must undo before the script restarts the nodes. No run stores the old values."""
    ids_by_work: dict[str, list[int]] = {}
    for node, _ in rollback.nodes:
        if node.edited_configs:
            work = f"restore {', '.join(sorted(node.edited_configs))}"
        elif node.release is None:
            work = "undo any change that the restart has made, such as a new certificate, also in COMMAND"
        else:
            continue
        ids_by_work.setdefault(work, []).append(node.node_id)
    return [f"On {format_all_nodes(node_ids)}, {work}." for work, node_ids in ids_by_work.items()]


def format_script(context: RunContext, rollback: Rollback, *, is_private: bool) -> str:
    """Return the script for a rollback that has nodes.

    Only a private script has a COMMAND with arguments. Any other asks the operator to restart each node.
    """
    template = context.restarter.template if isinstance(context.restarter, CommandRestarter) else None
    if template is not None and template.has_arguments and not is_private:
        template = None
    node_ids = [node.change.node_id for node in rollback.nodes]
    releases = list_old_releases(rollback)
    usage = format_usage(context, rollback)
    lines = [_HEADER.format(nodes=format_all_nodes(node_ids), usage=visible(usage)), _RECORD_GUARD, _LEVEL_GUARD]
    lines += _iter_preconditions(context, rollback, usage)
    lines += ["", *_format_level_check(rollback)]
    for node in rollback.nodes:
        number = 0 if node.change.release is None else releases.index(_get_old_release(node.change)) + 1
        lines += ["", *_iter_functions(context, node, template, version_variable=f"version_{number}")]
    files = shlex.join([str(context.state_file), str(name_script(context))])
    ids = list(map(str, node_ids))
    last_check = "" if rollback.last_health is None else f"keep_records {rollback.last_health}"
    main = _MAIN.format(
        ids=" ".join(ids),
        id_list=",".join(ids),
        files=files,
        scope=SCRIPT_SCOPE,
        last_check=last_check,
        wait_s=DEFAULT_WAIT_S,
    )
    lines += ["", main]
    return "\n".join(lines)


def _iter_preconditions(context: RunContext, rollback: Rollback, usage: str) -> Iterator[str]:
    """Yield the checks that precede any change."""
    releases = list_old_releases(rollback)
    yield f"[ $# -eq {len(releases)} ] || {_format_failure(f'Usage: {usage}')}"
    for number, release in enumerate(releases, start=1):
        pattern = r"[0-9]+\.[0-9]+" if release is None else re.escape(release)
        problem = f"Argument {number} must be the full version that the nodes ran, as in {release or '3.9'}.1."
        yield f"version_{number}=${number}"
        yield f"case ${number} in *[!A-Za-z0-9._+-]*) {_format_failure(problem)} ;; esac"
        yield f"echo \"${number}\" | grep -Eq '^{pattern}\\.[0-9]' || {_format_failure(problem)}"

    if work := list_manual_work(rollback):
        cautions = [item.text for item in rollback.cautions if not item.details]
        message = " ".join([*work, *cautions, "Then run this again with RESTORED=yes."])
        yield f'[ "${{RESTORED:-}}" = yes ] || {_format_failure(message)}'

    yield f"state_file={shlex.quote(str(context.state_file))}"
    yield f"command_lock={shlex.quote(str(name_command_lock(context.state_file)))}"
    yield f"run_lock={shlex.quote(str(name_run_lock(context.state_file)))}"
    yield f"started={shlex.quote(str(_name_marker_prefix(context)))}"
    # COMMAND and the gates may name files by relative paths.
    with suppress(OSError):
        yield f"cd {shlex.quote(str(Path.cwd()))}"
    yield f"PATH=$PATH:{shlex.quote(str(Path(sys.executable).parent))}"


def _format_level_check(rollback: Rollback) -> list[str]:
    """Return the function that checks each old release. Its argument says how long to wait for the cluster."""
    lines = []
    for number, release in enumerate(list_old_releases(rollback), start=1):
        minor_release = release or f'"$(echo "$version_{number}" | cut -d . -f 1,2)"'
        lines.append(f'require_levels {rollback.level_check} {ONLY_LEVELS} {minor_release} --wait "$1"')
    return _format_function("check_levels", lines or [":"])


def _iter_functions(
    context: RunContext, node: NodeRollback, template: CommandTemplate | None, version_variable: str
) -> Iterator[str]:
    change, restart = node
    node_id = change.node_id
    guard = "keep_records " if node.may_be_broker else ""
    yield from _format_function(f"ok_to_stop_{node_id}", [f"{guard}{restart.ok_to_stop}"])
    request = _build_request(context, change, restart)
    yield from _format_function(f"restart_{node_id}", _list_restart_lines(template, request, version_variable))

    # COMMAND may return before the old process has ended, and that would pass a single check.
    checks = [f"{restart.health} --stable-for {max(context.options.stable_for_s, WATCH_S):g}"]
    shows_release = change.previous_release is not None and node_id not in context.approval.tolerances.unseen_nodes
    if change.release is not None and change.release != change.previous_release and shows_release:
        # A gate can only demand a release, so it must be blocked when it demands the new one.
        demand = f"{restart.health} --wait 0 --release-version {shlex.quote(change.release)} >/dev/null 2>&1"
        checks += [
            f"{demand} && status=0 || status=$?",
            f'[ "$status" -ne 0 ] || {_format_failure(f"Node {node_id} still runs Kafka {change.release}.")}',
            f'[ "$status" -eq 1 ] || {_format_failure(f"The release of node {node_id} could not be checked.")}',
        ]
    else:
        subject = "has restarted" if change.release is None else "runs its old release"
        checks.append(f"echo 'Not verified: that node {node_id} {subject}.'")
    yield from _format_function(f"verify_{node_id}", checks)


def _build_request(context: RunContext, change: ChangedNode, restart: Restart) -> NodeRestart:
    roles = change.roles or ""
    if not roles and context.last_facts is not None:
        member = context.find_member(context.last_facts, change.node_id)
        roles = "" if member is None else format_roles(member)
    if change.release is None:
        planned = replace(restart, release=None)
    else:
        release = change.previous_release or _VERSION_MARK
        planned = replace(restart, release=release, minimum_version=_VERSION_MARK, recommended_version=_VERSION_MARK)
    return build_request(context, planned, roles)


def _list_restart_lines(template: CommandTemplate | None, request: NodeRestart, version_variable: str) -> list[str]:
    def quote(text: str) -> str:
        parts = [shlex.quote(part) if part else "" for part in text.split(_VERSION_MARK)]
        return f'"${version_variable}"'.join(parts) or "''"

    if template is not None and template.can_expand(request):
        stdin = json.dumps(request.as_json()).replace(json.dumps(_VERSION_MARK), f'"{_VERSION_MARK}"')
        # Through exec, the first word is a program, as it is for a run, and never an assignment or a builtin.
        command = " ".join(map(quote, template.expand(request)))
        return [f"printf '%s\\n' {quote(stdin)} |", f"    sh -c 'exec \"$@\"' sh {command}"]

    binaries = "" if request.planned.release is None else f" with Kafka {_VERSION_MARK}"
    request_text = f"Restart node {request.node_id}{binaries}. Press Enter once its new process has started."
    return [f"echo {quote(request_text)}", "read -r _"]


def _format_function(name: str, lines: Sequence[str]) -> list[str]:
    return [f"{name}() {{", *(f"    {line}" for line in lines), "}"]


def _format_failure(message: str) -> str:
    return f"fail {shlex.quote(visible(message))}"
