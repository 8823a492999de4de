#!/usr/bin/env bash
# Large states of counters are packed. They must give the scores of the checkpoint.
. "${TOP:?}/tests/e2e/lib.sh"
need python3

log_rows() { # FIRST LAST: long tags make the states large with few rows
    awk -v first="$1" -v last="$2" 'BEGIN {
        print "t,user,item,tag,click"
        for (i = first; i <= last; i++) {
            u = i * 7919 % 311; v = (i * 104729 + int(i / 97) ^ 2) % 83
            printf "%d,u%d,i%d,t%01000d,%d\n", 1700000000 + 60 * i, u, v, i % 9, (u % 5 + v % 7 + i * 31 % 100 / 40 > 5.5)
        }
    }'
}
mkdir log
log_rows 1 5000 >log/a.csv
log_rows 4400 4700 | awk -F, -v OFS=, 'NR > 1 { $1 = 1700310000 } 1' >asked.csv
cat >m.yaml <<YAML
version: 2
data:
  train: {files: [log]}
  time: t
  user: user
  eval_counters: continued
  counters:
    - {name: unused, of: item}
    - {name: item_rate, of: item, mean: click, half_life: 1 d, delay: 3 h}
    - {name: heat, of: item, half_life: 2 d}
    - {name: lately, of: user, window: 2 d}
    - {name: chosen, of: [user, item], where: click}
$(for i in $(seq 8); do echo "    - {name: tags$i, of: [user, item], last: $i, value: tag}"; done)
features:
  - {names: [item_rate, heat, lately, chosen], kind: dense}
  - {names: [$(seq -s, -f 'tags%g' 8)], pool: mean}
tasks: {click: {label: click}}
model: {type: share_bottom, bottom: {layers: [8]}, towers: {layers: [4]}}
train: {batch_size: 500}
publish: {with_counters: always}
cluster: {threads: 1}
YAML
export_as() { "$MTPS" export runs/m -o "$1" --version "$2" "${@:3}"; }
verify() { "$MTPS" verify-export runs/m --bundle "$@" --set 'data.eval={files: [asked.csv]}'; }
scores() { "$MTPS" predict -q "$1" asked.csv -o - 2>/dev/null; }
is_packed() { head -c 50000 "$1/model.mtps" | contains -a '"family/[^"]*/directory"'; }
agrees() { # BUNDLE
    scores runs/m >expected.csv && scores "$1" | paste -d, - expected.csv |
        awk -F, 'NR > 1 { bad += ($(NF / 2) - $NF) ^ 2 > 1e-11 } END { exit bad || NR != 302 }'
}

expect_exit 0 "a run that publishes" "$MTPS" train m.yaml --publish published
check "packs the states" is_packed published/1
check "which give the checkpoint's scores" agrees published/1
expect_exit 0 "an export" export_as out 1
check "packs them too" is_packed out/1
same "with the same scores" "$(scores published/1)" "$(scores out/1)"

same "a mapped bundle gives them too" "$(scores out/1)" "$("$MTPS" predict -q --bundle out/1 --mmap asked.csv -o - 2>/dev/null)"
cp -r out spoilt
printf damage | dd of=spoilt/1/model.mtps bs=1 seek=$(($(stat -c %s out/1/model.mtps) / 2)) conv=notrunc status=none
head -n 2 asked.csv >one.csv
expect_error 65 'family/.*checksum' "damaged states are refused when they are read into memory" "$MTPS" predict spoilt one.csv -o -
expect_exit 0 "if they are mapped, a request reads only its own" "$MTPS" predict --bundle spoilt --mmap one.csv -o one-score.csv
same "and gets its score" "$(scores out/1 | sed -n 2p)" "$(sed -n 2p one-score.csv)"
awk -F, -v OFS=, 'NR > 1 { $1 = 1700310000 } 1' log/a.csv >everyone.csv
expect_error 74 'family/.*checksum' "one that needs the damaged page fails" "$MTPS" predict --bundle spoilt --mmap everyone.csv -o all-scores.csv
expect_exit 0 "a delta of them" "$MTPS" export runs/m -o spoilt --version 2 --delta-from spoilt/1 --mmap
check "becomes a full version" grep -q 'the base is damaged' "$err"

