#!/usr/bin/env bash
# Short files and mtps init find the same kinds and losses, from rows throughout the data.
. "${TOP:?}/tests/e2e/lib.sh"
unset MTPS_VERBOSE

# ROWS X [Y]: the awk expressions of the columns x and y, in the row i
table() {
    awk "function r(n) { return 1 + int(n * rand()) }
        function word(n, first) { n = first + r(n); return sprintf(\"w%c%c%c\", 97 + n % 26, 97 + n / 26 % 26, 97 + n / 676) }
        BEGIN { srand(1); print \"part,city,x,y\"
            for (i = 0; i < $1; i++) print int(10 * i / $1) \",c\" r(9) \",\\\"\" ($2) \"\\\",\" (${3:-r(2) - 1}) }"
}
printf 'data: {train: log.csv}\nfeatures: [x]\ntasks: [y]\nmodel: lr\ncluster: {threads: 1}\n' >short.yaml
short_kind() {
    "$MTPS" config show short.yaml "$@" 2>"$err" | awk 'BEGIN { kind = "failed" } /^features/ { kind = "id" }
        /^ *bucketize: 32/ { kind = "number" } /^ *split: "/ { kind = "list" } END { print kind }'
}
draft() { "$MTPS" init --quick --data log.csv "$@" 2>"$err" >draft.yaml; }
drafted_kind() {
    draft --label y "$@" || return
    awk '/name: x, split/ { print "list" } /names: .*[[ ]x[],]/ { print /]}$/ && !/dense/ ? "id" : "number" }' draft.yaml
}
both_find() { # KIND WHAT X [OPTION OF THE SHORT FILE]
    table 1500 "$3" >log.csv
    same "$2: a short file, without a doubt" "$1 0" "$(short_kind "${@:4}") $(grep -c "'x'\|: x;" "$err")"
    same "  and a draft" "$1 0" "$(drafted_kind) $(grep -c "column 'x'" "$err")"
}

# ---- the sample
table 24000 'i < 21000 ? 0 : rand()' >log.csv
gzip -k log.csv
awk -F, 'NR > 1 { gsub(/"/, ""); print "{\"x\": " $3 ", \"y\": " $4 "}" }' log.csv >log.jsonl
mkdir days && awk -F, 'NR == 1 { top = $0; next } { f = "days/" $1 ".csv" } !seen[f]++ { print top >f } { print >f }' log.csv
for files in log.csv log.csv.gz log.jsonl days; do
    same "a score that goes live late is a number in $files" number "$(short_kind --set data.train=$files)"
done
if python=$(python_with pyarrow); then
    "$python" -c 'import pyarrow.csv as c, pyarrow.parquet as p; p.write_table(c.read_csv("log.csv"), "log.parquet")'
    same "  and in Parquet" number "$(short_kind --set data.train=log.parquet)"
fi
same "  and in a draft" number "$(drafted_kind --rows 2000)"
same "where it is still 0, a warning names it" "id 1" "$(short_kind --set 'data.train.where=part < 2') $(grep -c ': x; write' "$err")"
head -c 100 log.csv.gz >days/5b.csv.gz
same "a damaged file does not hide the others" number "$(short_kind --set data.train=days)"

table 2000 'i < 1600 ? "v" r(9) : rand()' 'i < 1600 ? r(5) : r(2) - 1' >log.csv
same "rows that the filter leaves out do not count" "id number" "$(short_kind) $(short_kind --set 'data.train.where=part >= 8')"
same "  also beside newest()" number "$(short_kind --set 'data.train.where=part >= 8 and not newest(part + 0, 0.1)')"
decided() { sed -nE 's/^ *"(features.x.kind|tasks.y.loss)": ."value": "([a-z_]*)".*/\2/p' "$1/decisions.json" | xargs; }
expect_exit 0 "a quiet run" "$MTPS" train -q short.yaml --run-dir early --set 'data.train.where=part < 8'
same "  records the kind and the loss" "id mse" "$(decided early)"
expect_exit 0 "a hot start on other values" "$MTPS" train -q short.yaml --run-dir late --set 'data.train.where=part >= 8' \
    --set hot_start.from=early
same "  warns that it keeps the kind and the loss" 2 "$(grep -c "'x' now holds numbers\|keeps the checkpoint's loss mse" "$err")"
same "  records those of its checkpoint" "id mse" "$(decided late)"
check "  and what the rows say" grep -q 'the rows alone would give number' late/decisions.json

# ---- commas and other separators
both_find list "one to three tags" 'r(60) (i % 4 ? "" : "," r(60)) (i % 100 ? "" : "," r(60))'
both_find list "one or two tags" 'r(60) (i % 4 ? "" : "," r(60))'
both_find list "tags with three digits" '(99 + r(800)) (i % 3 ? "" : "," 99 + r(800))'
both_find list "tags with leading zeros" 'sprintf(i % 3 ? "%02d" : "%02d,%02d", r(40), r(40))'
both_find list "a rare second tag" 'r(60) (i % 50 ? "" : "|" r(60))'
both_find list "an array of ids" '"[" r(9000) (i % 2 ? "" : ", " r(9000)) "]"'
both_find id "composite keys" '"web#app#s" r(300)'
both_find list "a topic and rare tags" 'word(9) ", " word(9000) (i % 3 ? ", " word(9000) : "")'
both_find list "three hashtags" '"#" word(9) ", #" word(9000) ", #" word(9000)'
both_find list "hashtags without commas" '"#" word(9) " #" word(9000) (i % 3 ? " #" word(9000) : "")'
both_find id "keys of numbers" 'i % 20 "#" i % 50 "#" i % 200'
both_find id "titles" 'word(1, i % 200) " " word(1, i % 200 * 7 % 300) (i % 2 ? " " word(1, i % 200 * 3) : "")'
table 1500 'word(9) " " word(9000) " " word(9000)' | sed 1s/x/video_tags/ >log.csv
same "spaces part rare words if the name says so" list "$(short_kind --set 'features=[video_tags]')"
sed -i '1s/video_tags/product/; s/ /, /g' log.csv
same "  but an item stays whole, even with commas" id "$(short_kind --set 'features=[product]')"
table 1500 'i % 3 ? (i % 2 ? "Science Fiction" : "Film Noir") : "Drama"' | sed 1s/x/genres/ >log.csv
same "  and so does the name of a genre" id "$(short_kind --set 'features=[genres]')"
table 1500 'word(1, 100 + i % 240) (i % 3 ? ", " word(1, 50 + i % 40) : "") ", " word(1, i % 10)' >log.csv
for kind in short_kind drafted_kind; do
    same "places stay ids, and $kind names the key for lists" "id 1" "$($kind) $(grep -c '{name: x, split: ","}' "$err")"
done
for cell in '"<" word(9) "><" word(9000) ">"' 'word(9) " / " word(9000)'; do
    table 1500 "$cell" | sed 1s/x/tags/ >log.csv
    same "tags as $cell get a warning" "id 1" "$(short_kind --set 'features=[tags]') $(grep -c 'save them as a|b|c' "$err")"
done
table 1500 '"Float32[0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0." r(9000) "]"' >log.csv
same "printed vectors are refused, without advice to split them" "failed 1 0" "$(short_kind) $(grep -c 'printed vectors' "$err") $(grep -c split "$err")"
both_find id "intervals" 'i % 2 ? "(0,10]" : "(10,50]"'
both_find number "a decimal comma" 'sprintf("%d,%02d", r(60), r(100) - 1)'
table 1500 'sprintf("%d,%03d", r(60), r(1000) - 1)' >log.csv
short_kind >"$out"
check "12,345 needs data.decimal, and a warning says so" grep -q "'x'.*set data.decimal" "$err"
short_kind --set 'tasks=[x]' --set 'features=[city]' >"$out"
check "  also for a label" grep -q "label 'x'.*set data.decimal" "$err"
both_find number "separated thousands" 'i % 9 ? sprintf("%d,%03d", r(60), r(1000) - 1) : r(999)' --set=data.decimal=point
both_find list "tags beside decimal commas" 'r(60) (i % 4 ? "" : "," r(60))' --set=data.decimal=comma
both_find number "heights in metres" '"1," 49 + r(50)'
table 1500 'r(9) (i % 2 ? "" : "," r(9))' >log.csv
for kind in short_kind drafted_kind; do
    $kind >"$out"
    check "3,7 is ambiguous, so $kind names the key" grep -q '{name: x, split: ","}' "$err"
done
table 1500 'i % 4 ? rand() : "unknown"' >log.csv
same "a word among numbers gets advice" "id 1" "$(short_kind) $(grep -c "'x'.*data.missing" "$err")"
same "  which works" number "$(short_kind --set 'data.missing=[unknown]')"
table 1500 'i % 50 ? rand() : "<1.0"' >log.csv
same "so does a rare word" "number 1" "$(short_kind) $(grep -c "'x'.*data.missing" "$err")"
table 1500 'r(999) / 10 "%"' >log.csv
same "percentages get advice" "id 1" "$(short_kind) $(grep -c "'x'.*remove the sign" "$err")"
table 1500 '"AUD" r(40)' >log.csv
same "ids that begin like a currency get none" "id 0" "$(short_kind) $(grep -c "remove the sign" "$err")"
table 1500 'r(40)' | sed '1s/,x,/,item,/' >log.csv
# shellcheck disable=SC2016 # the dollar is a currency
for price in '"$" i % 9 ".99"' '"$1," 100 + i ".50"' 'i ",50 EUR"' 'i ",50 zł"' '"CHF " i ".50"' \
    '"₺" i ".50"' '"NT$" i ".50"' '"1\302\240" 100 + i ",50\302\240€"'; do
    awk "BEGIN { print \"item,x\"; for (i = 1; i <= 40; i++) print i \",\\\"\" $price \"\\\"\" }" >items.csv
    same "a side table's prices $price are numbers" "number 0" \
        "$(short_kind --set 'data.joins=[{files: items.csv, key: item}]') $(grep -c "remove the sign" "$err")"
    draft --label y --join items.csv:item
    check "  also in a draft" grep -q 'name: x, expr: .*strip_currency(x, ' draft.yaml
done
sed -i '2~3s/€//' items.csv
short_kind --set 'data.joins=[{files: items.csv, key: item}]' >/dev/null
same "prices of which only some have the sign get advice" 1 "$(grep -c "'x' of a side table.*remove the sign" "$err")"
draft --label y --join items.csv:item
same "  also in a draft" 1 "$(grep -c "'x' of a side table.*remove the sign" "$err")"
padding() { table 300 "$1" >log.csv && draft --label y && sed -n 's/.*name: x, split: .*missing: \[\(.*\)\].*/\1/p' draft.yaml | tr -d "\"'" | grep . || echo none; }
same "padding at the end of lists is missing" 0 "$(padding 'r(900) " " (i % 3 ? "0 0" : r(900) " " (i % 2 ? 0 : r(900)))')"
check "  and a comment names it" grep -q "# .*padded .*'0'" draft.yaml
same "  also at their start" pad "$(padding '(i % 3 ? "pad|pad" : "v" r(90) "|v" r(90)) "|v" r(90)')"
for pad in '[PAD]' '<pad>'; do
    same "  also $pad" "$pad" "$(padding "r(900) \" \" r(900) \" \" (i % 3 ? \"$pad $pad\" : r(900) \" \" r(900))")"
done
same "  and in arrays" -1 "$(padding '"[" r(90) ", " (i % 3 ? -1 : r(90)) ", -1]"')"
same "an item that also stands elsewhere is no padding" none "$(padding '(i == 200 ? 0 : r(90)) " " r(90) " 0 0"')"
same "  nor is one in lists of several lengths" none "$(padding '(i % 2 ? r(90) " " : "") r(90) " 0 0"')"
same "  nor one that never repeats" none "$(padding 'r(90) " " r(90) " " r(90) " 0"')"
table 1500 '"2026-01-" 10 + r(9) " 10:" 10 + r(40) ":00"' >log.csv
same "times as ids get advice" "id 1" "$(short_kind) $(grep -c "'x' holds times" "$err")"

# ---- losses
table 500 'r(3)' 'r(2)' >log.csv
expect_exit 65 "the labels 1 and 2 are refused" "$MTPS" train short.yaml --run-dir classes
check "  with the label to write" grep -q '"y > 1.5"' "$err"
loss_in() { "$MTPS" config show "$1" 2>"$err" | awk '$1 == "loss:" { print $2 }'; }
table 500 'r(3)' 'r(100)' >log.csv
same "a large amount keeps the loss of released short files" log_mse "$(loss_in short.yaml)"
for case in 'bce rand()' 'mse r(5)' 'mse r(100)-50' 'log_mse int(exp(10*rand()))'; do
    table 500 'r(3)' "${case#* }" >log.csv
    draft --label y
    same "the label ${case#* } has one loss" "${case% *} ${case% *}" "$(loss_in draft.yaml) $(loss_in short.yaml)"
    [ "${case% *}" != mse ] || check "  and is standardised" grep -q 'loss: mse, standardize: true' draft.yaml
done

# ---- the labels and ids of a draft
awk 'BEGIN { srand(1); print "time,device_id,video_id,click,like,open_profile,watch_time"
    for (i = 0; i < 7000; i++) { like = rand() < 0.2
        print 1710000000 + 84 * i ",a" int(400 * rand()) ",v" int(i / 10 + 50 * rand()) "," (i % 500 > 0) "," like "," \
            (rand() < 0.05 + 0.2 * like) "," int(100 * rand()) } }' >plays.csv
tasks() { draft "$@" && sed -n 's/^  \([a-z_]*\): {label.*/\1/p' draft.yaml | xargs; }
cp plays.csv log.csv
same "every binary outcome that varies gets a task" "like open_profile" "$(tasks)"
check "  and the other a warning" grep -q "'click' is 1 in 99.8% .* no task" "$err"
check "an id that may be the user stays" grep -q 'names: .*device_id' draft.yaml
check "advice to name the user also names --label" grep -q -e '--user.*--label' "$err"
draft --user device_id
check "  and a feed warns of the labels that it ignores" grep -q "'like' looks like a label" "$err"
same "--label is obeyed" "click like" "$(tasks --label click like)"
cut -d, -f1-4,7 plays.csv >log.csv
same "such a click does not hide the watch time" watch_time "$(tasks)"
awk 'BEGIN { srand(1); print "request_id,user_id,time,shown,clicked,scroll_end"
    for (i = 0; i < 400; i++) { v = int(50 * rand())
        print "r" i ",u" int(40 * rand()) "," 1710000000 + 60 * i ",i" v " i" v + 1 " i" v + 2 ",i" v + int(3 * rand()) "," (rand() < 0.3) } }' >log.csv
same "an outcome of a whole list is no task of its items" clicked "$(tasks)"
check "  and no feature" grep -q "named like outcomes: scroll_end" "$err"

# ---- a log above 256 MiB, in daily files
mkdir large && awk 'BEGIN { srand(1); for (pad = "x"; length(pad) < 8192; ) pad = pad pad
    for (i = 0; i < 35000; i++) { f = "large/" int(i / 5000) ".csv"
        if (i % 5000 == 0) print "time,city,agent,click" >f
        print 1740787200 + int(17.28 * i) ",c" int(99 * rand()) "," pad "," (rand() < 0.3) >f } }'
expect_exit 0 "a large log is drafted" "$MTPS" init --quick --data large --rows 1000
same "  with a test by time, and the hour" 2 "$(grep -c '^[^#]*\(newest\|hour\)(' "$out")"
finish
