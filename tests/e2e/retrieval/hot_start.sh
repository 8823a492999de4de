#!/usr/bin/env bash
# Seen items, the catalogue and erasures go on through hot starts. What is expected comes from the log, by awk.
. "${TOP:?}/tests/e2e/lib.sh"
need python3

# A user has an item once. Items from i40 on have no row after the first day.
awk 'BEGIN {
    print "user,item,t,day,liked,shelf"
    for (k = 0; k < 24; k++) for (u = 0; u < 20; u++) {
        day = 1 + int(k / 8); i = day == 1 && k % 4 == 0 ? 40 + (u + k) % 10 : (u * 3 + k * 7) % 40
        printf "u%d,i%d,%d,%d,%d,s%d\n", u, i, 1700000000 + 60 * (20 * k + u), day, (u + k) % 4 != 0, i % 3
    } }' >log.csv
for day in 1 2 3; do awk -F, -v day=$day 'NR == 1 || $4 == day' log.csv >"day$day.csv"; done
awk 'BEGIN { print "item,size"; for (i = 0; i < 50; i++) print "i" i "," i % 4 }' >items.csv
awk 'BEGIN { print "user"; for (u = 0; u < 20; u++) print "u" u }' >users.csv
cat >job.yaml <<'YAML'
version: 2
data: {train: log.csv, user: user, time: t}
features: [{names: [user, item]}]
tables: {default: {dim: 4}}
tasks: {next: {label: liked, retrieve: {item: item}}}
train: {batch_size: 64}
cluster: {threads: 1}
YAML

train() { "$MTPS" train -c job.yaml --run-dir "$1" --set "data.train.files=[$2]" "${@:3}"; }
hot() { train "$1" "$3" --set "hot_start={from: $2, mode: all}" "${@:4}"; } # RUN FROM FILES
bundle() { rm -rf "$1.bundle" && "$MTPS" export "$1" -o "$1.bundle" --with-counters --version 1 >/dev/null 2>&1; }
# The pairs that the run's bundle can recommend, and those that rows leave unseen.
unseen() { bundle "$1" && "$MTPS" recommend "$1.bundle" -i users.csv --top-k 50 -o lists.csv -q "${@:2}" >/dev/null 2>&1 && tail -n +2 lists.csv | cut -d, -f1,2 | sort; }
unseen_in() { # CONDITION on the log's rows
    awk -F, "NR > 1 && ($1) { had[\$1, \$2]; items[\$2] }"' END { for (u = 0; u < 20; u++) for (i in items) if (!(("u" u, i) in had)) print "u" u "," i }' log.csv | sort
}
items() { # RUN: `COUNT ID CELL...` of each item in its bundle
    bundle "$1" && PYTHONPATH=$TOP/tests/e2e/export python3 -B -c '
import pathlib, struct, sys
from bundle_keys import numbers, read
sections = read(pathlib.Path(sys.argv[1]))[1]
counts = [n for (n,) in struct.iter_unpack("<I", sections["catalogue/counts"])]
ends, text = numbers(sections["catalogue/offsets"]), sections["catalogue/bytes"].decode()
cells = [text[a:b] for a, b in zip(ends, ends[1:])]
width = len(cells) // len(counts)
for i, n in enumerate(counts):
    print(n, *cells[i * width : (i + 1) * width])' "$1.bundle/1/model.mtps" | sort
}
counts=$(awk -F, 'NR > 1 { n[$2] += $5 } END { for (i in n) print n[i], i }' log.csv | sort)
has_warning() { grep -E '^warning:| W w[0-9]+ ' "$err" | contains -E "$1"; }

# ---- rows count once
expect_exit 0 "the first day" train d1 day1.csv
expect_exit 0 "the plan of the second" "$MTPS" hotstart plan -c job.yaml --from d1 --set data.train.files=day2.csv
check "lists the seen items" grep -qE '^loaded +seen items +20 users' "$out"
check "and the catalogue" grep -qE "^loaded +catalogue +$(tail -n +2 day1.csv | cut -d, -f2 | sort -u | wc -l) items" "$out"
expect_exit 0 "the second day" hot d2 d1 day2.csv
expect_exit 0 "the third" hot d3 d2 day3.csv
same "three days have the seen items of the whole log" "$(unseen_in 1)" "$(unseen d3)"
same "and its counts" "$counts" "$(items d3)"
expect_exit 0 "a window of files on two workers" ranks 3 "$MTPS" train -c job.yaml --run-dir window \
    --set 'data.train.files=[day2.csv, day3.csv]' --set 'hot_start={from: d2, mode: all}'
