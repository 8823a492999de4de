#!/usr/bin/env bash
# init drafts a configuration that trains as it is: from the shipped Census data, from
# small made files, from a PaddleRec YAML, and from samples when they are there.
. "${TOP:?}/tests/e2e/lib.sh"
samples=${MTPS_SAMPLES:-$TOP/samples}

# drafts SENTENCE NAME args...: init writes NAME.yaml.
drafts() {
    local sentence=$1 name=$2
    shift 2
    expect_exit 0 "$sentence" "$MTPS" init --quick "$@" -o "$name.yaml"
}
trains() { # NAME [args]: the draft trains, for an epoch
    local name=$1
    shift
    expect_exit 0 "the draft $name trains" "$MTPS" train -c "$name.yaml" --json -q --set train.epochs=1 "$@"
}
has() { check "$1" grep -qE -e "$3" "$2.yaml"; }
lacks() { check "$1" bash -c "! grep -qE -e '$3' $2.yaml"; }

# ---- small made files
small_data
drafts "a csv file" made --data train.csv --label click like
expect_exit 0 "which trains unchanged" "$MTPS" train -c made.yaml --json -q
has "users and items are ids" made 'names: \[day, user, item\]'
has "a cell of several ids is cut" made 'name: tags, split: " ", pool: mean'
has "a price with gaps is a number" made 'names: \[price\]|names: \[.*price'
has "GAUC is by user" made 'group: user'
has "two labels make an mmoe" made 'type: mmoe'
check "some rows are for the final metrics" grep -q '"auc"' "$out"
expect_error 73 'made\.yaml' "an existing file is not written over" \
    "$MTPS" init --data train.csv --label click -o made.yaml
expect_exit 0 "but with --force it is" "$MTPS" init --quick --data train.csv --label click -o made.yaml --force
has "one label makes a dnn" made 'type: dnn'
has "another column that is called like an outcome is no input" made '#   like +its name suggests an outcome'

