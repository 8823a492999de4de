"""manifests.py FILE...: checks a manifest against the schemas of Kubernetes and the Pod Security level "restricted".

It admits only fields that are known to be harmless, so it is stricter than a cluster.
"""
import sys
from pathlib import Path

import kubernetes_validate
import yaml

WORSE, STOPPED = 1, 75


def templates_of(document):
    spec = document.get("spec", {})
    spec = spec.get("jobTemplate", {}).get("spec", spec)
    return [owner["template"] for owner in [spec, *spec.get("mpiReplicaSpecs", {}).values()] if "template" in owner]


def check_restricted(pod):
    assert not pod.keys() & {"hostNetwork", "hostPID", "hostIPC"}
    for volume in pod["volumes"]:
        assert volume.keys() <= {"name", "emptyDir", "secret", "configMap", "persistentVolumeClaim"}
    for container in pod["containers"] + pod.get("initContainers", []):
        assert not any("hostPort" in port for port in container.get("ports", []))
        rights = pod["securityContext"] | container["securityContext"]
        assert rights.pop("runAsNonRoot") is True
        assert rights.pop("runAsUser") > 0
        assert rights.pop("allowPrivilegeEscalation") is False
        assert rights.pop("capabilities") == {"drop": ["ALL"]}
        assert rights.pop("seccompProfile") == {"type": "RuntimeDefault"}
        assert rights.keys() <= {"fsGroup", "fsGroupChangePolicy", "readOnlyRootFilesystem"}


def actions_on(job, code):
    rules = job["podFailurePolicy"]["rules"]
    return [rule["action"] for rule in rules if code in rule.get("onExitCodes", {}).get("values", [])]


def check_indexed_job(job, service):
    pod = job["template"]["spec"]
    variables = {variable["name"]: variable["value"] for variable in pod["containers"][0]["env"]}
    assert job["completions"] == job["parallelism"] == int(variables["MTPS_PODS"])
    assert pod["subdomain"] == service["metadata"]["name"]
    assert service["spec"]["selector"] == job["template"]["metadata"]["labels"]
    assert actions_on(job, STOPPED) == ["Ignore"]


def check_cron_job(cron, service):
    job = cron["jobTemplate"]["spec"]
    check_indexed_job(job, service)
    assert cron["concurrencyPolicy"] == "Forbid"
    # A night that never ends must be gone when the next one is due.
    assert job["activeDeadlineSeconds"] + job["template"]["spec"]["terminationGracePeriodSeconds"] < 24 * 3600
    assert actions_on(job, WORSE) == ["FailJob"]


documents = {document["kind"]: document for file in sys.argv[1:] for document in yaml.safe_load_all(Path(file).read_text())}
templates = [template for document in documents.values() for template in templates_of(document)]
assert templates
for template in templates:
    check_restricted(template["spec"])
    assert template["metadata"]["labels"] == documents["NetworkPolicy"]["spec"]["podSelector"]["matchLabels"]
    for container in template["spec"]["containers"]:
        assert container["imagePullPolicy"] == "IfNotPresent"
        assert "command" not in container  # It would replace the entry point.
if "Job" in documents:
    check_indexed_job(documents["Job"]["spec"], documents["Service"])
if "CronJob" in documents:
    check_cron_job(documents["CronJob"]["spec"], documents["Service"])
# Kubernetes has no schema for an MPIJob, but it has one for its pods.
pods = [{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "pod"}, "spec": template["spec"]}
        for template in templates_of(documents.pop("MPIJob", {}))]
for document in [*documents.values(), *pods]:
    kubernetes_validate.validate(document, kubernetes_validate.latest_version(), strict=True)
