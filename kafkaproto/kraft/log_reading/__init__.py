"""Reads a metadata log in Kafka's own file format into an image.

* ``directory`` finds the files of a metadata directory, also in the ``archives`` that hold one.
* ``loader`` reads the newest snapshot and the log after it.
* ``replay`` builds an image from their records.

``kafkaproto.client.remote_log`` fetches the log of a running cluster instead.
"""
