"""Reads a cluster's metadata log for the checks of a command."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from kafkaproto.client.cluster_description import BROKERS
from kafkaproto.client.controller_lookup import make_observer
from kafkaproto.client.errors import ClientError
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.client.router import RequestRouter

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.image import Image


class ImageReader:
    """Reads the metadata log at most once, so that the checks of one command share it."""

    def __init__(self, router: RequestRouter) -> None:
        self._router = router
        self._image: Image | None = None
        self._image_error: ClientError | None = None

    async def read(self) -> Image:
        """Return the image of the log. Fetching it needs CLUSTER_ACTION permission, and access to the controllers."""
        # A failure is kept too, since controllers that do not respond take a timeout each time.
        if self._image_error is not None:
            raise self._image_error
        if self._image is None:
            try:
                self._image = await self._fetch_image()
            except ClientError as error:
                self._image_error = error
                raise
        return self._image

    async def _fetch_image(self) -> Image:
        # These modules are slow to import, and most commands do not need them.
        from kafkaproto.client.remote_log import ImageConsumer
        from kafkaproto.kraft.log_reading.errors import LoadError
        from kafkaproto.kraft.log_reading.unknown_records import UnknownRecords

        if self._router.endpoint_type == BROKERS:
            # The controllers are often out of reach for a client of the brokers, so retries would only delay it.
            observer = await make_observer(self._router, replace(self._router.config, retries=0))
        else:
            observer = MetadataObserver(**self._router.build_client_arguments())

        consumer = ImageConsumer(
            Path("the metadata log"), self._router.schema_set, report=None, unknown=UnknownRecords()
        )
        async with observer:
            try:
                return (await consumer.catch_up(observer)).image
            except LoadError as error:
                raise ClientError(str(error)) from error
