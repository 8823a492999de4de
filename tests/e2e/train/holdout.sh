#!/usr/bin/env bash
# data.holdout: a run has the metrics of a split by hand and the model of a run on all rows, in any
# layout and however it is interrupted.
. "${TOP:?}/tests/e2e/lib.sh"

mkdir log
rows 1 4000 >log/a.csv
cat >all.yaml <<'YAML'
version: 2
data: {train: log, group: user}
features: [{names: [user, item]}]
tasks: {click: {label: click}, like: {label: like}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 128, epochs: 2, schedule: {decay: cosine}}
cluster: {threads: 1}
YAML
train=("$MTPS" train -c all.yaml)
held=("${train[@]}" --set 'data.holdout=day > 8')

metrics() { # RUN
    python3 -c 'import json, sys; print(json.load(open(sys.argv[1]))["eval"])' "$1/result.json"
}

# like_two_runs NAME HOLDOUT TRAIN-WHERE EVAL-WHERE OPTION...
like_two_runs() {
    local name=$1 holdout=$2 learnt=$3 tested=$4
    shift 4
    expect_exit 0 "$name: a run on all rows" "${train[@]}" --run-dir "$name-all" "$@"
    expect_exit 0 "  a split by hand" "${train[@]}" --run-dir "$name-split" "$@" \
        --set "data.train.where=$learnt" --set "data.eval={files: log, where: '$tested'}"
    expect_exit 0 "  data.holdout" "${train[@]}" --run-dir "$name" "$@" --set "data.holdout=$holdout"
    same "  has the metrics of the split" "$(metrics "$name-split")" "$(metrics "$name")"
    same "  and the model of all rows" "$(digest "$name-all")" "$(digest "$name")"
}

# ---- the result

like_two_runs plain 'day > 8' 'day <= 8' 'day > 8'
check "the output says where the metrics come from" grep -q 'day > 8, from a first training' "$out"
cp "$out" printed
same "the first training keeps its model" "$(digest plain-split)" "$(digest plain/holdout)"
cp plain/holdout/metrics.jsonl first.jsonl
expect_exit 0 "the finished run starts again" "${held[@]}" --run-dir plain
same_bytes "  and prints the same" printed "$out"
same_bytes "  without a first training" first.jsonl plain/holdout/metrics.jsonl
same "the result names the rows" 'day > 8' "$(json where <plain/result.json)"
for command in eval predict importance; do
    run "$MTPS" $command plain-split
    cp "$out" expected
    expect_exit 0 "$command without files" "$MTPS" $command plain
    same_bytes "  uses the first training" expected "$out"
done
mv plain/holdout first
expect_error 64 'has learnt the rows of data.holdout' "eval does not test on learnt rows" "$MTPS" eval plain
mv first plain/holdout
rows 4001 4400 >new.csv
expect_exit 0 "but on new ones" "$MTPS" eval plain new.csv
expect_exit 0 "a bundle" "$MTPS" export plain -o bundles
expect_exit 0 "  is verified" "$MTPS" verify-export --ckpt plain --bundle bundles
check "  has the metrics in its card" grep -rq 'On data.holdout: .*day > 8.*first training' bundles

like_two_runs gaps 'price > 9' 'user != "u3" and coalesce(price, 0) <= 9' 'user != "u3" and price > 9' \
    --set 'data.train.where=user != "u3"'
like_two_runs stopping 'day > 8' 'day <= 8' 'day > 8' --set 'data.valid={fraction: 0.2, by: user}' \
    --set 'train.early_stop={patience: 1}' --set 'calibration={}'
like_two_runs once 'day > 8' 'day <= 8' 'day > 8' --set data.one_pass=true --set train.epochs=1
like_two_runs hot 'day > 8' 'day <= 8' 'day > 8' --set hot_start.from=plain-split
like_two_runs pretrained 'day > 8' 'day <= 8' 'day > 8' --resume never \
    --set 'pretrain={data: new.csv, labels: {like: like}, features: [item]}'
check "  after one pretraining" test ! -e pretrained/holdout/pretrain
feed=(--set 'tasks={next: {label: click, retrieve: {item: item}}}' --set model=null
    --set 'data.time=1700000000 + day * 86400'
    --set 'data.counters=[{name: latest, of: user, last: 5, value: item}]'
    --set 'features=[{names: [user, item]}, {name: latest, table: item}]' --set publish.with_counters=always)
like_two_runs feed 'day > 8' 'day <= 8' 'day > 8' "${feed[@]}"
"${held[@]}" --run-dir piped --set 'data.train="-"' -q <log/a.csv >/dev/null
same "standard input serves both trainings" "$(metrics plain) $(digest plain)" "$(metrics piped) $(digest piped)"

# ---- starting again

rm -r plain/holdout
expect_exit 0 "lost metrics are measured again, on other ranks" ranks 4 "${held[@]}" --servers 2 --run-dir plain
same_bytes "  and are the same" printed "$out"
expect_exit 0 "other rows are held out of a finished run" "${train[@]}" --run-dir plain --set 'data.holdout=day > 9'
different "  which changes the metrics" "$(metrics plain-split)" "$(metrics plain)"
same "  but not the model" "$(digest plain-all)" "$(digest plain)"

