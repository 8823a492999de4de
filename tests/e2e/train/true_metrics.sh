#!/usr/bin/env bash
# A printed metric is the one that a server would get: test rows are not learnt, and their counters go on.
. "${TOP:?}/tests/e2e/lib.sh"

awk 'BEGIN { srand(5); print "t,user,item,price,click"
    for (i = 0; i < 3000; i++) { u = int(rand() * 90); v = int(rand() * 50)
        printf "%d,u%d,i%d,%s,%d\n", 1700000000 + 60 * i, u, v, i % 50 ? v : "-999.0", rand() < (u % 5 + v % 3) / 7 } }' >all.csv
part() { awk -v first="$1" -v last="$2" 'NR == 1 || (NR - 1 > first && NR - 1 <= last)' all.csv; }
mkdir days
part 0 2000 >days/1.csv
part 2000 3000 >days/2.csv
part 2000 3000 >test.csv
later='t >= 1700120000'
cat >m.yaml <<'YAML'
data: {train: days/1.csv, eval: test.csv, time: t}
features: [user, item]
tasks: [click]
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 128, lanes: 2, epochs: 2}
cluster: {threads: 1}
YAML

launcher=()
train() { # SENTENCE RUN KEY=VALUE...
    local sentence=$1 dir=$2
    shift 2
    expect_exit 0 "$sentence" "${launcher[@]}" "$MTPS" train -c m.yaml --run-dir "$dir" "${@/#/--set=}"
}
value() { # RUN KEY...
    python3 -c 'import functools, json, sys
print(functools.reduce(dict.get, sys.argv[2:], json.load(open(sys.argv[1] + "/result.json"))))' "$@"
}
is_held_out() { same "  and its metrics are held out" "None 0" "$(value "$1" learnt) $(grep -c ' W .*learnt' "$err")"; }
equals() { # RUN OTHER
    same "  has the metrics of the run $2" "$(value "$2" eval click logloss)" "$(value "$1" eval click logloss)"
    is_held_out "$1"
}

# ---- test rows among the training rows

train "a clean split" clean
train "a test file in the training folder" folder data.train=days data.eval=days/2.csv
equals folder clean
train "a copy of it" copy data.train=days
equals copy clean
train "a test that only its own condition chooses" where data.train=all.csv "data.eval={files: all.csv, where: $later}"
equals where clean
train "a test that is cut from the training file" cut data.train=all.csv
equals cut clean
train "a test of the whole log" whole "data.train={files: all.csv, where: not ($later)}" data.eval=all.csv
same "  measures the rest" "$(value clean eval click logloss)" "$(value whole eval click logloss)"
train "a validation file in the folder" valid data.train=days data.valid=days/2.csv
equals valid clean
train "a validation fraction" share data.valid=0.2
train "  of a folder with the test" shared data.train=days data.valid=0.2
equals shared share
same "  and validates on the same rows" "$(value share valid)" "$(value shared valid)"

launcher=(ranks 3)
train "several ranks begin" ranks data.train=days train.max_steps=5 cluster.servers=1
launcher=()
train "  and a resume without the test" ranks data.train=days data.eval=null
same "  learns the same rows" "$(digest folder)" "$(digest ranks)"

train "a hot start without a test" next data.train=days data.eval=null hot_start.from=folder hot_start.mode=all
train "  and one on the new file alone" alone data.train=days/2.csv data.eval=null hot_start.from=clean hot_start.mode=all
same "  take the same steps" "$(value alone step)" "$(value next step)"
expect_exit 0 "eval on a learnt part of a file" "$MTPS" eval where days/1.csv
check "  knows it" grep -q 'has learnt 2000 of these 2000 rows' "$err"
train "the same source twice" twice data.eval=days/1.csv
check "  is meant so" grep -q 'has learnt 2000 of these 2000 rows' "$err"
expect_error 64 'data.train has files of data.eval' "one pass cannot leave rows out" \
    "$MTPS" train -c m.yaml --run-dir once --set data.train=days --set data.eval=days/2.csv \
    --set data.one_pass=true --set train.epochs=1

