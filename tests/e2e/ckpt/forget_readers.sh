#!/usr/bin/env bash
# A command that reads a run while mtps forget rewrites it has the state from before, on every rank.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

day() { # NUMBER
    awk -v d="$1" 'BEGIN { srand(d); print "time,user,item,click"
        for (n = 0; n < 2000; n++) { u = int(rand() * 40)
            printf "%d,u%d,i%d,%d\n", 1709251200 + 86400 * d + n, u, rand() * 30, rand() < u / 50 } }'
}
day 1 >1.csv && day 2 >2.csv
cat >job.yaml <<'YAML'
cluster: {threads: 1}
data: {train: 1.csv, time: time, counters: [{name: views, of: user}]}
features: [user, item, views]
tasks: [click]
model: {type: share_bottom, bottom: {layers: [8]}}
train: {batch_size: 64, lanes: 2}
checkpoint: {every: 10 steps, increments: 5, increments_share: 10}
YAML
# Rows are read after the checkpoint is opened, and before it is loaded.
cat >gate.sh <<'SH'
[ ! -e closed ] || [ ! -d "$(cat closed)" ] || { touch waiting; while [ -e closed ]; do sleep 0.02; done; }
cat "$1"
SH
gated=(--set 'data.command=[sh, gate.sh, "{file}"]')
expect_exit 0 "(a run)" "$MTPS" train job.yaml --run-dir kept
rm -r kept/checkpoints/step-000000000032
check "(whose newest checkpoint is incremental)" grep -q '"base"' kept/checkpoints/step-000000000030/MANIFEST.json

# Runs a command on a fresh copy of that run, and erases a user while the command prepares its rows in FOLDER.
with_erasure() { # FOLDER command...
    rm -rf source waiting && cp -r kept source && echo "$1" >closed
    "${@:2}" --set "data.cache=$1" &
    local reader=$!
    until_true test -e waiting
    "$MTPS" forget source --id user=u7 || return
    rm closed
    wait "$reader"
}

hot=("$MTPS" train --data 2.csv "${gated[@]}")
expect_exit 0 "(an undisturbed hot start)" "${hot[@]}" --from kept --run-dir before
expect_exit 0 "a hot start during an erasure" with_erasure cache1 "${hot[@]}" --from source --run-dir alone
same "  has the state from before" "$(digest before)" "$(digest alone)"
expect_exit 0 "one on several ranks" with_erasure cache2 "${hot[@]}" --from source --run-dir many --workers 2 --servers 2
same "  has it too" "$(digest before)" "$(digest many)"
expect_exit 0 "a hot start after the erasure" "${hot[@]}" --from source --run-dir after
different "  has another state" "$(digest before)" "$(digest after)"

# The newest checkpoint is damaged once it has been opened. The erasure comes when the leader has chosen the one before.
erase_fallback() {
    rm waiting && cp -r kept broken && echo cache4 >closed && touch hold
    LD_PRELOAD="$BUILD/tests/libmtps_faults.so" FAULTS='fsync hot_start.json hold -1 0;' \
        "${hot[@]}" --from broken --run-dir fallen --workers 1 --servers 1 --set data.cache=cache4 2>fallen.log &
    local reader=$!
    until_true test -e waiting
    truncate -s 100 broken/checkpoints/step-000000000030/sparse-* && rm closed
    until_true grep -q 'the start .* loads' fallen.log
    rm -r broken/checkpoints/step-000000000030 && "$MTPS" forget broken --id user=u7
    rm hold
    wait "$reader"
}
expect_exit 77 "several ranks do not mix an older checkpoint with its erasure" erase_fallback
check "  and say why" grep -q 'step-000000000020: the checkpoint was replaced' fallen.log

# The states of counters are still read from their files.
open_in() { find /proc/[0-9]*/fd -lname "$(pwd -P)/$1/*" ! -lname '*/counters-*' 2>/dev/null; } # FOLDER
mkdir log && cp 2.csv log/
for ranks in 1 2; do
    layout=()
    [ $ranks = 1 ] || layout=(--workers 2 --servers 1)
    "$MTPS" train --from source --data log --follow --run-dir "followed$ranks" --set checkpoint.every='10 steps' \
        "${layout[@]}" &>"followed$ranks.log" &
    job=$!
    until_true compgen -G "followed$ranks/checkpoints/step-*"
    same "a followed job has closed its source's files${layout[*]:+ on all ranks}" 0 "$(open_in source | wc -l)"
    check "  while it runs" kill "$job"
    wait "$job" || true
done

expect_exit 0 "(undisturbed scores)" "$MTPS" predict kept 2.csv -o before.csv
expect_exit 0 "scoring during an erasure" with_erasure cache3 "$MTPS" predict source 2.csv -o during.csv "${gated[@]}"
same_bytes "  has the state from before" before.csv during.csv
expect_exit 0 "scoring after it" "$MTPS" predict source 2.csv -o after.csv
different "  has another one" "$(checksum <before.csv)" "$(checksum <after.csv)"
finish
