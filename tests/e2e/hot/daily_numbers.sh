#!/usr/bin/env bash
# A chain of hot starts learns a number that has one value on each day.
. "${TOP:?}/tests/e2e/lib.sh"

day() { # SEED DEGREES: warm days favour other items
    awk -v seed="$1" -v x="$2" 'BEGIN { srand(seed); print "item,degrees,click"
        for (n = 0; n < 2000; n++) print n % 4 "," x "," (rand() < (n % 2 == (x > 1010) ? 0.8 : 0.2)) }'
}
# The first two days are so alike that their span cannot scale the others.
degrees=(1000 1000.5 1020 1001 1021 1000 1019 1002 1020 1000 1020 1001)
for d in "${!degrees[@]}"; do day "$d" "${degrees[d]}" >"$d.csv"; done
{ day 20 1020 && day 21 1000 | tail -n +2; } >test.csv

for keys in 'kind: dense, transform: [standardize]' 'kind: dense, transform: [minmax]' 'bucketize: 2'; do
    cat >m.yaml <<YAML
version: 2
features: [{name: item}, {name: degrees, $keys}]
tasks: {click: {label: click}}
model: {type: dnn, bottom: {layers: [32]}}
train: {batch_size: 32, optimizer: {adam: {lr: 0.02}}}
cluster: {threads: 1}
YAML
    rm -rf runs
    from=null
    for d in "${!degrees[@]}"; do
        run "$MTPS" train -c m.yaml --run-dir "runs/$d" --set "data.train=$d.csv" --set "hot_start=$from"
        from="{from: runs/$d, mode: all}"
    done
    same "with $keys, it is refitted twice" 2 "$(cat runs/*/hot_start.json | grep -c '"refitted"')"
    auc=$("$MTPS" eval -q "runs/$d" test.csv --json | json auc)
    check "  and tells warm days from cold ones (AUC $auc)" awk "BEGIN { exit !($auc > 0.7) }"
done
finish