# Lines above the header line.
same_draft() { # SENTENCE NAME FILE [KEY]: as that of train.csv, but for the file
    drafts "$1" "$2" --data "$3" --label click like
    check "its draft has only the keys that the reader needs" grep -qF "files: [$3]${4:+, $4}" "$2.yaml"
    same "and all else is as without" "$(sed "s/$3/train.csv/; s/$2/plain/; ${4:+s/, $4//}" "$2.yaml")" "$(cat plain.yaml)"
}
drafts "the file as it is" plain --data train.csv --label click like
{ echo "Clicks of January"; echo; echo "all shops"; cat train.csv; } >title.csv
same_draft "titles" above1 title.csv
{ echo "Clicks of January,,,"; cat train.csv; } >filled.csv
same_draft "a title filled up with empty cells" above2 filled.csv
empty_row=$(head -n 1 train.csv | tr -cd ,)
{ echo "Clicks of January$empty_row"; echo "$empty_row"; cat train.csv; } >sheet.csv
same_draft "a title and an empty row" above4 sheet.csv
{ echo '"Clicks: January, all shops"'; echo "exported,2026-02-01"; echo "rows,4000${empty_row#,}"; echo 'the 5" screens'; cat train.csv; } >report.csv
same_draft "the details of a report" above5 report.csv
{ for i in $(seq 320); do echo "# note $i: a, b; c"; done; echo "# $(head -n 1 train.csv)"; cat train.csv; } >notes.csv
same_draft "many comments" above6 notes.csv 'skip_lines: 321'
expect_exit 0 "are also found without --label" "$MTPS" init --quick --data notes.csv
check "  and skipped" grep -q 'skip_lines: 321' "$out"
{ head -n 1 train.csv | sed 's/[a-z]*/shop/g; s/,/, /g'; cat train.csv; } >prose.csv
expect_exit 0 "a title with as many commas as a row" "$MTPS" init --quick --data prose.csv
check "  is no header" grep -qF 'names: [day, user, item]' "$out"
trains above5
awk 'BEGIN { print "who,what,liked"; for (i = 0; i < 300; i++) print "u" i % 7 ",song " i % 11 "," (i % 3 ? "no" : "yes") }' >words.csv
sed 's/$/,/' words.csv >separator.csv
sed 's/$/,,,,/' words.csv >separators.csv
awk '{ print (NR == 1 ? "" : NR - 2) "," $0 }' words.csv >numbered.csv
for file in separator separators numbered; do
    expect_exit 0 "a table of texts in $file.csv" "$MTPS" init --quick --data $file.csv --label 'liked == "yes"'
    check "  has its header" grep -qF 'names: [who, what]' "$out"
done
{ echo "Songs,,,,,,"; cat separators.csv; } >titled.csv
expect_exit 0 "a title above rows that end with many separators" "$MTPS" init --quick --data titled.csv --label liked
check "  is skipped" grep -qF 'names: [who, what]' "$out"
sed '1s/what/the song/' words.csv >spaces.csv
expect_exit 0 "a name with a space is known as one from --item" "$MTPS" init --quick --data spaces.csv --user who --item 'the song'
{ echo "# clicks"; for i in $(seq 60); do echo "{\"user\": \"u$((i % 7))\", \"click\": $((i % 2))}"; done; } >notes.jsonl
drafts "a comment above JSON Lines" notes --data notes.jsonl --label click
trains notes
sed '1s/^/#/' train.csv >marked.csv
drafts "a header that begins like a comment" marked --data marked.csv --label click
lacks "is the header" marked skip_lines

# Empty rows above, among and below the others, also quoted or with too few cells.
mkdir gaps whole
head -n 301 train.csv >whole/log.csv
awk -v e="$empty_row" 'NR % 3 == 1 { print e } NR % 50 == 0 { print ",,"; print "\"\"" e " " } 1; END { print e }' whole/log.csv >gaps/log.csv
for folder in whole gaps; do
    expect_exit 0 "a draft with trial runs in $folder" env -C $folder "$MTPS" init --data log.csv --label click -o draft.yaml
done
same "rows of only separators change no draft" "$(cat whole/draft.yaml)" "$(cat gaps/draft.yaml)"
expect_exit 0 "which trains on them" env -C gaps "$MTPS" train -c draft.yaml -q
{ echo "sep=,"; cat train.csv; } >sep.csv
same_draft "the separator for a spreadsheet" above3 sep.csv
expect_exit 0 "the draft reads the same rows" "$MTPS" data stats -c above3.yaml
rows=$(cat "$out")
same "as that of the plain file" "$rows" "$("$MTPS" data stats -c plain.yaml 2>/dev/null)"
{ echo "name tags click"; for i in $(seq 40); do echo "u$((i % 7)) a,b $((i % 2))"; done; } >blanks.txt
drafts "values parted by blanks" blanks --data blanks.txt --label click
lacks "have no title, whatever their lists hold" blanks 'skip_lines'

expect_exit 0 "an own file to evaluate on" \
    "$MTPS" init --quick --data train.csv --eval eval.csv --label 'finish=play >= length' -o own.yaml
trains own
check "is evaluated on whole" grep -q '"rows": \?1000' "$out"
lacks "what a label reads is no input" own 'names?: .*play'

# ---- likely labels
expect_exit 0 "without --label what is called like an outcome is taken" "$MTPS" init --quick --data train.csv
check "on stdout" grep -q '^  click: {label: click[,}]' "$out"
check "with a word about it" grep -q "the labels are click, like; --label" "$err"
awk 'BEGIN { print "a,b,c,x"; for (i = 0; i < 300; i++) print i % 2 "," int(i / 2) % 2 "," (i % 3 == 0) "," i % 17 }' >unclear.csv
expect_error 64 'a, b, c' "several candidates are listed" "$MTPS" init --data unclear.csv
expect_error 64 'clickk.*|no column' "a label that is not there" "$MTPS" init --data train.csv --label clickk
expect_error 66 'absent' "a file that is not there" "$MTPS" init --data absent.csv --label x
expect_error 64 'data' "no file at all" "$MTPS" init --label click
printf 'one\ntwo\n' >words.csv
expect_error 65 'words\.csv' "a file without a separator" "$MTPS" init --data words.csv --label x

# ---- labels: the value that says yes, as the next file may spell it
awk 'BEGIN { print "user,x,seen,kind"; for (i = 0; i < 400; i++) print i % 31 "," i % 9 "," (i * 7 % 10 < 7 ? "True" : "False") "," (i % 3 ? i % 2 ? "A" : "B" : "C") }' >says.csv
sed 's/True/1/; s/False/0/' says.csv >says1.csv
drafts "a label of texts, whose yes is frequent" says --data says.csv --eval says1.csv --label seen
trains says
same "with as many positives" "$("$MTPS" data stats -q -c says.yaml | grep -o 'rate.*')" \
    "$("$MTPS" data stats -q -c says.yaml --set 'data.train={files: [says1.csv]}' | grep -o 'rate.*')"
expect_error 64 "classes.*'C', 'A', 'B'" "a label of three texts" "$MTPS" init --data says.csv --label kind
drafts "or a task each" classes --data says.csv --label kind --each-class
has "of them" classes '^  kind_A: .*kind == "A"'

# ---- leaks and constants
awk 'BEGIN { srand(3); print "user,item,click,copy,grade,always,score,row"
    for (i = 0; i < 3000; i++) { c = rand() < 0.3
        printf "u%d,i%d,%d,%d,%s,x,%.4f,%d\n", rand() * 99, rand() * 50, c, c, c ? "A" : "B", c + rand() / 2, 900000 + i } }' >leaky.csv
