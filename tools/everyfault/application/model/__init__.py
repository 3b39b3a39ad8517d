"""The plain data that the other packages exchange, and the functions that read records."""
