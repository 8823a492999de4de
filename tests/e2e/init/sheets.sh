#!/usr/bin/env bash
# Files as spreadsheets and Spark write them give the model of the clean file, or an error with the cause.
. "${TOP:?}/tests/e2e/lib.sh"

# The city München first comes after the lines that show the file's format.
awk 'BEGIN { srand(1); print "user,city,product,price,click"
    for (n = 0; n < 600; n++) {
        p = int(rand() * 9)
        printf "u%d,%s,%s,%.2f,%d\n", rand() * 20, (n > 300 && n % 2 ? "München" : "c" n % 3),
            (n > 250 && p < 3 ? "\"Screen 2" p "\"\", black\"" : "Cable" p), rand() * 90, rand() < (p % 2 ? .7 : .1) } }' >clean.csv

scores_of() { # NAME [OPTION OF INIT...]: the scores of clean.csv, from the draft for NAME.csv
    local name=$1
    shift
    "$MTPS" init --quick --data "$name.csv" --label click -o "$name.yaml" "$@" 2>"$name.log" &&
        "$MTPS" train -q "$name.yaml" --run-dir "$name" --set cluster.threads=1 >>"$name.log" 2>&1 &&
        "$MTPS" predict "$name" clean.csv --set data.encoding=utf-8 >"$name.scores" 2>>"$name.log"
}
like_clean() { # SENTENCE NAME [OPTION OF INIT...]
    scores_of "${@:2}" || cat "$2.log"
    same_bytes "$1" clean.scores "$2.scores"
}
scores_of clean

# ---- encodings
iconv -f UTF-8 -t CP1252 clean.csv >windows.csv
expect_error 65 "windows.csv:303: the text is not UTF-8; .*--encoding, such as cp1252 or gbk" "no encoding is guessed" \
    "$MTPS" init --quick --data windows.csv --label click
like_clean "a named one is read" windows --encoding cp1252
iconv -f UTF-8 -t ISO-8859-1 clean.csv >latin.csv
like_clean "  also Latin-1" latin --encoding latin1
iconv -f UTF-8 -t UTF-32 clean.csv >wide.csv
like_clean "a byte order mark needs no option" wide
expect_error 65 "windows.csv:303: " "an evaluation file is checked too" \
    "$MTPS" init --quick --data clean.csv --eval windows.csv --label click
expect_exit 0 "  and may have its own encoding" "$MTPS" init --quick --data clean.csv --eval windows.csv --label click --encoding cp1252
same "  which only it gets" "1 1" "$(grep -c 'encoding:' "$out") $(grep -c 'eval: .*encoding: cp1252' "$out")"

# ---- quotes of Spark
sed 's/"", black/\\", black/' clean.csv >spark.csv
like_clean "quotes with a backslash" spark
expect_error 65 "set data.backslash: true" "another model names the key" "$MTPS" predict clean spark.csv --set data.bad_rows.max=0

# ---- empty rows
awk '{ print } NR % 3 == 0 { print ",,,," }' clean.csv >sheet.csv
like_clean "empty rows train nothing" sheet
expect_exit 0 "an export" "$MTPS" export sheet -o bundle
for model in sheet bundle; do
    same "predict with the $model keeps their lines" "$(cut -d, -f1 sheet.csv)" \
        "$("$MTPS" predict $model sheet.csv --keep user 2>/dev/null | cut -d, -f1)"
done
same "unless the key says otherwise" 601 "$("$MTPS" predict sheet sheet.csv --set data.skip_empty_rows=true 2>/dev/null | wc -l)"

# ---- numbers and dates
awk 'BEGIN { srand(1); print "user;day;price;count;click"
    for (n = 0; n < 300; n++) { k = int(rand() * 3000)
        printf "u%d;%d;%d,%02d;%s;%d\n", n % 20, 46023 + rand() * 60, rand() * 90, rand() * 100,
            (k < 1000 ? k : sprintf("%d.%03d", k / 1000, k % 1000)), rand() < .4 } }' >german.csv
