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
            # Brokers and controllers then name a certificate alike, by its whole subject.
            - name: KVORUM_KAFKA_PRINCIPAL_MAPPING_RULES
              value: DEFAULT
            - name: KVORUM_KAFKA_SUPER_USERS
              value: User:CN=kafka;User:CN=admin
