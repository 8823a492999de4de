#!/usr/bin/env bash
# Under --follow, counters of every kind have the bits of the finished log and the values of pandas,
# also after a kill, a replay, a rollback and a change of another counter.
# The argument is a seed. Skipped without pandas.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/follow/follow_lib.sh
. "$TOP/tests/e2e/follow/follow_lib.sh"
python=$(python_with pandas) || skip "no Python has pandas (launch/install.sh test)"
export PYTHONPATH=$TOP/tests/lib:$TOP/tests/e2e/data PYTHONDONTWRITEBYTECODE=1
names=$("$python" "$TOP/tests/e2e/follow/counter_kinds.py" "${1:-1}") || exit 1
read -ra tables <<<"$names"

go_on() { # JOB RUN [OPTION...]
    "$MTPS" train -c "$1.json" --follow --set follow.stop_when_idle=0 --run-dir "$2" "${@:3}"
}
# cron JOB RUN FOLDER DELIVERIES...: for each word, the deliveries with its digits come to RUN.log,
# and the job is started.
cron() {
    local digits
    mkdir -p "$2.log"
    for digits in "${@:4}"; do
        find "$3" -name "[$digits].csv" -exec cp {} "$2.log" \;
        go_on "$1" "$2" --set "data.train.files=$2.log" || return
    done
}
# ids RUN TABLE...: the ids of these tables, and how often each was trained on.
ids() {
    local table
    for table in "${@:2}"; do
        "$MTPS" ckpt dump --table "$table" "$1" | awk -F, -v table="$table" \
            'NR > 1 { print table, $1, $2 } END { if (NR < 2) print table, "lacks ids" }'
    done | sort
}
# The tables in which a file of ids differs from those of the finished log.
differing() { diff finished.ids "$1" | awk '/^[<>]/ { print $2 }' | sort -u | xargs | sed 's/^$/none/'; }

# ---- the values
expect_exit 0 "the finished log" "$MTPS" train -c witness.json --run-dir finished --set data.train.files=files
ids finished "${tables[@]}" >finished.ids
check "  has values for most rows" test "$(wc -l <finished.ids)" -gt 25000
same "  and for every counter" 0 "$(grep -c 'lacks ids' finished.ids)"
expect_exit 0 "a job from cron" cron witness started files 01 2 3 4 5 67
ids started "${tables[@]}" >started.ids
same "  has its values" none "$(differing started.ids)"
expect_exit 0 "a backlog, whose deliveries share one pass" go_on witness backlog --set data.train.files=files \
    --set follow.min_rows=2000 --set follow.pass_rows=2000
ids backlog "${tables[@]}" >backlog.ids
same "  has them too" none "$(differing backlog.ids)"

expect_exit 0 "a model of the columns that pandas made" cron given pandas given 012 34567
expect_exit 0 "the model of the same counters" cron computed computed files 012 34567
same "  has its bits" "$(digest pandas)" "$(digest computed)"

# ---- the same bits
cp -r started killed
find killed/checkpoints -name 'step-*' | sort | sed 1,2d | xargs rm -r
mv started.log away
mkdir started.log
expect_exit 0 "a killed job without its files" go_on witness killed --set data.train.files=started.log
same "  has the same bits" "$(digest started)" "$(digest killed)"
rmdir started.log
mv away started.log

expect_exit 0 "a job that is not stopped" go_on computed steady --set data.train.files=files
for steps in 5 13 21; do
    expect_exit 0 "a job that stops after $steps steps" \
        go_on computed stopped --set data.train.files=files --set "train.max_steps=$steps"
done
expect_exit 0 "  and goes on within its delivery" go_on computed stopped --set data.train.files=files
same "  has the same bits" "$(digest steady)" "$(digest stopped)"

cp -r started bare
rm -r bare/passes
expect_exit 0 "a replay from the raw files" "$MTPS" train -c started/config.yaml --replay bare --run-dir again
same "  has the same bits" "$(digest started)" "$(digest again)"

passes_of() { records started pass | grep "/$1.csv\"" | sed -E 's/.*"pass":([0-9]+),.*/\1/'; }
request started "{\"kind\": \"rollback\", \"pass\": $(passes_of 4 | sed -n 1p), \"last\": $(passes_of 4 | tail -n 1)}"
expect_exit 0 "a rollback of one delivery" go_on witness started --set data.train.files=started.log
expect_exit 0 "a job that never saw it" cron witness spared files 01 2 3 5 67
same "  has the same bits" "$(digest spared)" "$(digest started)"

# ---- another configuration
"$python" - <<'PYTHON' || exit 1
import json

job = json.load(open("witness.json"))
counters = job["data"]["counters"]
next(c for c in counters if c["name"] == "played")["sum"] = "play + 0"
counters.reverse()
counters.append({"name": "added", "of": "user", "sum": "play"})
job["features"].append({"name": "of_added", "expr": "concat(row, '/', added)"})
json.dump(job, open("changed.json", "w"))
PYTHON
expect_exit 0 "a job" cron witness changed files 0123
cp files/[4-7].csv changed.log
expect_exit 0 "  that goes on with a changed and an added counter" \
    go_on changed changed --set data.train.files=changed.log --set hot_start.mode=all
ids changed "${tables[@]}" >changed.ids
same "  keeps the others" of_played "$(differing changed.ids)"
expect_exit 0 "the later files alone" "$MTPS" train -c changed.json --run-dir later --set 'data.train.files=files/[4-7].csv'
same "  have the values of the added counter" "$(ids later of_added | checksum)" "$(ids changed of_added | checksum)"
ids later of_played >played.ids
same_bytes "  and of the changed one" played.ids <(ids changed of_played | comm -12 played.ids -)
finish
