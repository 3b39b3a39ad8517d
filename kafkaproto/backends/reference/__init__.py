"""The reference codec, which reads and writes bytes with a tree of the library ``construct`` for each layout.

It is slow, but reports exactly where and why bytes are invalid. The compiled codec is tested against it.

It takes about 100 times as long as the C codec, and up to about 340 bytes of memory per input byte.
"""
