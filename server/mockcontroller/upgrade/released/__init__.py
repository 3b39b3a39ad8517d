"""Released names and JSON keys, as adapters to the planner's stages. No stage imports this package."""
