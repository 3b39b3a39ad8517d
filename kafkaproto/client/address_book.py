"""The addresses that a client knows, the nodes that they belong to, and the order in which to try them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from kafkaproto.client.errors import (
    AdminError,
    AuthenticationError,
    ClientError,
    ClusterIdError,
    NodeUnreachableError,
    WrongNodeError,
)
from kafkaproto.client.quorum_info import QuorumInfo
from kafkaproto.client.views import Node
from kafkaproto.protocol.addresses import Address, AddressMap

BROKER = "broker"
CONTROLLER = "controller"


class AddressBook:
    """Tracks the addresses of the nodes with one ``role``, ``BROKER`` or ``CONTROLLER``. It does no I/O.

    ``address_map`` maps advertised addresses to the local addresses that are dialled instead, such as port-forwards.
    """

    def __init__(self, bootstrap: Iterable[Address], role: str, address_map: AddressMap) -> None:
        self.role = role
        # A local address is stored as its advertised address, because TLS must verify the advertised name.
        self.bootstrap = list(dict.fromkeys(map(address_map.to_advertised, bootstrap)))
        self.seeds = list(self.bootstrap)
        """The addresses to ask about the cluster, in order: the bootstrap nodes, and the known brokers or voters."""
        self.nodes: tuple[Node, ...] = ()
        """The registered nodes. A controller's registration may be stale."""
        self.voter_ids: frozenset[int] = frozenset()
        """The ids of the voters. The set is empty until the quorum has been described."""
        self.leader_id = -1
        """The id of the last known leader, or -1."""
        self._address_map = address_map

        # The advertised addresses by node id, separately for each source.
        self._registered: dict[int, Sequence[Address]] = {}
        self._from_fetch: dict[int, Sequence[Address]] = {}
        self._from_broker: dict[int, Sequence[Address]] = {}
        self._from_quorum: dict[int, Sequence[Address]] = {}

        # The role and id of the node that is expected at each address.
        self._owners: dict[Address, tuple[str, int]] = {}

    def is_dialable(self, address: Address) -> bool:
        """Return whether an advertised address can be dialled as it is.

        A wildcard would lead to the client's own machine, so it counts only if the caller has listed or mapped it.
        """
        return not address.is_wildcard or address in self.bootstrap or address in self._address_map

    def find_addresses(self, node_id: int) -> list[Address]:
        """Return a node's advertised addresses, beginning with the addresses of the client's listener."""
        addresses = [
            *self._from_fetch.get(node_id, ()),
            *self._from_broker.get(node_id, ()),
            *self._registered.get(node_id, ()),
        ]
        if not any(map(self.is_dialable, addresses)):
            # A static quorum describes only its first listener, which may not be the client's.
            addresses += self._from_quorum.get(node_id, ())
        return list(dict.fromkeys(addresses))

    def substitute_bootstrap_hosts(self, ports: Sequence[int]) -> list[Address]:
        """Return each bootstrap host with each of these ports, as guesses for the address of a wildcard listener."""
        hosts = dict.fromkeys(address.host for address in self.bootstrap or self.seeds)
        addresses: list[Address] = []
        for host in hosts:
            addresses.extend(Address(host, port) for port in ports)
        return addresses

    def is_shared(self, address: Address) -> bool:
        """Return whether several nodes advertise this address, as containers do with ``localhost``."""
        advertisers = [node for node in self.nodes if node.address == address]
        return len(advertisers) > 1

    def demote(self, address: Address) -> None:
        """Move a seed to the end, so that it is tried last."""
        if address in self.seeds:
            self.seeds.remove(address)
            self.seeds.append(address)

    def record_nodes(self, nodes: tuple[Node, ...]) -> None:
        """Replace the registered nodes."""
        if nodes == self.nodes:
            # The cluster is described before each request to a particular node.
            return
        self.nodes = nodes
        self._registered = {node.id: [node.address] for node in nodes}
        self._update_seeds()

    def record_leader(self, leader_id: int, address: Address | None) -> None:
        """Record the leader's id, and its address if a Fetch response has reported it."""
        self.leader_id = leader_id
        if address is not None:
            self._from_fetch[leader_id] = [address]
        self._update_seeds()

    def record_quorum(self, quorum: QuorumInfo) -> None:
        """Record the voters and their addresses. An address book of brokers ignores the quorum."""
        if self.role == BROKER:
            return
        self.voter_ids = frozenset(voter.replica_id for voter in quorum.voters)
        # With several listeners, the response does not show which one this client uses.
        if len(quorum.listeners()) == 1:
            self._from_quorum.update(quorum.list_addresses())
        self._update_seeds()

    def start_from_voters(self, voters: Mapping[int, Sequence[Address]], leader_id: int) -> None:
        """Replace the bootstrap addresses with the voters' advertised addresses, as a broker has reported them."""
        self.bootstrap.clear()
        self.seeds.clear()
        self.voter_ids = frozenset(voters)
        self._from_broker = dict(voters)
        self.record_leader(leader_id, address=None)

    def record_owner(self, address: Address, role: str, node_id: int) -> None:
        """Record which node is expected at an address, for use in error messages."""
        self._owners[address] = role, node_id

    def _update_seeds(self) -> None:
        """Add the addresses of the current members to the seeds, and remove the addresses of former members."""
        if self.role == BROKER:
            member_ids = [node.id for node in self.nodes if not node.is_fenced]
        else:
            # A registration outlives its controller, and anything may have that address by now.
            member_ids = [self.leader_id, *sorted(self.voter_ids)]

        current_seeds = dict.fromkeys(self.bootstrap)
        for node_id in member_ids:
            for address in filter(self.is_dialable, self.find_addresses(node_id)):
                current_seeds[address] = None
                self._owners.setdefault(address, (self.role, node_id))

        # The remaining seeds keep their order, so that a demoted seed stays after the ones that responded.
        remaining_seeds = [address for address in self.seeds if address in current_seeds]
        self.seeds = list(dict.fromkeys([*remaining_seeds, *current_seeds]))

    def explain(self, error: ClientError) -> None:
        """Set the error's ``note`` to say which node the failed address belongs to, and how to reach that node."""
        if isinstance(error, AdminError) and error.retriable and error.address in self._address_map:
            # If two port-forwards are swapped, a follower responds at the leader's address.
            error.note = f"{error.address} is dialled at {self._address_map.to_local(error.address)}"
        if not isinstance(error, NodeUnreachableError | AuthenticationError | ClusterIdError):
            return
        if error.note:
            # An error may be explained more than once, and keeps its first note.
            return

        address = error.address
        if address in self._address_map:
            error.note = f"that is {self._describe_owner(address)}, dialled at {self._address_map.to_local(address)}"
        elif isinstance(error, AuthenticationError):
            error.note = f"that is {self._describe_owner(address)}"
        elif isinstance(error, WrongNodeError):
            remedy = "add an address that leads to that node to the bootstrap addresses"
            error.note = f"that is {self._describe_owner(address)}; {remedy}"
        elif address not in self.bootstrap and address in self._owners:
            remedy = f"if it has another one from here, pass --connect-to {address}=HOST:PORT"
            error.note = f"that is {self._describe_owner(address)}; {remedy}"

    def _describe_owner(self, address: Address) -> str:
        if address not in self._owners:
            return f"a bootstrap {self.role}"
        role, node_id = self._owners[address]
        return f"the advertised address of {self.describe_node(role, node_id)}"

    def describe_node(self, role: str, node_id: int) -> str:
        """Return the name of a node for an error message, such as ``broker 1``."""
        if role == CONTROLLER and node_id == self.leader_id:
            return f"the leader, controller {node_id}"
        return f"{role} {node_id}"
