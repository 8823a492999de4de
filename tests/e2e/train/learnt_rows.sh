#!/usr/bin/env bash
# Metrics leave out the rows that an earlier run has learnt, or say that they are not held out.
. "${TOP:?}/tests/e2e/lib.sh"

rows 1 4000 >log.csv
rows 1 5000 >grown.csv
rows 4001 5000 >new.csv
rows 6001 7000 >other.csv
cat >m.yaml <<'YAML'
version: 2
data: {train: log.csv, group: user}
features: [{names: [user, item]}]
tasks: {click: {label: click}, like: {label: like}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 128, lanes: 2}
cluster: {threads: 1}
YAML

launcher=()
train() { # SENTENCE RUN KEY=VALUE...
    local sentence=$1 dir=$2
    shift 2
    expect_exit 0 "$sentence" "${launcher[@]}" "$MTPS" train -c m.yaml --run-dir "$dir" "${@/#/--set=}"
}
says() { check "  says: $1" grep -q "$1" "$err"; }
is_silent() { same "  raises no alarm" 0 "$(grep -cE '(has|have) learnt ([0-9]|them|some)' "$err")"; }
count() { awk -F, "NR > 1 && ($1)" log.csv | wc -l; }
metrics() { python3 -c 'import json, sys; print(json.load(open(sys.argv[1]))["eval"])' "$1"; }
days() { count "\$1 >= $1 && \$1 <= $2"; }

# ---- files are known by their contents

train "a run with other test files" all data.eval=new.csv
is_silent
gzip -c log.csv >copy.csv.gz
expect_exit 0 "eval on a compressed copy" "$MTPS" eval all copy.csv.gz --json
says 'has learnt 4000 of these 4000 rows'
same "  also in JSON" false "$(json held_out <"$out")"
expect_exit 0 "eval on the grown file" "$MTPS" eval all grown.csv
says 'has learnt 4000 of these 5000 rows'
expect_exit 0 "an export" "$MTPS" export all -o all.bundle
expect_exit 0 "eval of the bundle" "$MTPS" eval all.bundle log.csv
says 'unknown whether these rows are held out'
head -n 3500 log.csv >short.csv
expect_exit 0 "eval on the shortened file" "$MTPS" eval all short.csv
says 'has learnt 3499 of these 3499 rows'
awk '{ print (NR == 1 ? "share" : NR % 2) "," $0 }' log.csv >wider.csv
expect_exit 0 "eval on the file with one more column" "$MTPS" eval all wider.csv
says 'has learnt 4000 of these 4000 rows'
awk -F, -v OFS=, 'NR > 1 { $6 = NR % 2; $7 = NR % 3 > 0 } 1' log.csv >relabelled.csv
expect_exit 0 "eval on the same ids with other labels" "$MTPS" eval all relabelled.csv
is_silent
expect_exit 0 "eval --on train" "$MTPS" eval all --on train
is_silent

# ---- hot starts

train "a hot start on other files" second hot_start.from=all data.train=other.csv
train "a hot start from that, tested on the grown file" third hot_start.from=second data.train=other.csv data.eval=grown.csv
says '4000 of 5000 rows are left out'
expect_exit 0 "  the new rows alone" "$MTPS" eval third new.csv --json
same "  have the same metrics" "$(printf %.9f "$(json auc <"$out")")" "$(printf %.9f "$(json auc <third/result.json)")"
expect_exit 0 "  eval" "$MTPS" eval third --json
same "  leaves out the same rows" 1000 "$(json rows <"$out")"
expect_exit 0 "the plan" "$MTPS" hotstart plan -c m.yaml --from third
check "  counts each file once" grep -q 'learnt files.* 2 files' "$out"
train "mode cold" cold 'hot_start={from: all, mode: cold}' data.train=other.csv data.eval=log.csv
is_silent
train "a run without steps" blank train.max_steps=0 data.eval=log.csv
is_silent

# ---- splits

train "one file, split by days" early 'data.train.where=day <= 6' 'data.eval={files: log.csv, where: day > 6}'
is_silent
train "a hot start on the next days" later hot_start.from=early 'data.train.where=day == 7' \
    'data.eval={files: log.csv, where: day > 7}'
is_silent
expect_exit 0 "those days of a shortened file" "$MTPS" eval later --set data.eval.files=short.csv
is_silent
expect_exit 0 "eval without the column of the split" "$MTPS" eval later copy.csv.gz
says "has learnt $(days 1 7) of these 4000 rows"
train "splits that overlap" both 'data.train.where=day <= 6' 'data.eval={files: log.csv, where: day >= 6}'
says "$(days 6 6) rows of data.train are not trained on"
is_silent

share=('data.valid={fraction: 0.3}' 'train.early_stop={patience: 1}')
train "a validation share" share "${share[@]}"
is_silent
n_valid=$("$MTPS" eval share --on valid --json -q | json rows)
train "the same share of the grown file" same "${share[@]}" hot_start.from=share data.train=grown.csv
is_silent
larger=("${share[@]}" hot_start.from=share data.valid.fraction=0.5)
train "a larger share" larger "${larger[@]}"
same "  validates on the earlier one" "$n_valid" "$(grep '"kind":"valid"' larger/metrics.jsonl | json rows)"
train "  resumed" larger "${larger[@]}" train.epochs=2
launcher=(ranks 3)
train "  on several ranks" ranks "${larger[@]}" train.epochs=2 cluster.servers=1
launcher=()
same_bytes "  with the same best value" larger/checkpoints/best.json ranks/checkpoints/best.json
train "one pass" once "${share[@]}" data.one_pass=true
train "  and again" twice "${share[@]}" data.one_pass=true hot_start.from=once
is_silent

