# docs/spec/counter-rules.md scores a bundle that lacks the states of its counter.
# shellcheck shell=bash
before() {
    log_and_users
    awk 'NR == 1 { print $0 ",date" } NR > 1 && NR <= 1501 { print $0 ",20220430" }' log.csv >april.csv
    awk 'NR == 1 { print $0 ",date" } NR > 1501 { print $0 ",20220501" }' log.csv >may.csv
    cat >my.yaml <<YAML
version: 1
name: my
data: {train: april.csv, counters: [{name: shown, of: user_id, time: time_ms}]}
features: [{name: video_id}, {name: shown, kind: dense}]
tasks: {click: {label: click}}
model: {type: lr}
YAML
    expect_exit 0 "a model with a counter" "$MTPS" train -c my.yaml
    expect_exit 0 "and its bundle" "$MTPS" export --ckpt runs/my -o bundles/my
}

after() {
    same "only the rows of May are scored" "$(wc -l <may.csv)" "$(wc -l <scores.csv)"
}
