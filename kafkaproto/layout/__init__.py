"""Layouts, which describe the bytes of one version of a message. All three codecs are built from them."""
