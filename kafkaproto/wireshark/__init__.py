"""A Wireshark dissector in Lua, which consists of the layouts of all requests and responses and an interpreter.

``tables`` writes the layouts as Lua tables. ``dissector.lua`` is the interpreter, and is the same for any definitions.
"""
