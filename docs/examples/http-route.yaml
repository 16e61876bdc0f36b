# Gateways add X-Forwarded-For by themselves. A node without keys judges the client by it.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: xcron
spec:
  parentRefs:
    - name: my-gateway
  hostnames: [ops.example.com]
  rules:
    - matches:
        - path: {type: PathPrefix, value: /cron}
      filters:
        - type: RequestHeaderModifier
          requestHeaderModifier:
            set: [{name: X-Forwarded-Prefix, value: /cron}]
      timeouts:
        request: 0s              # no limit, for event streams, backups, imports, removePeer and runFailed
      backendRefs:
        - {name: xcron, port: 8000}
