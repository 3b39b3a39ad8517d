#!/bin/sh
# Replaces Kafka's script of this name. The small heap and the quick compiler let three nodes share a small machine.
exec java -Xmx384m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC \
    -Dorg.slf4j.simpleLogger.showDateTime=true -Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss \
    -cp "$(dirname "$0")/../libs/*" "$@"
