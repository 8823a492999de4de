#!/usr/bin/env bash
# mtps compare --halving: hopeless cells end early, the best one is that of the whole search, and
# a study takes more cells later. mtps train --until, which it is made of.
. "${TOP:?}/tests/e2e/lib.sh"
small_data
valid=(--set 'data.valid={fraction: 0.2}' --set train.epochs=3)

# ---- a pause changes nothing
cosine=(-c small.yaml "${valid[@]}" --set train.schedule.decay=cosine --set 'train.early_stop={patience: 9}')
expect_exit 0 "a training" "$MTPS" train "${cosine[@]}" --run-dir runs/whole
expect_stop 'stopped at step 7 of 75' "one that pauses" "$MTPS" train "${cosine[@]}" --run-dir runs/pause --until 7
check "measures the validation rows there" grep -q '"kind":"valid","step":7,' runs/pause/metrics.jsonl
expect_stop 'stopped at step 7 of 75' "and is there already" "$MTPS" train "${cosine[@]}" --run-dir runs/pause --until 7
expect_exit 0 "goes on" "$MTPS" train "${cosine[@]}" --run-dir runs/pause
same "with the bits of the whole one" "$(digest runs/whole)" "$(digest runs/pause)"

# ---- a search
search=(-c small.yaml "${valid[@]}" --on valid --vary 'train.optimizer.adam.lr=1e-5..1e-1:log' --vary 'model.type=mmoe,share_bottom')
search+=(--set tasks.like.weight=1) # halving cannot find a winner that starts slowly, as the one with a boost does
expect_error 64 'data.valid is not given' "rows to choose by are needed" "$MTPS" compare -c small.yaml --halving
expect_exit 0 "a search" "$MTPS" compare "${search[@]}" --random 9 --halving --json
cp "$out" some.json
same "trains one of nine cells to the end" "1 8" "$(grep -o '"state":"done"' some.json | wc -l) $(grep -o '"state":"dropped"' some.json | wc -l)"
# 6 cells stop after 9 of 75 steps, 2 after 25.
same "and counts the steps" "$(awk 'BEGIN { printf "%.6f", (6 * 9 + 2 * 25 + 75) / (9 * 75) }')" "$(json trained <some.json | awk '{ printf "%.6f", $1 }')"
expect_exit 0 "the same again" "$MTPS" compare "${search[@]}" --random 9 --halving --json
same "is the same" "$(cat some.json)" "$(cat "$out")"
check "the page has those that were stopped" grep -q '"state":"dropped"' runs/small-compare/compare.html
tr '{' '\n' <some.json | sed -n '/"state":"dropped"/s/.*"run_dir":"\([^"]*\)".*/\1/p' >stopped.txt
checkpoints() { find "$@" -name 'step-*' | wc -l | tr -d ' '; }
mapfile -t dropped <stopped.txt
same "those that were stopped wrote no checkpoint" 0 "$(checkpoints "${dropped[@]}")"
same "and no run was started twice" 9 "$(cat runs/small-compare/cells/*/*/output.log | grep -c 'rows to train on')"
stopped=$(head -n 1 stopped.txt)/cell.yaml
expect_stop 'stopped at step 40 of 75' "one of the stopped trains further" "$MTPS" train -c "$stopped" --until 40
expect_exit 0 "more cells" "$MTPS" compare "${search[@]}" --random 15 --halving
check "join the others" grep -qE '^13 of 15 runs were stopped early' "$out"
check "what a stopped one was trained is what counts" grep -q 'stopped at step 40 of 75' "$out"
best=$(sed -n 's/^\* .*against \(.*\), the best on data.valid$/\1/p' "$out")
check "finalists are compared with the best of them" grep -qE "^  $best  .* 1 of 1" "$out"
same "of two finalists one has a difference" 1 "$(sed -n '/^click  auc/,/logloss/p' "$out" | grep -cE '[+-]0\.[0-9]{5}$')"
expect_exit 0 "the whole search" "$MTPS" compare "${search[@]}" --random 9 --json
same "trains all" 9 "$(grep -o '"state":"done"' "$out" | wc -l | tr -d ' ')"
best() { # FILE: run directory of the best mean AUC
    python3 -c '
import json, sys
runs = [r for r in json.load(open(sys.argv[1]))["runs"] if r["state"] == "done"]
print(max(runs, key=lambda r: sum(t["auc"] for t in r["eval"].values()))["run_dir"])' "$1"
}
if have python3; then same "and has the same winner" "$(best some.json)" "$(best "$out")"; fi

