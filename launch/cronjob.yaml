# Retrains every night on Kubernetes 1.31 or newer, using the image from launch/Dockerfile:
#
#   kubectl apply -f launch/cronjob.yaml
#   kubectl create job --from=cronjob/mtps-retrain mtps-retrain-now     # retrains at once
#
# The claim `shared` holds job.yaml, the log, the folder `newest` with the test rows, the runs and the versions.
# Each retraining is a job like that of indexed-job.yaml. It fails if the new model is worse than the served one.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: mtps-retrain
spec:
  schedule: "0 4 * * *"
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid # A retraining goes on from the one before it.
  startingDeadlineSeconds: 21600 # A start that was missed is made up for within six hours.
  failedJobsHistoryLimit: 3
  jobTemplate:
    spec:
      completionMode: Indexed
      completions: 4 # These two and MTPS_PODS must be equal.
      parallelism: 4
      successPolicy: {rules: [{succeededIndexes: "0"}]}
      backoffLimit: 6
      # A retraining ends after 23 hours, or a pod that stays pending would block all later ones.
      activeDeadlineSeconds: 82800
      podFailurePolicy:
        rules:
          # A pod that was drained, preempted or deleted is replaced, and uses up no retry.
          - {action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}
          - {action: Ignore, onExitCodes: {operator: In, values: [75, 143]}}
          # Another try would not mend a worse model, the configuration, the data or the volume.
          - {action: FailJob, onExitCodes: {operator: In, values: [1, 64, 65, 66, 73, 78]}}
      template:
        metadata:
          labels: {app: mtps-retrain}
        spec:
          subdomain: mtps-retrain
          restartPolicy: Never
          terminationGracePeriodSeconds: 600 # A checkpoint must fit into this time.
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            fsGroup: 65532
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: mtps
              image: mtps
              imagePullPolicy: IfNotPresent
              workingDir: /shared
              args: [launch, --wait, "600", --restart-wait, "60", retrain, -c, job.yaml, --test, newest, --publish, bundles/job, --hot]
              env:
                - {name: MTPS_PODS, value: "4"}
                - {name: MTPS_SSH_KEY, value: /shared/.mtps-retrain.key}
              resources: {requests: {cpu: 16, memory: 64Gi}, limits: {cpu: 16, memory: 64Gi}}
              securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
              volumeMounts: [{name: shared, mountPath: /shared}, {name: tmp, mountPath: /tmp}, {name: shm, mountPath: /dev/shm}]
          volumes:
            - {name: shared, persistentVolumeClaim: {claimName: shared}}
            - {name: tmp, emptyDir: {}}
            - {name: shm, emptyDir: {medium: Memory}}
---
# This gives the pods their names.
apiVersion: v1
kind: Service
metadata:
  name: mtps-retrain
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: mtps-retrain}
---
# MPI does not authenticate its peers, so only the job's own pods may connect.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mtps-retrain
spec:
  podSelector: {matchLabels: {app: mtps-retrain}}
  ingress: [{from: [{podSelector: {matchLabels: {app: mtps-retrain}}}]}]
