#!/usr/bin/env bash
# Lists under list_weight: the same bits on any layout and in any form of the log, and warnings about their groups.
. "${TOP:?}/tests/e2e/lib.sh"

mkdir log likes
awk 'function draw(n) { return (s = s * 48271 % 2147483647) % n }
BEGIN {
    print "list,time,item,click,row" >"log/1.csv"
    print "list,item,clicked" >"cells.csv"
    print "list,item,time\n,,1699999000" >"likes/1.csv"
    for (s = list = 1; list <= 600; list++) {
        n = 2 + draw(9); first = draw(30); chosen = first + draw(n); shown = ""
        for (item = first; item < first + n; item++) {
            print list "," 1700000000 + list "," item "," (item == chosen) "," row++ >"log/1.csv"
            shown = shown (shown == "" ? "" : " ") item
        }
        print list "," shown "," chosen >"cells.csv"
        print list "," chosen "," 1700000005 + list >"likes/1.csv"
    }
    print ",,1700002000" >"likes/1.csv"
}'
cat >job.yaml <<'YAML'
version: 2
data: {train: {files: log}, group: list, shuffle_window: 300}
features: [{name: item}]
tasks: {click: {label: click, list_weight: 5}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 200, lanes: 4}
cluster: {threads: 1}
follow: {complete: rename, stop_when_idle: 0, pass_rows: 800}
YAML
train=("$MTPS" train -c job.yaml)
warnings() { grep -c ' W .*data.group' "$err" || true; }

for option in train.epochs=2 data.one_pass=true follow.enabled=true; do
    name=${option%%.*}
    expect_exit 0 "lists with $option" "${train[@]}" --set "$option" --run-dir "$name"
    same "  give no warning" 0 "$(warnings)"
    expect_exit 0 "  begin on three workers" ranks 4 "${train[@]}" --set "$option" --run-dir "$name-2" --servers 1 --set train.max_steps=8
    expect_exit 0 "  resume on two threads" "${train[@]}" --set "$option" --run-dir "$name-2" --set cluster.threads=2
    same "  and have the same bits" "$(digest "$name")" "$(digest "$name-2")"
done

expect_exit 0 "a log with one row for each list" "${train[@]}" --run-dir cells --set train.epochs=2 \
    --set 'data.train={files: cells.csv, items: {of: item, name: item, split: " "}}' --set 'tasks.click.label=item == clicked'
same "  gives the same model" "$(digest train)" "$(digest cells)"
expect_exit 0 "rows that wait for their labels" "${train[@]}" --follow --run-dir late --set data.time=time \
    --set 'data.joins=[{files: likes, key: [list, item], events: {wait: 1 min, flag: liked}}]' --set tasks.click.label=liked
same "  too" "$(digest follow)" "$(digest late)"
expect_exit 0 "a followed job ignores evict.each_epoch" "${train[@]}" --follow --run-dir kept --set tables.item.evict.each_epoch=true
same "  and keeps the embeddings" "$(digest follow)" "$(digest kept)"
expect_exit 0 "a filter that ends in the past" "${train[@]}" --follow --run-dir past --set 'data.train.where=list < 100'
same "  gives one warning" 1 "$(grep -c "'list < 100' selects none of the last" "$err")"

n=0
while IFS=: read -r group finding; do
    for follows in false true; do
        expect_exit 0 "group: $group, followed: $follows" "${train[@]}" --run-dir "odd$((n += 1))" \
            --set "data.group=$group" --set "follow.enabled=$follows"
        same "  gives one warning" 1 "$(warnings)"
        check "  that says why" grep -q "$finding" "$err"
    done
done <<'CASES'
item:the rows of one item are scattered.*sort the files
row:nearly all lists have one row
floor(list / 200):only the 50 rows of one lane
list / (list % 4 == 0):rows have no value
CASES
expect_exit 0 "scattered groups without list_weight" "${train[@]}" --run-dir plain --set data.group=item --set tasks.click.list_weight=0
same "  give no warning" 0 "$(warnings)"
finish
