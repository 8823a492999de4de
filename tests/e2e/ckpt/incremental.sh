#!/usr/bin/env bash
# Incremental checkpoints of a run: each gives the state of a full one, also after a crash and on other
# servers, and none loses its base.
. "${TOP:?}/tests/e2e/lib.sh"
small_data
faults=$BUILD/tests/libmtps_faults.so
common=(-c small.yaml --set data.eval=null --set 'checkpoint.every=4 steps' --set tables.default.admit.min_count=3)
chain=("${common[@]}" --set checkpoint.increments=4 --set checkpoint.increments_share=10)
keep=(--set checkpoint.keep=100)
of_step() { printf '%s/checkpoints/step-%012d' "$1" "$2"; }
has_base() { grep -q '"base"' "$(of_step "$1" "$2")/MANIFEST.json"; }

expect_exit 0 "a run with full checkpoints" "$MTPS" train "${common[@]}" "${keep[@]}" --run-dir runs/full
expect_exit 0 "the same with four increments in a row" "$MTPS" train "${chain[@]}" "${keep[@]}" --run-dir runs/chain
for step in 4 8 12 16 20 24 28 32; do
    same "step $step has the digest of the full one" "$(digest "$(of_step runs/full $step)")" "$(digest "$(of_step runs/chain $step)")"
done
check "the second builds on the first" has_base runs/chain 8
check "a full one follows the fourth increment" bash -c "! grep -q '\"base\"' $(of_step runs/chain 24)/MANIFEST.json"
check "the last of a run is full" bash -c "! grep -q '\"base\"' $(of_step runs/chain 32)/MANIFEST.json"
expect_exit 0 "all of them are valid" "$MTPS" ckpt verify runs/chain

# ---- updates that come late
late=(--set train.staleness=2 --until 18)
expect_exit 75 "(late updates, full checkpoints)" "$MTPS" train "${common[@]}" "${keep[@]}" "${late[@]}" --run-dir runs/late-full
expect_exit 75 "late updates miss no increment" "$MTPS" train "${chain[@]}" "${keep[@]}" "${late[@]}" --run-dir runs/late
for step in 8 16 18; do
    same "(step $step)" "$(digest "$(of_step runs/late-full $step)")" "$(digest "$(of_step runs/late $step)")"
done

# ---- merge and diff
last=$(of_step runs/chain 20)
expect_exit 0 "merge makes a full checkpoint" "$MTPS" ckpt merge "$last" -o runs/merged
check "which needs no other" bash -c "! grep -q '\"base\"' $(of_step runs/merged 20)/MANIFEST.json"
same "with the same digest" "$(digest "$last")" "$(digest runs/merged)"
expect_exit 0 "and is valid" "$MTPS" ckpt verify runs/merged
expect_error 73 'already contains checkpoints' "it replaces none" "$MTPS" ckpt merge "$last" -o runs/merged
expect_exit 0 "diff of the two" "$MTPS" ckpt diff "$last" runs/merged
check "finds nothing" grep -q 'all embedding rows and dense tensors are equal' "$out"
expect_exit 0 "diff of two steps" "$MTPS" ckpt diff "$(of_step runs/chain 4)" "$last" --json
cp "$out" diff.json
rows_of() { "$MTPS" ckpt dump --table user "$1" | tail -n +2 | sort; }
rows_of "$(of_step runs/chain 4)" >a.csv
rows_of "$last" >b.csv
keys() { cut -d , -f 1 "$1" | sort; }
user() { grep -oE '"name":"user",[^}]*' diff.json | grep -oE "\"$1\":[0-9]+" | grep -oE '[0-9]+'; }
keys a.csv >a.keys
keys b.csv >b.keys
same "counts the rows that came" "$(comm -13 a.keys b.keys | wc -l)" "$(user added)"
same "that went" "$(comm -23 a.keys b.keys | wc -l)" "$(user removed)"
same "and that changed" "$(comm -13 a.csv b.csv | cut -d , -f 1 | sort | comm -12 - a.keys | wc -l)" "$(user changed)"
check "and names tensors" grep -q 'tower/click/layer0/w' diff.json
expect_error 64 'two checkpoints' "it takes two" "$MTPS" ckpt diff runs/merged

