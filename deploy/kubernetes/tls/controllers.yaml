apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kvorum
spec:
  template:
    spec:
      containers:
        - name: kvorumd
          # The flag overrides KVORUM_TLS_DIRECTORY for kvorumd, so that variable can make kvorumctl act as admin in
          # `kubectl exec`. A controller's key already gives full control.
          args: [statefulset, --tls-directory, /etc/kvorum-tls]
          env:
            - name: KVORUM_TLS_DIRECTORY
              value: /etc/kvorum-admin-tls
            - name: KVORUM_CONTROLLER_PRINCIPAL
              value: User:controller
            - name: KVORUM_AUTHORIZATION
              value: "on"
            - name: KVORUM_SUPER_USERS
              value: User:admin
          # These mounts have no subPath, because such mounts are not updated on renewal.
          volumeMounts:
            - name: tls
              mountPath: /etc/kvorum-tls
              readOnly: true
            - name: admin-tls
              mountPath: /etc/kvorum-admin-tls
              readOnly: true
      volumes:
        - name: tls
          secret: {secretName: kvorum-controller-tls, defaultMode: 0440}
        - name: admin-tls
          secret: {secretName: kvorum-admin-tls, defaultMode: 0440}
