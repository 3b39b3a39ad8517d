apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kafka
spec:
  serviceName: kafka-headless
  updateStrategy: {type: RollingUpdate}
  selector:
    matchLabels:
      app: kafka
  template:
    metadata:
      labels:
        app: kafka
    spec:
      automountServiceAccountToken: false
      containers:
        - name: kafka
          image: localhost/sandbox:{{ .Values.image.tag }}
          imagePullPolicy: Never
          # The shutdown outlasts the default grace period. The next pod logs whether it was completed.
          command:
            - sh
            - -c
            - |
              trap 'sleep 40; echo "clean shutdown" >/data/marker; exit' TERM
              cat /data/marker
              echo started
              sleep infinity & wait
          volumeMounts:
            - {name: data, mountPath: /data}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 1Gi}}
