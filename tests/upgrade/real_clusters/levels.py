"""The levels of metadata.version that the checks use."""

LEVEL_3_3_IV2 = 6
LEVEL_3_7_IV4 = 19
LEVEL_3_8_IV0 = 20
LEVEL_3_9_IV0 = 21
