#!/usr/bin/env bash
# What may replace a served model: `train --publish` compares its result, and a copy of a run publishes nothing.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"

day() { # NUMBER [good|inverted|noise]
    awk -v d="$1" -v kind="${2:-good}" 'BEGIN { srand(d); print "ts,user,item,click"
        for (n = 0; n < 3000; n++) { u = int(rand() * 100); p = kind == "noise" ? .5 : .1 + u / 125
            printf "%d,u%d,i%d,%d\n", 1700006400 + d * 86400 + n * 20, u, rand() * 900, (rand() < p) != (kind == "inverted") } }'
}
day 1 >1.csv && day 2 >2.csv && day 2 inverted >inverted.csv && day 2 noise >noise.csv && day 3 >3.csv && day 4 >4.csv
cat >job.yaml <<'YAML'
data: {train: 1.csv, eval: 3.csv}
features: [user]
tasks: {click: click}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 50, lanes: 2, optimizer: {adam: {lr: 0.01}}}
cluster: {threads: 1}
YAML
train() { "$MTPS" train job.yaml --run-dir "$1" --publish served "${@:2}"; }
versions() { find served -maxdepth 1 -name '[0-9]*' -printf '%f\n' | sort -n | xargs; }

expect_exit 0 "a good model is published" train first
expect_error 65 'serving version 1, .*the served model' "one that has learnt noise is refused" \
    train noise --set data.train=noise.csv --set data.eval=4.csv
expect_exit 65 "  also on several ranks" ranks 3 "$MTPS" train job.yaml --servers 1 --run-dir ranks --publish served --set data.train=noise.csv
mv first moved
expect_error 65 'the served model' "  and if the served run is gone" train noise2 --set data.train=noise.csv
expect_error 65 'worse than a constant' "without a fair test, an inverted model is refused" \
    train inverted --set data.train=inverted.csv --set data.eval=1.csv
same "the folder is as it was" 1 "$(versions)"
expect_exit 0 "a refused run has finished" "$MTPS" export noise -o elsewhere
expect_exit 0 "an equal model is published" train second --set data.train=2.csv
expect_exit 0 "so is one without test rows" train third --set data.eval=null
expect_exit 0 "a model memorizes the test" train fourth --set 'data.train=[2.csv, 3.csv]' --set data.eval=null \
    --set 'features=[user, item]' --set train.epochs=4
expect_exit 0 "  which does not keep a sound one out" train fifth
expect_exit 0 "guard.models lets a worse model pass" train noise2 --set data.train=noise.csv --set guard.models=warn
same "each of these is a version" "1 2 3 4 5 6" "$(versions)"

cp fifth/config.yaml copy.yaml
expect_exit 0 "a run's file trains in another folder" "$MTPS" train copy.yaml --run-dir copy
same "  and publishes nothing" "1 2 3 4 5 6" "$(versions)"
expect_exit 0 "  unless it is asked to" "$MTPS" train copy.yaml --run-dir copy --publish served
check "  (it has)" test -d served/7
sed 's/^run_dir: .*/run_dir: edited/' copy.yaml >edited.yaml
expect_error 64 "edited.yaml is a copy of a run's file" "a copy with an edited run_dir is refused" "$MTPS" train edited.yaml
expect_exit 0 "  unless the command names the place" "$MTPS" train edited.yaml --publish served
expect_exit 0 "a run's own file still publishes" "$MTPS" train fifth/config.yaml --fresh
rm -r fifth
expect_exit 0 "  and so does a copy, once the served run is lost" "$MTPS" train copy.yaml
same "each of these is a version too" "8 9 10" "$(versions | grep -o '8.*')"
finish
