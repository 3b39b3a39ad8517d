"""The client under test as a command or a function, and the result of one execution."""
