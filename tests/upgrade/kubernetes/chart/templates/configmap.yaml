apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
data:
  server.properties: |
    process.roles=broker,controller
    controller.quorum.voters={{ include "kafka.voters" . }}
    listeners=CLIENT://:9092,CONTROLLER://:9093
    listener.security.protocol.map=CLIENT:PLAINTEXT,CONTROLLER:PLAINTEXT
    controller.listener.names=CONTROLLER
    inter.broker.listener.name=CLIENT
    log.dirs=/data/kafka
    min.insync.replicas=2
    log.cleaner.dedupe.buffer.size=2097152
