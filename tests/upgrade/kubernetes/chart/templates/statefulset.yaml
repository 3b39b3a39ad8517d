apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
spec:
  serviceName: {{ .Release.Name }}-headless
  replicas: {{ .Values.replicaCount }}
  podManagementPolicy: {{ .Values.podManagementPolicy }}
  updateStrategy: {{ toJson .Values.updateStrategy }}
  selector:
    matchLabels:
      app.kubernetes.io/instance: {{ .Release.Name }}
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: {{ .Release.Name }}
    spec:
      automountServiceAccountToken: false
      securityContext: {runAsUser: 1001, runAsGroup: 1001}
      containers:
        - name: kafka
          image: {{ .Values.image.repository }}:{{ required "image.tag is required" .Values.image.tag }}
          imagePullPolicy: Never
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: DOMAIN, value: {{ include "kafka.domain" . | quote }}}
            - {name: FIRST_NODE_ID, value: {{ quote .Values.firstNodeId }}}
            - {name: CLUSTER_ID, value: {{ quote .Values.clusterId }}}
            - {name: JDK_JAVA_OPTIONS, value: "-Xmx384m -XX:+UseSerialGC -XX:TieredStopAtLevel=1"}
          ports:
            - {name: client, containerPort: 9092}
            - {name: controller, containerPort: 9093}
          # This passes before the broker serves, so it proves nothing to a rolling update.
          readinessProbe:
            tcpSocket: {port: controller}
            periodSeconds: 3
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/kafka}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: config, configMap: {name: {{ .Release.Name }}}}
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 1Gi}}