drafts "a file with leaks" leaky --data leaky.csv --label click
for column in copy grade score; do
    has "$column is left out as a leak" leaky "#   $column +label leak: "
done
has "a constant is left out" leaky "#   always +constant: always 'x'"
has "an id of the row is left out" leaky '#   row +unique: every row has a different value'
check "leaks are warned of" grep -q "dropped column 'copy' as a label leak: it equals click" "$err"
trains leaky

# ---- other forms
tail -n +2 train.csv | tr , '\t' | gzip >bare.tsv.gz
drafts "tabs, no header line, gzip" bare --data bare.tsv.gz --columns day,user,item,tags,price,click,like,play,length --label like
trains bare
has "lists the names" bare 'columns: \[day, user, item'
rows 1 900 | sed '1s/.*/day;user;item;tags;price;click;like;play;length/; 2,$s/,/;/g' >semi.csv
drafts "semicolons" semi --data semi.csv --label click
lacks "are left to the reader" semi 'delimiter'
trains semi
tr ';' , <semi.csv >comma.csv
tr ';' '\t' <semi.csv >tabs.tsv
sed 's/;/::/g' semi.csv >colons.csv
{ echo "Clicks of May"; sed '1s/.*/\U&/' semi.csv; } >capitals.csv
{ echo item,SHELF; seq 0 82 | awk '{ print "i" $1 ",s" $1 % 5 }'; } >shelves.csv
{ echo "Shelves"; sed '1s/item/ITEM/; s/,/;/' shelves.csv; } >export.csv
stats() { "$MTPS" data stats -q -c "$@" 2>&1 | sed -E 's/[a-z]+\.[ct]sv/FILE/g'; }
mixed() { # NAME FIRST SECOND EVAL TABLE
    drafts "a draft of ${*:2}" "$1" --data "$2" "$3" --eval "$4" --join "$5:item" --label click like
}
cp comma.csv again.csv
mixed alike again.csv comma.csv comma.csv shelves.csv
mixed unlike semi.csv again.csv capitals.csv export.csv
same "  reads the rows of the clean files" "$(stats alike.yaml)" "$(stats unlike.yaml)"
trains unlike
tr , '\t' <comma.csv >ahead.tsv
head -n 40 shelves.csv | tr , '\t' >racka.tsv
sed 2,40d shelves.csv >rackb.csv
mixed tabbed ahead.tsv comma.csv comma.csv 'rack*'
same "  reads them too if the first file has tabs" "$(stats alike.yaml)" "$(stats tabbed.yaml | sed 's/rack[*]/FILE/')"
for pair in "comma.csv tabs.tsv" "tabs.tsv semi.csv" "colons.csv comma.csv" "semi.csv colons.csv"; do
    drafts "training and evaluation files $pair" pair --data "${pair% *}" --eval "${pair#* }" --label click --force
    trains pair --fresh
    check "  evaluates all rows" grep -q '"rows": \?900' "$out"
