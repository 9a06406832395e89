# Each controller advertises its own Service, whose address outlives the pod, so cached DNS answers stay valid.
# POD_SERVICES in controllers.yaml lists these names.
apiVersion: v1
kind: Service
metadata:
  name: kvorum-0
spec:
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: kvorum-0}
  ports: [{name: clients, port: 7400}, {name: controllers, port: 7401}, {name: kafka, port: 9093}, {name: etcd, port: 2379}]
---
apiVersion: v1
kind: Service
metadata:
  name: kvorum-1
spec:
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: kvorum-1}
  ports: [{name: clients, port: 7400}, {name: controllers, port: 7401}, {name: kafka, port: 9093}, {name: etcd, port: 2379}]
---
apiVersion: v1
kind: Service
metadata:
  name: kvorum-2
spec:
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: kvorum-2}
  ports: [{name: clients, port: 7400}, {name: controllers, port: 7401}, {name: kafka, port: 9093}, {name: etcd, port: 2379}]
---
apiVersion: v1
kind: Service
metadata:
  name: kvorum-3
spec:
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: kvorum-3}
  ports: [{name: clients, port: 7400}, {name: controllers, port: 7401}, {name: kafka, port: 9093}, {name: etcd, port: 2379}]
---
apiVersion: v1
kind: Service
metadata:
  name: kvorum-4
spec:
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: kvorum-4}
  ports: [{name: clients, port: 7400}, {name: controllers, port: 7401}, {name: kafka, port: 9093}, {name: etcd, port: 2379}]
