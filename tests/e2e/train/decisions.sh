#!/usr/bin/env bash
# A run stores what it decided, and all previews agree with it. A base batch of 2 makes these 68,000 rows a
# long run, of 4,250 steps with 16 rows. Without the held-out rows, they would be a short one.
. "${TOP:?}/tests/e2e/lib.sh"
unset MTPS_VERBOSE
rows 1 68000 >log.csv
rows 70001 70400 >next.csv
cat >m.yaml <<'YAML'
version: 2
data: {train: log.csv}
features: [{names: [user, item]}]
tables: {default: {dim: 2}}
tasks: {click: {label: click}}
model: {type: share_bottom, bottom: {layers: [4]}, towers: {layers: []}}
train: {base_batch_size: 2, optimizer: {adam: {lr: 0.001}}}
cluster: {threads: 1, server_threads: 1}
YAML
train() { "$MTPS" train m.yaml --run-dir "$@"; }
decided() { # RUN NAME...: reads the file by lines, as a shell script would
    for name in "${@:2}"; do sed -n "s/^  \"$name\": {\"value\": \([^,]*\),.*/\1/p" "$1/decisions.json"; done | xargs
}
shape() { decided "$1" train.batch_size train.lanes train.staleness cluster.wire; }
all() { python3 -c 'import json, sys; print(json.load(sys.stdin)["decisions"])' <"$1"; }
saved() { find "$1/checkpoints" -name 'step-*' | sed 's/.*step-0*//' | sort -n | xargs; }
long='16 8 1 bf16'

# ---- steps

periods=(--set 'checkpoint.every=[16000 steps, 2 epochs, 10 h]' --set 'log.every=16000 steps')
expect_exit 0 "a quiet run" train whole -q "${periods[@]}"
same "  stores its batch" "$long" "$(shape whole)"
same "  and its length" "68000 4250" "$(decided whole rows.trained train.steps)"
same "  and Adam's rate, times the root of 8" 0.002828 "$(decided whole train.adam_lr.dense | cut -c1-8)"
same "  saves after the rows of 16,000 base batches" "2000 4000 4250" "$(saved whole)"
same "  and logs as often" 3 "$(grep -c '"kind": *"train"' whole/metrics.jsonl)"
check "  and has the reasons in its report" grep -q 'leaves 4000 steps' whole/report.html
expect_stop 'stopped at step 20 of' "--until names an actual step" train parts --until 20
expect_stop 'stopped at step 1000 of' "  or one that only the base batch reaches" train parts --until 8000
check "  and then says so" grep -q -- '--until 8000: the automatic batch' "$err"
expect_exit 0 "the run resumes with those periods" train parts "${periods[@]}"
same "  and ends with the same bits" "$(digest whole)" "$(digest parts)"
same_bytes "  and the same decisions" whole/decisions.json parts/decisions.json
expect_exit 75 "a file that names auto" train named --set train.batch_size=auto --set 'checkpoint.every=16 steps' --until 20
same "  counts actual steps" "16 20" "$(saved named)"
expect_exit 0 "a dry run with a warm-up" train dry --dry-run --set train.schedule.warmup_steps=5
check "  names the key that keeps the batch small" grep -qE '^train.batch_size +2 +train.schedule.warmup_steps' "$out"
expect_exit 0 "a dry run of many epochs" train dry --dry-run --set train.epochs=20000
check "  prints them without an exponent" grep -qE '^train.epochs +20000 ' "$out"

# ---- figures describe the model

held=(--set 'data.holdout=price > 9')
expect_exit 75 "a run with data.holdout" train held "${held[@]}" --until 3
same "  has one batch in both trainings" "$long, $long" "$(shape held), $(shape held/holdout)"
expect_exit 0 "a comparison" "$MTPS" compare m.yaml "${held[@]}" "${periods[@]}" --vary train.epochs=1 --seeds 1 -o compared
same "  measures the same model" "$(digest held/holdout)" "$(digest compared/cells/*/seed-*)"
check "  and keeps the period of checkpoints" test -d compared/cells/*/seed-*/checkpoints/step-000000002000
expect_exit 0 "the run goes on with another batch" train held "${held[@]}" --set train.batch_size=512
check "  and says whose metrics it prints" grep -q 'metrics are from a training with batch_size 16,' "$err"

# ---- previews of a hot start

next=(--set 'hot_start={from: whole, mode: all}' --set 'data.train=[log.csv, next.csv]')
expect_exit 0 "a quiet hot start" train next -q "${next[@]}"
same "  stores what it trains on" "68000 400 200 4250" "$(decided next rows.skipped rows.trained train.steps hot_start.step)"
for command in 'train --dry-run' 'plan --cores 1'; do
    read -ra words <<<"$command"
    expect_exit 0 "$command" "$MTPS" "${words[@]}" m.yaml "${next[@]}" --json
    same "  has the run's decisions" "$(all next/decisions.json)" "$(all "$out")"
