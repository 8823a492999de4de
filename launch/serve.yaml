# Servers on Kubernetes that follow a model in a bucket, using the image from launch/Dockerfile:
#
#   kubectl create secret generic mtps-store --from-env-file=store.env
#   kubectl apply -f launch/serve.yaml
#
# store.env has AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION, and AWS_ENDPOINT_URL for a
# store other than Amazon's. The keys need only the rights to list and to read. With a workload
# identity, set serviceAccountName instead, and create no secret.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: mtps-serve
spec:
  replicas: 2
  # A new pod has an empty cache. If the store is down, an update therefore waits, and the old pods stay.
  strategy: {rollingUpdate: {maxUnavailable: 0, maxSurge: 1}}
  selector:
    matchLabels: {app: mtps-serve}
  template:
    metadata:
      labels: {app: mtps-serve}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532}
      containers:
        - name: server
          image: mtps
          args: [serve, --bundle, "video=s3://my-bucket/models/video", --cache, /cache, --poll, "1",
                 --listen, 0.0.0.0, --port, "8080"]
          envFrom: [{secretRef: {name: mtps-store, optional: true}}]
          ports: [{name: http, containerPort: 8080}]
          # The port opens after the first download, for which this allows half an hour.
          startupProbe: {httpGet: {path: /v2/health/live, port: http}, periodSeconds: 2, failureThreshold: 900}
          livenessProbe: {httpGet: {path: /v2/health/live, port: http}, timeoutSeconds: 5}
          readinessProbe: {httpGet: {path: /v2/health/ready, port: http}, periodSeconds: 2}
          # Requests keep arriving for a moment after a pod has been told to stop.
          lifecycle: {preStop: {exec: {command: [sleep, "5"]}}}
          # Plan for three times the size of the model, in memory and in the cache.
          resources:
            requests: {cpu: 4, memory: 8Gi, ephemeral-storage: 8Gi}
            limits: {cpu: 4, memory: 8Gi}
          securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false}
          volumeMounts: [{name: cache, mountPath: /cache}, {name: tmp, mountPath: /tmp}]
      # The cache outlives a restart of the container, which so needs no store.
      volumes: [{name: cache, emptyDir: {}}, {name: tmp, emptyDir: {}}]
---
apiVersion: v1
kind: Service
metadata:
  name: mtps-serve
spec:
  selector: {app: mtps-serve}
  ports: [{name: http, port: 8080, targetPort: http}]
