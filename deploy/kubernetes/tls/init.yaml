apiVersion: batch/v1
kind: Job
metadata:
  name: kvorum-init
spec:
  template:
    spec:
      securityContext:
        fsGroup: 7400
      containers:
        - name: init
          env:
            - name: KVORUM_TLS_DIRECTORY
              value: /etc/kvorum-admin-tls
          volumeMounts:
            - name: admin-tls
              mountPath: /etc/kvorum-admin-tls
              readOnly: true
      volumes:
        - name: admin-tls
          secret: {secretName: kvorum-admin-tls, defaultMode: 0440}