done
expect_exit 0 "hotstart plan" "$MTPS" hotstart plan m.yaml "${next[@]}" --json
same "  covers the same rows" 400 "$(json lookups <"$out")"
expect_exit 0 "a comparison" "$MTPS" compare m.yaml "${next[@]}" --on train --vary train.epochs=1 -o continued
check "  spreads the 100 points of its curve over as many steps" grep -q 'every: .\?2 steps' continued/cells/*/seed-*/cell.yaml
expect_exit 0 "plan needs no checkpoint yet" "$MTPS" plan m.yaml --cores 1 --set hot_start.from=absent --set data.eval=absent.csv --json
cp next/decisions.json first.json
expect_exit 0 "a resume" train next "${next[@]}"
same_bytes "  keeps the decisions of the start" first.json next/decisions.json
expect_exit 0 "a dry run with fewer epochs than were trained" train next "${next[@]}" --set train.epochs=0.5 --dry-run --json
same "  shows those of the model" 1 "$(python3 -c 'import json, sys; print("%g" % json.load(sys.stdin)["decisions"]["train.epochs"]["value"])' <"$out")"
echo '{"decisions": {"a": 1, "b": {"value": []}, "c": {"value": 1}}}' >next/decisions.json
expect_exit 0 "a resume replaces a damaged file" train next "${next[@]}"
same "  with what it knows" 200 "$(decided next train.steps)"

expect_exit 0 "a followed job that adds a task" train job -q --follow --set follow.stop_when_idle=0 --set follow.settle=0 \
    --set data.train=next.csv --set hot_start.from=whole --set tasks.like.label=like
same "  stores its decisions too" "2 4" "$(decided job train.batch_size tasks.like.own_dim)"

# ---- a refused command changes nothing

contents() { find held* -type f ! -name LOCK ! -name '*.log' -exec cksum {} + | sort; }
before=$(contents)
refused() { # CODE PATTERN SENTENCE OPTION...
    expect_error "$1" "$2" "$3 is refused" "${starter[@]}" train m.yaml --run-dir held "${held[@]}" "${@:4}"
    same "  and leaves the run as it was" "$before" "$(contents)"
}
starter=("$MTPS")
for key in train.batch_size=64 train.batch_size=auto train.lanes=2 train.staleness=0 cluster.wire=f32; do
    refused 78 'has already finished' "$key on a finished run" --set "$key"
done
refused 66 absent "a missing test file" --set data.holdout=null --set data.eval=absent.csv
refused 65 'chooses no row' "an empty holdout" --set 'data.holdout=day > 999'
refused 65 'chooses no row' "  also with --fresh" --fresh --set 'data.holdout=day > 999'
refused 65 'labels' "--fresh with a label of one class" --fresh --set 'tasks.click.label=click > 5'
refused 66 hot_start.from "--fresh from a mistyped run" --fresh --set hot_start.from=absent
refused 66 hot_start.from "  also in a followed job" --fresh --follow --set hot_start.from=absent
refused 66 absent "--fresh with a missing pretraining" --fresh --set 'pretrain={data: absent.csv, labels: {like: like}, features: [item]}'
refused 73 publish "--fresh with a file for the versions" --fresh --publish log.csv/versions
refused 64 table_memory "--fresh with too little memory for a table" --fresh --set train.table_memory=8
misfit=(--fresh --set hot_start.from=held --set hot_start.mode=all --set tables.default.dim=8)
refused 78 dim "--fresh with tables that do not fit" "${misfit[@]}"
refused 78 dim "  also in a followed job" "${misfit[@]}" --follow --set follow.stop_when_idle=0 --set follow.settle=0
starter=(ranks 3 "$MTPS")
refused 78 dim "  also on three ranks" "${misfit[@]}"
starter=("$MTPS")
tail -n 1 next.csv >>log.csv
refused 78 'have changed' "a resume on changed files" --set train.epochs=2
expect_exit 78 "launch --fresh is refused" "$MTPS" launch train m.yaml --run-dir held "${misfit[@]}"
check "  and moves nothing" test -d held/checkpoints -a ! -e held.1

again=(train m.yaml --run-dir held "${held[@]}" --fresh --set hot_start.from=held --set data.train=next.csv)
in_background "$MTPS" "${again[@]}" --set train.epochs=1e6
until_true grep -qs '"running"' held/holdout/status.json
kill -TERM "$job"
wait "$job" || true
expect_exit 0 "a hot start in place is repeated after a stop in its first training" "$MTPS" "${again[@]}"
check "  from the run that had a model" grep -q 'starts from .*held.1/checkpoints' held/decisions.json
finish
