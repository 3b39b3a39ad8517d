"""The codec in compiled Python: generates functions for one version of a message, and compiles them on first use.

These functions are fast, but only detect errors. The reference codec (``kafkaproto.backends.reference``), which is
slow, locates and describes them on demand.

They are fast because they make few calls. Versions are resolved when the source is generated, and a function works on
``bytes`` and an offset instead of a stream. One ``struct`` call handles consecutive fields, or a whole array of items
of fixed size. Objects are created without ``__init__``. ``native/native.h`` explains the faster C codec.

``python -m kafkaproto.backends.compiler NAME VERSION`` shows the generated source.
"""
