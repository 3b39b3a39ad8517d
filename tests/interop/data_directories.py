"""Helpers for tests that pass a metadata directory between the mock and a real controller."""

from __future__ import annotations

from pathlib import Path

from mockcontroller.metadata.image import Image
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.loader import load

from .real_kafka import RealController


def strip_patch_version(version: str) -> str:
    return version.rpartition(".")[0]


def load_image(root: Path) -> Image:
    return load(MetadataDirectory.find(root)).image


def start(controller: RealController) -> None:
    controller.launch()
    controller.wait_until_ready()
