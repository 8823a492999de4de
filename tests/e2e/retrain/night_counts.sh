#!/usr/bin/env bash
# A chain of `retrain --hot` serves the counts of the final log, however that log has arrived. Awk makes the counts.
. "${TOP:?}/tests/e2e/lib.sh"
cat >m.yaml <<'YAML'
version: 2
cluster: {threads: 1}
data:
  train: log
  time: time
  counters:
    - {name: views, of: video}
    - {name: likes, of: video, sum: like}
    - {name: skips, of: video, where: like == 0}
features: [{names: [user, video]}, {names: [views, likes, skips], kind: dense}]
tasks: {like: {label: like}}
model: {type: lr}
train: {batch_size: 128, lanes: 2}
publish: {with_counters: always}
YAML
HEADER=time,user,video,like
day() { # NUMBER [ROWS]: two rows share each time
    awk -v d="$1" -v n="${2:-600}" 'BEGIN { srand(d); for (i = 0; i < n; i++)
        printf "%d,u%d,v%d,%d\n", 1700006400 + 86400 * d + int(i / 2) * int(18000 / n + 1), i, rand() * 5, rand() < 0.3 }'
}
unliked() { awk -F, -v OFS=, 'NR % 3 { $4 = 0 } 1'; } # most likes have not come yet
put() { { echo $HEADER && cat; } >"$1"; }
day 20 | put test.csv
{ echo time,user,video && for v in 0 1 2 3 4; do echo 1710000000,u1,v$v; done; } >ask.csv
begin() { rm -rf log runs served && mkdir log; }
retrain=(retrain m.yaml --hot --force --test test.csv --publish served)
night() { expect_exit 0 "($1)" "$MTPS" "${retrain[@]}" "${@:2}"; }
serves() { # WHAT, with the final log on the standard input
    same "$1" "$(awk -F, '{ n[$3]++; s[$3] += $4 } END { for (v = 0; v < 5; v++) print n["v" v], s["v" v], n["v" v] - s["v" v] }')" \
        "$("$MTPS" predict served ask.csv --keep views,likes,skips -q | awk -F, 'NR > 1 { print $1 + 0, $2 + 0, $3 + 0 }')"
}
reads_all() { ! grep -q 'not read again' "$err"; }

# ---- labels that fill in
begin
{ day 1 && day 2 | unliked; } | put log/export.csv
night "a rolling export"
{ day 2 && day 3 | unliked; } | put log/export.csv
night "its second night"
day 3 | cat <(day 2) - <(day 4) | put log/export.csv
night "its third night"
serves "a changed label makes no new row" < <(for d in 1 2 3 4; do day $d; done)

# ---- likes that come as rows of their own, in a file that keeps its name
begin
own_likes() { day 1 | awk -F, 'NR % 3 && $4'; }
day 1 | unliked | put log/today.csv
night "only the new file"
{ own_likes && day 2; } | put log/today.csv
night "its second night"
serves "a late conversion is a further row" < <(day 1 | unliked && own_likes && day 2)

{ own_likes && day 2 && day 3; } | put log/today.csv
night "that file is delivered again, with a further day"
serves "the conversions replace no row of the day that has left" < <(day 1 | unliked && own_likes && day 2 && day 3)

# ---- repairs that change the names of files
begin
day 1 | put log/1.csv && day 2 | put log/2.csv && cp log/2.csv log/2-copy.csv
night "a day is delivered twice"
rm log/2-copy.csv
whole_day() { day 3 | awk -F, -v OFS=, -v hours="$1" '{ $1 = 1700265600 + 140 * NR + 3600 * hours } 1'; }
whole_day -8 | put log/3.csv
night "its copy is deleted"
serves "which takes its counts back" < <(day 1 && day 2 && whole_day -8)
rm log/3.csv && whole_day 0 | put log/3-repaired.csv
night "a time zone is repaired under another name"
serves "and that day counts once" < <(day 1 && day 2 && whole_day 0)

