"""Process logging: formatters, and standard streams that never block."""
