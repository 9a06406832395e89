apiVersion: v2
name: kvorum
description: The controllers of Kvorum, a KRaft-style metadata quorum
type: application
# Both versions equal the one in CMakeLists.txt.
version: 0.7.0
appVersion: "0.7.0"
kubeVersion: ">=1.27.0-0"
