"""Helpers for tests that pass a metadata directory between the mock and a real controller."""

from __future__ import annotations

from pathlib import Path

from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.loader import load
from kafkaproto.kraft.metadata.image import Image
from tests.support.real_kafka.nodes import RealController


def strip_patch_version(version: str) -> str:
    return version.rpartition(".")[0]


def load_image(root: Path) -> Image:
    return load(MetadataDirectory.find(root)).image


def start(controller: RealController) -> None:
    controller.launch()
    controller.wait_until_ready()
