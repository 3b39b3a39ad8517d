"""Says how to give a broker with several log directories its lost volume back.

Such a broker creates the lost partitions again, in any of its directories, and does not start with two copies of one.
It may create more after the run has stopped. So the printed script finds the copies on the disks, and the list from
DescribeLogDirs only shows what to expect. The operator names the restored directory, since no API maps an id to a path.
"""

from __future__ import annotations

import shlex
from collections.abc import Sequence

from kafkaproto.client import ClientError
from kafkaupgrade.facts.roles import Broker
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.log_directories import Placement, read_directories
from kafkaupgrade.rollout.cluster.access import ClusterAccess
from kafkaupgrade.rollout.cluster.partition_requests import PartitionKey
from kafkaupgrade.text.document import Detail, Item

_MAX_PRINTED_MOVES = 20
_WARNING = (
    "If the start fails with duplicate log directories, a new copy remains: move it too. Do not follow Kafka's advice "
    "to delete one, since the restored copy may have the only records."
)
_PATH_CHECK = "ls -d ${LOG_DIRS:?} >/dev/null"
"""Only for the paths that the operator types. Those of the broker may include one that has been set aside."""
_OPENING = '(set -e; cd "${KEEP:?}"; cd "${ORIGINAL:?}"; IFS=,; found='
_SCRIPT = (
    "for dir in ${LOG_DIRS:?}; do",
    '  case "$KEEP/" in "${dir%/}"/*) echo "KEEP is inside $dir"; exit 1;; esac',
    '  if [ "$dir" -ef . ]; then found=yes; fi',
    "done",
    '[ "$found" ] || { echo "ORIGINAL must be back at its path, and in LOG_DIRS"; exit 1; }',
    "for dir in $LOG_DIRS; do",
    '  if [ "$dir" -ef . ]; then continue; fi',
    # A topic's name may begin with a dot.
    "  for name in *-[0-9]* .*-[0-9]*; do",
    '    if [ -d "$dir/$name" ]; then mv -v "$dir/$name" "$KEEP/."; fi',
    "  done",
    "done)",
)
"""It first checks the paths, since a mistake would leave copies behind, or move the originals.

The metadata log counts as a partition: a broker that has lost the first of its ``log.dirs`` begins another.
"""


async def read_placement(access: ClusterAccess, broker: Broker) -> Placement | None:
    """Return the replicas in each log directory of a broker, unless they cannot be read."""
    if broker.address is None:
        return None
    try:
        async with access.connect(broker.address) as (connection, deadline):
            directories = await read_directories(connection, deadline, with_replicas=True)
    except ClientError:
        return None
    return None if isinstance(directories, Unknown) else directories.placement


def describe_restoration(
    node_id: int, before: Placement | None, after: Placement | None, lost_ids: Sequence[str] = ()
) -> Item:
    """Return all that must precede the broker's start on its original volumes."""
    variables = (
        "Move the new copies out of all other log directories, by running this script in sh on its host, once for each "
        "restored directory. Set ORIGINAL to that directory, and KEEP to an empty one outside all log directories."
    )
    if after:
        paths = {**(before or {}), **after}
        script = [f"LOG_DIRS={shlex.quote(','.join(paths))}", _OPENING]
    else:
        variables += " Set LOG_DIRS to its log.dirs."
        script = [_OPENING, _PATH_CHECK]
    if lost_ids:
        patterns = " ".join(f"-e {shlex.quote(directory_id)}" for directory_id in lost_ids)
        script.append(f'grep -qF {patterns} meta.properties || {{ echo "ORIGINAL is no lost directory"; exit 1; }}')
    script += _SCRIPT
    return Item(
        f"Act now: node {node_id} is still running, and creates any lost partition again, in any log directory. "
        "These new copies may have records of their own, so delete nothing. If a volume is only missing, "
        "do this before you go on or back:",
        details=[
            (
                "Stop the node. Set aside any directory that has replaced a volume, and put each original volume back. "
                "Keep all other nodes running."
            ),
            Detail(f"{variables} Use absolute paths.", script),
            _describe_moves(before, after),
            _WARNING,
        ],
    )


def _describe_moves(before: Placement | None, after: Placement | None) -> Detail:
    if before is None or after is None:
        return Detail("The run cannot tell which partitions have moved. The script finds and names them.")
    old_paths = _index_paths(before)
    moves = [
        f"{key}: from {old_paths[key]} to {path}"
        for key, path in sorted(_index_paths(after).items())
        if old_paths.get(key, path) != path
    ]
    if not moves:
        return Detail("No partition has moved to another directory so far. The script finds any that does.")
    lines = moves[:_MAX_PRINTED_MOVES]
    if len(moves) > len(lines):
        lines.append(f"and {len(moves) - len(lines)} more")
    return Detail("The script names each copy that it finds. These partitions have moved so far:", lines)


def _index_paths(placement: Placement) -> dict[PartitionKey, str]:
    return {
        PartitionKey(topic, index): path
        for path, indexes_by_topic in placement.items()
        for topic, indexes in indexes_by_topic.items()
        for index in indexes
    }
