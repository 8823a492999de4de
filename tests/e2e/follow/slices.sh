#!/usr/bin/env bash
# Servers write the rows of a large version themselves, and a job that starts again publishes only what
# differs from the served version. Every version holds exactly the rows and states of an export.
. "${TOP:?}/tests/e2e/lib.sh"
need python3
cat >job.yaml <<'YAML'
version: 2
data: {train: log, time: t, counters: [{name: shown, of: user}]}
features: [{name: user, dim: 256}, {name: item, dim: 4}, {name: shown, kind: dense}]
tables: {user: {evict: {max_rows: 6144}}}
tasks: {click: {label: click}}
model: {type: dnn, bottom: {layers: [2], activation: tanh}}
train: {batch_size: 1000, lanes: 1}
cluster: {threads: 1, server_threads: 2}
guard: {passes: "off", models: "off"}
follow: {complete: rename, stop_when_idle: 0}
publish: {keep: 100, with_counters: true}
YAML
mkdir log
deliver() { # NUMBER FIRST COUNT: a row for each of these users
    awk -v file="$1" -v first="$2" -v n="$3" 'BEGIN { print "t,user,item,click"
        for (i = first; i < first + n; i++) printf "%d,u%d,i%d,%d\n", 1700000000 + 60 * file, i, i % 83, (i + file) % 3 == 0 }' \
        >"log/$((100 + $1)).csv"
}
job=("$MTPS" train -c job.yaml --follow --run-dir job --publish out)
keys() { python3 -B "$TOP/tests/e2e/export/bundle_keys.py" "$@"; }
newest() { find out -mindepth 1 -maxdepth 1 -name '[0-9]*' | sort -V | tail -1; }
parts() { keys files "$1" | tail -n +2 | sort; }
slices() { parts "$1" | xargs cat | grep -ao '"buckets": \[[0-9, ]*\]' | tr -dc '0-9 \n' | sort -n | xargs; }
scores() { "$MTPS" predict -q --bundle "$1" -i users.csv -o - 2>/dev/null | checksum; }
written() { grep -oE '(all|changed)_rows=[0-9]+' "$err" | xargs; }
bytes() { grep -E '(all|changed)_rows=' "$err" | tail -1 | sed 's/.*bytes=\([0-9]*\).*/\1/'; }
differences() { # OLD NEW: the rows that are new, changed or evicted
    echo "changed_rows=$({ keys list "$1" && keys list "$2"; } | grep ^table | sort | uniq -u | cut -d' ' -f1,2 | sort -u | wc -l)"
}
is_like_an_export() {
    local exported
    exported=$("$MTPS" export job -o "$(mktemp -d)" --with-counters --json | json path)
    same "  the version has the rows and states of an export" "$(keys list "$exported" | checksum)" "$(keys list "$(newest)" | checksum)"
    same "  and its scores" "$(scores "$exported")" "$(scores "$(newest)")"
    rm -r "$exported"
}

deliver 1 0 5000
awk "NR % 20 == 1" log/101.csv >users.csv
expect_exit 0 "a job on three servers" ranks 4 "${job[@]}" --servers 3
same "publishes a slice from each" "0 341 341 682 682 1024" "$(slices out/1)"
full=$(bytes)
is_like_an_export

deliver 2 0 50
expect_exit 0 "a restart on two servers" ranks 3 "${job[@]}" --servers 2
same "publishes only the rows that have changed" "$(differences out/1 out/2)" "$(written)"
check "in less than 3 % of the bytes" test "$(bytes)" -lt $((full * 3 / 100))
is_like_an_export

deliver 3 5000 1500
expect_exit 0 "a restart in one process, which evicts rows" "${job[@]}"
check "publishes changes" grep -q 'changed_rows=' "$err"
check "(with removed rows)" test "$(keys own out/3 | grep -c '^table/user .* -$')" -gt 0
is_like_an_export
expect_exit 0 "a rollback" "$MTPS" passes rollback job 3
same "brings back the evicted rows, and removes the new ones" "$(keys list out/2 | checksum)" "$(keys list out/4 | checksum)"
check "without a full version" grep -qxFf <(parts out/1) <(parts out/4)

keys list out/4 | grep '^table/user' | sort >before
expect_exit 0 "an erasure" "$MTPS" forget job --id user=u7
keys list out/5 | grep '^table/user' | sort | comm -23 before - >erased
same "leaves the id in no file of the next version" none "$(keys files out/5 | xargs python3 -B "$TOP/tests/e2e/export/bundle_keys.py" search erased)"
deliver 4 100 10
expect_exit 0 "the restart after that" "${job[@]}"
same "publishes changes again" "$(differences out/5 out/6)" "$(written)"

largest=$(parts out/6 | xargs ls -S | sed -n 1p)
printf 'damage' | dd of="$largest" bs=1 seek=3000000 conv=notrunc status=none
deliver 5 200 10
expect_exit 0 "a restart finds a damaged part" ranks 3 "${job[@]}" --servers 2
check "and says so" grep -q 'cannot be read, so this version is a full one' "$err"
same "its version is a full one" "0 512 512 1024" "$(slices out/7)"
is_like_an_export

deliver 6 300 10
for file in 7 8 9 10; do deliver "$file" 0 4500; done
expect_exit 0 "large changes" ranks 3 "${job[@]}" --servers 2
same "are written by the servers too" "0 512 0 512 512 1024 512 1024" "$(slices out/9)"
check "which write a full version in place of a merge of all rows" grep -q 'all_rows=' "$err"
is_like_an_export

rm -r out
expect_exit 0 "a job whose second server cannot write" ranks 3 env LD_PRELOAD="$BUILD/tests/libmtps_faults.so" \
    FAULTS='fsync slice-1 EIO -1 0;' "${job[@]}" --servers 2
check "warns" grep -q 'so the leader writes all of them' "$err"
check "and leaves no temporary files" test -z "$(find out -name '.tmp*')"
is_like_an_export
finish
