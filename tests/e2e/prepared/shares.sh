#!/usr/bin/env bash
# Under mpirun each worker parses its share of the files, and reads its share of the cache.
. "${TOP:?}/tests/e2e/lib.sh"
small_data
mkdir packed elsewhere
# A file of four ranges, and the same rows in three compressed files.
rows 1 8000 | awk '{ printf "%s,%s\n", $0, NR == 1 ? "pad" : sprintf("%02000d", NR) }' >large.csv
for part in 0 1 2; do awk -v p=$part 'NR == 1 || NR % 3 == p' large.csv | gzip -1 >packed/$part.csv.gz; done
use() { # NAME FILES: sets $train
    train=("$MTPS" train -c "$work/small.yaml" --run-dir "$work/runs/$1" --set "data.cache=$work/$1"
        --set "data.train=$2" --set data.eval=null --set train.max_steps=5)
}
cached() { (cd "$1" && sha256sum ./*.segment ./*.summary); }

# counting command...: on one server and three workers, which write to read.RANK how many bytes they
# have read from files. A shell's count includes its children once they have ended.
counting() {
    ranks 4 sh -c '"$@" && sed -n "s/^rchar: //p" /proc/$$/io >"read.$("$TOP/tests/lib/rank.sh")"' _ "$@" --servers 1
}
# The server, rank 3, reads what a rank needs to start.
reads_less() { # BYTES RANK...
    local rank
    for rank in "${@:2}"; do [ $(($(cat "read.$rank") - $(cat read.3))) -lt "$1" ] || return; done
}

for files in packed large.csv; do
    use "$files-1" $files
    expect_exit 0 "one process reads $files" "${train[@]}"
    use "$files-3" $files
    expect_exit 0 "so do three workers" counting "${train[@]}"
    same "  to the same cache" "$(cached "$files-1")" "$(cached "$files-3")"
    same "  and the same model" "$(digest "runs/$files-1")" "$(digest "runs/$files-3")"
done
check "  the leader reads less than 60 % of the file" reads_less $(($(stat -c %s large.csv) * 6 / 10)) 0
want=$(cached large.csv-1)
alone=(ranks 4 "$MTPS" data prepare -c small.yaml --source train --set data.cache=alone)
expect_exit 0 "three workers prepare without training" "${alone[@]}" --set data.train=large.csv
same "  to the same cache" "$want" "$(cached alone)"
same "  which one of them names" 1 "$(wc -l <"$out")"
truncate -s -9 packed/2.csv.gz
expect_error 65 'packed/2.csv.gz: the compressed file is truncated' "damage in a share ends them all" "${alone[@]}" --set data.train=packed
expect_exit 0 "one process scores the rows" "$MTPS" predict --ckpt runs/large.csv-1 --data large.csv --keep pad -o 1.csv
expect_exit 0 "and two workers" ranks 3 "$MTPS" predict --ckpt runs/large.csv-3 --data large.csv --keep pad -o 3.csv --servers 1
check "  alike" cmp 1.csv 3.csv

use blind large.csv
expect_exit 0 "only the leader sees the raw files" \
    ranks 3 sh -c '[ "$("$TOP/tests/lib/rank.sh")" = 0 ] || cd elsewhere; exec "$@"' _ "${train[@]}" --servers 1
check "  and parses them" grep -q 'worker 1 cannot parse its share of the files, so the leader does: .*large.csv' "$err"
same "  to the same cache" "$want" "$(cached blind)"

sed '7000s/,.*//' large.csv >broken.csv
use broken broken.csv
expect_error 65 "broken.csv:7000:" "a bad row in the last share is named by its line" \
    ranks 3 "${train[@]}" --servers 1 --set data.bad_rows.max=0
check "  and no temporary file is left" test -z "$(find broken -name '*.tmp')"

# ---- in the order of the files, a worker reads only its share of the cache
awk 'BEGIN { print "a,b,click"; for (i = 0; i < 300000; i++) printf "%d,%d,%d\n", i % 4093, i % 4091, i % 7 < 2 }' >long.csv
touch -d yesterday long.csv
cat >order.yaml <<'YAML'
data: {train: long.csv, shuffle: false, cache: ordered}
features: [{names: [a, b]}]
tasks: {click: {label: click}}
model: {type: lr}
train: {batch_size: 4096, lanes: 4}
cluster: {threads: 1}
YAML
expect_exit 0 "one process trains in order" "$MTPS" train -c order.yaml --run-dir runs/order-1
expect_exit 0 "so do three workers" counting "$MTPS" train -c order.yaml --run-dir runs/order-3
same "  to the same model" "$(digest runs/order-1)" "$(digest runs/order-3)"
# The leader has two of the four lanes.
most=$(($(cat ordered/*.segment | wc -c) * 7 / 10))
check "  and each reads less than 70 % of the cache" reads_less $most 1
# The last worker reads the sample of learnt rows from the cache, and the leader hashes it in its checkpoint.
check "  apart from the sample of learnt rows" reads_less $((most + $(cat ordered/*.sample | wc -c))) 0 2

# ---- with counters, each worker hashes the files that it counts
mkdir days
for day in 0 1 2; do
    awk -v day=$day 'BEGIN { print "time,a,click,pad"
        for (i = 0; i < 2000; i++) printf "%d,%d,%d,%04000d\n", 1740000000 + 86400 * day + i, i % 50, i % 7 < 2, i }' >days/$day.csv
done
touch -d yesterday days/*
cat >counted.yaml <<'YAML'
data: {train: days, time: time, counters: [{name: shown, of: a, half_life: 1 h}]}
features: [{name: a}, {name: shown, kind: dense, expr: log1p(shown)}]
tasks: {click: {label: click}}
model: {type: lr}
cluster: {threads: 1}
YAML
prepare=("$MTPS" data prepare -c counted.yaml --source train)
expect_exit 0 "one process hashes and counts three days" "${prepare[@]}" --set data.cache=days-1 --set data.verify=true
expect_exit 0 "so do three workers" counting "$MTPS" train -c counted.yaml --run-dir runs/days --set data.cache=days-3
same "  to segments of the same names" "$(cd days-1 && echo ./*.segment)" "$(cd days-3 && echo ./*.segment)"
day_bytes=$(stat -c %s days/0.csv)
check "  and the leader reads less than a day more than another worker" test "$(<read.0)" -lt $(($(<read.1) + day_bytes))

touch hold
LD_PRELOAD=$BUILD/tests/libmtps_faults.so FAULTS='write .contents hold -1 0;' "${prepare[@]}" --set data.cache=growing &>/dev/null &
children+=($!)
until_true compgen -G 'growing/*.contents*'
tail -n 100 days/0.csv >more.csv && cat more.csv >>days/0.csv && rm hold
expect_exit 0 "a file may grow while it is hashed" wait $!
expect_exit 0 "  and a new cache" "${prepare[@]}" --set data.cache=grown
same "  gets the same segments" "$(cd grown && sha256sum ./*.segment)" "$(cd growing && sha256sum ./*.segment)"
finish
