apiVersion: v2
name: xcron
description: A scheduler that calls URLs on time, whichever machines have died
type: application
version: 0.13.0
appVersion: 0.13.0
kubeVersion: ">=1.25.0-0"
