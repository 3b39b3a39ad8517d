"""Parses ``--faults`` with the faults of `table`, and checks that the other options provide what each fault needs."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from typing import TYPE_CHECKING, Self

from everyfault.application.faults.calls.call_fault import CallFault
from everyfault.application.faults.mock_actions import MockAction
from everyfault.application.faults.situations.situation import Situation
from everyfault.application.faults.table import FAULTS, find_class, list_own_classes
from everyfault.cases.fault_specs import FaultSpec, check_action, has_word
from everyfault.cases.points import HTTP_API
from kafkaproto.common.command_options import OptionError
from mockcontroller.options.fault_syntax import split_parameters

if TYPE_CHECKING:
    from everyfault.application.faults.delivery_fault import DeliveryFault
    from everyfault.application.model.dependencies import Dependency
    from everyfault.cases.points import BaselineRequest, Injection


class DeliverySpec(FaultSpec):
    """An entry of ``--faults`` for an application."""

    @classmethod
    def parse(cls, text: str) -> Self:
        """Parse one entry of ``--faults``. Raises `OptionError`, also if the fault never applies to the named API."""
        spec = super().parse(text)
        only_apis = find_class(spec.fault).only_apis
        if only_apis and spec.api not in (None, *only_apis):
            raise OptionError(f"--faults {text}: {spec.fault} applies only to {', '.join(only_apis)}")
        return spec

    @classmethod
    def _check_fault(cls, fault: str, text: str) -> None:
        fault_class = find_class(fault)
        if not issubclass(fault_class, MockAction):
            fault_class.check_parameters(fault)
            return
        own_classes = list_own_classes()
        for own_class in own_classes:
            if has_word(fault, own_class.name):
                raise OptionError(f"--faults {text}: {_describe_forms(own_class)}")
        own_names = [name for own_class in own_classes for name in (own_class.name, *own_class.variants)]
        check_action(fault, text, own_names)

    @classmethod
    def _list_apis(cls, fault: str) -> Collection[str]:
        return {*super()._list_apis(fault), *find_class(fault).only_apis}

    def _inject_at(self, request: BaselineRequest) -> Iterable[Injection]:
        fault_class = find_class(self.fault)
        if self.api is None and request.point.api not in fault_class.default_apis:
            return ()
        return fault_class.inject_at(self.fault, request)


def _describe_forms(fault_class: type[DeliveryFault]) -> str:
    """Return the part of an error message that lists the valid forms of a fault, after an invalid parameter."""
    *other_forms, last_form = fault_class.list_forms()
    return f"expected {', '.join(other_forms)} or {last_form}" if other_forms else f"{last_form} takes no parameters"


def _iter_entries(text: str) -> Iterator[tuple[str, type[DeliveryFault]]]:
    """Yield each fault of ``--faults`` with its class. Raises `OptionError` if any entry is invalid."""
    for specs in DeliverySpec.parse_all(text):
        yield from ((spec.fault, find_class(spec.fault)) for spec in specs)


def check_admin_faults(text: str) -> None:
    """Raise `OptionError` if ``--faults`` is invalid, or has a fault for applications."""
    for fault, fault_class in _iter_entries(text):
        if not issubclass(fault_class, MockAction):
            raise OptionError(f"--faults {fault}: requires --real-brokers")


def check_delivery_faults(text: str, *, is_service: bool, instances: int | None = None) -> None:
    """Raise `OptionError` if ``--faults`` is invalid for an application with this ``--service`` and ``--instances``."""
    for fault, fault_class in _iter_entries(text):
        if "stale_read" in split_parameters(fault):
            raise OptionError(f"--faults {fault}: applies only to mock brokers, so omit --real-brokers")
        if fault_class.needs_service and not is_service:
            raise OptionError(f"--faults {fault_class.name}: requires --service")
        if fault_class.needs_second_instance and instances != 2:
            raise OptionError(f"--faults {fault_class.name}: requires --instances 2")
    for specs in DeliverySpec.parse_all(text):
        for spec in specs:
            if len(specs) > 1 and issubclass(find_class(spec.fault), Situation):
                raise OptionError(f"--faults {spec.fault}: cannot be combined with another fault by +")


def check_call_faults(text: str, dependencies: Iterable[Dependency]) -> None:
    """Raise `OptionError` if ``--faults`` has a fault at dependency calls, but that dependency is not configured."""
    given_apis = {dependency.api for dependency in dependencies}
    for spec in (spec for specs in DeliverySpec.parse_all(text) for spec in specs):
        fault_class = find_class(spec.fault)
        apis = [spec.api] if spec.api else fault_class.only_apis
        # As with Kafka's APIs, a fault in the list may match nothing, unless its entry names the API.
        if issubclass(fault_class, CallFault) and given_apis.isdisjoint(apis) and (spec.api or not given_apis):
            options = dict.fromkeys("--output-http" if api == HTTP_API else "--dependency" for api in apis)
            purpose = f" for {spec.api}" if spec.api else ""
            raise OptionError(f"--faults {spec.fault}: requires {' or '.join(options)}{purpose}")


def check_shared_cluster(text: str, replica_count: int) -> None:
    """Raise `OptionError` if ``--faults`` has a fault that is impossible in the cluster which all cases share.

    That is a fault that needs more replicas than ``replica_count``, or one that kills the controller.
    """
    for fault, fault_class in _iter_entries(text):
        if fault_class.without_replicas is not None and replica_count < 2:
            raise OptionError(f"--faults {fault}: needs a second replica, and so --real-brokers 2 or more")
        if "kill" in split_parameters(fault):
            raise OptionError(
                f"--faults {fault}: the controller would be missing in all later cases; crash kills the application, "
                "and broker-crash a broker"
            )


def format_names_for_help(*, needs_service: bool) -> str:
    """Return a comma-separated list of the faults that need real brokers, for the help of ``--faults``.

    ``needs_service`` selects either the faults that require ``--service``, or those that do not.
    """
    classes = [fault_class for fault_class in list_own_classes() if fault_class.needs_service == needs_service]
    return ", ".join(fault_class.usage or fault_class.name for fault_class in classes)


def format_defaults() -> str:
    """Return the default of ``--faults`` with real brokers."""
    return ",".join(entry for fault_class in FAULTS for entry in fault_class.list_default_entries())