# ---- exports of what has changed
for run in chain full; do
    "$MTPS" export --ckpt "$(of_step runs/chain 8)" -o $run --version 1 >/dev/null 2>&1
    expect_exit 0 "a delta of the increments since a version ($run)" "$MTPS" export --ckpt "$(of_step runs/$run 20)" \
        -o $run --version 2 --delta-from $run/1 --json
    json rows <"$out" >$run.rows
    expect_exit 0 "(its scores)" "$MTPS" predict --bundle $run/2 eval.csv -o $run.scores
done
same "has the rows of one that reads all of them" "$(cat full.rows)" "$(cat chain.rows)"
check "and its scores" cmp full.scores chain.scores

# ---- a crash while the third is written, then other servers
LD_PRELOAD=$faults FAULTS='fsync tmp-step-000000000012 600000 -1 0;' \
    "$MTPS" train "${chain[@]}" --run-dir runs/crash >"$out" 2>"$err" </dev/null &
pid=$!
children+=("$pid")
until_true bash -c 'ls runs/crash/checkpoints/.tmp-step-000000000012*/sparse*'
kill -KILL "$pid"
wait "$pid" 2>/dev/null || true
expect_exit 75 "after a crash a run goes on from an increment, on two servers" ranks 4 \
    "$MTPS" train "${chain[@]}" "${keep[@]}" --servers 2 --run-dir runs/crash --until 18
check "which it says" grep -q 'resumed from .*step-000000000008' "$err"
check "the next one builds on it" has_base runs/crash 12
expect_exit 0 "and to the end in one process" "$MTPS" train "${chain[@]}" "${keep[@]}" --run-dir runs/crash
check "links from before a resume count for the chain's length" grep -q 'committed step=20 .*step-0*20$' "$err"
for step in 8 12 16 20 32; do
    same "step $step is that of the run without a crash" "$(digest "$(of_step runs/full $step)")" "$(digest "$(of_step runs/crash $step)")"
done

# ---- a full one that takes longer than the interval
in_background env LD_PRELOAD="$faults" FAULTS='fsync sparse 600000 -1 0;' "$MTPS" train "${chain[@]}" --run-dir runs/slow \
    --set checkpoint.every=0.001s --set 'log.every=100 steps' --set train.epochs=10
until_true grep -q '"step":300' runs/slow/metrics.jsonl
check "training goes on while it is written" bash -c 'ls -d runs/slow/checkpoints/.tmp-step-*'
kill -KILL "$job"
wait "$job" 2>/dev/null || true

# ---- what stays
expect_exit 75 "a run that keeps two" "$MTPS" train "${chain[@]}" --set checkpoint.keep=2 --until 14 --run-dir runs/two
expect_exit 0 "has the base of both, too" "$MTPS" ckpt verify runs/two
same "(four folders)" 4 "$(find runs/two/checkpoints -maxdepth 1 -name 'step-*' | wc -l)"
mv "$(of_step runs/two 4)" away
expect_error 66 'step-000000000004, which is not in the same folder' "without the base it is refused" \
    "$MTPS" ckpt digest "$(of_step runs/two 14)"
expect_error 66 'none of .* checkpoints is usable' "and no run starts afresh over it" \
    "$MTPS" train "${chain[@]}" --run-dir runs/two
expect_exit 75 "a run in its second chain" "$MTPS" train "${chain[@]}" --set checkpoint.keep=2 --until 30 --run-dir runs/second
same "has dropped the first, but for its full checkpoint" "4 24 28 30" "$(cd runs/second/checkpoints && echo step-* | sed 's/step-0*//g')"
truncate -s -1 "$(of_step runs/second 24)"/sparse*
expect_exit 0 "so it outlives a damaged base" "$MTPS" train "${chain[@]}" --run-dir runs/second
same "(the same model)" "$(digest runs/full)" "$(digest runs/second)"
expect_exit 75 "a run with early stopping" "$MTPS" train "${chain[@]}" --set data.valid.fraction=0.1 --until 14 \
    --set 'train.eval_every=6 steps' --set train.early_stop.patience=9 --run-dir runs/best
cp -r "runs/best/checkpoints/$(json checkpoint <runs/best/checkpoints/best.json)" best
expect_exit 0 "has a best checkpoint that needs no other" "$MTPS" ckpt verify best
finish
