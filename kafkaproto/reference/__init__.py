"""The reference codec. It turns a layout into a tree of the library ``construct``, which reads and writes the bytes.

It is slow, but reports exactly where and why bytes are invalid. The compiled codec is tested against it.
"""