done
drafts "options name columns in other capitals" capitals --data capitals.csv --join shelves.csv:item \
    --label click 'long=play > 5 and not like' --ids day
has "  also in an expression" capitals 'long: .label: "PLAY > 5 and not LIKE"'
trains capitals
expect_exit 0 "  and the model scores the clean file" "$MTPS" predict runs/capitals comma.csv -o scores.csv
{ head -n 50 comma.csv; cat comma.csv; } >twice.csv
expect_exit 0 "a header line that is soon repeated" "$MTPS" init --quick --data twice.csv
check "  is the header" grep -q '^  click: {label: click[,}]' "$out"
awk 'BEGIN { print "uid,sku,ts,bought"; for (i = 0; i < 4000; i++) print i * 7 % 90 "," i * 13 % 40 "," 1650000000 + i * 500 "," ((i * 7 % 90 + i * 13 % 40) % 3 == 0 ? "yes" : "no") }' >timed.csv
drafts "a file with times" timed --data timed.csv --label bought
has "is split by time" timed 'holdout: "newest.ts, 0.1'
has "the hour is an input" timed 'hour\(ts\)'
has "yes and no are 1 and 0" timed '\{label: bought\}'
trains timed
check "and the newest rows are evaluated" grep -qE '"rows": ?(39|40)[0-9]' "$out"
awk 'BEGIN { for (i = 0; i < 60; i++) print "{\"\":" i ",\"a, b\":" i % 7 ",\"click\":" i % 2 "}" }' >nameless.jsonl
drafts "JSON with a column without a name" nameless --data nameless.jsonl --label click --ids '"a, b"'
has "leaves it out" nameless 'it has no name'
has "and knows a name with a comma" nameless 'names: ..a, b..'
trains nameless
awk 'BEGIN { for (i = 0; i < 600; i++) print "click:" (i % 3 == 0) " logid:" 1000 + i " user:" 100 + i % 37 " tag:" i % 5 " tag:" 7 + i % 3 " num:0." i % 90 " num:0." i % 7 }' >slots.txt
drafts "slot text" slots --data slots.txt
has "slots are keys" slots 'names: \[user, tag\], pool: sum'
has "the number of a row is none" slots "^  #   logid "
has "numbers are a vector" slots 'name: num, kind: dense, width: 2'
trains slots

# ---- numbers in pieces, and the trial runs
awk 'BEGIN { srand(5); print "a,count,c,shop,y"; for (i = 0; i < 1500; i++) { a = rand()
    printf "%.4f,%d.0,%.3f,s%d,%d\n", a, rand() * 40, rand(), rand() * 500, rand() < (a > 0.3 && a < 0.6 ? 0.9 : 0.1) } }' >steps.csv
