#!/usr/bin/env bash
# After `mtps forget`, no writer and no rollback brings a user's old rows back into a served folder, and sound models
# still enter it. A version's keys are searched in its bytes.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/export/counted_log.sh
. "$TOP/tests/e2e/export/counted_log.sh"
unset MTPS_VERBOSE

day() { # NUMBER [LAST-DAY-OF-u5]: some rows are those of guests
    awk -v d="$1" -v last="${2:-2}" 'BEGIN { srand(d); print "t,user,item,click"
        for (n = 0; n < 400; n++) { u = int(rand() * 21); if (u == 5 && d > last) continue
            printf "%d,%s,i%d,%d\n", 1700006400 + d * 86400 + n * 20, u < 20 ? "u" u : "", rand() * 9, rand() < u / 22 } }'
}
(echo user,town && seq 0 19 | sed 's/.*/u&,town-of-&./') >towns.csv
cat >job.yaml <<'YAML'
version: 2
data: {train: log, time: t, joins: [{files: towns.csv, key: user}], counters: [{name: views, of: user}]}
features: [user, item, town, {name: views, kind: dense, transform: [log1p]}]
tables: {default: {dim: 4}}
tasks: {click: click}
model: {type: dnn, bottom: {layers: [4]}}
train: {batch_size: 50, lanes: 1, epochs: 1}
publish: {with_counters: always}
cluster: {threads: 1}
YAML
mkdir log cleaned
for d in 1 2; do day $d >log/$d.csv && grep -v ,u5, log/$d.csv >cleaned/$d.csv; done
train() { "$MTPS" train -q job.yaml --run-dir "$@"; }
newest() { echo "$1/$(find "$1" -maxdepth 1 -name '[1-9]*' -printf '%f\n' | sort -n | tail -n 1)"; }
has() { # VERSION: what its files have of u5, of the user's town, and of another user's
    local files
    mapfile -t files < <(keys files "$1")
    if [ "$(keys search gone "${files[@]}")" != none ]; then echo u5; fi
    grep -ahoE 'town-of-[56]\.' "${files[@]}" | sort -u
}
lacks_user() { same "$1" town-of-6. "$(has "$2" | xargs)"; } # WHAT VERSION

# ---- a finished run, and others that write into its folder
expect_exit 0 "a run publishes" train a --publish served
cp -a a unerased
keys list served/1 >before
expect_exit 0 "a user is erased under a strict umask" bash -c 'umask 077 && "$0" forget a --id user=u5' "$MTPS"
same "  which the folder remembers for all its readers" "$(stat -c %a job.yaml)" "$(stat -c %a served/ERASED)"
expect_exit 0 "an export" "$MTPS" export a -o exported
keys list "$(newest exported)" | cut -d' ' -f1,2 | grep -vxFf - <(cut -d' ' -f1,2 before) | grep -E '^(table/user|counter/views) ' >gone
same "(the first version has the user)" "u5 town-of-5. town-of-6." "$(has served/1 | xargs)"
lacks_user "  lacks the user's row of the side table" "$(newest exported)"

refused() { expect_error 78 'ids of user that were erased' "$@"; }
for folder in served exported; do
    refused "$folder refuses a copy from before the erasure" "$MTPS" export unerased -o $folder --version 99
done
refused "  and its publication" train unerased --publish served
refused "  and a hot start from it" train hot --publish served --from unerased
expect_exit 0 "a model has the user only in its counters" train counts --set 'features=[item, {name: views, kind: dense}]' --set data.joins=null
refused "  and is refused too" "$MTPS" export counts -o served
expect_exit 0 "  or only in a counter of pairs" train pairs --set 'features=[item, {name: views, kind: dense}]' \
    --set data.joins=null --set 'data.counters=[{name: views, of: [item, user]}]'
refused "  likewise" "$MTPS" export pairs -o served
expect_exit 0 "  or only in a table" train plain --set 'features=[user, item]' --set data.joins=null --set data.counters=null
refused "  as ONNX" "$MTPS" export plain -o served --to onnx
same "none of them has left anything" "1 ERASED parts" "$(find served -mindepth 1 -maxdepth 1 -printf '%f\n' | LC_ALL=C sort | xargs)"

expect_exit 0 "a new run on the same logs" train new --publish served
lacks_user "  skips the user's rows" served/2
check "  and deletes the version that has them" test ! -e served/1
same "  with its parts" none "$(keys search gone served/parts/*.mtps)"
expect_exit 0 "a run on cleaned logs" train clean --set data.train=cleaned
expect_exit 0 "  is exported" "$MTPS" export clean -o served
same "  without a warning" 0 "$(grep -ci 'eras' "$err")"
lacks_user "  and without the row that the side table still has" "$(newest served)"