same "counts the second day once" "$counts" "$(items window)"
expect_exit 0 "one file that has grown" hot grown d2 log.csv --set 'data.train.where=day == 3'
same "counts the rows that it leaves out once" "$counts" "$(items grown)"
untimed=(--set data.time=null)
expect_exit 0 "two days without times" train u2 day1.csv,day2.csv "${untimed[@]}"
expect_exit 0 "and a window" hot u3 u2 day2.csv,day3.csv "${untimed[@]}"
same "counts the second day once, too" "$counts" "$(items u3)"
expect_exit 0 "the same rows without seen items" hot u4 u3 day2.csv,day3.csv "${untimed[@]}" --set tasks.next.retrieve.seen=none
same "add nothing" "$counts" "$(items u4)"
cp day2.csv renamed.csv
expect_exit 0 "a window with a renamed file" hot u5 u2 renamed.csv,day3.csv "${untimed[@]}" --set tasks.next.retrieve.seen=none
same "counts that once" "$counts" "$(items u5)"

# ---- a new column
shelves=(--set 'tasks.next.retrieve.columns=[shelf]')
expect_exit 0 "a new column" hot shelved d2 log.csv --set 'data.train.where=day == 3' "${shelves[@]}" "${untimed[@]}"
same "comes from rows that training leaves out" "$(awk '{ print $0, "s" substr($2, 2) % 3 }' <<<"$counts")" "$(items shelved)"
expect_exit 0 "without the earlier files" hot lacking d2 day3.csv "${shelves[@]}"
n_old=$(awk -F, 'NR > 1 { last[$2] = $4 } END { for (i in last) n += last[i] < 3; print n }' log.csv)
check "a warning counts the items that lack it" has_warning "catalogue is loaded.* $n_old of them lack the new column shelf"
expect_exit 0 "other users" hot other d2 day3.csv --set data.user=day --set 'features=[{names: [day, item]}]'
check "restart the seen items, with a warning" has_warning 'seen items are restarted'

# ---- erasures
expect_exit 0 "a user is erased" "$MTPS" forget d2 --id user=u3
expect_exit 0 "and an item" "$MTPS" forget d2 --id item=i41
expect_exit 0 "the third day comes from the whole log" hot e3 d2 log.csv --set 'data.train.where=day == 3'
rest=$(unseen_in '$2 != "i41" && ($1 != "u3" || $4 == 3)')
same "only their later rows count" "$rest" "$(unseen e3)"
mkdir folder
cp day?.csv folder
follow=(--follow --set follow.stop_when_idle=0s --set follow.complete=rename --set 'guard={passes: warn, models: warn}')
expect_exit 0 "a followed job reads all days" hot f3 d2 folder "${follow[@]}"
same "and leaves out the same rows" "$rest" "$(unseen f3)"

table=(--set 'data.joins=[{files: items.csv, key: item}]' --set tasks.next.retrieve.catalogue=table)
lists_only() { unseen "$1" | grep -oE 'i4[12]$' | sort -u | xargs; }
expect_exit 0 "a table lists the items" train t1 day1.csv "${table[@]}"
same "(two of them are recommended)" "i41 i42" "$(lists_only t1)"
expect_exit 0 "one is erased" "$MTPS" forget t1 --id item=i41
same "and is not recommended, although the table has it" i42 "$(lists_only t1)"
expect_exit 0 "a followed job starts from that run" hot t2 t1 folder "${table[@]}" "${follow[@]}"
same "and does not bring it back" i42 "$(lists_only t2)"

cat >short.yaml <<'YAML'
version: 2
data: {train: day1.csv}
features: [{names: [user, item]}]
model: {blocks: [{name: half, scale: {factor: 0.5}, of: user}, {name: sum, add: [user, half]}]}
tasks: {next: {retrieve: {item: item, user_side: {of: sum}}}}
train: {max_steps: 1}
YAML
expect_exit 0 "a block with its inputs in the short form" "$MTPS" train short.yaml --run-dir s1
expect_exit 0 "is hot-started" "$MTPS" train short.yaml --run-dir s2 --set hot_start.from=s1
check "and keeps them" grep -qF 'of: [user, half]' s2/config.yaml
finish
