#!/usr/bin/env bash
# A large table of a mapped bundle gives the scores that it gives in memory, its frequent rows are those of training,
# and damage in it is found when it is used.
# shellcheck disable=SC2154 # out, err: lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
# 6,000 users occur once, and the users 0 to 99 ten times more.
awk 'BEGIN { print "user,item,click"; for (i = 0; i < 7000; i++) print (i < 6000 ? i : i % 100) "," i % 7 "," (i % 3 == 0) }' >train.csv
{ head -n 6001 train.csv && seq -f '%g,1,0' 6000 6099; } >asked.csv
cat >large.yaml <<'YAML'
version: 2
name: large
data: {train: train.csv}
features: [{name: user, key: uint64}, {name: item}]
tables: {user: {dim: 700}}
tasks: {click: {label: click}}
model: {type: share_bottom, bottom: {layers: [8]}, towers: {layers: []}}
train: {batch_size: 500}
YAML
sections() { # VERB BUNDLE SECTION
    python3 - "$@" <<'PYTHON'
import pathlib, os, sys
sys.dont_write_bytecode = True
sys.path.insert(0, os.environ["TOP"] + "/tests/e2e/export")
import bundle_keys
verb, path, name = sys.argv[1], pathlib.Path(sys.argv[2], "model.mtps"), sys.argv[3]
section = bundle_keys.read(path)[1].get(name, b"")
if verb == "keys":
    print(*sorted(bundle_keys.numbers(section)) or ["none"])
else:
    data = bytearray(path.read_bytes())
    data[data.index(section) + len(section) // 2] ^= 1
    path.write_bytes(data)
PYTHON
}
maps_alike() { # SENTENCE BUNDLE
    expect_exit 0 "$1 is scored in memory" "$MTPS" predict --bundle "$2" asked.csv -o read.csv
    expect_exit 0 "  and mapped" "$MTPS" predict --bundle "$2" --mmap asked.csv -o mapped.csv
    same_bytes "  with the same scores" read.csv mapped.csv
}

expect_exit 0 "a run" "$MTPS" train -c large.yaml --run-dir run
expect_exit 0 "is exported" "$MTPS" export run -o f32 --version 1
same "with its frequent users" "$(seq -s ' ' 0 99)" "$(sections keys f32/1 frequent/user/keys)"
maps_alike "the bundle" f32
expect_exit 0 "int8" "$MTPS" export run -o int8 --version 1 --rows int8
maps_alike "it" int8
expect_exit 0 "projected rows" "$MTPS" export run -o projected --version 1 --project
maps_alike "their bundle" projected

head -n 6001 train.csv >even.csv
expect_exit 0 "a run whose users are equally frequent" "$MTPS" train -c large.yaml --run-dir even --set data.train=even.csv
expect_exit 0 "is exported" "$MTPS" export even -o even.out --version 1
same "without frequent rows" none "$(sections keys even.out/1 frequent/user/keys)"
expect_exit 0 "and as a delta" "$MTPS" export even -o f32 --version 2 --delta-from f32/1
maps_alike "which" f32/2

sections damage projected/1 projected/user
expect_error 74 'section projected/user: the 4096 bytes at offset [0-9]+ do not match their checksum' "damaged projected rows are found" \
    "$MTPS" predict --bundle projected --mmap asked.csv -o damaged.csv
sections damage int8/1 table/user/rows
head -n 101 train.csv >frequent.csv
expect_exit 0 "damage among the other rows does not concern the frequent ones" "$MTPS" predict --bundle int8 --mmap frequent.csv
expect_error 74 'int8/1/model.mtps: section table/user/rows: .* the bundle is corrupt' "but is found by the row that needs it" \
    "$MTPS" predict --bundle int8 --mmap asked.csv -o damaged.csv
check "and no scores are left" test ! -e damaged.csv
expect_error 65 'table/user/rows.*checksum' "verify-export reads all" "$MTPS" verify-export run --bundle int8 --mmap

need_server
in_background "$MTPS" serve --port 0 --json --bundle int8 --mmap --max-rows 6000
until_true grep -q '"url"' "$out"
url=$(json url <"$out")
status_for() { # LAST-USER
    seq -f '{"user":%g,"item":"1"}' 0 "$1" | paste -sd , | sed 's/.*/{"instances":[&]}/' |
        curl -s -m 60 -o /dev/null -w '%{http_code}' -H 'Content-Type: application/json' --data-binary @- "$url/v1/models/large:predict"
}
same "a server fails only the requests that need the damaged rows" "500 200 500" "$(status_for 5999) $(status_for 99) $(status_for 5999)"
same "and logs that once" 1 "$(grep -c 'status 500: .*section table/user/rows: .* offset' "$err")"
alerts() { curl -s "$url/metrics" | contains "^mtps_newest_version_refused.* $1\$"; }
eventually "and raises its alert" alerts 1

scores() { # of every 20th user; it prints nothing unless the status is 200
    seq -f '{"user":%g,"item":"1"}' 0 "${1:-20}" 5999 | paste -sd , | sed 's/.*/{"instances":[&]}/' |
        curl -sf -m 60 -H 'Content-Type: application/json' --data-binary @- "$url/v1/models/large:predict" | checksum
}
scores_are() { [ "$(scores)" = "$1" ]; }
start_server() { # PLACE: without polling, so that only requests can meet the damage
    kill "$job" && wait "$job"
    in_background "$MTPS" serve --port 0 --json --bundle "$1" --mmap --max-rows 6000 --poll 0 --threads 1
    until_true grep -q '"url"' "$out"
    url=$(json url <"$out")
}
restore() { cp sound/2/model.mtps next && mv next "$1" && kill -HUP "$job"; }
overwrite_rows() { dd if=/dev/zero of="$1" bs=4096 seek=500 count=100 conv=notrunc status=none; }
expect_exit 0 "two versions" "$MTPS" export run -o served --version 1 --rows int8
expect_exit 0 "  of different models" "$MTPS" export even -o sound --version 2 --rows int8
start_server served
older=$(scores)
mkdir served/2
restore served/2/model.mtps
until_true grep -q 'version 1 is closed' "$err"
newer=$(scores)
different "  give different scores" "$older" "$newer"
touch served/2/model.mtps
same "a mapped file may be touched" "$newer" "$(scores)"
for harm in "truncate -s 0" "truncate -s 3000001" overwrite_rows; do
    $harm served/2/model.mtps
    check "$harm: the request that meets it gets no scores" test -z "$(scores)"
    eventually "  the server returns to the older version" scores_are "$older"
    eventually "  and alerts" alerts 1
    restore served/2/model.mtps
    eventually "  a sound copy is served again" scores_are "$newer"
    eventually "  and ends the alert" alerts 0
done

sections damage served/2 table/user/rows
start_server served
check "damage from before the start fails a request" test -z "$(scores 1)"
eventually "  and the older version takes over" scores_are "$older"

# A truncation under another name does to the mapping what a rename on another NFS client does.
cp sound/2/model.mtps single.mtps
start_server single.mtps
mv single.mtps stale.mtps && cp served/1/model.mtps single.mtps && truncate -s 0 stale.mtps
eventually "a single file that was replaced and became stale is opened again" scores_are "$older"
finish
