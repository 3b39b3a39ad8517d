"""The reference codec, which reads and writes bytes with a tree of the library ``construct`` for each layout.

It is slow, but reports exactly where and why bytes are invalid. The compiled codec is tested against it.
"""
