{{- range $role := list "broker" "controller" }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kafka-{{ $role }}
spec:
  serviceName: kafka-headless
  updateStrategy: {{ toJson (get $.Values $role).updateStrategy }}
  selector:
    matchLabels:
      app: kafka-{{ $role }}
  template:
    metadata:
      labels:
        app: kafka-{{ $role }}
      annotations:
        # Each upgrade changes the template, even if it changes no value.
        checksum: {{ randAlpha 16 }}
    spec:
      automountServiceAccountToken: false
      containers:
        - name: kafka
          image: localhost/sandbox:{{ $.Values.image.tag }}
          imagePullPolicy: Never
{{- end }}
