#!/usr/bin/env bash
# All embedding tables go out as a folder, and a folder that anyone has written starts a run.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
need jq
python=$(python_with pandas pyarrow) || skip "no Python has pandas and pyarrow"
export MTPS_PYTHON=$python MTPS_PROGRAM=$MTPS PYTHONPATH=$TOP/serve/python
rows 1 1000 | sed 's/,i\([0-9]\)/,10\1/' >train.csv
cat >m.yaml <<YAML
version: 2
cluster: {threads: 1}
data: {train: train.csv}
tables: {default: {dim: 2}}
features: [{names: [user, item]}, {name: number, column: item, key: uint64}, {name: pair, cross: [user, item]}]
tasks: {click: {label: click}}
model: {type: deepfm, bottom: {layers: [8]}}
train: {batch_size: 100, lanes: 2}
YAML
train() { "$MTPS" train m.yaml -q --run-dir "$@"; }
tables() { "$MTPS" ckpt show "$1" | awk '$1 == "table" { printf "%s:%s ", $2, $4 }'; }
all_rows() { for t in user item number pair wide/item; do "$MTPS" ckpt dump "$1" --table $t | checksum; done; }
dnn=(--set model.type=dnn)

# ---- out and in again
expect_exit 0 "a model on two servers" ranks 3 "$MTPS" train m.yaml -q --run-dir old --servers 2
expect_exit 0 "is dumped into a folder" "$MTPS" ckpt dump old --with-ids -o dumped/
same "  with a file for each table" "item number pair user wide/item wide/number wide/pair wide/user" \
    "$(find dumped -type f | sed 's/^dumped.//; s/.parquet$//' | sort | paste -sd ' ')"
expect_exit 0 "the folder is imported" "$MTPS" ckpt import dumped -o again
same "  with equal bits" "$(all_rows old)" "$(all_rows again)"
run "$MTPS" ckpt import dumped/ old -o within
same "  also into the run" "$("$MTPS" predict -q old train.csv)" "$("$MTPS" predict -q within train.csv)"
run ranks 3 "$MTPS" train m.yaml -q --run-dir loaded --servers 2 --from dumped --set train.max_steps=0
same "  and by two servers" "$(all_rows old)" "$(all_rows loaded)"
run "$MTPS" ckpt dump again --with-ids -o twice
same_bytes "the import finds its ids in the folder" dumped/pair.parquet twice/pair.parquet
mkdir hidden
echo 'raise ModuleNotFoundError(name="pyarrow")' >hidden/pyarrow.py
run env PYTHONPATH="$PWD/hidden" "$MTPS" ckpt dump old --with-ids -o text/
run "$MTPS" ckpt import text -o again-text
check "without pyarrow, the files are CSV" test -s text/wide/user.csv
same "  with equal bits too" "$(all_rows old)" "$(all_rows again-text)"
run "$MTPS" train m.yaml --run-dir narrower --from text "${dnn[@]}"
check "a model without wide tables takes the folder in silence" awk '/^warning.*(wide|vectors)/ { exit 1 }' "$err"

# ---- folders of other programs
expect_exit 0 "pandas writes vectors" "$python" -B "$TOP/tests/e2e/vectors/vector_folder.py" write
expect_exit 0 "they start a run" train plain --from from-plain "${dnn[@]}"
same "  and give their tables a dim" "item:3 number:2 pair:2 user:3 " "$(tables plain)"
for form in columns floats mixed parts sheet unit; do
    run train $form --from from-$form "${dnn[@]}"
    same "  $form: the same model" "$(digest plain)" "$(digest $form)"
done
run train unused --from from-unused "${dnn[@]}"
same "  rows that the data never look up change no score" "$("$MTPS" predict -q plain train.csv)" \
    "$("$MTPS" predict -q unused train.csv)"
