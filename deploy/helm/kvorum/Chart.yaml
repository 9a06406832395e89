apiVersion: v2
name: kvorum
description: The controllers of Kvorum, a KRaft-style metadata quorum
# deploy/archive.sh sets both versions to that of the release.
version: 0.0.0
appVersion: latest
kubeVersion: ">=1.27.0-0"
