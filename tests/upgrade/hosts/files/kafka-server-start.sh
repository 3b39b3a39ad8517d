#!/bin/sh
# Replaces Kafka's script of this name. As there, the JVM becomes the unit's main process.
exec "$(dirname "$0")/kafka-run-class.sh" kafka.Kafka "$@" >>"$LOG_DIR/server.log" 2>&1