# Workers pack their own groups. One row lies far ahead, and the leader is not the one who reads it.
log_rows 5001 5200 >later.csv
log_rows 90000 90000 >ahead.csv
later=("$MTPS" train m.yaml --set 'data.eval={files: [later.csv, ahead.csv]}' --set train.max_steps=1 --set train.lanes=2)
expect_exit 0 "one process packs further rows" "${later[@]}" --run-dir one --publish alone
expect_exit 0 "and so do two workers" ranks 3 "${later[@]}" --set cluster.servers=1 --run-dir two --publish shared
check "who see where the log ends" grep -q 'counters-before 2023-11-18T13:00:00Z' "$err"
check "and need not leave it to the leader" test -z "$(grep "one worker packs" "$err")"
same "the scores are the same" "$(scores alone/1)" "$(scores shared/1)"
different "(and have those rows)" "$(scores published/1)" "$(scores shared/1)"

log_rows 5001 5060 >log/b.csv
expect_exit 1 "verify-export notices further rows" verify out/1
check "(in the states)" grep -q 'FAILED: the states of counters differ' "$out"
expect_exit 0 "a delta" export_as out 2 --delta-from out/1
check "has only their groups" test "$(stat -c %s out/2/model.mtps)" -lt 1000000
check "and gives the new scores" agrees out/2
different "(which are other ones)" "$(scores out/1)" "$(scores out/2)"
same "eval counts on from both layers" "$("$MTPS" eval runs/m asked.csv 2>/dev/null)" \
    "$(mv log away && "$MTPS" eval out/2 asked.csv 2>/dev/null; mv away log)"
rm log/b.csv
expect_exit 0 "a delta without those rows" export_as out 3 --delta-from out/2
same "removes their groups" "$(scores out/1)" "$(scores out/3)"
expect_exit 0 "and verify-export finds all states through the chain" verify out/3 --mmap

{ head -1 log/a.csv && tail -1 log/a.csv | sed 's/^[0-9]*/1700305000/'; } >log/b.csv
expect_exit 0 "a version with one more row" export_as out 4 --delta-from out/1
mv log/b.csv event.csv

mv log gone
expect_exit 0 "erasing a user" "$MTPS" forget runs/m --id user=u7
expect_exit 0 "an export without the training files" export_as erased 1
scores out/1 | paste -d' ' <(cut -d, -f2 asked.csv) - >before
same "changes the scores of just that user" u7 "$(scores erased/1 | paste -d' ' before - | awk '$2 != $3 { print $1 }' | sort -u)"

lib=$BUILD/serve/libmtps_infer.so
if nm -D "$lib" 2>/dev/null | contains -E '__(asan|tsan)_init'; then skip "the library needs a sanitizer's runtime"; fi
# A request's event must count as if the log had it. Events change no counters of items, so those are sent.
expect_exit 0 "version 4 ranks as version 1 scores with that row as an event" env MTPS_INFER_LIBRARY="$lib" \
    PYTHONPATH="$TOP/serve/python" python3 -B -c '
import csv, mtps_infer
events = list(csv.DictReader(open("event.csv")))
user = {"user": events[0]["user"], "t": 1700310000}
items = [{"item": f"i{i}", "item_rate": .5, "heat": 1} for i in range(90)]
old, rows = mtps_infer.Model("out/1"), [user | item for item in items]
scores = old.score(rows, events=events)
assert scores != old.score(rows)
for ranked in mtps_infer.Model("out/4").rank(user, items):
    assert abs(ranked["scores"]["click"] - scores[ranked["index"]]["click"]) < 2e-6, ranked'
