#!/usr/bin/env bash
# Text files of other systems: the same rows make the same model in each format, and what init
# drafts from them trains.
. "${TOP:?}/tests/e2e/lib.sh"

# 900 rows: a label, a user with a weight, one or two items with weights. Ali-CCP keeps the user
# in its common features.
awk 'BEGIN {
    srand(11); A = "\001"; B = "\002"; C = "\003"
    print "label,user,item" >"rows.csv"
    for (u = 0; u < 30; u++) printf "k%d,1,user%s%d%s0.5\n", u, B, u, C >"common_features_a.csv"
    for (i = 0; i < 900; i++) {
        u = int(rand() * 30); a = int(rand() * 20); b = 20 + int(rand() * 20); two = rand() < 0.5
        y = rand() < (u % 3 ? 0.25 : 0.75)
        printf "%d,%d:0.5,%d:2%s\n", y, u, a, two ? " " b : "" >"rows.csv"
        printf "%d user:%d:0.5 item:%d:2%s # %d\n", y, u, a, two ? " item:" b ":1" : "", i >"rows.ffm"
        printf "{\"label\": %d, \"user\": {\"%d\": 0.5}, \"item\": {\"%d\": 2%s}%s}\n", y, u, a, two ? ", \"" b "\": 1" : "", i % 9 ? "" : ", \"coupon\": \"c\"" >"rows.jsonl"
        printf "%d |user %d:0.5 |item %d:2%s\n", y, u, a, two ? " " b : "" >"rows.vw"
        printf "%d,%d,%d,k%d,1,item%s%d%s2.0%s\n", i, y, 0, u, B, a, C,
            two ? A "item" B b C "1.0" : "" >"sample_skeleton_a.csv"
    }
}'
cat >c.yaml <<'E2'
version: 1
data: {values: normalized, train: {files: [rows.csv]}}
features: [{names: [user, item], split: " ", weight_split: ":", pool: sum}]
tables: {default: {dim: 4}}
tasks: {click: {label: label}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 32, epochs: 1}
E2
expect_exit 0 "csv trains" "$MTPS" train -c c.yaml
want=$(digest runs/c)
expect_exit 0 "libffm trains" "$MTPS" train -c c.yaml --run-dir runs/ffm --set 'data={format: libffm, values: normalized, train: {files: [rows.ffm]}}'
same "to the same model" "$want" "$(digest runs/ffm)"
expect_exit 0 "Vowpal Wabbit trains" "$MTPS" train -c c.yaml --run-dir runs/vw --set 'data={format: vw, values: normalized, train: {files: [rows.vw]}}'
same "to the same model" "$want" "$(digest runs/vw)"
expect_exit 0 "mappings in JSON Lines train" "$MTPS" train -c c.yaml --run-dir runs/json --set 'data={format: jsonl, values: normalized, train: {files: [rows.jsonl]}}'
same "to the same model" "$want" "$(digest runs/json)"
expect_exit 0 "Ali-CCP trains" "$MTPS" train -c c.yaml --run-dir runs/ali --set 'tasks={click: {label: click}}' \
    --set 'data={format: aliccp, values: normalized, train: {files: [sample_skeleton_a.csv]}, joins: [{files: [common_features_a.csv], key: common_feature_index, format: aliccp, columns: [common_feature_index, n]}]}'
same "to the same model" "$want" "$(digest runs/ali)"
expect_exit 0 "csv is scored" "$MTPS" predict runs/c rows.csv -o csv.scores
expect_exit 0 "and Vowpal Wabbit" "$MTPS" predict runs/vw rows.vw -o vw.scores
check "alike" cmp csv.scores vw.scores

