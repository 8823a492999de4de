#!/usr/bin/env bash
# A bare retrieval task gets defaults that find the users' items, and a run that began with other
# values keeps them. The earlier runs have the values of release 0.4.0 written out, or are made by the
# program $EARLIER_MTPS.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"

# Each of 300 users chooses among the 30 items of one of 10 groups.
log() { # SEED ROWS
    awk -v x="$1" -v n="$2" 'function draw(k) { x = x * 48271 % 2147483647; return x % k }
        BEGIN { print "user,item,liked"
                for (i = 0; i < n; i++) { u = draw(300); print "u" u ",i" (u % 10 * 30 + draw(30)) "," draw(2) } }'
}
log 1 5000 >train.csv
log 2 1000 >test.csv
cat >bare.yaml <<'YAML'
version: 2
data: {train: train.csv, eval: test.csv, user: user}
features: [{names: [user, item]}]
tasks: {next: {retrieve: {item: item}}}
cluster: {threads: 1}
YAML
echo '{include: bare.yaml, tasks: {like: {label: liked}}, model: {type: dnn, bottom: {layers: [8]}}}' >both.yaml

# ---- the values
# value "KEY..." ASSIGNMENT...: the keys' values in the effective configuration, or - for each that it lacks.
value() {
    local assignment sets=()
    for assignment in "${@:2}"; do sets+=(--set "$assignment"); done
    "$MTPS" config show -c "${file:-bare.yaml}" "${sets[@]}" | awk -v keys="$1" '
        { sub(/ *#.*/, ""); depth = (match($0, /[^ ]/) - 1) / 2; part[depth] = substr($1, 1, length($1) - 1)
          key = part[0]; for (i = 1; i <= depth; i++) key = key "." part[i]
          found[key] = $2 }
        END { n = split(keys, wanted, " ")
              for (i = 1; NR && i <= n; i++) printf "%s%s", (i > 1 ? " " : ""), (wanted[i] in found ? found[wanted[i]] : "-") }'
}
t=tables.default
rates="$t.init.normal $t.optimizer.rowwise_adagrad.lr $t.optimizer.rowwise_adagrad.initial_accumulator"
same "a bare task has its own defaults" "$(value "$t.dim $rates train.epochs")" "128 0.1 0.6 0 auto"
same "another rate keeps the rest" "$(value "$rates" $t.optimizer.rowwise_adagrad.lr=0.2)" "0.1 0.2 0"
same "another optimiser gets initial values that suit it" \
    "$(value "$t.init.normal $t.l2 train.epochs" $t.optimizer=adam)" "0.01 0 auto"
same "a tuned file gets none" "$(value "$t.dim train.epochs train.schedule.decay" $t.optimizer=adam $t.init.normal=0.5)" "16 1 none"
same "a dim that must match another one stays" "$(value $t.dim tables.item.dim=16)" 16
same "  or a layer" "$(value $t.dim 'tasks.next.retrieve.user_side.layers=[16]')" 16
same "one pass has one epoch" "$(value "$t.dim train.epochs" data.one_pass=True)" "128 1"
same "a followed job has small batches, and biases that keep moving" \
    "$(value "train.batch_size tables.item_bias.optimizer.sgd.lr train.schedule.decay" follow.enabled=true)" "128 3 none"
same "  unless its lanes need more rows" "$(value train.batch_size follow.enabled=true train.lanes=256)" 1024
same "biases are still evicted with their items" "$(value tables.item_bias.evict.max_rows tables.item.evict.max_rows=5000)" 5000
same "a later task has the first one's temperature, and slow biases" \
    "$(value "tasks.buy.retrieve.temperature tables.item_bias_buy.optimizer.rowwise_adagrad.lr" \
        tasks.next.retrieve.temperature=0.3 'tasks.buy={label: liked, retrieve: {}}')" "0.3 0.1"
same "beside ranking, the shared tables and the epochs stay" \
    "$(file=both.yaml value "$t.dim $t.init.normal train.epochs tasks.next.retrieve.normalize")" "16 1e-4 1 false"
check "config explain names the default" grep -q 'tables.default.dim: 128' <("$MTPS" config explain tables.default.dim)
expect_error 64 'tables: expected' "a wrong section is still reported" "$MTPS" config check -c bare.yaml --set tables=3

# ---- what they learn
train() { "$MTPS" train -c "$1" --run-dir "$2" "${@:3}"; } # FILE RUN [OPTION...]
expect_exit 0 "a bare task on 5,000 rows" train bare.yaml new --json
# A list that knows the groups has all targets but the 41 % that their users have seen.
check "  finds the items of the user's group" awk -v r="$(json recall@20 <"$out")" 'BEGIN { exit !(r > 0.55) }'
same "  in 12 epochs of 5 steps" "$(json steps <"$out")" 60
expect_exit 75 "it is stopped" train bare.yaml parts --until 7
expect_exit 0 "  and resumes on several ranks" ranks 3 "$MTPS" train -c bare.yaml --run-dir parts --servers 1
same "  to the same bits" "$(digest parts)" "$(digest new)"

# ---- runs that began with other values
earlier() { # FILE RUN [OPTION...]
    local values=(--set "$t={dim: 16, init: {normal: 1e-4}, optimizer: adagrad}" --set tasks.next.weight=1
        --set tasks.next.retrieve.temperature=0.1)
    [ -z "${EARLIER_MTPS:-}" ] || values=()
    "${EARLIER_MTPS:-$MTPS}" train -c "$1" --run-dir "$2" "${values[@]}" "${@:3}"
}
for file in bare both; do
    expect_exit 0 "$file: an earlier run" earlier $file.yaml $file.whole
    expect_exit 75 "  and an unfinished one" earlier $file.yaml $file.old --until 2
    expect_exit 75 "  resumes with the bare file" train $file.yaml $file.old --until 3
    expect_exit 0 "  and again on several ranks" ranks 3 "$MTPS" train -c $file.yaml --run-dir $file.old --servers 1
    same "  to the same bits" "$(digest $file.old)" "$(digest $file.whole)"
    same "  is evaluated with it" "$("$MTPS" eval $file.whole -c $file.yaml 2>/dev/null)" "$("$MTPS" eval $file.whole 2>/dev/null)"
    expect_exit 0 "  predicts with it" "$MTPS" predict $file.whole -c $file.yaml -i test.csv -o $file.scores.csv
    expect_exit 0 "  is exported" "$MTPS" export $file.whole -o $file.bundle
    hot=(--set "hot_start={from: $file.whole, mode: all}")
    expect_exit 0 "  is hot-started from" train $file.yaml $file.hot "${hot[@]}"
    run earlier $file.yaml $file.hot.old "${hot[@]}"
    same "  with the settings that it had before" "$(grep -v run_dir $file.hot/config.yaml)" "$(grep -v run_dir $file.hot.old/config.yaml)"
done
expect_error 78 'tables.default.dim: 16 .checkpoint. != 32' "a written key must still match" train bare.yaml bare.old --set $t.dim=32
expect_exit 0 "a hot start is planned with the checkpoint's dim" "$MTPS" hotstart plan -c bare.yaml --from bare.whole
expect_exit 0 "  and compared" "$MTPS" compare bare.yaml --set 'hot_start={from: bare.whole, mode: all}' --seeds 1 -o compared
held=(--set 'hot_start={from: bare.whole, mode: all}' --set data.eval=null --set 'data.holdout=liked == 1')
expect_exit 0 "both trainings of data.holdout take that dim" ranks 3 "$MTPS" train -c bare.yaml --run-dir held --servers 1 "${held[@]}"
expect_exit 0 "  and so does their comparison" "$MTPS" compare bare.yaml "${held[@]}" --seeds 1 -o compared.held
expect_exit 0 "a second retrieval task joins an earlier model" train both.yaml second \
    --set 'hot_start={from: both.whole, mode: all}' --set 'tasks.buy={label: liked, retrieve: {}}'
expect_exit 0 "ranking tasks join a model of the new defaults" train both.yaml joined --set 'hot_start={from: new, mode: all}'
check "  which keeps its dim" grep -q 'dim: 128' joined/config.yaml

# The defaults of a block's options are stored with the run, whatever it inherits.
cat >blocks.yaml <<'YAML'
include: both.yaml
model: {type: blocks, blocks: [{name: deep, mlp: {layers: [5]}, of: ["*"]}], towers: {layers: [4]}}
hot_start: {from: both.whole, mode: sparse}
YAML
expect_exit 75 "a model of blocks is hot-started" train blocks.yaml blocks --until 2
expect_exit 0 "  resumes" train blocks.yaml blocks
expect_exit 0 "  and scores with its file" "$MTPS" predict blocks -c blocks.yaml -i test.csv

# ---- and followed ones
following=(--follow --set data.train=log --set data.eval=null --set follow.stop_when_idle=0 --set follow.complete=rename
    --set follow.pass_rows=2000 --set 'guard={passes: off, models: off}')
mkdir log
log 3 2000 >log/0.csv
expect_exit 0 "an earlier job" earlier bare.yaml job "${following[@]}"
cp -r job job.old
for file in 1 2; do
    log "$((file + 3))" 2000 >"log/$file.csv"
    expect_exit 0 "  goes on with the bare file" train bare.yaml job "${following[@]}"
    run earlier bare.yaml job.old "${following[@]}"
done
same "  as it would have" "$(digest job)" "$(digest job.old)"
expect_exit 0 "  is replayed on several ranks" ranks 3 "$MTPS" train -c bare.yaml --run-dir replayed --replay job --servers 1 "${following[@]}"
same "  to the same bits" "$(digest replayed)" "$(digest job)"
expect_exit 0 "a new job is hot-started from an earlier run" train bare.yaml job.hot "${following[@]}" \
    --set 'hot_start={from: bare.whole, mode: all}'

finish
