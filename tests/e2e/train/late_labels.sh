#!/usr/bin/env bash
# Which rows a hot start learns again when a dense log changes. chains.sh has the random cases.
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/e2e/released/released_lib.sh"

# Row n is 10 n seconds after a midnight, so a day has 8,640 rows. A run of three days has slots of 30 rows.
log() { # FIRST END [AWK]: the statement may change t, click and like, or `continue`
    awk -v first="$1" -v end="$2" 'BEGIN { print "time,user,click,like,page"
        for (n = first; n < end; n++) { t = 10 * n; click = n % 3 == 0; like = n % 7 == 0; '"${3:-}"'
            printf "%d,u%d,%d,%d,home\n", 1709251200 + t, n % 101, click, like } }'
}
cat >m.yaml <<'YAML'
version: 2
data: {train: log, time: time}
features: [{name: user}]
tasks: {click: {label: click}, like: {label: like}}
model: {type: share_bottom, bottom: {layers: [4]}, towers: {layers: [2]}}
train: {batch_size: 1024, lanes: 2}
cluster: {threads: 1}
YAML
train() { expect_exit 0 "$1" "$MTPS" train m.yaml --fresh --run-dir "${@:2}"; } # SENTENCE RUN OPTION...
from() { echo "--set=hot_start={from: $1, mode: all, relearn: false}"; }
trains() { # ROWS SENTENCE FROM OPTION...
    train "$2" next "$(from "$3")" "${@:4}"
    same "  trains on $1 rows" "$1" "$(json rows <next/result.json)"
}
decided() { check "  has decided $1: $2" grep -qF "\"$1\": {\"value\": $2," next/decisions.json; }
day=8640 old=25920 all=34560
pass=--set=data.one_pass=true share=--set=data.valid.fraction=0.25 thin=--set=data.negatives.keep=0.5

mkdir log
log 0 $old >log/a.csv
train "three days" first
train "  in one pass" once $pass
train "  with a validation share" share $share
train "  with half the negative rows" thin $thin
train "  with a task that has no weight" muted --set tasks.like.weight=0
trains 0 "the same rows" first
decided rows.idle true
trains 0 "  in one pass" once $pass
trains $old "  for the task that had no weight" muted

train "a run that is cut short" short --set train.max_steps=2
trains $old "  is followed by all rows" short
same "  without a warning of repeats" 0 "$(grep -c 'a second time' "$err")"

# ---- tasks that do not learn for a night

log $old $all >log/b.csv
for idle in 'hot_start.freeze=[{names: [task/like]}]' 'hot_start.freeze=[{names: [tower/like], until: 9}]' \
    'hot_start.lr_scale={task/like: 0}' tasks.like.weight=0; do
    train "a new day with $idle" frozen "$(from first)" --set "$idle"
    trains 0 "  is not repeated in that way" frozen --set "$idle"
    trains $day "  but without it" frozen
    decided rows.masked.click $day
done
trains $day "a freeze that ends within the day" first --set 'hot_start.freeze=[{names: [task/like], until: 2}]'
mv next warmed
trains 0 "  leaves nothing to learn" warmed
freeze='--set=hot_start.freeze=[{names: [task/like]}]'
train "a frozen task in one pass" frozen "$(from first)" "$freeze" $pass --set hot_start.relearn=null
trains $day "  catches up too" frozen
train "a frozen night" frozen "$(from first)" "$freeze"
log $all $((all + day)) >log/c.csv
trains $day "  and a second one" frozen "$freeze"
expect_exit 75 "  is stopped" "$MTPS" train m.yaml --run-dir paused "$(from frozen)" "$freeze" --until 3
expect_exit 0 "  and resumed on two workers" ranks 3 "$MTPS" train m.yaml --run-dir paused "$(from frozen)" "$freeze" --servers 1
same "  with the same bits" "$(digest next)" "$(digest paused)"
trains $((2 * day)) "  the task then learns both days" paused

# ---- rows that join learnt days

