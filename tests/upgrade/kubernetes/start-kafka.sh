#!/bin/sh
# The entry point of the test's images. Like those of common charts, it formats an empty volume.
set -eu
# Process 1 ignores a signal without a handler, so a pod that is deleted now would run for its whole grace period.
trap 'exit 143' TERM

ordinal=${POD_NAME##*-}
properties=/tmp/server.properties
cat /etc/kafka/server.properties - >"$properties" <<PROPERTIES
node.id=$((FIRST_NODE_ID + ordinal))
advertised.listeners=CLIENT://$POD_NAME.$DOMAIN:9092,CONTROLLER://$POD_NAME.$DOMAIN:9093
PROPERTIES

java kafka.tools.StorageTool format --config "$properties" --cluster-id "$CLUSTER_ID" --ignore-formatted
exec java -Dorg.slf4j.simpleLogger.showDateTime=true -Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss \
    kafka.Kafka "$properties"
