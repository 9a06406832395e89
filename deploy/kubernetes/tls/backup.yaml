apiVersion: batch/v1
kind: CronJob
metadata:
  name: kvorum-backup
spec:
  jobTemplate:
    spec:
      template:
        spec:
          containers:
            - name: backup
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
