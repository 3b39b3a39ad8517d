"""``make long``: lists and runs the long forms of the tests. ``table.py`` defines them."""