follow=(--follow --set follow.stop_when_idle=0s --set 'guard={passes: warn, models: warn}')
expect_exit 0 "a new followed job" train live "${follow[@]}" --publish served
lacks_user "  skips the rows too" "$(newest served)"
expect_exit 0 "  and so does its replay" train replay --replay live --set 'guard={passes: warn, models: warn}'
same "  with the same bits" "$(digest live)" "$(digest replay)"

cp served/ERASED sound && truncate -s -8 served/ERASED
expect_error 65 'ERASED: this list of erased ids is damaged' "a damaged record stops writers" "$MTPS" export unerased -o served
cp sound served/ERASED

# ---- more steps
has_embedding() { printf 'id\nu5\nu6\n' >id.csv && "$MTPS" ckpt dump "$1" --table user --ids id.csv 2>/dev/null | grep -o '^u[56]' | xargs; }
before=$(digest a)
expect_exit 0 "the erased run is started again" train a
same "  and stays as it is" "$before 0" "$(digest a) $(grep -c 'past the last' "$err")"
expect_exit 0 "  or gets a second epoch" train a --set train.epochs=2
different "  which it learns" "$before" "$(digest a)"
same "  without the user" u6 "$(has_embedding a)"
for one_pass in false true; do
    plain=(--set "data.one_pass=$one_pass" --set 'features=[user, item]' --set data.joins=null --set data.counters=null)
    expect_exit 75 "a run with one_pass: $one_pass is stopped" train "stopped-$one_pass" "${plain[@]}" --until 5
    run "$MTPS" forget "stopped-$one_pass" --id user=u5
    expect_exit 0 "  and resumes after an erasure" train "stopped-$one_pass" "${plain[@]}"
    same "  without the user" u6 "$(has_embedding "stopped-$one_pass")"
done
run train pre --set 'pretrain={data: {files: log/1.csv}, labels: {click: click}, features: [user, item]}'
run "$MTPS" forget pre --id user=u5
same "a pretraining is erased with its run" u6 "$(has_embedding pre/pretrain)"

# ---- nights
night() { "$MTPS" retrain -q job.yaml --test test.csv --publish nightly --force --hot "$@"; }
next_day() { mv test.csv "log/$(($1 - 1)).csv" && day "$@" >test.csv; }
day 3 >test.csv && run night
next_day 4 && run night
next_day 5 && run night
run "$MTPS" predict nightly/2 test.csv -o before.csv
run "$MTPS" forget runs/retrain/served --id user=u5
cp -a nightly lost
next_day 6 9 && expect_exit 0 "the night after an erasure" night
same "  keeps the versions of its runs" "nightly/2 nightly/3 nightly/4" "$(echo nightly/[0-9]*)"
for version in 2 3 4; do lacks_user "  and version $version lacks the user" nightly/$version; done
run "$MTPS" predict nightly/2 log/5.csv -o after.csv
same_bytes "  but gives the others their scores" before.csv after.csv
rm -r nightly/3 && run "$MTPS" export clean -o nightly --version 3
expect_exit 0 "a night whose runs were lost just after the erasure" night --runs others --publish lost
lacks_user "  skips the rows too" lost/4
next_day 7 && expect_exit 0 "the user returns" night
same "  with later rows" "u5 town-of-6." "$(has nightly/5 | xargs)"
next_day 8 && run night
check "  an export that has taken a reissue's number outlives that run" test -e nightly/3 -a ! -e nightly/2 -a ! -e runs/retrain/run-3
check "  and the version stays for a rollback" test -e nightly/5 -a ! -e nightly/5/SHA256SUMS

# ---- dated side tables, and a pass that waits while a user is erased
rm -r log && mkdir log
printf 'user,since,town\nu5,1600000000,town-of-5.\nu5,1800000000,new-town\nu6,1600000000,town-of-6.\n' >towns.csv
dated=(--follow --set follow.stop_when_idle=0s --set 'data.joins=[{files: towns.csv, key: user, as_of: since}]' --set guard.models=warn --publish dated)
day 1 >log/1.csv && day 2 >log/2.csv
tac log/2.csv | sed '$d' | sed '1i t,user,item,click' >log/3.csv
expect_exit 0 "a followed job sets a duplicate aside" train aside "${dated[@]}"
run "$MTPS" forget aside --id user=u5
same "  and an erasure takes the user's old row of a dated table" town-of-6. "$(has "$(newest dated)" | grep town)"
check "  but not a later one" grep -qa new-town dated/parts/*.mtps
expect_error 64 'rows of ids that were erased' "  and that pass is not accepted" "$MTPS" passes accept aside 3
finish
