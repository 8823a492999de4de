#!/usr/bin/env bash
# With default optimisers, linear models come near the true probabilities in one epoch.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

log() { # SEED ROWS
    awk -v seed="$1" -v rows="$2" 'BEGIN { srand(1); for (i = 0; i < 500; i++) t[i] = 3 * (rand() + rand() + rand() - 1.5)
        srand(seed); print "user,item,size,like,truth"
        for (n = 0; n < rows; n++) { u = int(rand() * 300); v = int(rand() * 200); x = 4 * rand() - 2
            p = 1 / (1 + exp(2 - t[u] - t[300 + v] - x)); printf "u%d,v%d,%.3f,%d,%.6f\n", u, v, x, rand() < p, p } }'
}
log 2 40000 >train.csv && log 3 20000 >test.csv && log 4 1000 >new.csv
least=$(awk -F, 'NR > 1 { sum -= log($4 ? $5 : 1 - $5) } END { print sum / (NR - 1) }' test.csv)
cat >job.yaml <<'YAML'
cluster: {threads: 1}
data: {train: train.csv, eval: test.csv}
features: [user, item, {name: size, kind: dense}]
tasks: [like]
YAML
train() { expect_exit 0 "run $1" "$MTPS" train -q job.yaml --run-dir "$@"; }
rate() { grep -A 3 -E '^ +adagrad:' "$1/config.yaml" | sed -n 's/^ *lr: //p' | sed -n 1p; }
for model in lr fm; do
    train $model --set model=$model
    check "  is within 5 % of the truth's log loss" jq -e ".eval.like.logloss < 1.05 * $least" $model/result.json
done
train written --set model=lr --set tables.default.optimizer=adagrad
same "  a written optimiser keeps its own defaults" "0.4 0.1" "$(rate lr) $(rate written)"
train next --set model=lr --from written --data new.csv
same "  and a hot start that of its source" 0.1 "$(rate next)"
awk -F, 'NR <= 200 { row = $4; for (i = 1; i <= 12; i++) row = row "," (NR > 1 ? $1 : "c" i); print row }' new.csv >wide.csv
echo '{data: {train: wide.csv}, features: [{names: [c1..12]}], tasks: [like], model: lr}' >job.yaml
train range
same "  each id of a range lowers the rate" 0.2 "$(rate range)"
finish
