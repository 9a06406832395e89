# Adds mutual TLS and ACLs to brokers.yaml.
spec:
  template:
    spec:
      containers:
        - name: kafka
          env:
            # No listener's name may end in SSL, because the image then demands password files.
            - name: KAFKA_LISTENER_SECURITY_PROTOCOL_MAP
              value: CONTROLLER:SSL,BROKER:SSL
            - name: KAFKA_SSL_KEYSTORE_TYPE
              value: PEM
            - name: KAFKA_SSL_KEYSTORE_LOCATION
              value: /etc/kafka/secrets/tls-combined.pem
            - name: KAFKA_SSL_TRUSTSTORE_TYPE
              value: PEM
            - name: KAFKA_SSL_TRUSTSTORE_LOCATION
              value: /etc/kafka/secrets/ca.crt
            - name: KAFKA_SSL_CLIENT_AUTH
              value: required
            - name: KAFKA_AUTHORIZER_CLASS_NAME
              value: org.apache.kafka.metadata.authorizer.StandardAuthorizer
            - name: KAFKA_SUPER_USERS
              value: User:CN=kafka;User:CN=admin
          volumeMounts:
            - name: tls
              mountPath: /etc/kafka/secrets
              readOnly: true
            - name: client
              mountPath: /etc/kafka-client
              readOnly: true
      volumes:
        - name: tls
          secret: {secretName: kafka-broker-tls, defaultMode: 0440}
        - name: client
          configMap:
            name: kafka-client
