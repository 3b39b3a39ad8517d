"""Tests which names and types the client package exports."""

import dataclasses
import inspect
from typing import get_args, get_type_hints

import kafkaproto
from kafkaproto import client, messages
from kafkaproto.client import (
    Admin,
    AdminClient,
    NewTopic,
)

CALLS = {name: call for name, call in inspect.getmembers(AdminClient, inspect.isfunction) if not name.startswith("_")}


def collect_project_types(annotation, types):
    """Add kafkaproto's classes in an annotation to ``types``, including those of dataclass fields."""
    # The parameter types of a Callable come as a list.
    parts = annotation if isinstance(annotation, list) else get_args(annotation)
    for part in parts:
        collect_project_types(part, types)
    is_own = isinstance(annotation, type) and annotation.__module__.startswith("kafkaproto")
    if not is_own or annotation in types:
        return
    types.add(annotation)
    if dataclasses.is_dataclass(annotation):
        collect_project_types(list(get_type_hints(annotation).values()), types)


def test_dir_and_all_list_the_lazy_exports():
    assert set(client.__all__) <= set(dir(client))
    assert set(kafkaproto.__all__) == set(kafkaproto._HOME)


def test_every_type_in_a_signature_is_exported():
    types = set()
    for call in (AdminClient.__init__, *CALLS.values()):
        collect_project_types(list(get_type_hints(call).values()), types)
    assert {NewTopic, client.Synonym, client.Replica} <= types
    exported = {getattr(client, name) for name in client.__all__}
    codec_types = {kafkaproto.Message, kafkaproto.SchemaSet, messages.RegisterControllerRecord}
    assert types - exported == codec_types


def test_admin_interface_has_only_the_upstream_calls() -> None:
    """Decommissioning is not part of Apache Kafka's interface (D14 in docs/dev/requirements.md)."""
    calls = {name for name in vars(Admin) if not name.startswith("_")}
    assert calls == {"describe_cluster", "api_versions", "unregister_broker", "unregister_controller"}
    assert hasattr(AdminClient, "decommission_controller")
