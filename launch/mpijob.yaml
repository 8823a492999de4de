# A training job on Kubernetes with the MPI operator (https://github.com/kubeflow/mpi-operator),
# using the image from launch/Dockerfile:
#
#   kubectl create -f launch/mpijob.yaml
#
# The volume `shared` holds the configuration, the data and the run directory; all pods see it.
# The operator fails the whole job when a pod is evicted. Delete the job and create it again to
# resume from the last checkpoint.
apiVersion: kubeflow.org/v2beta1
kind: MPIJob
metadata:
  name: mtps
spec:
  slotsPerWorker: 2
  runPolicy:
    cleanPodPolicy: Running
    backoffLimit: 3
  mpiReplicaSpecs:
    Launcher:
      replicas: 1
      restartPolicy: OnFailure
      template:
        spec:
          containers:
            - name: launcher
              image: mtps
              workingDir: /shared
              args: [launch, --hosts, /etc/mpi/hostfile, --wait, "300", train, -c, job.yaml, --run-dir, runs/job]
              volumeMounts: [{name: shared, mountPath: /shared}]
          volumes: [{name: shared, persistentVolumeClaim: {claimName: shared}}]
    Worker:
      replicas: 4
      restartPolicy: OnFailure
      template:
        spec:
          containers:
            - name: worker
              image: mtps
              workingDir: /shared
              command: [/usr/sbin/sshd, -De]
              resources: {requests: {cpu: 16, memory: 64Gi}, limits: {cpu: 16, memory: 64Gi}}
              volumeMounts: [{name: shared, mountPath: /shared}]
          volumes: [{name: shared, persistentVolumeClaim: {claimName: shared}}]
