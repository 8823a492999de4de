#!/usr/bin/env bash
# A standardised number counts only up to three widths beyond the range of the rows that the model has learnt.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

day() { # NUMBER HIGHEST-AGE; the lowest is 20
    awk -v d="$1" -v top="$2" 'BEGIN { srand(d); print "time,user,age,buy,like"
        for (n = 0; n < 3000; n++) { age = 20 + n % (top - 19)
            printf "%d,u%d,%d,%d,%d\n", 1709251200 + 86400 * d + n, 50 * rand(), age, rand() < 0.1 + age / 400, rand() < 0.3 } }'
}
day 1 40 >1.csv && day 2 60 >2.csv
cat >job.yaml <<'YAML'
cluster: {threads: 1}
data: {train: 1.csv, time: time}
features: [user, {name: age, kind: dense}]
tasks: [buy]
model: {type: share_bottom, bottom: {layers: [16]}}
YAML
score() { printf 'time,user,age\n0,u1,%s\n' "$2" | "$MTPS" predict "$1" -i - 2>"$err" | tail -n 1 | cut -d, -f1; }
has_limit() { # MODEL LIMIT INSIDE BEYOND
    same "  $1 scores the age $4 like $2" "$(score "$1" "$2")" "$(score "$1" "$4")"
    different "  but not $3" "$(score "$1" "$2")" "$(score "$1" "$3")"
}
train() { expect_exit 0 "run $1" "$MTPS" train -q --run-dir "$@"; }

train first job.yaml
expect_exit 0 "  is exported" "$MTPS" export first -o bundle
for model in first bundle; do
    has_limit $model 100 99 19850412
    has_limit $model -40 -39 -9999
done
train logs job.yaml --set 'features=[user, {name: age, kind: dense, transform: [log1p, standardize]}]'
has_limit logs 306 300 9999 # 41 * (41 / 21)^3 - 1 is 304.1
train written job.yaml --set 'features=[user, {name: age, kind: dense, transform: [minmax]}]'
different "  a number that is not standardised has no limit" "$(score written 100)" "$(score written 120)"

train night --from first --data 2.csv
has_limit night 180 179 9999
day 3 30 >3.csv && train later --from night --data 3.csv
has_limit later 180 179 9999
cut -d, -f1-3,5 2.csv >likes.csv
train frozen --from first --data likes.csv --add-task like=like
same "  frozen tasks keep their scores" "$(score first 150)" "$(score frozen 150)"
train held --from first --data 2.csv --add-task like=like --set hot_start.new_task.only_new=1000
same "  also with only_new" "$(score first 150)" "$(score held 150)"

mkdir log && cp 1.csv 2.csv log
train followed job.yaml --set data.train=log --follow --set guard.passes=off \
    --set=follow.{stop_when_idle=0s,settle=0s,pass_rows=3000}
has_limit followed 180 179 9999
finish
