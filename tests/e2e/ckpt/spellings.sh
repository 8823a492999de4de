#!/usr/bin/env bash
# Another spelling of a stored path names the same place.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
. "$TOP/tests/e2e/retrain/night_lib.sh"
night() { "$MTPS" retrain -q job.yaml --hot --json --runs runs --test test.csv --publish "$@"; }
outcome() { echo "$(json outcome <"$out") $(json version <"$out")"; }
train() { "$MTPS" train -q job.yaml "$@"; }
model >job.yaml
mkdir log elsewhere
day 1 500 >log/1.csv && day 3 300 >test.csv
expect_exit 0 "a night" night pub
day 2 500 >log/2.csv
expect_exit 75 "the next one is stopped" night pub --until 2
expect_exit 0 "  and is given other spellings" night ./pub --force --runs runs/ --set data.train.files=log/
same "  with which it resumes" "run-2 0" "$(readlink runs/served) $(grep -c 'is ignored' "$err")"
rm -r pub/2 && ln -s pub link
for place in pub/ link "$PWD/pub"; do
    run night "$place" --set data.train.files=log/
    same "a rollback holds with --publish $place" "unchanged 1" "$(outcome)"
done
run night pub
same "  and with the log's first spelling" "unchanged 1" "$(outcome)"
run night pub --set data.train.files=log/ --set data.cache=./runs/cache/
same "  and with another one of the cache" "unchanged 1" "$(outcome)"
day 3 500 >log/3.csv && day 4 300 >test.csv
expect_exit 0 "a night from another folder" env -C elsewhere "$MTPS" retrain -q ../job.yaml --hot --force \
    --runs ../runs --test ../test.csv --publish ../pub --set data.train.files=../log
check "  knows of the rollback" grep -q 'starts from ../runs/run-1,' "$err"
run night other
same "another folder is another place" "published 1" "$(outcome)"

expect_exit 0 "a run" train --run-dir base --set data.eval_counters=continued --publish bundle
expect_exit 75 "a hot start is stopped" train --run-dir hot --set hot_start.from=base --set hot_start.relearn=true --until 2
expect_exit 0 "  and resumes" train --run-dir hot --set hot_start.from=./base/ --set hot_start.relearn=true
same "  without a word about its source" 0 "$(grep -c hot_start.from "$err")"

ln -s base latest
expect_exit 75 "a hot start from a link is stopped" train --run-dir linked --set hot_start.relearn=true --set hot_start.from=latest --until 2
expect_exit 0 "a night starts from that link" night third --runs nights --set hot_start.from=latest
ln -sfn hot latest
expect_exit 0 "the link's new target is another source" train --run-dir linked --set hot_start.relearn=true --set hot_start.from=hot
check "  which a resume cannot use" grep -q 'hot_start.from is ignored' "$err"
run night third --runs nights --set hot_start.from=hot
same "  and which makes another night" run-2 "$(readlink nights/current)"
own=(--runs nights --set 'tables.default.init={normal: 0.03}' --set hot_start.from=nights/served --set hot_start.relearn=true --until 2)
expect_exit 75 "a night with --hot is stopped" night third "${own[@]}"
run "$MTPS" retrain -q job.yaml --test test.csv --publish third "${own[@]}"
same "  and does not pass for a start from the link served" run-4 "$(readlink nights/current)"

touch -d '1 hour ago' log/*
follow=(--run-dir job --follow --set follow.stop_when_idle=0)
expect_exit 0 "a followed job" train "${follow[@]}"
before=$(digest job)
expect_error 78 'data.train.files' "  refuses another spelling of its log" train "${follow[@]}" --set data.train.files=./log/
check "  and its hint has the old one" grep -qF 'keep the spelling data.train.files: [log];' "$err"
same "  and learns nothing twice" "$before" "$(digest job)"
mv log moved && ln -s moved log && day 4 500 >moved/4.csv
expect_exit 0 "its log moves, and leaves a link" \
    train "${follow[@]}" --set data.train.files=moved --set hot_start.mode=all --set follow.settle=0
run "$MTPS" passes list job
same "  so a hot start learns only the new file, from the new folder" \
    "log/1.csv log/2.csv log/3.csv moved/4.csv" "$(grep learnt "$out" | grep -o '[^ ]*[.]csv' | xargs)"
rm log moved/4.csv && mv moved log

scores() { "$MTPS" predict -q base test.csv -o - "$@" | checksum; }
whole=$(scores)
rm log/1.csv
same "stored counts stand in for a deleted file under any spelling" "$whole" "$(scores --set data.train.files=log/)"
finish
