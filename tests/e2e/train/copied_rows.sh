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
skips_none() { same "  skips no row" 0 "$(grep -c ' [1-9][0-9]* skipped' "$err")"; }
state_bytes() { cat "$1"/checkpoints/step-*/train_state.h5 | wc -c; }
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
    # The export cuts the only day in two. A sample cannot prove that the rest is learnt.
    [[ $time != floor* ]] || says 'about 3000 of the 4000 training rows are learnt a second time'
done
says 'task click: 1000 rows with labels, .* 3000 skipped'
same "  gives the same model" "$(digest alone)" "$(digest window)"
same "rows with times are known in any order" 3000 "$(learnt first sorted.csv)"
same "  and after a hot start" 4000 "$(learnt alone sorted.csv)"
awk -F, -v OFS=, 'NR > 1 { $2 = "u" NR % 200 } 1' first.csv >others.csv
same "other users' rows of the same seconds are new" none "$(learnt first others.csv)"
train "a run that drops negative rows" sparse data.negatives.keep=0.3
same "  counts those too, so that what remains is not biased" 3000 "$(learnt sparse sorted.csv)"
expect_exit 0 "an export" "$MTPS" export alone -o bundle
check "  has the range of both runs" grep -rq '2023-11-14 22:13 to 2023-11-15 12:06' bundle
train "a published version" first follow.publish=served
expect_exit 0 "  is compared on its own period" "$MTPS" eval served window.csv --against served
says '3000 of 4000 rows are no later than the served'
cut -d, -f2- new.csv >timeless.csv
expect_exit 0 "  and on rows without a time" "$MTPS" eval served timeless.csv --against served

# ---- a chain keeps only the latest events of its counters

counted=('data.counters=[{name: shown, of: user}]' 'features=[{name: shown, kind: dense}]' train.max_steps=1)
for day in 1 2 3 4; do
    part $((day * 60000 - 59999)) $((day * 60000)) >day.csv
    train "day $day with a counter" "day$day" "${counted[@]}" data.train=day.csv
    counted+=("hot_start={from: day$day, mode: all}")
done
check "  the state has stopped growing" test "$(state_bytes day4)" -lt $(($(state_bytes day3) + 100000))
rm day.csv
expect_exit 0 "  an export without the files" "$MTPS" export day4 -o counts --with-counters
part 300000 300000 >ask.csv
"$MTPS" predict -q counts -i ask.csv --keep user,shown -o shown.csv
IFS=, read -r user shown _ < <(tail -n 1 shown.csv)
same "  has counted all days" "$(part 1 240000 | grep -c ",$user,")" "$shown"

# ---- which hot starts skip rows

hot+=(data.train=window.csv)
cp -r first erased
expect_exit 0 "a user is erased" "$MTPS" forget erased --id user=u7
awk -F, 'NR <= 3001 || $2 != "u7"' window.csv >left.csv
train "  the next export still has the user's old rows" after "${hot[@]}" hot_start.from=erased data.train=left.csv
same "  which bring no embedding back" 59 "$("$MTPS" ckpt dump after --table user | tail -n +2 | wc -l)"
train "hot_start.relearn" again "${hot[@]}" hot_start.relearn=true
skips_none
train "a new task" wider "${hot[@]}" tasks.like.label=like
says 'task like: 4000 rows with labels'
train "new dense layers on mostly learnt rows" taught "${hot[@]}" hot_start.mode=sparse
says "task click: 1000 rows with labels, 3000 with the source's scores"
part 3001 7000 >newer.csv
train "  and on mostly new ones" dense "${hot[@]}" hot_start.mode=sparse data.train=newer.csv
skips_none
train "a run that ends within its first epoch" short train.max_steps=2
train "  and a hot start from it" rest "${hot[@]}" hot_start.from=short
skips_none

newest=('data.holdout=newest(time, 0.1)' 'data.valid.where=newest(time, 0.1)')
part 1 4200 >grown.csv
train "a run that holds out its newest rows" monday "${newest[@]}"
train "  and a hot start after the log has grown a little" tuesday "${hot[@]}" "${newest[@]}" hot_start.from=monday data.train=grown.csv
same "  trains twice on new rows alone" true "$(jq -s 'all(.task_rows.click.skipped > 3000)' tuesday/{holdout/,}result.json)"
same "  and validates on new ones" 0 "$(grep -c 'data.valid: .*learnt' "$err")"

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
    check "  from a part of its rows" test "$(state_bytes "large-$time")" -lt 2200000
done
finish
