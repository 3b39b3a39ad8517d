"""Levels of metadata.version, as in schemas/releases/kafka-4.4.0.json. MV_4_2_IV1 is the level of 4.2-IV1."""

MV_3_3_IV3 = 7
MV_3_7_IV0 = 15
MV_3_7_IV4 = 19
MV_3_8_IV0 = 20
MV_3_9_IV0 = 21
MV_4_0_IV0 = 22
MV_4_0_IV1 = 23
MV_4_0_IV3 = 25
MV_4_1_IV1 = 27
MV_4_2_IV0 = 28
MV_4_2_IV1 = 29
MV_4_3_IV0 = 30
MV_4_4_IV0 = 31
MV_4_4_IV1 = 32
MV_4_4_IV2 = 33
