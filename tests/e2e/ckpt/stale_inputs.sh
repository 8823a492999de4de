#!/usr/bin/env bash
# A finished run whose input has changed says so, with a command that trains again. Sound repeats stay quiet.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
PATH=$(dirname "$MTPS"):$TOP/build/store-tools/bin:$PATH

clicks() { # SEED ROWS [0]: with 0, all clicks are lost, which keeps the size
    awk -v seed="$1" -v n="$2" -v has="${3:-1}" 'BEGIN { srand(seed); print "item,click"
        while (n--) { k = int(rand() * 50); print k "," has * (rand() < k / 60) } }'
}
is_quiet() { # SENTENCE command...
    run "${@:2}"
    same "$1" "0 " "$code $(grep 'out of date' "$err" || true)"
}
warns() { # PATTERN SENTENCE command...
    run "${@:3}"
    same "$2" "0 1" "$code $(grep -cE "$1.*out of date" "$err" || true)"
}
follow_advice() {
    expect_exit 0 "  the offered command works" bash -c "$(grep 'out of date' "$err" | cut -d '`' -f 2 | grep . || echo false)"
}
# Dates the beginning of a run after all that has been written, without a wait.
postdate() {
    sed -i -E "1s/\"t\":[0-9.]+/\"t\":$(($(date +%s) + 3600))/" "$1/metrics.jsonl"
}

clicks 1 1000 >old.csv
clicks 2 1000 >new.csv
clicks 3 1000 >test.csv
cat >job.yaml <<YAML
version: 2
data: {train: {files: new.csv}, eval: test.csv}
features: [{name: item}]
tasks: {click: {label: click}}
model: {type: share_bottom, bottom: {layers: [4]}}
train: {epochs: 1, batch_size: 250, lanes: 1}
guard: {tolerance: 0.5}
cluster: {threads: 1}
YAML
train=(mtps train -q job.yaml)

# ---- the source of a hot start ----
base=("${train[@]}" --run-dir base --set data.train.files=old.csv --fresh)
hot=("${train[@]}" --run-dir "it's hot" --set hot_start.from=base)
older=("${train[@]}" --run-dir older --set hot_start.from=base)
night=(mtps retrain -q job.yaml --test test.csv --hot --runs chain --publish chained --set hot_start.from=base)
run "${base[@]}"
run "${hot[@]}"
run "${night[@]}"
run "${older[@]}"
sed -i -E '/^ "(run_uuid|digest)"/d' older/hot_start.json
is_quiet "a repeated hot start is quiet" "${hot[@]}"
expect_exit 0 "an id is erased from the source" mtps forget base --id item=5
is_quiet "  which makes no other model" "${hot[@]}"
is_quiet "  also for a plan of release 0.12.0" "${older[@]}"
run "${base[@]}"
is_quiet "nor does a new training with the same bits" "${hot[@]}"
clicks 4 1000 >old.csv
run "${base[@]}"
warns "hot_start.from: base" "a source with other rows but as many steps is named" "${older[@]}"
warns "hot_start.from: base" "  under any spelling" "${older[@]}" --set hot_start.from=./base/
is_quiet "  unless the command leaves it out" "${train[@]}" --run-dir older
warns "hot_start.from: base" "  by retrain too" "${night[@]}"
follow_advice
check "  and publishes" test -d chained/2
run mtps forget base --id item=5
before=$(digest "it's hot")
warns "hot_start.from: base" "an erasure does not hide the new training" "${hot[@]}" --resume require
follow_advice
different "  and gives another model" "$before" "$(digest "it's hot")"
is_quiet "  which is up to date" "${hot[@]}"
rm -r base
is_quiet "a deleted source is no change" "${older[@]}"
own=("${train[@]}" --run-dir older --set hot_start.from=older)
run "${own[@]}" --fresh
rm -r older.1
is_quiet "a run that began from its own directory is not its own source" "${own[@]}"

