apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kafka-dashboard
spec:
  serviceName: kafka-headless
  replicas: 0
  selector:
    matchLabels:
      app: kafka-dashboard
  template:
    metadata:
      labels:
        app: kafka-dashboard
    spec:
      automountServiceAccountToken: false
      containers:
        - name: dashboard
          image: localhost/kafka-dashboard:1
          imagePullPolicy: Never
