#!/usr/bin/env bash
# A checkpoint knows its rows in other files, and a hot start that continues it trains on the new ones.
. "${TOP:?}/tests/e2e/lib.sh"

awk 'BEGIN { srand(1); for (n = 0; n < 320000; n++)
    printf "%d,u%d,i%d,%d,%d\n", 1700000000 + 10 * n, rand() * 60, rand() * 30, rand() < 0.3, rand() < 0.1 }' >all
header() { echo time,user,item,click,like; }
part() { header && sed -n "$1,$2p; $2q" all; }
cat >m.yaml <<'YAML'
version: 2
data: {train: first.csv, time: time}
features: [{names: [user, item]}]
tasks: {click: {label: click}}
model: {type: lr}
train: {batch_size: 512, lanes: 2}
cluster: {threads: 1}
YAML
launcher=()
train() { # SENTENCE RUN KEY=VALUE...
    local sentence=$1 dir=$2
    shift 2
    expect_exit 0 "$sentence" "${launcher[@]}" "$MTPS" train -c m.yaml --run-dir "$dir" "${@/#/--set=}"
}
says() { check "  says: $1" grep -q "$1" "$err"; }
skips_none() { same "  skips no row" 0 "$(grep -c 'are skipped' "$err")"; }
learnt() { # RUN FILE
    "$MTPS" eval "$@" --json 2>/dev/null |
        python3 -c 'import json, sys; print(json.load(sys.stdin).get("learnt", {}).get("eval", {}).get("learnt", "none"))'
}

part 1 4000 >first.csv
part 1001 5000 >window.csv
part 4001 5000 >new.csv
{ header && tail -n +2 window.csv | sort -t, -k2; } >sorted.csv

# ---- with times, without them, and with times that hardly tell rows apart

for time in null 'floor(time / 86400)' time; do
    rm -rf first alone window
    train "a run whose time is $time" first "data.time=$time"
    same "  knows its rows in a later export" 3000 "$(learnt first window.csv)"
    same "  but not new ones, although most have learnt ids and labels" none "$(learnt first new.csv)"
    hot=('hot_start={from: first, mode: all}' "data.time=$time")
    train "  a hot start on the new rows" alone "${hot[@]}" data.train=new.csv data.shuffle=false
    train "  one on the export" window "${hot[@]}" data.train=window.csv data.shuffle=false
    says '3000 of the 4000 training rows are skipped'
    same "  gives the same model" "$(digest alone)" "$(digest window)"
done
same "rows with times are known in any order" 3000 "$(learnt first sorted.csv)"
same "  and after a hot start" 4000 "$(learnt alone sorted.csv)"
awk -F, -v OFS=, 'NR > 1 { $2 = "u" NR % 200 } 1' first.csv >others.csv
same "other users' rows of the same seconds are new" none "$(learnt first others.csv)"
train "a run that drops negative rows" sparse data.negatives.keep=0.3
same "  counts those too, so that what remains is not biased" 3000 "$(learnt sparse sorted.csv)"
expect_exit 0 "an export" "$MTPS" export alone -o bundle
check "  has the range of both runs" grep -rq '2023-11-14 22:13 to 2023-11-15 12:06' bundle

# ---- which hot starts skip rows

hot+=(data.train=window.csv)
train "hot_start.relearn" again "${hot[@]}" hot_start.relearn=true
skips_none
train "a new task" wider "${hot[@]}" tasks.like.label=like
says '3000 of the 4000 training rows are learnt a second time'
train "new dense layers" dense "${hot[@]}" hot_start.mode=sparse
skips_none
train "a run that ends within its first epoch" short train.max_steps=2
train "  and a hot start from it" rest "${hot[@]}" hot_start.from=short
skips_none

hot+=(data.valid.fraction=0.2 train.epochs=2)
train "validation rows of an export" whole "${hot[@]}"
says 'data.valid: .* rows are left out'
cp -r first gone
train "  the first epoch" resumed "${hot[@]}" hot_start.from=gone train.epochs=1
rm -r gone
launcher=(ranks 3)
train "  resumed on several ranks" resumed "${hot[@]}" hot_start.from=gone cluster.servers=1
same "  has the same bits" "$(digest whole)" "$(digest resumed)"

# ---- more rows than the sample holds, in several ranges of a file

part 1 300000 >large.csv
part 20001 320000 >large-window.csv
for time in time null; do
    train "a large log whose time is $time" "large-$time" data.train=large.csv "data.time=$time" \
        train.max_steps=1 cluster.servers=1
    n=$(learnt "large-$time" large-window.csv)
    check "  is known up to its last sampled row: $n" test "$n" -le 280000 -a "$n" -gt 279970
    check "  from a part of its rows" test "$(cat "large-$time"/checkpoints/step-*/train_state.h5 | wc -c)" -lt 2200000
done
finish
