apiVersion: v1
kind: Secret
metadata:
  name: kafka
stringData:
  password: {{ .Values.password }}