log $old $all >log/b.csv
log $((old - 300)) $old 't += 5' >log/c.csv
trains $((day + 300)) "a new day that overlaps the last hour" first
log 9000 9002 't += 5; click = 1' >log/c.csv
trains $((day + 2)) "two late clicks in a file of their own" first
rm log/[bc].csv

untimed=--set=data.time=null
train "a file without times" untimed $untimed
log 0 $((old + 500)) >log/a.csv
trains 500 "  gets usual rows" untimed $untimed
log 0 $((old + 500)) "if (n >= $old) click = n % 20 > 0" >log/a.csv
trains $((old + 500)) "  gets rows that are nearly all clicks" untimed $untimed
decided rows.masked.like $old
# Logged over all rows, the loss of a task that learns 500 of them would be a fiftieth of its rows' entropy, 0.41.
check "  and logs the loss of the rows that a task learns" awk -v loss="$(grep '"train"' next/metrics.jsonl | json like)" \
    'BEGIN { exit !(loss > 0.3 && loss < 0.6) }'
mv next rebalanced
trains 0 "  and has then learnt them" rebalanced $untimed

log 0 $old 'if (n % 1000 == 0) click = !click' >log/a.csv
log $old $all >log/b.csv
trains $day "  or gets a few corrected clicks beside a new file" untimed $untimed

# ---- a task that is added while old rows are held out

log 0 $old >log/a.csv
added=(--set 'tasks.both={label: click * like}' --set train.continued_epochs=1)
for valid in '{fraction: 0.1}' '{fraction: 0.1, by: user}'; do
    train "a task is added with data.valid: $valid" wider "$(from first)" "${added[@]}" --set "data.valid=$valid" --set data.train=log/a.csv
    trains $day "  and does not repeat the old days" wider "${added[@]}" --set "data.valid=$valid"
done

# ---- a column that the oldest file lacks

paged='--set=features=[{names: [user, page]}]'
log 0 $old | cut -d, -f1-4 >log/a.csv
train "a feature that came later" paged "$paged"
rm log/a.csv
trains 0 "  whose last file without it is deleted" paged "$paged"
rm log/b.csv

# ---- exports

log 1000 $old >log/a.csv
trains 0 "by default, a part of the learnt rows" first --set hot_start.relearn=null
log 1000 $all >log/a.csv
trains $((day + 20)) "an export that begins within a slot" first
train "  with other validation rows" next "$(from share)" $share
check "  trains on a part of the new day" test "$(json rows <next/result.json)" -lt $day
mv next shared
log 1020 $all >log/a.csv
train "  and then without validation" next "$(from shared)"
check "  learns the slots that held rows out" test "$(json rows <next/result.json)" -gt $((all * 9 / 10))
log 1000 $all >log/a.csv
train "  with other negative rows" next "$(from thin)" $thin
check "  trains on a part of the new day" test "$(json rows <next/result.json)" -lt $day
log 0 $all 'if (n == 9001) continue' >log/a.csv
trains $((day + 29)) "a deleted row" first
log 0 $all 'if (n % 1000 == 0) click = !click' >log/a.csv
trains $day "a few corrected clicks in every day" first
check "  and says that it skips them" grep -q 'about [23]. corrected labels' "$err"
mv next corrected
trains 0 "  also on the next night" corrected
log 0 $all 'if (n >= 9000 && n < 9300 && n % 3 < 2) click = !click' >log/a.csv
trains $((2 * day)) "a hundred pairs of rows swap their clicks" first
decided rows.skipped $((2 * day))
decided rows.masked.like $day
for way in --set=data.shuffle=true $pass; do
    trains $((2 * day)) "  with $way" first $way
    expect_exit 75 "  is stopped" "$MTPS" train m.yaml --fresh --run-dir paused "$(from first)" $way --until 3
    expect_exit 0 "  and resumed on two workers" \
        ranks 3 "$MTPS" train m.yaml --run-dir paused "$(from first)" $way --servers 1
    same "  with the same bits" "$(digest next)" "$(digest paused)"