# ---- a growing folder, with more events than the states keep apart
begin
day 1 30000 | put log/1.csv
{ day 2 | sed 's/,v[12],/,v0,/' && day 2; } | put log/2.csv
night "a folder with a broken day"
day 3 | put log/3.csv
night "its second night"
check "leaves out the old files" grep -q '2 of the 3 training files .* not read again' "$err"
day 4 | put log/4.csv
cp -r runs runs.before && cp -r served served.before
night "its third night"
bits=$(digest runs/retrain/served)
rm -r runs served && mv runs.before runs && mv served.before served
expect_exit 75 "the same night stops" "$MTPS" "${retrain[@]}" --until 1
rm -r runs/retrain/cache
expect_exit 0 "and goes on with two workers" ranks 3 "$MTPS" "${retrain[@]}"
same "in the same run" run-3 "$(readlink runs/retrain/served)"
same "to the same bits" "$bits" "$(digest runs/retrain/served)"
serves "files that are not read again still count" < <(cat log/*.csv | grep -v time)
"$MTPS" export runs/retrain/served -o exported -q >/dev/null
same "also in an export" "$("$MTPS" predict served ask.csv --keep views -q)" "$("$MTPS" predict exported ask.csv --keep views -q)"
day 1 30000 | unliked | put log/1.csv
day 2 | put log/2.csv
night "two days are repaired"
check "so all files are read" reads_all
serves "and their old rows are gone" < <(cat log/*.csv | grep -v time)
{ own_likes && day 5; } | put log/5.csv
night "many late rows"
check "are trained with the files of their days" reads_all

cp log/5.csv sound.csv
repaired() { # WHAT, with the broken day on the standard input
    put log/5.csv
    night "$1"
    cp sound.csv log/5.csv
    later=$((later + 1))
    day "$later" | put "log/later-$later.csv"
    night "its repair"
    serves "leaves nothing of it" < <(cat log/*.csv | grep -v time)
}
later=4
repaired "a day with every row twice" < <(sed 1d sound.csv | sed p)
repaired "a day in the wrong time zone" < <(awk -F, -v OFS=, 'NR > 1 { $1 -= 8 * 3600; print }' sound.csv)
sed -i /,u7,/d log/*.csv
night "a user is deleted from every file"
serves "and from the counts" < <(cat log/*.csv | grep -v time)
cp -a runs erased
expect_exit 0 "a user can be erased from that chain" "$MTPS" forget erased/retrain/served --id user=u8

cp -a log log.before && cp -a runs runs.before && cp -a served served.before
awk 'NR > 1 && NR % 2' log/4.csv | sort -t, -k2 | put log/4-overwritten.csv
rm log/4.csv
night "a day is repaired under another name"
serves "which leaves nothing of the old file" < <(cat log/*.csv | grep -v time)
rm -r log runs served && mv log.before log && mv runs.before runs && mv served.before served

# ---- a window that has lost its first day
rm log/3.csv
day 7 | put log/7.csv
night "a file is deleted"
serves "its rows still count" < <(cat log/*.csv | grep -v time && day 3 | grep -v ,u7,)
day 8 30000 | put log/8.csv
day 9 30000 | put log/9.csv
night "a window" --set 'data.train=[log/8.csv, log/9.csv]'
day 10 30000 | put log/10.csv
day 9 30000 | unliked | put log/9.csv
night "which moves on, and has other labels" --set 'data.train=[log/9.csv, log/10.csv]'
serves "its counts have them" < <(cat log/*.csv | grep -v time && day 3 | grep -v ,u7,)

# ---- likes from a side table that has only the newest days
begin
for d in 1 2 3; do
    { echo time,user,video && day $d | cut -d, -f1-3; } >log/$d.csv
    { echo time,user,like && day $d | cut -d, -f1,2,4 && day 20 | cut -d, -f1,2,4; } >likes.csv
    cut -d, -f1-3 test.csv >views.csv
    night "a side table of one day" --test views.csv --set 'data.joins=[{files: likes.csv, key: [time, user]}]'
done
serves "the old days keep their likes" < <(for d in 1 2 3; do day $d; done)

# ---- rows that come again without a label
begin
lists=(--set 'features=[{names: [user, video, liked]}, {names: [views, likes, skips], kind: dense}]'
    --set 'data.counters=[{name: views, of: video}, {name: likes, of: video, sum: like}, {name: skips, of: video, where: like == 0},
        {name: liked, of: video, value: user, where: like == 1, last: 3}]')
liked() { "$MTPS" predict served ask.csv --keep liked -q | sed 1d | cut -d] -f1; }
for d in 1 2; do day $d | put log/$d.csv; done
night "two days with likes" "${lists[@]}"
before=$(liked)
sed -i s/,like$/,share/ log/*.csv
awk -F, '{ print $0 "," (NR > 1 ? $4 : "share") }' test.csv >both.csv
night "a task is added on these rows" "${lists[@]}" --test both.csv --set 'tasks.share={label: share}' --set 'data.optional_columns=[like]'
serves "an absent label replaces no known one" < <(day 1 && day 2)
same "nor in a list" "$before" "$(liked)"

# ---- files that stay unread change nothing that is learnt
trained() { same "$1" "$2" "$(json rows <runs/retrain/served/result.json)"; }
begin
weighted=(--set 'data.joins=[{files: videos.csv, key: video}]' --set 'tasks.like.row_weight=coalesce(worth, 1)')
for d in 1 2; do
    printf 'video,worth\nv0,%d\n' $((d - 1)) >videos.csv
    day $d | put log/$d.csv
    night "weights from a side table" "${weighted[@]}"
done
trained "a day whose labels have gained a weight is learnt again" 1200
begin
day 1 | put log/1.csv
night "a first day"
{ day 1 | tail -n 20 | sed s/,u/,other/ && day 2; } | put log/2.csv
night "a day that overlaps it"
check "is read alone" grep -q 'not read again' "$err"
day 3 | put log/3.csv
night "another setting reads all files" --set train.batch_size=64
trained "and finds the overlap learnt" 600

# ---- users who never return are forgotten after their gap
begin
visits=(--set 'data.counters=[{name: views, of: user, gap: 1 h}]' --set 'features=[{name: video}, {name: views, kind: dense}]')
for d in 1 2 3 4; do
    day $d 35000 | sed "s/,u/,u$d-/" | put log/today.csv
    MTPS_VERBOSE=1 night "new users" "${visits[@]}"
done
n_states=$(sed -nE 's,.*loaded +counter/views +([0-9]+) states.*,\1,p' "$err")
check "the last night begins with the users of about two days, not of three" test "$n_states" -ge 35000 -a "$n_states" -le 80000

# ---- scoring after training files were deleted
begin
for d in 1 2 3; do day $d | put log/$d.csv; done
expect_exit 0 "(a run on three days)" "$MTPS" train m.yaml --run-dir run --set data.eval_counters=continued
{ day 4 | sed -n 1p && day 3 | tail -n 1 | sed 's/,u[0-9]*,v./,late,v9/'; } | put later.csv
first_count() { "$MTPS" predict run -i later.csv --keep views -q 2>/dev/null | sed -n '2s/[.,].*//p'; }
wanted=$(cat log/*.csv | grep -c "$(day 4 | sed -n 1p | cut -d, -f3)")
rm log/[12].csv
same "one late row does not drop the deleted days" "$wanted" "$(first_count)"
finish
