apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kvorum
spec:
  template:
    spec:
      containers:
        - name: kvorumd
          env:
            - name: KVORUM_KAFKA_LISTENER
              value: 0.0.0.0:9093
          ports:
            - name: kafka
              containerPort: 9093