done
mv next swapped
log 0 $all >log/a.csv
trains $day "the swap is undone" swapped

# ---- a funnel

funnel='--set=model.funnel=[click, like]'
log 0 $old >log/a.csv
train "a funnel" funnel "$funnel"
log 0 $all 'if (n >= 9000 && n < 12000) like = click' >log/a.csv
trains $((2 * day)) "  gets late likes" funnel "$funnel"
decided rows.masked.click $day
log 0 $all 'if (n >= 9000 && n < 12000) click = 0' >log/a.csv
trains $((2 * day)) "  or loses clicks, and so their likes" funnel "$funnel"
same "  which both steps learn" 0 "$(grep -c rows.masked next/decisions.json)"

# ---- runs without checksums, and a repair in bytes that the file's hash leaves out

log 0 $old >log/a.csv
touch -d '1 hour ago' log/a.csv
train "one pass" once $pass
train "a followed job" job --set 'follow={enabled: true, stop_when_idle: 0, settle: 0, pass_rows: 10240}' --set guard.passes=off
for run in once job; do trains 0 "the untouched file after '$run'" $run; done
touch -r log/a.csv times
log 0 $old 'if (n == 2800) like = !like' >log/a.csv
touch -r times log/a.csv
for run in once job; do
    cp -r $run $run-copy
    expect_error 65 'cannot be told from the new ones' "a repair that keeps the file's time, and a later copy of '$run'" \
        "$MTPS" train m.yaml --fresh --run-dir next "$(from $run-copy)"
done

# ---- one pass with counters and a catalogue, which also read the skipped rows

feed=("$pass" --set model=null --set data.user=user --set 'tasks.click.retrieve={item: item}' --set train.epochs=1
    --set tasks.like=null --set 'data.counters=[{name: shown, of: user}]'
    --set 'features=[{names: [user, item]}, {name: shown, kind: dense}]')
items() { log "$@" | awk '{ print $0 "," (NR == 1 ? "item" : "i" NR % 53) }'; }
items 0 2000 >log/a.csv
train "a feed in one pass" feed "${feed[@]}"
items 2000 2500 >log/b.csv
trains 500 "  and its next file" feed "${feed[@]}"
rm log/b.csv

# ---- labels from an event log

log 0 $old >log/a.csv
printf 'user,at\nu1,1709251215\nu0,1709999999\n' >likes.csv
events=('--set=data.joins=[{files: likes.csv, key: user, events: {time: at, wait: 1 min, flag: likes}}]'
    '--set=tasks.like.label=likes > 0')
train "likes from events" liked "${events[@]}"
echo u2,1709251225 >>likes.csv
trains $day "  of which one is late" liked "${events[@]}"

# ---- release 0.7.0 trained `first` on first.csv, and paused a hot start on export.csv, whose learnt rows
# it knew by its sample. resumed.csv has the scores that it reached from there.

unpack 7-hot
expect_exit 0 "a released hot start resumes" "$MTPS" train m.yaml --run-dir paused "$(from first)" --set data.train=export.csv
scores "  to that release's scores" resumed.csv paused first.csv
trains 200 "a released run knows its own files" first --set 'data.train.files=[first.csv, new.csv]'

# ---- hot starts of release 0.7.0 that have skipped rows. The files 1.csv to 4.csv have 100, 110, 120 and 130 rows.
# Each began from the first two and added the third. `slid` dropped the first. In `late`, the second had no likes at first.

unpack 7-chains
trains 130 "a released chain whose folder has only grown" grown --set 'data.train=?.csv'
trains 0 "  without a new file" grown --set 'data.train.files=[1.csv, 2.csv, 3.csv]'
trains 130 "one whose oldest file was deleted" slid --set 'data.train.files=[2.csv, 3.csv, 4.csv]'
trains 130 "one that has missed late labels" late --set 'data.train=?.csv'
check "  says how to learn them" grep -q 'an earlier release.* train from scratch once' "$err"
finish
