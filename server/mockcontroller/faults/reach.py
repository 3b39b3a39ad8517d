"""Which requests the faults of a cluster can reach, so that no fault is accepted and then ignored in silence.

A fault that cannot work with ``--proxy-brokers`` is rejected. Any other that cannot reach its requests only gets a
warning, since a test may set the same faults for clusters with different listeners or releases.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, Any

from kafkaproto.common.command_options import OptionError
from kafkaproto.common.constants import ANONYMOUS
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.broker_role.forwarding import FORWARDED
from mockcontroller.exchange.requests import PRE_AUTHENTICATION_APIS
from mockcontroller.faults.routes import is_broker_client_id
from mockcontroller.options.api_names import api_keys
from mockcontroller.options.api_versions import list_api_versions
from mockcontroller.options.faults import LAGS, PARAMETERS

if TYPE_CHECKING:
    from kafkaproto.protocol.releases import ReleaseFacts
    from mockcontroller.options.listener_config import ListenerConfig, ListenerKind
    from mockcontroller.options.node import NodeConfig

_VersionRange = tuple[int, int]
_WITH_PROXY = "--real-brokers 1 --proxy-brokers"


@dataclass(frozen=True)
class FaultReach:
    """The nodes and listeners of a cluster, and its real brokers. ``broker_release`` is ``None`` without any."""

    nodes: Sequence[NodeConfig]
    listeners: Sequence[ListenerConfig]
    broker_ids: Sequence[int] = ()
    broker_release: ReleaseFacts | None = None
    is_proxied: bool = False

    @property
    def proxied_ids(self) -> Sequence[int]:
        """The brokers whose client requests the mock sees."""
        return self.broker_ids if self.is_proxied else ()

    def check(self, parameters: Mapping[str, Any]) -> None:
        """Raise `OptionError` for a fault that asks of a broker what only a controller or a mock node can do."""
        elected_id = parameters.get("elect")
        if elected_id is not True and any(node.node_id == elected_id and not node.is_controller for node in self.nodes):
            raise OptionError(f"fault: elect={elected_id}: that node has only the broker role, so it can't lead")
        for action in ("elect", "kill"):
            target_id = parameters.get(action)
            # True means that the action names no node, but it compares equal to the broker id 1.
            if target_id is not True and target_id in self.broker_ids:
                raise OptionError(
                    f"fault: {action}={target_id}: that is a real broker, and {action} needs a controller"
                )
        node_id = parameters.get("node")
        if node_id in self.broker_ids and not self.is_proxied:
            raise OptionError(f"fault: node={node_id}: that is a real broker, which needs --proxy-brokers")
        if self.is_proxied:
            self._check_proxied_actions(parameters, node_id)

    def _check_proxied_actions(self, parameters: Mapping[str, Any], node_id: int | None) -> None:
        """Raise `OptionError` for a ``lag`` or ``commit`` action that cannot work at a real broker's proxy."""
        controller_id = self.nodes[0].node_id
        if lag := _name_lag(parameters):
            raise OptionError(
                f"fault: {lag} cannot be used with --proxy-brokers, since a real broker responds from its own "
                f"metadata; hold its replication instead: Fetch node={controller_id} hold times=always"
            )
        if "commit" in parameters and node_id in self.broker_ids:
            raise OptionError(f"fault: commit cannot be used with node={node_id}, since only a controller commits")
        key = api_keys().get(parameters.get("api", ""))
        if "commit" in parameters and self._stays_at_broker(key):
            raise OptionError(
                f"fault: commit cannot be used with {parameters['api']}, which a real broker handles without the "
                "controller; use hold, error or drop"
            )

    def find_warning(self, parameters: Mapping[str, Any]) -> str | None:
        """Return why the fault misses requests that it selects, with the option that it needs, or ``None``."""
        return next(self._list_warnings(parameters), None)

    def _list_warnings(self, parameters: Mapping[str, Any]) -> Iterator[str]:
        """Yield the fault's warnings in order of precedence. Only the first is reported."""
        lag = _name_lag(parameters)
        if lag and self.broker_ids:
            yield f"{lag} does not apply to real brokers; use --broker-listen without --real-brokers"
        if lag and "broker" not in self._listener_kinds:
            yield f"{lag} applies to broker listeners, so it needs --broker-listen"
        if lag and any(node.node_id == parameters.get("node") and not node.is_broker for node in self.nodes):
            yield f"{lag} applies to broker listeners, and node {parameters['node']} has only the controller role"
        api = parameters.get("api")
        if lag and api and not any(api_keys()[api] in apis["broker"] for apis in self._apis_by_node.values()):
            yield f"{lag} applies to broker listeners, which do not serve {api}"
        is_secured = any(listener.protocol != "PLAINTEXT" for listener in self.listeners)
        if parameters.get("principal", ANONYMOUS) != ANONYMOUS and not is_secured:
            yield f"every client is {ANONYMOUS}, so principal needs --sasl-user or client certificates"
        if "node" not in parameters and is_broker_client_id(parameters.get("client_id"), self.proxied_ids):
            yield f"that is a broker's client id, and its requests to the controller need node={self.nodes[0].node_id}"
        if "api" in parameters:
            yield from self._list_api_warnings(parameters["api"], parameters.get("version"), parameters.get("node"))
        elif self.broker_ids and not self.is_proxied and "node" not in parameters:
            yield "it matches the real brokers' own requests; the requests of their clients need --proxy-brokers"

    def _list_api_warnings(self, api: str, version: int | None, node_id: int | None) -> Iterator[str]:
        """Yield the reasons why requests of the selected API, version and node may never reach the fault."""
        key = api_keys()[api]
        mock_ranges = self._list_mock_ranges(key, node_id)
        proxy_ranges = self._list_proxy_ranges(key, node_id)
        is_for_controller = node_id is not None and bool(mock_ranges)
        stays_at_broker = self._stays_at_broker(key)
        bypasses_mock = stays_at_broker and not self.is_proxied
        if bypasses_mock and not is_for_controller:
            note = ", and it matches their replication of the metadata log" if key == ApiKey.FETCH else ""
            yield f"{api} requests to the real brokers need --proxy-brokers{note}"

        ranges = mock_ranges + proxy_ranges
        if not ranges:
            yield self._explain_missing_api(api, key, node_id)
        is_served = version is None or any(lowest <= version <= highest for lowest, highest in ranges)
        # ApiVersions gets a response in any version.
        if not is_served and key != ApiKey.API_VERSIONS:
            served = ", ".join(f"{lowest}-{highest}" for lowest, highest in sorted(set(ranges)))
            yield f"the served versions of {api} are {served}; see --release and --api-versions"

        has_sasl = any(listener.protocol.startswith("SASL_") for listener in self.listeners)
        precedes_authentication = has_sasl and key in PRE_AUTHENTICATION_APIS
        if precedes_authentication and not proxy_ranges:
            yield f"on a SASL listener of the mock, faults apply only after authentication; {api} needs {_WITH_PROXY}"

        bypasses_proxy = bool(proxy_ranges) and stays_at_broker and self._is_inter_broker(key)
        if bypasses_proxy:
            yield f"brokers send {api} to one another directly, so only a client's request can match"

    def _explain_missing_api(self, api: str, key: int, node_id: int | None) -> str:
        ranges_at_any_node = self._list_mock_ranges(key, node_id=None) + self._list_proxy_ranges(key, node_id=None)
        if node_id is not None and ranges_at_any_node:
            return f"node {node_id} does not serve {api}"
        is_broker_api = any(key in apis["broker"] for apis in self._apis_by_node.values())
        if is_broker_api and "broker" not in self._listener_kinds:
            return f"a controller listener does not serve {api}; it needs --broker-listen, or {_WITH_PROXY}"
        return f"no listener serves {api}; see --release and --api-versions"

    def _list_mock_ranges(self, key: int, node_id: int | None) -> list[_VersionRange]:
        """Return the API's version range at each listener of that mock node, or of all nodes for ``None``."""
        ranges = []
        for node in self.nodes:
            if node_id in (None, node.node_id):
                apis = self._apis_by_node[node.node_id]
                ranges += [apis[kind][key] for kind in node.roles & self._listener_kinds if key in apis[kind]]
        return ranges

    def _list_proxy_ranges(self, key: int, node_id: int | None) -> list[_VersionRange]:
        """Return the API's version range at the proxies, or an empty list if no selected proxy serves the API."""
        selects_proxy = self.is_proxied and node_id in (None, *self.broker_ids)
        if selects_proxy and key in self._real_broker_apis:
            return [self._real_broker_apis[key]]
        return []

    def _stays_at_broker(self, key: int | None) -> bool:
        """Return whether a real broker handles the API itself, instead of forwarding it to the controller."""
        return key in self._real_broker_apis and key not in FORWARDED

    def _is_inter_broker(self, key: int) -> bool:
        return self.broker_release is not None and self.broker_release.apis[key].cluster_action

    @cached_property
    def _listener_kinds(self) -> set[ListenerKind]:
        """The kinds of the mock nodes' listeners that clients know. The proxies take the broker listeners' place."""
        if self.is_proxied:
            return {"controller"}
        return {listener.kind for listener in self.listeners}

    @cached_property
    def _apis_by_node(self) -> dict[int, dict[ListenerKind, Mapping[int, _VersionRange]]]:
        return {node.node_id: node.list_api_versions() for node in self.nodes}

    @cached_property
    def _real_broker_apis(self) -> Mapping[int, _VersionRange]:
        release = self.broker_release
        if release is None:
            return {}
        # Unlike a mock node, Kafka 3.9 serves the versions that 4.0 removed.
        keys = list_api_versions(release, listener="broker")
        return {key: (release.apis[key].min, release.apis[key].max) for key in keys}


def _name_lag(parameters: Mapping[str, Any]) -> str | None:
    return next((PARAMETERS[name].spelling for name in LAGS if name in parameters), None)
