"""What ``kafka-cluster`` prints: the table of endpoints, and the versions of each node.

Columns, their widths and trailing spaces are those of Kafka 4.4.0's tool.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kafkaproto.client.errors import ClientError
from kafkaproto.client.views import ApiRange, Decommission, Node, NodeApiVersions
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.releases import RELEASES, ApiFacts, release_facts
from kafkaproto.tools.arguments import one_line
from kafkaproto.uuids import uuid_to_text


def endpoints_table(nodes: Sequence[Node], *, controllers: bool) -> Iterator[str]:
    """A header, and a line for each node.

    The columns of hosts and racks are as wide as their longest entry, even if their header is wider.
    """
    host_width = max((len(node.host) for node in nodes), default=100)
    rack_width = max((len(node.rack) for node in nodes if node.rack), default=10)

    def row(node_id: str, host: str, port: str, rack: str, state: str, kind: str) -> str:
        # Controllers have no column for a state.
        middle = "" if controllers else f"{state:<10} "
        return f"{node_id:<10} {host:<{host_width}} {port:<10} {rack:<{rack_width}} {middle}{kind:<15}"

    yield row("ID", "HOST", "PORT", "RACK", "STATE", "ENDPOINT_TYPE")
    for node in nodes:
        state = "fenced" if node.is_fenced else "unfenced"
        kind = "controller" if controllers else "broker"
        yield row(str(node.id), node.host, str(node.port), "null" if node.rack is None else node.rack, state, kind)


def api_versions_lines(node: Node, found: NodeApiVersions | ClientError) -> Iterator[str]:
    """A line for the node, one for each API, and a closing one. A node that did not respond has only one line."""
    rack = "null" if node.rack is None else node.rack
    head = f"{node.host}:{node.port} (id: {node.id} rack: {rack} isFenced: {str(node.is_fenced).lower()}) ->"
    if isinstance(found, ClientError):
        yield f"{head} ERROR: {one_line(str(found))}"
        return
    known = release_facts(RELEASES[-1]).apis
    # The APIs that the node lists, and those that it lacks but a broker has.
    keys = sorted({*found.apis, *(key for key, api in known.items() if "broker" in api.listeners)})
    yield f"{head} ("
    for key in keys:
        comma = "" if key == keys[-1] else ","
        yield f"\t{_api_line(key, found.apis.get(key), known.get(key))}{comma}"
    yield ")"


def _api_line(key: int, theirs: ApiRange | None, ours: ApiFacts | None) -> str:
    name = f"{ours.name if ours else 'UNKNOWN'}({key}): "
    if theirs is None:
        return name + "UNSUPPORTED"
    versions = str(theirs.min) if theirs.min == theirs.max else f"{theirs.min} to {theirs.max}"
    if ours is None:
        return name + versions
    # Kafka counts unstable versions as usable.
    if ours.max_unstable < theirs.min:
        usable = "unusable: node too new"
    elif theirs.max < ours.min:
        usable = "unusable: node too old"
    else:
        usable = f"usable: {min(ours.max_unstable, theirs.max)}"
    return f"{name}{versions} [{usable}]"


def decommission_lines(controller_id: int, result: Decommission, *, dry_run: bool) -> Iterator[str]:
    """The checks that passed, what was or would be written, and the record."""
    yield f"Checks of controller {controller_id}:"
    yield from (f"  ok: {check}" for check in result.checks)
    yield from (f"  not checked: {subject}" for subject in result.not_checked)
    yield from format_decommission_result(result, dry_run=dry_run)


def format_decommission_result(result: Decommission, *, dry_run: bool) -> Iterator[str]:
    """What was or would be written, and the record."""
    record = result.record
    if record is None:
        yield "The registration is deleted."
        return
    if result.api is None:
        yield "Nothing to write: the registration is already decommissioned."
        return
    if not dry_run:
        yield f"Written with {result.api}, and read back:"
    elif result.api == "UnregisterController":
        yield "DRY RUN: would send API key 94, and if the cluster can't serve it, write:"
    else:
        yield "DRY RUN: would write:"
    yield f"  incarnation id: {uuid_to_text(record.incarnation_id)}"
    yield f"  ZkMigrationReady: {str(record.zk_migration_ready).lower()}"
    for point in record.end_points:
        yield f"  endpoint: {point.name}://{Address(point.host, point.port)}"
    for feature in record.features:
        yield f"  {feature.name}: {feature.min_supported_version}-{feature.max_supported_version}"
