"""Formats the output of ``kafka-cluster``: endpoints, API versions, and the result of a decommission.

The columns, their widths and the trailing spaces are those of Kafka 4.4.0's tool.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kafkaproto.client.errors import ClientError
from kafkaproto.client.views import ApiRange, Decommission, Node, NodeApiVersions
from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.releases import RELEASES, ApiFacts, release_facts
from kafkaproto.tools.output_format import one_line

_DEFAULT_HOST_WIDTH = 100
_DEFAULT_RACK_WIDTH = 10


def endpoints_table(nodes: Sequence[Node], *, controllers: bool) -> Iterator[str]:
    """Yield a header line, and a line for each node.

    The host and rack columns are as wide as their longest entry, even if their header is wider.
    """
    host_width = max((len(node.host) for node in nodes), default=_DEFAULT_HOST_WIDTH)
    rack_width = max((len(node.rack) for node in nodes if node.rack), default=_DEFAULT_RACK_WIDTH)

    def format_row(*, node_id: str, host: str, port: str, rack: str, state: str, endpoint_type: str) -> str:
        # Controllers have no state column.
        state_column = "" if controllers else f"{state:<10} "
        return f"{node_id:<10} {host:<{host_width}} {port:<10} {rack:<{rack_width}} {state_column}{endpoint_type:<15}"

    yield format_row(node_id="ID", host="HOST", port="PORT", rack="RACK", state="STATE", endpoint_type="ENDPOINT_TYPE")
    endpoint_type = "controller" if controllers else "broker"
    for node in nodes:
        state = "fenced" if node.is_fenced else "unfenced"
        yield format_row(
            node_id=str(node.id),
            host=node.host,
            port=str(node.port),
            rack=_format_rack(node),
            state=state,
            endpoint_type=endpoint_type,
        )


def _format_rack(node: Node) -> str:
    return "null" if node.rack is None else node.rack


def api_versions_lines(node: Node, found: NodeApiVersions | ClientError) -> Iterator[str]:
    """Yield an opening line for the node, a line for each API, and a closing line.

    ``found`` is the node's ApiVersions result, or the error of that request. An error takes a single line.
    """
    is_fenced = str(node.is_fenced).lower()
    heading = f"{node.host}:{node.port} (id: {node.id} rack: {_format_rack(node)} isFenced: {is_fenced}) ->"
    if isinstance(found, ClientError):
        yield f"{heading} ERROR: {one_line(str(found))}"
        return

    # The broker APIs of the latest release are listed even if the node lacks them.
    client_apis = release_facts(RELEASES[-1]).apis
    broker_api_keys = [api_key for api_key, facts in client_apis.items() if "broker" in facts.listeners]
    api_keys = sorted({*found.apis, *broker_api_keys})

    yield f"{heading} ("
    for api_key in api_keys:
        description = _describe_api(api_key, found.apis.get(api_key), client_apis.get(api_key))
        comma = "" if api_key == api_keys[-1] else ","
        yield f"\t{description}{comma}"
    yield ")"


def _describe_api(api_key: int, node_range: ApiRange | None, client_api: ApiFacts | None) -> str:
    """Describe the versions of an API that the node supports, and the highest one that this client can use."""
    name = "UNKNOWN" if client_api is None else client_api.name
    label = f"{name}({api_key})"
    if node_range is None:
        return f"{label}: UNSUPPORTED"

    versions = str(node_range.min)
    if node_range.max != node_range.min:
        versions += f" to {node_range.max}"
    if client_api is None:
        return f"{label}: {versions}"

    # Kafka counts unstable versions as usable.
    if client_api.max_unstable < node_range.min:
        usability = "unusable: node too new"
    elif node_range.max < client_api.min:
        usability = "unusable: node too old"
    else:
        usability = f"usable: {min(client_api.max_unstable, node_range.max)}"
    return f"{label}: {versions} [{usability}]"


def format_decommission_result(result: Decommission, *, dry_run: bool) -> Iterator[str]:
    """Yield a line that says what was or would be written, followed by the fields of the record."""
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
    for endpoint in record.end_points:
        yield f"  endpoint: {endpoint.name}://{Address(endpoint.host, endpoint.port)}"
    for feature in record.features:
        yield f"  {feature.name}: {feature.min_supported_version}-{feature.max_supported_version}"
