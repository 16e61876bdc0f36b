{{- $name := .Release.Name }}
# At most one node may be stopped at a time, because two of three are a majority.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: {{ $name }}}