expect_exit 0 "a German sheet" "$MTPS" init --quick --data german.csv --label click
check "  has counts such as 1.921, which are numbers" grep -q 'names: .*count.*kind: dense' "$out"
same "  without a long tail" 0 "$(grep -c log1p "$out")"
check "  and serial dates, by which the newest rows are held out" grep -q 'newest(.*day' "$out"
for form in iso serial; do
    awk -v form=$form 'BEGIN { srand(2); print "user,item,event_time,click"
        for (n = 0; n < 600; n++) { day = int(n / 24); hour = n % 24
            at = form == "iso" ? sprintf("2026-03-%02d %02d:00", 1 + day, hour) : sprintf("%.6f", 46082 + day + hour / 24)
            printf "u%d,i%d,%s,%d\n", rand() * 20, rand() * 20, at, rand() < hour / 24 } }' >$form.csv
    expect_exit 0 "$form times are drafted" "$MTPS" init --quick --data $form.csv --label click -o $form.yaml
    expect_exit 0 "  and train" "$MTPS" train -q $form.yaml --run-dir $form --set train.epochs=1 --set cluster.threads=1
done
check "  with their hour" grep -q 'name: hour' serial.yaml
same_bytes "  to the same scores" <("$MTPS" predict -q iso iso.csv) <("$MTPS" predict -q serial serial.csv)

# ---- capitals
sed '1s/.*/\U&/' clean.csv >capitals.csv
expect_exit 0 "a header in capitals" "$MTPS" init --quick --data capitals.csv --label click
same "gives the same draft" "$(sed -n '/^data/,$s/clean\.csv//;/^data/,$p' clean.yaml | tr '[:upper:]' '[:lower:]')" \
    "$(sed -n '/^data/,$s/capitals\.csv//;/^data/,$p' "$out" | tr '[:upper:]' '[:lower:]')"

# ---- lists and vectors
lines() { # the awk expression of the member x
    awk "function r(n) { return int(n * rand()) }
        function list(first, text, n) { for (n = 2 + r(4); n--;) text = text (first + r(60)) (n ? \",\" : \"\"); return text }
        BEGIN { srand(1); for (i = 0; i < 300; i++) print \"{\\\"item\\\":\" r(200) \",\\\"x\\\":\" ($1) \",\\\"click\\\":\" r(2) \"}\" }" >log.jsonl
}
printf 'data: {train: log.jsonl, eval: 10%%}\nfeatures: [item, "x*"]\ntasks: [click]\nmodel: lr\ncluster: {threads: 1}\n' >short.yaml
both_split() {
    lines "$2"
    expect_exit 0 "$1: a draft" "$MTPS" init --quick --data log.jsonl --label click
    check "  splits them" grep -q 'name: x, split: ","' "$out"
    expect_exit 0 "  a short file trains" "$MTPS" train short.yaml --run-dir short --fresh
    check "  and splits them" grep -q 'split: ","' short/config.yaml
}
both_split "arrays" '"[" list(1000) "]"'
both_split "ids of three digits" '"\"" list(100) "\""'
awk 'BEGIN { srand(1); print "user,x,click"
    for (n = 0; n < 300; n++) printf "u%d,\"%d,%03d%s\",%d\n", n % 9, 100 + rand() * 900, rand() * 1000,
        n % 2 ? "" : sprintf(",%03d", rand() * 1000), rand() < .5 }' >large.csv
expect_exit 0 "numbers such as 105,007 and 310,250,064 get a draft" "$MTPS" init --quick --data large.csv --label click -o large.yaml
check "  as numbers" grep -q '\[x\], kind: dense' large.yaml
both_refuse() {
    lines "$2"
    expect_error 65 "column 'x[.a-z]*' holds $1" "$1: init names them" "$MTPS" init --quick --data log.jsonl --label click
    expect_error 65 "column 'x[.a-z]*' holds $1" "  and so does a short file" "$MTPS" config check short.yaml
}
both_refuse "sparse vectors" '"{\"type\":0,\"size\":9,\"indices\":[" r(4) ",7],\"values\":[" rand() ",0.5]}"'
both_refuse "sparse vectors" '"\"(9,[" r(4) ",7],[" rand() ",0.5])\""'
both_refuse "lists of lists" '"[[" list(1000) "],[" list(1000) "]]"'
both_refuse "lists of objects" '"[{\"item\":" r(99) ",\"ts\":" i "}]"'
expect_exit 0 "--drop leaves them out" "$MTPS" init --quick --data log.jsonl --label click --drop x
finish
