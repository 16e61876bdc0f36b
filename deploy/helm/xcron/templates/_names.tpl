{{- /* "helm upgrade --reuse-values" keeps the values of an older chart, so each newer value may be nil. */}}

{{- define "xcron.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{- /* As JSON. Selectors use only the label app, because those of an installed StatefulSet cannot change. */}}
{{- define "xcron.labels" -}}
{{- $labels := dict
  "app" (include "xcron.name" .)
  "app.kubernetes.io/name" (.Values.nameOverride | default .Chart.Name)
  "app.kubernetes.io/instance" .Release.Name
  "app.kubernetes.io/version" .Chart.AppVersion
  "app.kubernetes.io/managed-by" .Release.Service
  "helm.sh/chart" (printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_") }}
{{- merge $labels (.Values.commonLabels | default dict) | toJson }}
{{- end }}

{{- define "xcron.metadata" -}}
name: {{ include "xcron.name" . }}
labels: {{- include "xcron.labels" . | fromJson | toYaml | nindent 2 }}
{{- end }}

{{- define "xcron.serviceAccount" -}}
{{- with .Values.serviceAccount }}{{ .name | default (.create | default false | ternary (include "xcron.name" $) "") }}{{ end }}
{{- end }}
