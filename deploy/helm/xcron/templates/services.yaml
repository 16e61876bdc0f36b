{{- $name := .Release.Name }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {app: {{ $name }}}
spec:
  selector: {app: {{ $name }}}
  ports:
    - {name: http, port: 8000}
---
# Gives each pod its own DNS name, even before it is ready, because the nodes must find each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  labels: {app: {{ $name }}}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: {{ $name }}}
  ports:
    - {name: peer, port: 8899}
    - {name: monitor, port: 9910}
