{{- $name := include "xcron.name" . }}
{{- $service := .Values.service | default dict }}
apiVersion: v1
kind: Service
metadata:
  {{- include "xcron.metadata" . | nindent 2 }}
  {{- with $service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- /* The default is left out, so that a type which somebody has patched into an installed service stays. */}}
  {{- if has $service.type (list "NodePort" "LoadBalancer") }}
  type: {{ $service.type }}
  {{- end }}
  selector: {app: {{ $name }}}
  ports:
    - {name: http, port: {{ $service.port | default 8000 | int }}, targetPort: 8000}
---
# Gives each pod its own DNS name, even before it is ready, because the nodes must find each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  labels: {{- include "xcron.labels" . | fromJson | toYaml | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: {{ $name }}}
  ports:
    - {name: peer, port: 8899}
    - {name: monitor, port: 9910}