# ---- what training has validated is not scored again
finished=$(dirname "$stopped")
check "by a second process" bash -c '! grep -q health "$1"' _ "$finished/eval-valid.json"
expect_exit 0 "mtps eval" "$MTPS" eval --ckpt "$finished" --on valid --json
metrics() { sed -E 's/.*"eval"://; s/\}\}.*//; s/([0-9]{9})[0-9]*/\1/g' "$1"; }
same "gives the same metrics in the same order" "$(metrics "$out")" "$(metrics "$finished/eval-valid.json")"

# ---- waiting in memory changes no bit, with late updates and early stopping neither
late=("${cosine[@]}" --set train.staleness=2)
expect_exit 0 "a search of one cell" "$MTPS" compare "${late[@]}" --halving --out runs/one
one=$(echo runs/one/cells/*/seed-*)
expect_exit 0 "and its training alone" "$MTPS" train -c "$one/cell.yaml" --run-dir runs/alone
same "have the same bits" "$(digest runs/alone)" "$(digest "$one")"

# ---- the best is the best at the end, where training has not validated
rates=(-c small.yaml "${valid[@]}" --set 'train.eval_every=100 steps' --out runs/rates --json --vary 'train.optimizer.adam.lr=1e-7,1e-2')
expect_exit 0 "two finished cells" "$MTPS" compare "${rates[@]}"
expect_exit 0 "in a search" "$MTPS" compare "${rates[@]}" --halving
same "are judged by their last checkpoints" 1 "$(json baseline <"$out")"
half=$(echo runs/rates/cells/1e-2-*/seed-*)
rm -r "$half"/{checkpoints,result.json,eval-valid.json,metrics.jsonl}
expect_exit 75 "one that is beyond the first round" "$MTPS" train -c "$half/cell.yaml" --until 40
expect_exit 0 "when the search begins" "$MTPS" compare "${rates[@]}" --halving
same "is not dropped for that" 1 "$(json baseline <"$out")"

# ---- a trial that was dropped comes back, and trains from step 0
back=(-c small.yaml "${valid[@]}" --out runs/back --json --halving --vary)
more=train.optimizer.adam.lr=1e-2,5e-3,1e-7,2e-7,3e-7,4e-7
expect_exit 0 "two good cells" "$MTPS" compare "${back[@]}" train.optimizer.adam.lr=1e-2,5e-3
expect_exit 0 "and four bad ones" "$MTPS" compare "${back[@]}" "$more"
cp "$out" back.json
check "the second best goes into the second round" grep -q '"steps":25,' back.json
expect_exit 0 "the same again" "$MTPS" compare "${back[@]}" "$more"
same "decides the same" "$(cat back.json)" "$(cat "$out")"

# ---- no work is lost with the search: the second cell never gets to its pause
two_are() { [ "$(cat "runs/$signal"/cells/*/*/status.json | grep -cE "\"($1)\"")" = 2 ]; }
for signal in TERM KILL; do
    in_background "$MTPS" compare -c small.yaml --set 'data.valid={fraction: 0.2}' --vary train.epochs=3,1000000 \
        --halving --jobs 1 --out "runs/$signal"
    until_true two_are 'paused|running'
    kill -$signal "$job"
    wait "$job" 2>/dev/null || true
    until_true two_are stopped
    same "after SIG$signal the paused and the running trial have checkpoints" 2 "$(checkpoints "runs/$signal")"
done

# ---- as many parameters as asked for
for form in '--equal-params=5000' '--equal-params 5000'; do
    # shellcheck disable=SC2086
    expect_exit 0 "$form" "$MTPS" compare -c small.yaml --vary model.type=mmoe,share_bottom $form --dry-run --json
    same "holds for all cells" 2 "$(grep -oE '"params":(49|50)[0-9][0-9],"deviation":-?0?\.?[0-9.e-]*' "$out" | wc -l | tr -d ' ')"
done
finish
