#!/usr/bin/env bash
# A followed job has its log, its side table and its event log in a bucket, and an empty disk at every
# start. Counters, rows that wait for events, a changed configuration and a replay give the bits of a
# job with local files that keeps its disk.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/follow/follow_lib.sh
. "$TOP/tests/e2e/follow/follow_lib.sh"
# shellcheck source=tests/lib/store.sh
. "$TOP/tests/lib/store.sh"
store_start

cat >job.yaml <<'YAML'
vars: {at: in}
data:
  train: ${at}/logs
  time: t
  joins:
    - {files: "${at}/users.csv", key: user}
    - {files: "${at}/likes", key: row, events: {time: at, wait: 100 s, flag: liked}}
  counters: [{name: n, of: user}]
features:
  - {name: row, key: uint64}
  - {names: [user, level]}
  - {name: n, kind: dense, transform: [log1p]}
tables: {default: {dim: 2}}
tasks: {like: {label: "liked > 0"}}
model: {type: dnn, bottom: {layers: [4]}}
train: {batch_size: 64, lanes: 2}
cluster: {threads: 1}
checkpoint: {keep: 9} # the replay needs the first side table
guard: {passes: "off", models: "off"}
follow: {complete: rename, poll: 50 ms, settle: 0, min_rows: 1, pass_rows: 150}
YAML
mkdir -p in/logs in/likes
remote=(--set "vars.at=$STORE/in" --set "checkpoint.mirror=$STORE/job")

# Period P has 200 rows, three seconds apart, and their likes up to its end. The side table changes too.
arrive() { # P
    local file
    awk -v p="$1" 'BEGIN { print "row,user,t,click"
        for (i = p * 200; i < p * 200 + 200; i++) print i "," i * i % 23 "," 1700000000 + 3 * i "," (i % 3 == 0) }' >"in/logs/$1.csv"
    awk -v p="$1" 'BEGIN { print "row,at"
        for (i = 0; i < 2000; i += 4) if (int((t = 3 * i + i * 7 % 150) / 600) == p) print i "," 1700000000 + t
        print "," 1700000600 + p * 600 }' >"in/likes/$1.csv"
    seq 0 22 | awk -v p="$1" 'BEGIN { print "user,level" } { print $1 "," ($1 + p) % 5 }' >in/users.csv
    for file in "logs/$1.csv" "likes/$1.csv" users.csv; do store_put "in/$file" "$STORE/in/$file"; done
}

both() { # SENTENCE option...
    "${catch_up[@]}" --run-dir whole -q "${@:2}" >/dev/null
    rm -rf disk
    expect_exit 0 "$1" "${catch_up[@]}" --run-dir disk "${remote[@]}" "${@:2}"
    same "  has the bits of the local job" "$(digest disk)" "$(digest whole)"
}

arrive 0
arrive 1
both "a first start"
trained_once "  and leaves the last period waiting for its likes" disk 0 199
arrive 2
both "a start with new rows, likes and levels"
trained_once "  which has learnt the rows that waited" disk 0 399
changed=(--set tasks.click.label=click --set hot_start.mode=all)
arrive 3
both "a start with a further task" "${changed[@]}"
arrive 4
both "a start after that change" "${changed[@]}"
trained_once "  with every row once" disk 0 799

# A further feature makes the stored passes useless.
replay=("$MTPS" train -c job.yaml --set 'features=[{name: t, key: uint64}]')
"${replay[@]}" --replay whole --run-dir whole-again -q >/dev/null
expect_exit 0 "a replay that reads the objects again" "${replay[@]}" --replay disk --run-dir again --set "vars.at=$STORE/in"
same "  has the bits of the local one" "$(digest again)" "$(digest whole-again)"
finish
