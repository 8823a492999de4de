# docs/serve/follow.md reads a folder of logs, and a file that arrives later.
# shellcheck shell=bash
before() {
    mkdir logs
    rows 1 1000 >logs/1.csv
    rows 1001 2000 >logs/2.csv
    rows 2001 3000 >next.csv
    cat >job.yaml <<'YAML'
data: {train: logs}
features: [{names: [user, item]}]
tasks: {click: {label: click}}
model: {type: mmoe, experts: {count: 2, layers: [8]}, towers: {layers: [4]}}
train: {batch_size: 128}
cluster: {threads: 1}
follow: {complete: rename}
YAML
}

after() {
    check "the job has the new task" grep -q tower/like <("$MTPS" ckpt show runs/job --json)
}