# ---- every command says so

train "validation and test rows that were all learnt" spoilt "${share[@]}" hot_start.from=all data.eval=log.csv
says 'data.valid: the model has learnt .* early stopping relies on them'
note='data.eval: the model has learnt 4000 of these 4000 rows'
check "  beside the metrics" grep -q "$note" "$out"
expect_exit 0 "export" "$MTPS" export spoilt -o bundles
check "  has the note in the card" grep -rq "$note" bundles
expect_exit 0 "importance" "$MTPS" importance spoilt
says "$note"
expect_exit 0 "calibrate" "$MTPS" calibrate spoilt -o calibrated
says "$note"
expect_exit 0 "  keeps the record" "$MTPS" eval calibrated
says "$note"
expect_exit 0 "calibrate on new files" "$MTPS" calibrate all other.csv -o fitted
expect_exit 0 "  eval on these and others" ranks 3 "$MTPS" eval fitted other.csv new.csv
says 'calibration was fitted on 1000 of these 2000 rows'
expect_exit 0 "compare" "$MTPS" compare -c m.yaml --set data.eval=log.csv --vary train.epochs=1 --out compared
says "$note"

# ---- advice against memorized ids names nothing that the run already does

awk 'BEGIN { print "user,item,click,like"; for (i = 0; i < 2000; i++) print i ",1," i % 2 "," i % 2 }' >rare.csv
awk -F, -v OFS=, 'NR > 1 { $3 = 1 - $3 } 1' rare.csv >flipped.csv
rare=(data.train=rare.csv data.eval=flipped.csv train.epochs=20 train.optimizer.adam.lr=0.03)
train "a run that memorizes ids" rare "${rare[@]}"
says 'rare ids.*or use train.early_stop$'
train "its hot start, which stops early" rarer "${rare[@]}" hot_start.from=rare hot_start.mode=all \
    data.valid=rare.csv train.early_stop.patience=20
says 'rare ids.*or without the hot start$'

# ---- data.holdout

held=('data.holdout=day > 6')
train "a run with a holdout" held "${held[@]}"
train "a hot start by hand from its split" by-hand hot_start.from=early 'data.train.where=day <= 6' \
    'data.eval={files: log.csv, where: day > 6}'
train "one from its model" whole hot_start.from=all
launcher=(ranks 3)
train "a hot start with the same holdout" again "${held[@]}" hot_start.from=held cluster.servers=1
launcher=()
is_silent
same "  has the metrics of the first" "$(metrics by-hand/result.json)" "$(metrics again/result.json)"
same "  and the model of the second" "$(digest whole)" "$(digest again)"
train "a holdout of new rows" newer 'data.holdout=day > 11' data.train=grown.csv hot_start.from=held
same "  starts from the run's own model" 0 "$(grep -c "earlier run's first training" "$err")"
expect_exit 0 "an erasure" "$MTPS" forget held --id user=u3
check "  deletes the first training's model" test ! -e held/holdout/checkpoints
train "a hot start without that model" known "${held[@]}" hot_start.from=held
check "  says so beside the metrics" grep -q "data.holdout: the model has learnt $(days 7 11) of" "$out"

# ---- both trainings start from one checkpoint, although hot_start.from moves on

moving=(hot_start.from=moving hot_start.mode=all train.max_steps=2)
train "a young model" moving data.train=other.csv train.max_steps=1
train "a hot start from it" young "${moving[@]}" "${held[@]}"
train "one with another holdout" changed "${moving[@]}" 'data.holdout=day > 8'
cp -r young unsaved
rm -r unsaved/checkpoints
train "the model trains on" moving data.train=other.csv
train "a resume that repeats the first training" changed "${moving[@]}" "${held[@]}"
same "  measures the young model" "$(metrics young/result.json)" "$(metrics changed/result.json)"
train "a hot start from the trained model" mature "${moving[@]}" "${held[@]}"
train "a run that has only its first training" unsaved "${moving[@]}" "${held[@]}"
same "  starts from the trained model" "$(digest mature)" "$(digest unsaved)"
same "  and measures that" "$(metrics mature/result.json)" "$(metrics unsaved/result.json)"
rm -r moving/checkpoints/step-000000000001 young/holdout
train "a first training whose start is gone" young "${moving[@]}" "${held[@]}"
says 'is gone or has changed'

# ---- followed jobs

mkdir feed
cp log.csv feed/a.csv
follow=('follow={enabled: true, stop_when_idle: 0, settle: 0, pass_rows: 1024}' guard.passes=off data.train=feed)
train "a followed job" job "${follow[@]}"
cp other.csv feed/b.csv
train "  resumed" job "${follow[@]}"
train "a hot start from it" heir hot_start.from=job train.max_steps=0 'data.eval=[grown.csv, other.csv]'
says '5000 of 6000 rows are left out'
train "a job that reads its hot start's file again" repeating "${follow[@]}" hot_start.from=all
says 'pass 1 has rows that the checkpoint of the hot start has learnt'
finish
