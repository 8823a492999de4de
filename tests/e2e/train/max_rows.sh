#!/usr/bin/env bash
# Tables that hold at most so many rows (evict.max_rows), and weights of 16 bits (dtype: bf16): the
# same bits in any layout, over resumes and checkpoints, and readable by everything else.
. "${TOP:?}/tests/e2e/lib.sh"
small_data
# About 25,000 ids, many of which come a second time
awk -F, -v OFS=, 'NR > 1 { $2 = "u" (NR % 3 ? NR : NR - 901) } 1' train.csv >many.csv
for i in 1 2 3 4 5 6 7; do awk -F, -v OFS=, -v i=$i 'NR > 1 { $2 = $2 "-" i; print }' many.csv; done >more.csv
cat more.csv >>many.csv
common=(-c small.yaml -q --set data.eval=null --set 'data.train={files: [many.csv]}' --set 'log.every=20 steps')
train() { # RUN ARGS...
    local run=$1
    shift
    "$MTPS" train "${common[@]}" --run-dir "runs/$run" "$@"
}
on_ranks() { # N SERVERS RUN ARGS...
    local n=$1 servers=$2 run=$3
    shift 3
    ranks "$n" "$MTPS" train "${common[@]}" --servers "$servers" --run-dir "runs/$run" "$@"
}
rows_of() { "$MTPS" ckpt dump --table "$1" "$2" | grep -c '^[0-9]'; }
tables() { grep '"kind":"train"' "runs/$1/metrics.jsonl" | sed 's/.*"tables":{\([^}]*\)}.*/{\1}/'; }

# ---- so many rows at most
limit=(--set tables.user.evict.max_rows=10k --set 'checkpoint.every=50 steps')
expect_exit 0 "a table without a limit" train all
check "has a row for everybody" test "$(rows_of user runs/all)" -gt 20000
expect_exit 0 "one with a limit" train held "${limit[@]}"
held=$(rows_of user runs/held)
check "is within 5 % below it ($held)" test "$held" -le 10000 -a "$held" -ge 9500
check "all the time" test "$(tables held | json rows)" -le 10400
check "and what goes is counted" test "$(tables held | tail -n 1 | json evicted)" -ge $(($(rows_of user runs/all) - held))
same "nothing else does" 0 "$(tables all | tail -n 1 | json evicted)"
expect_exit 0 "on 2 servers and 2 workers" on_ranks 4 2 ranks "${limit[@]}" --set cluster.threads=1
same "the same rows go" "$(digest runs/held)" "$(digest runs/ranks)"
expect_exit 75 "stopped in the middle" train parts "${limit[@]}" --until 120 --set checkpoint.increments=3
expect_exit 0 "resumed on 3 servers" on_ranks 4 3 parts "${limit[@]}" --set checkpoint.increments=3
same "the same, too, by way of increments" "$(digest runs/held)" "$(digest runs/parts)"
same "and the count goes on" "$(tables held | tail -n 1 | json evicted)" "$(tables parts | tail -n 1 | json evicted)"
expect_exit 0 "ids that wait for a row are held, too" train wait "${limit[@]}" --set tables.user.admit.min_count=3
check "to as many" test "$(rows_of user/waiting runs/wait)" -le 10000
expect_error 78 'max_rows' "another limit is another training" train held "${limit[@]}" --set tables.user.evict.max_rows=9k

# ---- so many bytes at most
memory=(--set 'train.table_memory=1700 KiB' --set tables.item.admit.min_count=3 --set 'checkpoint.every=50 steps')
expect_exit 0 "tables with a limit on memory" train memory "${memory[@]}"
check "lose rows" test "$(rows_of user runs/memory)" -lt 20000
same "but none that are used often" "$(rows_of item runs/all)" "$(rows_of item runs/memory)"
expect_exit 75 "stopped on 3 servers" on_ranks 4 3 memory-parts "${memory[@]}" --until 220 --set checkpoint.increments=3
expect_exit 0 "and resumed" train memory-parts "${memory[@]}"
same "they lose the same" "$(digest runs/memory)" "$(digest runs/memory-parts)"
expect_exit 0 "a run goes on with less memory" train memory-parts "${memory[@]}" --set train.table_memory=850KiB --set train.epochs=1.1
check "and fewer rows" test "$(rows_of user runs/memory-parts)" -lt $(($(rows_of user runs/memory) * 2 / 3))
expect_error 64 'table_memory: too small' "a limit that keeps nothing is refused" train none --set train.table_memory=64

# ---- weights of 16 bits
half=(--set tables.default.dtype=bf16 --set tables.user.evict.max_rows=10k)
expect_exit 0 "weights of 16 bits" train half "${half[@]}"
expect_exit 0 "on 2 servers and 2 workers" on_ranks 4 2 half-ranks "${half[@]}"
same "the same bits" "$(digest runs/half)" "$(digest runs/half-ranks)"
expect_exit 75 "stopped in the middle" on_ranks 3 1 half-parts "${half[@]}" --until 100
expect_exit 0 "and resumed" train half-parts "${half[@]}"
same "the same bits, too" "$(digest runs/half)" "$(digest runs/half-parts)"
# Eight bits of precision: brought to [128, 256), weights are whole, but for the digits of the text.
"$MTPS" ckpt dump --table item runs/half >half.csv
short() {
    awk -F, 'NR > 1 { for (i = 4; i <= NF; i++) {
            x = $i < 0 ? -$i : $i
            if (!x) continue
            while (x < 128) x *= 2
            while (x >= 256) x /= 2
            off = x - int(x + 0.5)
            if (off * off > 1e-8) long = 1
            n++
        } } END { exit long || n < 500 }' "$1"
}
check "a checkpoint has them as they are" short half.csv
expect_exit 0 "a bundle of it" "$MTPS" export --ckpt runs/half -o bundle
expect_exit 0 "scores as servers do, also ids that have no row" "$MTPS" verify-export --ckpt runs/half --bundle bundle \
    --set 'data.eval={files: [eval.csv]}'
expect_exit 0 "whole floats start from them" train whole --set hot_start.from=runs/half --set train.max_steps=0
same "with the same rows" "$("$MTPS" ckpt dump --table item runs/whole | cut -d, -f4- | checksum)" "$(cut -d, -f4- half.csv | checksum)"
expect_exit 0 "and they from whole floats" train back "${half[@]}" --set hot_start.from=runs/all --set train.max_steps=0
same "rounded" "$(rows_of item runs/all)" "$(rows_of item runs/back)"
finish
