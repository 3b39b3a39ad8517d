"""What a client knows about addresses: which were given, whose the others are, and in which order to ask them."""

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

BROKER, CONTROLLER = "broker", "controller"


class AddressBook:
    """The addresses of the nodes of one ``role``. It does no I/O."""

    def __init__(self, bootstrap: Iterable[Address], role: str, address_map: AddressMap) -> None:
        self.role = role
        # The local end of a mapping is still dialled as given, but TLS must verify the advertised name.
        self.bootstrap = list(dict.fromkeys(map(address_map.to_advertised, bootstrap)))
        self.seeds = list(self.bootstrap)
        """Where to ask about the cluster, in this order: bootstrap nodes, and brokers or voters."""
        self.nodes: tuple[Node, ...] = ()
        """The registered nodes. A controller's registration may be stale."""
        self.voter_ids: frozenset[int] = frozenset()
        """Empty until the quorum has been described."""
        self.leader_id = -1
        self._map = address_map
        self._registered: dict[int, Sequence[Address]] = {}
        self._from_fetch: dict[int, Sequence[Address]] = {}
        self._from_broker: dict[int, Sequence[Address]] = {}
        self._from_quorum: dict[int, Sequence[Address]] = {}
        self._owners: dict[Address, tuple[str, int]] = {}

    def is_dialable(self, address: Address) -> bool:
        """Whether an advertised address can be used as it is. A wildcard would lead to the client's own machine."""
        return not address.is_wildcard or address in self.bootstrap or address in self._map

    def find_addresses(self, node_id: int) -> list[Address]:
        """A node's advertised addresses, those for the client's listener first."""
        registered = self._registered.get(node_id, ())
        addresses = [*self._from_fetch.get(node_id, ()), *self._from_broker.get(node_id, ()), *registered]
        if not any(map(self.is_dialable, addresses)):
            # A static quorum describes only its first listener, which may not be the client's.
            addresses += self._from_quorum.get(node_id, ())
        return list(dict.fromkeys(addresses))

    def substitute_bootstrap_hosts(self, ports: Sequence[int]) -> list[Address]:
        """Where a wildcard listener with one of these ports may be reached."""
        hosts = dict.fromkeys(address.host for address in self.bootstrap or self.seeds)
        return [Address(host, port) for host in hosts for port in ports]

    def is_shared(self, address: Address) -> bool:
        """Whether several nodes advertise this address, as containers do with ``localhost``."""
        return sum(node.address == address for node in self.nodes) > 1

    def demote(self, address: Address) -> None:
        """Ask this seed last."""
        if address in self.seeds:
            self.seeds.remove(address)
            self.seeds.append(address)

    def record_nodes(self, nodes: tuple[Node, ...]) -> None:
        self.nodes = nodes
        self._registered = {node.id: [node.address] for node in nodes}
        self._update_seeds()

    def record_leader(self, leader_id: int, address: Address | None) -> None:
        self.leader_id = leader_id
        if address is not None:
            self._from_fetch[leader_id] = [address]
        self._update_seeds()

    def record_quorum(self, quorum: QuorumInfo) -> None:
        if self.role == BROKER:
            return
        self.voter_ids = frozenset(voter.replica_id for voter in quorum.voters)
        # With several listeners, the response does not show which one this client uses.
        if len(quorum.listeners()) == 1:
            self._from_quorum.update(quorum.list_addresses())
        self._update_seeds()

    def start_from_voters(self, voters: Mapping[int, Sequence[Address]], leader_id: int) -> None:
        """Replace the bootstrap addresses by advertised ones, such as those that a broker has named."""
        self.bootstrap.clear()
        self.seeds.clear()
        self.voter_ids = frozenset(voters)
        self._from_broker = dict(voters)
        self.record_leader(leader_id, None)

    def record_owner(self, address: Address, role: str, node_id: int) -> None:
        """Note which node is expected at an address, for error messages."""
        self._owners[address] = role, node_id

    def _update_seeds(self) -> None:
        if self.role == BROKER:
            member_ids = [node.id for node in self.nodes if not node.is_fenced]
        else:
            # A registration outlives its controller, and anything may have that address by now.
            member_ids = [self.leader_id, *sorted(self.voter_ids)]
        current = dict.fromkeys(self.bootstrap)
        for node_id in member_ids:
            for address in filter(self.is_dialable, self.find_addresses(node_id)):
                current[address] = None
                self._owners.setdefault(address, (self.role, node_id))
        kept = [address for address in self.seeds if address in current]
        self.seeds = list(dict.fromkeys([*kept, *current]))

    def explain(self, error: ClientError) -> None:
        """Add to a connection's error whose address it is, and how to reach that node."""
        if isinstance(error, AdminError) and error.retriable and error.address in self._map:
            # With two forwards swapped, a follower responds under the leader's name.
            error.note = f"{error.address} is dialled at {self._map.to_local(error.address)}"
        if not isinstance(error, NodeUnreachableError | AuthenticationError | ClusterIdError) or error.note:
            return
        address = error.address
        if address in self._map:
            error.note = f"that is {self._describe_owner(address)}, dialled at {self._map.to_local(address)}"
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
        return f"the advertised address of {self.describe_node(*self._owners[address])}"

    def describe_node(self, role: str, node_id: int) -> str:
        if role == CONTROLLER and node_id == self.leader_id:
            return f"the leader, controller {node_id}"
        return f"{role} {node_id}"