expect_exit 0 "a dry run" "${held[@]}" --run-dir paused --dry-run
check "  trains nothing" test ! -e paused/holdout/checkpoints/LATEST
expect_exit 75 "--until counts steps of the run's model" "${held[@]}" --run-dir paused --until 3
expect_exit 0 "it resumes and publishes" "${held[@]}" --run-dir paused --publish versions
same "  with the same metrics" "$(metrics plain-split)" "$(metrics paused)"
same "  and the same model" "$(digest plain-all)" "$(digest paused)"

# An endless first training is killed. It began with one worker, and so with one lane.
long=(--set train.schedule=null --set 'checkpoint.every=20 steps')
in_background "${held[@]}" "${long[@]}" --run-dir killed --set train.epochs=1e6
until_true test -e killed/holdout/checkpoints/LATEST
kill -KILL "$job"
wait "$job" || true
newest=$(find killed/holdout/checkpoints -maxdepth 1 -name 'step-*' | grep -o 'step-[0-9]*' | sort | tail -1)
steps_per_epoch=25
long+=(--set "train.epochs=$((10#${newest#step-} / steps_per_epoch + 1))")
expect_exit 0 "two workers finish a killed first training" \
    ranks 3 "${held[@]}" "${long[@]}" --servers 1 --run-dir killed --resume require
check "  from its checkpoint" grep -q 'resumed from killed/holdout' "$err"
expect_exit 0 "a run without a kill" "${held[@]}" "${long[@]}" --run-dir straight
same "  has the same metrics" "$(metrics straight)" "$(metrics killed)"
same "  and the same model" "$(digest straight)" "$(digest killed)"

# ---- other commands

expect_exit 0 "a comparison" "$MTPS" compare -c all.yaml --set 'data.holdout=day > 8' --seeds 1 \
    --vary train.epochs=2 --out compared
same "  has the metrics of the split" "$(metrics plain-split)" "$(metrics compared/cells/*/seed-*)"
same "  and only its model" "$(digest plain-split)" "$(digest compared/cells/*/seed-*)"

follow=(--follow --set follow.stop_when_idle=0 --set follow.settle=0)
expect_exit 0 "a followed job" "${held[@]}" "${follow[@]}" --run-dir followed
for key in data.holdout train.epochs train.schedule; do
    check "  says that it ignores $key" grep -q "$key.* is ignored with --follow" "$err"
done
expect_exit 0 "one without those keys" "${train[@]}" "${follow[@]}" --run-dir bare \
    --set train.epochs=1 --set train.schedule=null
same "  has the same model" "$(digest bare)" "$(digest followed)"

expect_exit 0 "with_counters: always" "$MTPS" export feed -o fed
check "  exports the states" grep -q 'states of counters' "$out"
check "  and says so" grep -q "holds users' histories" "$out"
expect_exit 0 "--without-counters" "$MTPS" export feed -o unfed --without-counters
same "  leaves them out" 0 "$(grep -c 'histories\|states' "$out")"
expect_exit 0 "a run with with_counters: false" "${train[@]}" "${feed[@]}" --set publish.with_counters=false --run-dir true
expect_exit 0 "  is exported" "$MTPS" export true -o true-bundles
check "  with them, since that key is for published versions" grep -q "states of counters" "$out"

# ---- mistakes

expect_error 65 "data.holdout: 'day > 99' chooses no row" "no rows" \
    "${train[@]}" --run-dir wrong --set 'data.holdout=day > 99'
for start in first second; do
    expect_exit 0 "all rows are held out, on several ranks: the $start start" \
        ranks 3 "${train[@]}" --run-dir wrong --set 'data.holdout=day > 0' --set train.lanes=1 --servers 2
    same "  warns once" 1 "$(grep -c 'has no held-out metrics' "$err")"
    same "  and learns them all" "$(digest plain-all)" "$(digest wrong)"
done
expect_exit 0 "the corrected key works in that folder" "${held[@]}" --run-dir wrong
same "  and gives the metrics" "$(metrics plain-split)" "$(metrics wrong)"
expect_exit 0 "a hot start with validation rows, on files that are all held out" "${train[@]}" --run-dir newer \
    --set 'data.holdout=day > 0' --set data.train=new.csv --set data.valid.fraction=0.2 --set hot_start.from=plain
expect_error 64 'dya' "config check finds an unknown column" "$MTPS" config check -c all.yaml --set 'data.holdout=dya > 8'
expect_error 64 'data.holdout cannot be combined with data.eval' "data.eval" \
    "${held[@]}" --run-dir both --set data.eval=new.csv
echo '{include: all.yaml, data: {holdout: day > 8}}' >in-file.yaml
run "${train[@]}" --run-dir tested --set data.eval=new.csv
for key in eval eval.files; do
    expect_exit 0 "--set data.$key replaces a file's holdout" "$MTPS" train in-file.yaml --run-dir "by-$key" --set "data.$key=new.csv"
    same "  and gives the metrics" "$(metrics tested)" "$(metrics "by-$key")"
done
finish
