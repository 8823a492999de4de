# docs/deployment.md begins where quickstart.sh ends, and also scores a model with counters.
# shellcheck shell=bash disable=SC2154 # out: lib.sh
before() {
    few_rows
    expect_exit 0 "a model to deploy" "$MTPS" train -c configs/kuairand-mmoe.yaml --run-dir runs/kuairand-mmoe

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
    need python3
    expect_exit 0 "the Python example runs" env PYTHONPATH="$TOP/serve/python" PYTHONDONTWRITEBYTECODE=1 \
        MTPS_INFER_LIBRARY="$BUILD/serve/libmtps_infer.so" python3 score.py
    check "and prints scores" grep -q "'click': 0\." "$out"
}
