# Written by render.sh. To change it, change the chart in deploy/helm/xcron.
# Creates a new cluster of three nodes. No public registry has the image, so first build it and give it to the cluster:
#   docker build -t xcron:local .
#   kind load docker-image xcron:local     # or: minikube image load xcron:local
# For other clusters, push the image to your registry, and put its name into "image" below. Then:
#   xcron init --kubernetes     # in an empty folder. It prints the API keys
#   kubectl create secret generic xcron --from-file=xcron.toml --from-file=shared-secret
#   kubectl apply -f xcron.yaml
#   kubectl port-forward svc/xcron 8000
# A pod does not start without these keys and that secret. docs/operate/kubernetes.md has more.
# xcron.toml can also have alert addresses and credentials. After you have edited it, change the secret:
#   kubectl patch secret xcron -p "{\"data\": {\"xcron.toml\": \"$(base64 < xcron.toml | tr -d '\n')\"}}"
# Kubernetes updates the file in the pods, usually within two minutes, and the nodes read it without a restart.
# Each further key of the secret becomes a file in /etc/xcron, for a client_secret_file or a certificate.
---
# At most one node may be evicted at a time, because two of three are a majority.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: xcron
  labels:
    app: xcron
    app.kubernetes.io/instance: xcron
    app.kubernetes.io/name: xcron
    app.kubernetes.io/version: 0.13.0
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: xcron}
---
apiVersion: v1
kind: Service
metadata:
  name: xcron
  labels:
    app: xcron
    app.kubernetes.io/instance: xcron
    app.kubernetes.io/name: xcron
    app.kubernetes.io/version: 0.13.0
spec:
  selector: {app: xcron}
  ports:
    - {name: http, port: 8000, targetPort: 8000}
---
# Gives each pod its own DNS name, even before it is ready, because the nodes must find each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: xcron-peers
  labels:
    app: xcron
    app.kubernetes.io/instance: xcron
    app.kubernetes.io/name: xcron
    app.kubernetes.io/version: 0.13.0
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: xcron}
  ports:
    - {name: peer, port: 8899}
    - {name: monitor, port: 9910}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: xcron
  labels:
    app: xcron
    app.kubernetes.io/instance: xcron
    app.kubernetes.io/name: xcron
    app.kubernetes.io/version: 0.13.0
spec:
  serviceName: xcron-peers
  replicas: 3
  # Start all pods at the same time: a node is ready only when there is a leader, which needs a majority.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
  selector:
    matchLabels: {app: xcron}
  template:
    metadata:
      labels:
        app: xcron
        app.kubernetes.io/instance: xcron
        app.kubernetes.io/name: xcron
        app.kubernetes.io/version: 0.13.0
    spec:
      terminationGracePeriodSeconds: 690
      securityContext:
        fsGroup: 1654
        runAsGroup: 1654
        runAsNonRoot: true
        runAsUser: 1654
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: xcron}
      containers:
        - name: xcron
          image: "xcron:local"
          imagePullPolicy: IfNotPresent
          ports:
            - {name: http, containerPort: 8000}
            - {name: peer, containerPort: 8899}
            - {name: monitor, containerPort: 9910}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: XCRON_RAFT_DIR
              value: /var/lib/xcron/data
            - name: XCRON_PEER__SELF
              value: $(POD_NAME).xcron-peers:8899
            - name: XCRON_PEER__PEER_HOSTS
              value: xcron-0.xcron-peers:8899,xcron-1.xcron-peers:8899,xcron-2.xcron-peers:8899
            - name: XCRON_PEER__SHARED_SECRET_FILE
              value: /etc/xcron/shared-secret
            # For "kubectl exec POD -- xcron COMMAND".
            - {name: XCRON_AUTH__LOCAL_KEY_FILE, value: /tmp/xcron-key}
            - {name: XCRON_API_KEY_FILE, value: /tmp/xcron-key}
            - name: XCRON_CONF
              value: /etc/xcron/xcron.toml
            - {name: XCRON_AUTH__REQUIRED, value: "true"}
            - {name: XCRON_SHUTDOWN_DELAY, value: "5"}
          livenessProbe:
            httpGet: {path: /livez, port: monitor}
            periodSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: monitor}
            periodSeconds: 2
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 250m
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - {name: data, mountPath: /var/lib/xcron}
            - {name: temporary, mountPath: /tmp}
            # The whole folder: Kubernetes never updates a file that is mounted with subPath.
            - {name: configuration, mountPath: /etc/xcron, readOnly: true}
      volumes:
        - name: temporary
          emptyDir: {}
        # All keys of the secret. A pod does not start until shared-secret has a secret, and xcron.toml has API keys.
        - name: configuration
          secret:
            secretName: xcron
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
