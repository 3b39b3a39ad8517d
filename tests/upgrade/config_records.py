"""Builds config records for the planner's tests."""

from __future__ import annotations

from kafkaproto.messages import ConfigRecord


def build_config(resource_type: int, owner: str, name: str, value: str) -> ConfigRecord:
    return ConfigRecord(resource_type=resource_type, resource_name=owner, name=name, value=value)