# ---- counters

counted=('data.counters=[{name: seen, of: user}, {name: rate, of: item, mean: click}]'
    'features=[{names: [seen, rate], kind: dense, transform: [standardize]}]')
awk -F, 'NR > 1 { print n[$2]++ }' all.csv >counts
counts_of() { "$MTPS" predict -q "$@" --keep seen | awk -F, 'NR > 1 { print $1 + 0 }'; }
train "counters of one log" log "${counted[@]}" "data.train={files: all.csv, where: not ($later)}" \
    "data.eval={files: all.csv, where: $later}"
train "counters of two files" two "${counted[@]}"
equals two log
train "a test file that is a copy of held-out rows" copied "${counted[@]}" "data.train={files: all.csv, where: not ($later)}"
equals copied log
launcher=(ranks 3)
train "  on several ranks" spread "${counted[@]}" data.train=days cluster.servers=1
launcher=()
equals spread log
train "training rows from a command" piped "${counted[@]}" 'data.train={command: [cat, days/1.csv]}'
equals piped log
expect_exit 0 "and from standard input" bash -c '"$@" <days/1.csv' - \
    "$MTPS" train -c m.yaml --run-dir stdin --set data.train=- "${counted[@]/#/--set=}"
equals stdin log
cut -d, -f1-4 test.csv >asked.csv
for model in two log piped stdin; do
    same_bytes "predict goes on from the run $model" <(tail -n 1000 counts) <(counts_of "$model" -i asked.csv)
done
part 1500 2500 >middle.csv
same_bytes "and counts training rows once" <(sed -n 1501,2500p counts) <(counts_of two -i middle.csv)
expect_exit 0 "an export" "$MTPS" export two -o two.bundle
train "the same run without a test" plain "${counted[@]}" data.eval=null
expect_exit 0 "  and its export" "$MTPS" export plain -o plain.bundle
same_bytes "  give the same scores" <("$MTPS" predict -q two.bundle -i asked.csv) <("$MTPS" predict -q plain.bundle -i asked.csv)
expect_exit 0 "eval of the bundle" "$MTPS" eval two.bundle test.csv --json
same "  has the run's metrics" "$(printf %.5f "$(value two eval click logloss)")" "$(printf %.5f "$(json logloss <"$out")")"

# ---- models that would be wrong

refused() { # CODE PATTERN SENTENCE KEY=VALUE...
    local keys=("${@:4}")
    expect_error "$1" "$2" "$3" "$MTPS" train -q -c m.yaml --run-dir wrong "${keys[@]/#/--set=}"
}
refused 64 'copy its label from the feature click' "a feature that is the label" 'features=[user, click]'
refused 64 'data.negatives.sampled' "counters of sampled files" "${counted[@]}" data.negatives.sampled=0.5
train "but not a count of their positive rows" positive "${counted[@]}" data.negatives.sampled=0.5 \
    'data.counters=[{name: seen, of: user, where: click > 0}, {name: rate, of: item, sum: click}]'
refused 64 'data.negatives.sampled' "a hot start that adds a counter of all their rows" \
    data.negatives.sampled=0.5 hot_start.from=positive hot_start.relearn=true \
    'data.counters=[{name: shown, of: user}]' 'features=[{name: shown, kind: dense}]'
expect_error 64 'data.negatives.sampled' "config check says so too, also with pretraining" "$MTPS" config check -c m.yaml \
    --set data.negatives.sampled=0.5 --set 'data.counters=[{name: shown, of: user}]' \
    --set 'features=[user, item, {name: shown, kind: dense}]' \
    --set 'pretrain={data: {files: test.csv}, labels: {click: click}, features: [user, item]}'
priced='features=[{name: price, kind: dense, transform: [standardize]}]'
train "a marker that the files spell otherwise" marked "$priced" 'data.missing=["-999"]'
train "  and the files' own spelling" spelt "$priced" 'data.missing=["-999.0"]'
same "  give one model" "$(digest marked)" "$(digest spelt)"
finish
