#!/usr/bin/env bash
# Runs that were trained on a card open and score without one, and go on training on the CPU.
#
# stored/emulated_card.tar.zst has the runs that `record` makes below, by 0.17.0 on the emulated card. This script writes
# such an archive to FILE with the arguments `record FILE`, on the card that MTPS finds.
# shellcheck disable=SC2154 # out, err: lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/released/released_lib.sh
. "$TOP/tests/e2e/released/released_lib.sh"
need zstd

log() { # FIRST-ROW LAST-ROW
    awk -v first="$1" -v last="$2" 'BEGIN { print "user,item,price,click,like"
        for (n = first; n <= last; n++) {
            user = n * n % 53; item = n * 7 % 31
            printf "u%d,i%d,%.2f,%d,%d\n", user, item, n * 37 % 101 / 4, item * 3 + n * 13 % 29 < 50, user + n * 11 % 17 < 20 } }'
}

if [ "${1:-}" = record ]; then
    mkdir scores
    log 1 2000 >train.csv
    log 2001 4000 >more.csv
    log 4001 4200 >test.csv
    cat >job.yaml <<'YAML'
data: {train: train.csv, eval: test.csv}
features: [user, item, {name: price, kind: dense, transform: [standardize]}]
tasks: {click: click}
model: {type: mmoe, experts: {count: 2, layers: [8]}, towers: {layers: [4]}}
tables: {default: {dim: 4}}
train: {batch_size: 20, lanes: 1, epochs: 2}
cluster: {threads: 1}
YAML
    set -e
    "$MTPS" train job.yaml --device cuda --run-dir runs/finished
    "$MTPS" train --from runs/finished --add-task like=like --data more.csv --run-dir runs/paused --until 60 || [ $? = 75 ]
    for name in finished paused; do
        "$MTPS" predict "runs/$name" --data test.csv -o "scores/$name.csv"
        digest "runs/$name" >"scores/$name.digest"
    done
    "$MTPS" export runs/finished -o bundle
    cp -r runs/paused runs/resumed
    "$MTPS" train runs/resumed --json >scores/resumed.json
    rm -r runs/*/{report.html,logs,events.*} runs/resumed
    tar -caf "$2" ./*.csv job.yaml bundle runs scores
    exit
fi

export CUDA_VISIBLE_DEVICES=
unpack emulated_card
for name in finished paused; do
    same "$name: the run names the card" '"cuda"' "$("$MTPS" config get "runs/$name/config.yaml" train.device)"
    same "  its digest is the same to the bit" "$(cat "scores/$name.digest")" "$(digest "runs/$name")"
    scores "  it gives the scores that it gave" "scores/$name.csv" "runs/$name" --data test.csv
    expect_exit 0 "  a bundle is exported from it" "$MTPS" export "runs/$name" -o "$name.again"
    scores "  and gives the same scores" "scores/$name.csv" "$name.again" --data test.csv
done
scores "the stored bundle gives the scores of its run" scores/finished.csv bundle --data test.csv

expect_exit 0 "the finished run is started again" "$MTPS" train runs/finished
same "  and keeps its model" "$(cat scores/finished.digest)" "$(digest runs/finished)"
expect_exit 0 "a hot start from it runs on the CPU" "$MTPS" train --from runs/finished --device cpu --set train.max_steps=0 --run-dir hot
scores "  and has its scores" scores/finished.csv hot --data test.csv

expect_error 64 'train.device: cuda' "the paused run does not fall back to the CPU by itself" "$MTPS" train runs/paused
expect_exit 0 "  but resumes there" "$MTPS" train runs/paused --device cpu --json
check "  from its checkpoint" grep -qE 'resum.*step-0*60\b' "$err"
# The card rounds the inputs of its products to 10 bits, or by 0.1 %.
check "  and reaches the log losses that the card reached, within 1 %" python3 -c '
import json, sys
now, then = (json.load(open(path))["eval"] for path in sys.argv[1:])
assert all(abs(now[task]["logloss"] / then[task]["logloss"] - 1) < 0.01 for task in ("click", "like"))' "$out" scores/resumed.json
finish