drafts "numbers" steps --data steps.csv --label y
has "have a piece that ends at their step" steps 'a_part[0-9], column: a, .*, 0\.(29|3|30|31)[0-9]*\]\}, minmax'
lacks "noise has none" steps 'c_part'
has "rare ids restart in each epoch" steps '^  shop: \{evict: \{each_epoch: true'
has "early stopping watches the loss" steps 'early_stop: .*metric: logloss'
awk -F, -v OFS=, 'NR > 1 { $5 = $5 && NR % 9 == 0 } 1' steps.csv >scarce.csv
drafts "too few positives for validation" scarce --data scarce.csv --label y
lacks "leave no early stopping" scarce early_stop
has "and so one epoch" scarce '^  epochs: 1$'
drafts "the same without ids" numbers --data scarce.csv --label y --drop shop --drop count
has "keeps its epochs" numbers '^  epochs: 25$'
head -n 121 steps.csv >brief.csv
drafts "a small table" brief --data brief.csv --label y
lacks "has no early stopping" brief early_stop
has "but all epochs" brief '^  epochs: 25$'
mkdir trials
expect_exit 0 "with trials" env TMPDIR="$PWD/trials" "$MTPS" init --data steps.csv --label y -o tried.yaml
check "each one is reported" grep -qE '^trial 3, .*AUC 0\.[5-9]' "$err"
has "the draft says what was measured" tried 'Best of [0-9]+ trial runs on 1500 rows: held-out AUC 0\.[89]'
lacks "and all rows train" tried 'valid:|early_stop'
expect_exit 0 "the draft trains" "$MTPS" train -c tried.yaml -q --json
check "as well as it said" awk -v auc="$(json auc <"$out")" 'BEGIN { exit !(auc > 0.8) }'
# The best possible log loss is 0.325, and that of the base rate 0.64.
check "and is not overconfident" awk -v loss="$(json logloss <"$out")" 'BEGIN { exit !(loss < 0.48) }'
check "no folder is left" test -z "$(ls trials)"
# interrupts SENTENCE CALL PATTERN: init is held at that call on its folder, and gets a signal once a path matches.
interrupts() {
    touch hold
    TMPDIR="$PWD/trials" LD_PRELOAD=$BUILD/tests/libmtps_faults.so FAULTS="$2 mtps-init- hold -1 0;" \
        "$MTPS" init --data steps.csv --label y -o stopped.yaml 2>stopped.log &
    local pid=$!
    while ! compgen -G "$3" >/dev/null && kill -0 "$pid" 2>/dev/null; do sleep 0.01; done
    kill "$pid"
    rm hold
    wait "$pid" || true
    check "$1" test -z "$(ls trials)" -a ! -e stopped.yaml
}
interrupts "a signal ends the trials and leaves nothing" read 'trials/*/*'
interrupts "also just after their folder was made" mkdtemp 'trials/*'

# ---- odd cells and odd names
awk 'BEGIN { srand(2); print "who\tcost\tday\tembedding\tclick"; for (i = 0; i < 600; i++)
    printf "u%d\t%s\t%s\t[%s%.3f, %.3f]\t%s\n", rand() * 40, i == 595 ? "n. a." : i == 9 ? 1e15 : rand() * 50,
        i == 20 ? "soon" : i == 21 ? "" : sprintf("2026-02-%02d", 1 + i / 30), i == 30 ? "1, " : "", rand(), rand(), i == 40 ? 7 : rand() < 0.4 }' >odd.tsv
drafts "odd cells" odd --data odd.tsv --label click
for said in "'cost' is not a number in 1 of 600 .*'n. a.'" "'day' is not a time .*'soon'" \
    "'embedding' is not a vector of 2 numbers" "'cost' has a few extreme values" "label 'click' has a few values"; do
    check "a warning says: $said" grep -qE "$said" "$err"
done
has "a vector is dense" odd 'name: embedding, kind: dense, width: 2'
trains odd
check "and the last two days but for one bad row are evaluated" grep -qE '"rows": ?59[,}]' "$out"
# shellcheck disable=SC2016
for name in 'a`b/c' mean 'is it?' '${x} "q"' 'not' "$(printf 'long%0300d' 7)"; do
    { printf '%s\t%s.1\t%s.2\tcolumn2\tdefault\n' "$name" "$name" "$name"
      awk 'BEGIN { srand(4); for (i = 0; i < 400; i++) printf "%s\t%s\tu%d\t%d\td%d\n", rand() < 0.5 ? "paid" : "unpaid", i % 9 ? rand() : "", rand() * 150, i % 3, i % 170 }'; } >named.tsv
    drafts "columns named ${name:0:20}" named --data named.tsv --label "$name" --force
    rm -rf runs/named
    trains named
done

