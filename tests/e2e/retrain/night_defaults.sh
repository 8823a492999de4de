#!/usr/bin/env bash
# The counters in a default version keep no sound night from being published, and enter no folder that refuses them.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/retrain/night_lib.sh
. "$TOP/tests/e2e/retrain/night_lib.sh"
news() { day "$1" 1500 | sed "1!s/,i/,day$1-/"; } # items last one day, so only a fresh counter knows them
night() { "$MTPS" retrain job.yaml --test test.csv --publish "$1" --runs "$1-runs" "${@:2}"; }
model | grep -v '^publish:' | sed 's/\[user, item\]/[user]/' >job.yaml
echo 'guard: {tolerance: 0.1}' >>job.yaml
mkdir log && news 1 >log/1.csv && news 2 >test.csv

expect_exit 0 "a version has no counters" night plain --set publish.with_counters=false
expect_exit 0 "another folder's has them" night counted
mv test.csv log/2.csv && news 3 >test.csv
expect_exit 0 "a default version replaces the first" night plain
check "  after a comparison" grep -q '^click .* ok$' plain-runs/served/comparison.txt
mv test.csv log/3.csv && news 4 >test.csv
expect_exit 0 "  and the next night is not held to the AUC of fresh counters" night plain

cp test.csv log/4.csv
split=(--set "data.train.where=ts < 1700006400 + 4 * 86400")
expect_exit 0 "the counters cover a test that a filter holds out" night counted "${split[@]}"
check "  which is compared all the same" grep -q '^click .* ok$' counted-runs/served/comparison.txt
expect_error 65 'may know their outcomes' "  but not on states" night counted "${split[@]}" --set publish.with_counters=true --set seed=2

has_states() { grep -qa '"counters/' "$1/model.mtps" && echo yes || echo no; }
rm log/4.csv && news 5 >test.csv
same "(a default version has states)" yes "$(has_states plain/2)"
run "$MTPS" forget plain-runs/served --id user=u5
expect_exit 0 "a night without counters follows an erasure" night plain --set publish.with_counters=false --force
same "  and writes the earlier versions without them too" "no no" "$(has_states plain/2) $(has_states plain/3)"
finish