drafted() { # FORMAT SENTENCE FILE option...: init names the format, and its draft trains
    local format=$1 sentence=$2 file=$3
    shift 3
    rm -f draft.yaml
    expect_exit 0 "$sentence: init" "$MTPS" init --quick --data "$file" -o draft.yaml "$@"
    check "$sentence: its form" grep -qE "^  format: $format\$" draft.yaml
    expect_exit 0 "$sentence: train" "$MTPS" train -c draft.yaml --run-dir "runs/$file" --set train.epochs=1
}
# A model whose rows have weights takes rows that have none.
awk '{ sub(" ", NR % 2 ? " 2 " : " "); print }' rows.vw >weighted.vw
rm -f draft.yaml
expect_exit 0 "weights of rows are drafted" "$MTPS" init --quick --data weighted.vw -o draft.yaml
check "as row_weight" grep -q 'row_weight: "coalesce(importance, 1)"' draft.yaml
expect_exit 0 "they train" "$MTPS" train -c draft.yaml --run-dir runs/weighted --set train.epochs=1
expect_exit 0 "rows without are scored" "$MTPS" predict runs/weighted rows.vw -o plain.scores

drafted libffm "libffm" rows.ffm --label fixed1
drafted vw "Vowpal Wabbit" rows.vw
# Members that some training rows lack may be absent from other files; one of all rows is missed.
awk '!/coupon/ && n++ < 200' rows.jsonl >some.jsonl
drafted jsonl "JSON Lines" rows.jsonl --eval some.jsonl
check "mappings as lists" grep -q 'name: item, split: ",", weight_split: ":"' draft.yaml
check "and what few rows have" grep -q 'names: \[coupon\]' draft.yaml
expect_exit 0 "rows without it are scored" "$MTPS" predict runs/rows.jsonl some.jsonl -o some.scores
expect_exit 0 "a bundle is made" "$MTPS" export runs/rows.jsonl -o some.bundle
expect_exit 0 "and scores them" "$MTPS" predict --bundle some.bundle --data some.jsonl -o bundle.scores
check "alike" cmp some.scores bundle.scores
sed 's/"item"/"itme"/' some.jsonl >wrong.jsonl
expect_exit 64 "a wrong name is found" "$MTPS" predict runs/rows.jsonl wrong.jsonl
check "and named" grep -q 'column "item" is not in the data' "$err"

drafted aliccp "Ali-CCP" sample_skeleton_a.csv --label click
check "with the common features" grep -q 'names: \[item, user\]' draft.yaml
# Those of rows to evaluate on are in a file of their own, which may repeat rows.
head -n 300 sample_skeleton_a.csv >sample_skeleton_b.csv
cp sample_skeleton_a.csv sample_skeleton_c.csv
cp common_features_a.csv common_features_b.csv
cp common_features_a.csv common_features_c.csv
drafted aliccp "Ali-CCP with test rows" sample_skeleton_c.csv --label click --eval sample_skeleton_b.csv
sed '1s/0\.5$/0.7/' common_features_a.csv >common_features_b.csv
expect_exit 65 "rows that differ by one key are refused" "$MTPS" init --quick --data sample_skeleton_a.csv --label click --eval sample_skeleton_b.csv -o two.yaml
check "with what to do" grep -q 'add a prefix to the keys in one common_features file' "$err"

# LETOR: 80 queries of 8 documents, grades 0 to 2; column 9 is rare, 4 is on every row.
awk 'BEGIN { srand(5); for (q = 0; q < 80; q++) for (d = 0; d < 8; d++) {
    x = rand(); printf "%d qid:%d 4:%.3f%s # docid = d%d\n", x * 3, q, x, d == q % 8 ? " 9:1" : "", d } }' >rank.txt
drafted libsvm "LETOR" rank.txt --label label
check "its groups" grep -qx '  group: qid' draft.yaml
check "a number that most rows lack is 0 there" grep -q 'names: \[9\], kind: dense, default: 0, transform: \[\]}' draft.yaml