# ---- side tables, values as programs save them
awk 'BEGIN { print "user_id,item,when,price,click"; for (i = 0; i < 900; i++)
    printf "%d,%d,%02d/%02d/2026 10:%02d,\"%d,%02d\",%s\n", i % 50, i % 31, i % 28 + 1, i % 3 + 1, i % 60, i % 90, i % 97, i * 7 % 10 < 4 ? "True" : "False" }' >spread.csv
awk 'BEGIN { print "user_id;city"; for (i = 0; i < 50; i++) print i ".0;" (i % 3 ? "Bonn" : "Ulm") }' >users.csv
drafts "a side table" joined --data spread.csv --join users.csv:user_id --label click
has "has its own separator" joined 'key: user_id'
has "its column is an input" joined 'names: \[.*city'
has "days come before months" joined 'dates: day_first'
has "a decimal comma is one" joined 'names: \[price\], kind: dense'
expect_exit 0 "each row finds its city" "$MTPS" data stats -c joined.yaml
check "though it was saved with a point" grep -qE '^city +id +100\.00%' "$out"
trains joined
for day in 1 2; do
    awk -v day=$day 'BEGIN { for (i = 0; i < 300; i++)
        printf "{%s\"item\": \"i%d\", \"click\": %d}\n", day == 2 ? "\"user_id\": " i % 50 ", " : "", i % 31, i * 7 % 10 < 4 }' >keyed$day.jsonl
done
drafts "a key that only a later file has" late_key --data 'keyed?.jsonl' --join users.csv:user_id --label click
has "joins its table" late_key 'names: \[.*city'
trains late_key
printf 'user,click\n1,1\n2,0\n3,0\n' >calls.csv
expect_error 64 "join key 'user_id' is not a column of the main rows.*; calls.csv has the columns user, click" \
    "a key that the rows call otherwise" "$MTPS" init --data calls.csv --join users.csv:user_id --label click
expect_error 64 'users.csv has no column .nobody' "a key that is not there" "$MTPS" init --data spread.csv --join users.csv:nobody --label click

# ---- a log
awk -F, '{ print (NR == 1 ? "timestamp" : 1700000000 + 60 * NR) "," $0 }' train.csv >stamped.csv
drafts "a log with a time, a user and an item" stamped --data stamped.csv --label click
has "multiplies their embeddings" stamped '^  interactions: \[user, item'
trains stamped

# ---- the shipped Census data
census=$TOP/datasets/census-income
drafts "Census-Income" census --data "$census/census-income.train.csv.zst" --eval "$census/census-income.test.csv.zst" \
    --label income 'never_married=marital_stat == "Never married"'
has "the ages are numbers" census 'names: \[age, '
has "codes are ids" census 'detailed_industry_recode'
lacks "the marital status is no input" census 'names: .*marital_stat'
trains census --set train.max_steps=100 --set data.valid=null --set train.early_stop=null --set data.cache="$work/cache"
check "and knows something" awk -v auc="$(json auc <"$out")" 'BEGIN { exit !(auc > 0.85) }'

# ---- samples
if [ -d "$samples/aliexpress-sample" ]; then
    dir=$samples/aliexpress-sample
    drafts "AliExpress" aliexpress --data "$dir/tiny_mtl_train.csv.zst" --eval "$dir/tiny_mtl_test.csv.zst"
    has "its two labels are found" aliexpress '^  conversion: \{label: conversion\}'
    has "its numbers" aliexpress 'numerical_1\.\.57'
    trains aliexpress
fi
if [ -d "$samples/movielens-100k" ]; then
    drafts "MovieLens-100K" ml --data "$samples/movielens-100k/ml-100k.inter.tsv.zst" --label 'like=rating >= 4'
    has "is split by time" ml 'holdout: "newest.timestamp, 0.1'
    has "types behind the names are left away" ml 'columns: \[user_id, item_id, rating, timestamp\]'
    trains ml
    check "and knows something" awk -v auc="$(json auc <"$out")" 'BEGIN { exit !(auc > 0.6) }'
fi
finish
