#!/usr/bin/env bash
# What `mtps retrain --hot` starts from after versions, runs or links were removed or damaged.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
. "$TOP/tests/e2e/retrain/night_lib.sh"

night() { # DAY [OPTION...]
    "$MTPS" retrain -q job.yaml --hot --json --runs runs --publish versions \
        --set "data.train=$1.csv" --test $(($1 + 1)).csv "${@:2}"
}
source_of_run() { "$MTPS" config get runs/current/config.yaml hot_start.from | xargs; }
restore() { rm -rf runs versions && cp -a saved/* .; }

model >job.yaml
for d in 1 4 5 6; do day $d 1500 >$d.csv; done
day 2 6000 -1 >2.csv && day 3 300 >3.csv
expect_exit 0 "a good night" night 1
expect_exit 0 "a bad night is forced through" night 2 --force
mkdir saved && cp -a runs versions saved

rm -r versions/2
expect_exit 0 "its files after a rollback" night 2
same "  do not undo the rollback" "unchanged 1" "$(json outcome <"$out") $(json version <"$out")"
expect_exit 0 "the night after the rollback" night 3 --keep 1
same "  starts from the good run, and says so" "runs/run-1 1" "$(source_of_run) $(grep -c 'has been removed' "$err")"
good=$(digest runs/current)
expect_exit 0 "the night after that" night 4
same "  is a usual one" "runs/run-3 0" "$(source_of_run) $(grep -c 'has been removed' "$err")"

restore
expect_exit 75 "a night that began before the rollback" night 3 --until 1
rm -r versions/2
expect_exit 75 "  begins again" night 3 --until 2
expect_exit 0 "  and then resumes" night 3
same "  to the same model" "runs/run-4 $good" "$(json run <"$out") $(digest runs/current)"

restore && rm -r versions/2 runs/run-1
run night 3
check "a rollback to a deleted run starts from scratch, with a warning" grep -q 'removed, so --hot starts from no earlier run' "$err"
check "  and has loaded nothing" test ! -e runs/current/hot_start.json
restore && rm -r versions/[12]
run night 3
check "so does the rollback of all versions" test ! -e runs/current/hot_start.json
restore && mkdir -p runs/run-{3,9}/candidate && echo mine | tee runs/run-{3,9}/candidate/notes >/dev/null
expect_exit 0 "a night among the folders of others" night 3 --keep 1
same "  leaves them alone" "mine mine runs/run-4" "$(cat runs/run-{3,9}/candidate/notes | xargs) $(json run <"$out")"
restore && rm -r runs
run night 3
check "the loss of all runs gets a warning" grep -q 'finds no run of the served version 2' "$err"

restore && rm -r runs && cp -rL saved/runs .
expect_error 74 'should be a link' "a copy that has followed the links" night 3
rm -r runs/{current,served}
expect_exit 0 "without the links" night 3
same "  the served version's run is found" runs/run-2 "$(source_of_run)"

learnt_rows() { "$MTPS" ckpt dump runs/served --table user 2>/dev/null | awk -F, 'NR > 1 { n += $2 } END { print n }'; }
damage() { truncate -s -1 "$1"/checkpoints/step-*/counters-*.bin; }
restore
expect_exit 0 "the same files without --hot" "$MTPS" retrain -q job.yaml --runs runs --publish versions --set data.train=2.csv --test 3.csv --force
same "  are learnt anew" 6000 "$(learnt_rows)"
restore && damage runs/run-2
expect_exit 0 "the night after a run was damaged" night 3
same "  goes on from the run before it, and says so" "$good 1" "$(digest runs/served) $(grep -c 'no whole checkpoint' "$err")"
restore && damage runs/run-1 && damage runs/run-2
expect_exit 0 "the same night again, with all runs damaged" night 2 --force
same "  is trained anew" 6000 "$(learnt_rows)"
restore && head -n 1 4.csv >empty.csv && echo $'id\nu7\nu8' >ids.csv
expect_exit 65 "a night is trained, but not published" night 3 --test empty.csv
damage runs/run-1 && damage runs/run-2
expect_exit 0 "  and only its run is whole when a user is erased" "$MTPS" forget runs/served --id user=u7
expect_exit 0 "  and the next night" night 2 --force --keep 1
same "  does not learn that user again" u8 "$("$MTPS" ckpt dump runs/served --table user --ids ids.csv 2>/dev/null | grep -o '^u[0-9]*,' | tr -d ,)"

rm -r runs versions && mkdir log && sed '1s/$/,tab/; 2,$s/$/,a/' 1.csv >log/1.csv && day 0 300 | sed '1s/$/,tab/; 2,$s/$/,a/' >log/0.csv
expect_exit 0 "a model with a further column" night 1 --set data.train=log --set 'features=[user, item, tab, {name: rate, kind: dense}]' \
    --set 'data.optional_columns=[tab]' --force
cp 3.csv log && rm log/0.csv
expect_exit 0 "  goes on without it, although an old file has it" night 3 --set data.train=log --force

# As after a rollback, the fingerprints of the source's rows cover a column that only the first file has.
rm -r runs versions log && mkdir log && day 0 300 | sed '1s/$/,tab/; 2,$s/$/,a/' >log/0.csv
expect_exit 0 "a model with a column that will be retired" night 0 --set data.train=log --set 'data.optional_columns=[tab]' \
    --set 'features=[user, item, tab, {name: rate, kind: dense}]'
cp 1.csv log && day 2 300 >log/2.csv
expect_exit 0 "  goes on without it" night 2 --set data.train=log --force --count-test
same "  without a word of that column" 0 "$(grep -c 'has no column' "$err")"
sed '1s/$/,tab/; 2,$s/$/,a/' 3.csv >log/3.csv
hot=("$MTPS" train job.yaml --set 'hot_start={from: runs/run-1, mode: all}')
expect_exit 0 "the column may come back" "${hot[@]}" --run-dir back --set data.eval=4.csv
expect_exit 0 "  and a followed job reads those files too" "${hot[@]}" --run-dir followed --follow --set follow.stop_when_idle=0
same "  without a word of it" 0 "$(grep -c 'has no column' "$err")"
expect_error 65 "1.csv: has no column 'tab'" "a counter still needs it" "${hot[@]}" --run-dir needed \
    --set 'data.counters=[{name: rate, of: tab, mean: click}]'

rm -r runs versions log && mkdir log
for d in 4 5; do
    cp $d.csv log
    expect_exit 0 "night $d of versions without counters" night $d --set data.train=log --set publish.with_counters=false
done
same "  is not warned while the log has all days" 0 "$(grep -c 'no states of counters' "$err")"

rm -r runs versions
expect_exit 0 "a small log with the automatic batch" night 4 --set train=null
expect_exit 0 "  is published again without a step" night 4 --set train=null --set publish.with_counters=always
same "  which has learnt nothing" runs/served/checkpoints/step-000000000000 "$(echo runs/served/checkpoints/step-*)"
expect_exit 0 "  and the next night" night 5 --set train=null --force
same "  still has a small batch" 512 "$("$MTPS" config get runs/served/config.yaml train.batch_size)"

restore && truncate -s 100 versions/2/model.mtps
expect_exit 65 "a damaged served version" night 3
check "  has a remedy" grep -q 'hint: remove the damaged' "$err"
restore
run night 3 --set publish.with_counters=false --set data.eval_counters=continued
check "a comparison without the earlier days' counts warns" grep -q 'no states of counters' "$err"
finish