# Two labels on a line look like a number with a decimal comma.
sed 's/^2 /1,3 /' rank.txt >labels.txt
expect_exit 0 "several labels" "$MTPS" init --quick --data labels.txt --label label
check "get a warning" grep -q "warning: label 'label' has commas" "$err"
expect_exit 0 "its advice" "$MTPS" init --quick --data labels.txt --label "has_item(label, ',', 3)"
check "gives a binary task" grep -q 'positive rate 3' "$out"
same "without the warning" 0 "$(grep -c 'has commas' "$err")"
expect_exit 0 "a task for each class" "$MTPS" init --quick --data labels.txt --label label --each-class
check "gets it too" grep -q "has commas" "$err"
awk 'BEGIN { srand(3); for (i = 0; i < 1500; i++) printf "%s 0:%d:1 1:%d:1\n", i % 3 ? 2 : "1,3", rand() * 30, rand() * 30 }' >events.txt
expect_exit 0 "a feed, whose task has no label" "$MTPS" init --quick --data events.txt --user 0 --item 1

# Very many columns of libsvm are one list.
awk 'BEGIN { srand(8); for (i = 0; i < 300; i++) { y = i % 3 == 0; printf "%d", y
    for (k = 1 + int(rand() * 40); k < 3000; k += 1 + int(rand() * 150)) if (!y || k % 5) printf " %d:%.2f", k, rand() + 0.1
    print "" } }' >wide.txt
drafted libsvm "wide libsvm" wide.txt
check "as a list" grep -q 'names: \[features\], split: " ", weight_split: ":"' draft.yaml

# Criteo: a label, 13 numbers, 26 hashes; empty values at the end of lines are cut off.
awk 'BEGIN { srand(6); for (i = 0; i < 400; i++) {
    line = rand() < 0.3 ? 1 : 0
    for (k = 0; k < 13; k++) line = line "\t" (rand() < 0.2 ? "" : int(rand() * 50))
    for (k = 0; k < 26; k++) line = line "\t" (rand() < 0.3 ? "" : sprintf("%08x", k * 99991 + int(rand() * 9)))
    sub(/\t+$/, "", line); print line } }' >criteo.txt
drafted tsv "Criteo, cut" criteo.txt
check "its columns" grep -q 'columns: \[label, I1, I2' draft.yaml
expect_exit 0 "its rows are read" "$MTPS" data stats -c draft.yaml
check "and none is bad" grep -q ", 0 bad rows left out" "$out"

# RecBole: the types are in the header lines, users and items beside the rows.
awk 'BEGIN {
    srand(9); OFS = "\t"
    print "user_id:token", "item_id:token", "label:float" >"ml.train.inter"
    print "user_id:token", "age:token" >"ml.user"
    print "item_id:token", "class:token_seq", "price:float" >"ml.item"
    for (u = 0; u < 40; u++) print u, 20 + u % 7 >"ml.user"
    for (m = 0; m < 30; m++) print m, m % 4 ? "drama" : "comedy war", 1 + m % 5 >"ml.item"
    for (i = 0; i < 800; i++) { m = int(rand() * 30); print int(rand() * 40), m, rand() < (m % 4 ? 0.2 : 0.7) ? 1 : 0 >"ml.train.inter" }
}'
drafted tsv "RecBole" ml.train.inter
check "ids by their type" grep -q 'names: \[user_id, item_id, age\]}' draft.yaml
check "lists, too" grep -q 'name: class, split: " "' draft.yaml
check "and numbers" grep -qzE 'names: \[price\],\s+kind: dense' draft.yaml

# Avazu's hour: YYMMDDHH.
awk 'BEGIN { srand(4); print "click,hour,site"; for (i = 0; i < 900; i++) printf "%d,1410%02d%02d,%d\n", rand() < 0.3, 21 + i / 300, i % 24, i % 7 }' >avazu.csv
drafted csv "Avazu" avazu.csv
check "the hour of the day" grep -q 'hour(concat(hour))' draft.yaml
expect_exit 0 "is read" "$MTPS" data head -n 1 -c draft.yaml --set 'data.train.where='
check "from the last two digits" grep -q 'hour_of_row = "\?0' "$out"
finish