run train workers --from from-plain "${dnn[@]}" --workers 2 --servers 2
same "  --workers: the same model" "$(digest plain)" "$(digest workers)"
same_count "their ids are found" 84 "$("$MTPS" ckpt dump plain --table item --with-ids | grep -c '^[0-9]')"
run train equal --from from-plain
same "tables that must be as wide follow them" "item:3 number:3 pair:3 user:3 " "$(tables equal | sed 's/wide.*//')"
run train later --from plain "${dnn[@]}"
same "a later hot start keeps the dims" "$(tables plain)" "$(tables later)"
expect_exit 0 "a task is added" train added --from dumped --add-task like=like --set data.holdout=0.2
check "  and tested" grep -q '^like ' "$out"
check "  with embeddings of its own" grep -q own_dim/like/item:4 <(tables added)
expect_error 64 'needs a configuration file' "vectors alone are no model" "$MTPS" train --from dumped
printf 'data: {train: train.csv, user: user}\nfeatures: [{names: [user, item]}]\ntasks: {next: {retrieve: {item: item}}}\n' >r.yaml
expect_exit 0 "they start a retrieval model" "$MTPS" train r.yaml -q --from from-plain --run-dir towers
check "  and misses no catalogue" awk '/restarted/ { exit 1 }' "$err"
run "$MTPS" train r.yaml -q --run-dir cold-towers --set train.epochs=1
default_table() { awk '/^  default:/ { on = 1; next } on && !/^    / { exit } on' "$1/config.yaml"; }
run "$MTPS" ckpt dump cold-towers --with-ids -o of-towers/
expect_exit 0 "a retrieval model starts from its own dump" "$MTPS" train r.yaml -q --from of-towers --run-dir hot-towers
same "  with the tables' settings of a cold start" "$(default_table cold-towers)" "$(default_table hot-towers)"

cp -r from-plain going
expect_exit 75 "a run stops" train resumed --from going "${dnn[@]}" --until 4
rm -r going
run train resumed --from going "${dnn[@]}"
same "  and resumes without its folder" "$(digest plain)" "$(digest resumed)"
cp -r from-unit going
run train resumed --from going "${dnn[@]}"
check "other vectors in its place are noticed" grep -q 'going now has another model' "$err"

# ---- a table in parts is replaced
parts() { # SEED
    mkdir -p swapped/item
    awk -v seed="$1" 'BEGIN { srand(seed); print "id,w0,w1,w2,bias"
        for (i = 0; i < 84; i++) print 10 i "," rand() "," rand() "," rand() ",0" }' >swapped/item/part-0.csv
}
compared() { "$MTPS" compare m.yaml "${dnn[@]}" --set data.eval=train.csv -o study --json "$@"; }
parts 1
run "$MTPS" train m.yaml --run-dir first --from swapped "${dnn[@]}"
check "a column beside the weights is named" grep -q "the column 'bias' is not read" "$err"
run compared --set hot_start.from=swapped
same "a comparison counts the parameters with the vectors' dim" \
    "$(grep -om1 'dense parameters [0-9]*' first/logs/* | sed -n '1s,.* ,,p')" "$(jq '.cells[0].params' "$out")"
parts 2
run train first --from swapped "${dnn[@]}"
check "other parts are noticed" grep -q 'swapped now has another model' "$err"
run train second --from swapped "${dnn[@]}"
run compared --set hot_start.from=swapped
same "  and a comparison trains from them" "$(digest second)" "$(digest "$(jq -r .best.folder "$out")")"

refuses() { # CODE PATTERN FOLDER [ARGUMENT...]
    expect_error "$1" "$2" "$3 is refused" train "refused-$3" --from "from-$3" "${@:4}"
}
refuses 65 'item.parquet: rows 1 and 85 have the same id' twice
refuses 65 'item.parquet:3: .*not finite' nan
refuses 65 'item.parquet:3: the vector has 2 numbers, but the first one has 3' ragged
refuses 66 'item.parquet' cut
refuses 65 'table item has two files' both
refuses 78 "items.parquet: the model has no table 'items'" typo
refuses 78 "the model has no table 'embeddings'" unknown
refuses 65 'item.npy: mtps cannot read' numpy
for file in user.txt user.json; do
    mkdir "from-$file" && echo 'u1 0.5 0.5' >"from-$file/$file"
    refuses 65 "$file: mtps cannot read" $file
done
check "  with the formats that are read" grep -q '^hint: .*Parquet or CSV' "$err"
cp dumped/item.parquet from-user.txt
refuses 65 'user.txt: mtps cannot read' user.txt
mv from-user.txt/{user,item}.txt
expect_exit 0 "a text file beside a table's vectors is passed over" train beside-text --from from-user.txt
refuses 78 'dim is 2, but its imported vectors have dim 3' plain "${dnn[@]}" --set tables.item.dim=2

expect_exit 0 "Python passes frames by id" "$python" -B "$TOP/tests/e2e/vectors/vector_folder.py" train
same "  and gets the same model" "$(digest plain)" "$(digest python)"
finish