if have rclone; then
    export RCLONE_CONFIG=/dev/null RCLONE_CONFIG_STORE_TYPE=alias RCLONE_CONFIG_STORE_REMOTE=$PWD
    remote=("${train[@]}" --run-dir remote --set hot_start.from=rclone://store/base)
    run "${base[@]}"
    run "${remote[@]}"
    run mtps forget base --id item=5
    is_quiet "an erasure at an address makes no other model" "${remote[@]}"
    cp -r remote older-remote
    sed -i -E '/^ "(run_uuid|digest)"/d' older-remote/hot_start.json
    is_quiet "  also for a plan of release 0.12.0" "${remote[@]}" --run-dir older-remote
    run "${base[@]}" --seed 2
    rm base/checkpoints/step-*/{dense,sparse-*}.h5
    warns "rclone://store/base" "  which needs no weights to see a new model" "${remote[@]}" --run-dir older-remote
    rm base/checkpoints/step-*/*.h5
    warns "rclone://store/base" "the manifest alone shows a new model there" "${remote[@]}"
fi

# ---- pretraining ----
mkdir early
clicks 5 300 >early/1.csv
clicks 5 0 >early/2.csv
clicks 6 300 0 >early/3.csv
pretrained=("${train[@]}" --run-dir pretrained --set 'pretrain={data: early, labels: {click: click}, features: [item]}')
run "${pretrained[@]}"
touch early/*
is_quiet "new times are no change, also of a file without rows" "${pretrained[@]}"
converted=("${pretrained[@]}" --run-dir converted
    --set "pretrain.data={files: early, command: [sh, -c, 'echo >>calls; cat \$0', '{file}']}")
run "${converted[@]}"
touch early/*
is_quiet "  also behind a converter" "${converted[@]}"
clicks 7 300 >early/4.csv
warns "pretrain.data: early/4.csv" "  whose new file is named" "${converted[@]}"
same "  but not converted" 3 "$(wc -l <calls)"
warns "pretrain.data: early/4.csv" "a new file of a pretraining is named" "${pretrained[@]}"
rm early/4.csv
clicks 6 300 >early/3.csv
warns "pretrain.data: early/3.csv" "so is a repaired one" "${pretrained[@]}"
follow_advice
rm early/1.csv
warns "pretrain.data: .* is gone" "so is a missing one" "${pretrained[@]}"
rm -r early
is_quiet "deleting all of them is no change" "${pretrained[@]}"

# ---- one pass, whose digest has samples of every second file here ----
mkdir log
for i in {100..227}; do clicks "$i" 20 $((i != 226)) >"log/$i.csv"; done
clicks 100 60000 0 >log/100.csv
keys=(--set data.train.files=log --set data.one_pass=true)
pass=("${train[@]}" "${keys[@]}" --run-dir pass)
night=(mtps retrain -q job.yaml "${keys[@]}" --test test.csv --publish served)
compare=(mtps compare -q job.yaml "${keys[@]}" --out study)
run "${pass[@]}"
run "${night[@]}"
run "${compare[@]}"
mv log original
cp -r original log
is_quiet "a copied log is no change" "${pass[@]}"
is_quiet "  nor for compare" "${compare[@]}"
clicks 226 20 >log/226.csv
touch -r original/226.csv log/226.csv
run mtps forget pass --id item=5
warns "data.train: log/226.csv" "a repair is named, in spite of its old time and a later erasure" "${pass[@]}"
warns "log/226.csv" "  by retrain too" "${night[@]}"
warns "log/226.csv" "  and by compare" "${compare[@]}"
follow_advice
check "  and trains again" test -s study-2/compare.json
postdate pass
is_quiet "files from before the run are not read" "${pass[@]}"
warns "log/226.csv" "  except with data.verify" "${pass[@]}" --set data.verify=true
clicks 100 60000 >log/100.csv
warns "log/100.csv" "a large file is compared by its samples" "${pass[@]}"

cp original/226.csv log
rm log/10[01].csv
run "${night[@]}" --hot
is_quiet "a night that found no new row may be repeated" "${night[@]}" --hot
clicks 226 20 >log/226.csv
warns "log/226.csv" "  and sees a repair too" "${night[@]}" --hot

# ---- a test that the served version has counted ----
timed() { # SEED: rows of that day
    clicks "$1" 500 | awk -v day="$1" '{ print $0 "," (NR > 1 ? 1700000000 + 86400 * day + NR : "ts") }'
}
timed 1 >new.csv
timed 2 >test.csv
night=(mtps retrain -q job.yaml --test test.csv --count-test --runs counting --publish counted --set data.time=ts
    --set 'data.counters=[{name: views, of: item}]' --set 'features=[{name: item}, {name: views, kind: dense}]')
run "${night[@]}"
is_quiet "a counted test may come again" "${night[@]}"
sed -i '2,9d' test.csv
warns "test: test.csv" "a changed one is named" "${night[@]}"
run "${night[@]}" --force
is_quiet "  until --force has counted it" "${night[@]}"
finish
