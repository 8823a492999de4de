#!/usr/bin/env bash
# mtps compare --from: each start is the model of mtps train --from, and all are measured on the same rows.
# shellcheck source=tests/e2e/lib.sh disable=SC2016 # jq has variables too
. "${TOP:?}/tests/e2e/lib.sh"
need jq
export MTPS_VERBOSE=0

# `like` depends on the item, and few new rows say too little about that.
log() { # SEED ROWS
    awk -v seed="$1" -v rows="$2" 'BEGIN { srand(seed); print "time,user,item,price,click,like,seconds"
        for (n = 0; n < rows; n++) { u = int(rand() * 60); v = int(rand() * 600)
            printf "%d,u%d,v%d,%.2f,%d,%d,%.1f\n", 1700000000 + 86400 * seed + 10 * n, u, v, seed + rand(),
                rand() < 0.15 + 0.5 * (v % 2), rand() < 0.05 + 0.6 * (v % 3 == 0), rand() * (20 + u) } }'
}
log 1 6000 >old.csv
log 2 900 >new.csv
log 3 1500 >test.csv
cat >job.yaml <<'YAML'
name: job
data: {train: old.csv, eval: test.csv, group: user}
features: [user, item, {name: price, kind: dense, transform: [standardize]}]
tasks: [click]
model: {type: mmoe, experts: {count: 2, layers: [8]}, towers: {layers: [4]}}
train: {batch_size: 64, optimizer: {adam: {lr: 0.01}}}
YAML
train() { expect_exit 0 "run $1" "$MTPS" train --set cluster.threads=1 --run-dir "$@"; }
compare() { expect_exit 0 "comparison $1" "$MTPS" compare --output "$@"; }
holds() { check "  $2" jq -e "$3" "$1/compare.json"; }
has_starts() { same "  has its starts" "$2" "$(jq -r '[.cells[].label] | join(",")' "$1/compare.json")"; }
has_same_test() { holds "$1" "tests all on the same rows" '[.runs[].eval.like.rows] | unique | length == 1 and .[0] > 0'; }
folder() { # COMPARISON LABEL: the run of its last seed
    jq -r --arg start "$2" '[.runs[] | select(.set.load == $start)][-1].run_dir' "$1/compare.json"
}
is_trained_by() { # COMPARISON LABEL OPTION...
    train alone --fresh "${@:3}"
    same "  is the start '$2'" "$(digest alone)" "$(digest "$(folder "$1" "$2")")"
}
loaded() { jq -r '[.targets[] | select(.action == "loaded") | .name | split("/")[0]] | unique | join(",")' "$1/hot_start.json"; }
usual=none,embeddings,embeddings+experts,all
like=(--add-task like --data new.csv)

# ---- the starts ----

train base job.yaml
compare six --from base "${like[@]}" --seeds 2
cp "$err" table
has_starts six "$usual,none on old+new,all on old+new"
has_same_test six
same "  without a warning" 0 "$(grep -c '^warning' table)"
holds six "all have the same model" '[.cells[].params] | unique | length == 1'
check "  the table has the rows, the errors and the time" grep -qE '^embeddings +900 +0\.[0-9]+ ±0\..* s$' table
check "  and the unchanged source" grep -qE "^unchanged source +0 +$(printf %.4f "$(jq .eval.click.auc base/result.json)")" table
holds six "the old labels win" '.cells[.best.cell].label | endswith("old+new")'
best=$(jq -r .best.folder six/compare.json)
check "  the verdict names the winner's folder" grep -qx " *$best" table
same "  embeddings+experts loads those" expert,table "$(loaded "$(folder six embeddings+experts)")"
check "  and records them in these words" jq -e '.decisions["hot_start.loaded"].reason | startswith("the mode is embeddings+experts,")' \
    "$(folder six embeddings+experts)/decisions.json"
same "  none loads nothing" 0 "$(jq .loaded "$(folder six none)/hot_start.json")"
for load in ${usual//,/ }; do is_trained_by six "$load" --from base "${like[@]}" --load "$load" --seed 43; done
check "  which tells of the old labels" grep -q 'old rows in old.csv have the label of like' "$err"
is_trained_by six 'none on old+new' --from base "${like[@]}" old.csv --load none --seed 43
is_trained_by six 'all on old+new' --from base "${like[@]}" old.csv --seed 43
same "  which has nothing to tell" 0 "$(grep -c 'have the label' "$err")"
check "a start has a curve on the test rows" jq -es 'map(select(.kind == "curve" and .tasks.like.rows == 1500)) | length > 2' \
    "$best/metrics.jsonl"

mv six moved
expect_exit 0 "export takes a comparison, also after a move" "$MTPS" export moved -o of-study
mv moved six
expect_exit 0 "and the winner's folder" "$MTPS" export "$best" -o of-folder
same "  which give one version" "$(ls of-study)" "$(ls of-folder)"

unfinished=$(folder six all)
whole=$(digest "$unfinished")
rm "$unfinished/result.json"
compare six --from base "${like[@]}" --seeds 2 --metric gauc
check "  trains only the unfinished run" grep -q ' 1 to train' "$err"
same "  to the same model" "$whole" "$(digest "$unfinished")"
check "  and --metric decides the table" grep -qE "^none +900 +$(printf %.4f "$(jq '.cells[0].tasks.click.gauc.mean' six/compare.json)")" "$err"
expect_error 64 "no task reports 'auk'" "an unknown metric" "$MTPS" compare job.yaml --metric auk
expect_error 64 "data.group is not set" "a GAUC without groups" "$MTPS" compare job.yaml --metric gauc --set data.group=null

# ---- the words ----

is_trained_by six none --from base "${like[@]}" --load cold --seed 43
is_trained_by six embeddings+experts --from base "${like[@]}" --set hot_start.mode=embeddings+experts --seed 43
check "  which the log names" grep -q "the start 'embeddings+experts' loads" "$err"
same "  and never by its mode" 0 "$(cat "$err" alone/logs/*.log | grep -c 'mode.sparse')"
is_trained_by six none job.yaml --set data.train=new.csv --set 'tasks.like={label: like}' --seed 43 \
    --set 'hot_start={from: base, mode: none}'
for load in embeddings sparse; do run "$MTPS" train --from base "${like[@]}" --load $load; done
same "two words for one start find one run" 1 "$(find runs -maxdepth 1 -name 'job-from-*' | wc -l)"
expect_error 64 "--load: 'expert' is unknown" "an unknown part" "$MTPS" compare --from base --load all,expert
compare grid --from base "${like[@]}" --load sparse,all --vary tasks.like.own_dim=1,4
has_starts grid "load=sparse own_dim=1,load=sparse own_dim=4,load=all own_dim=1,load=all own_dim=4"

# ---- other sources and rows ----

compare epochs --from base "${like[@]}" --load none --set train.epochs=3
holds epochs "counts a row once in three epochs" '.runs[0] | .rows == 900 and .steps > 40'

train linear job.yaml --set 'model={type: lr}' --set model.experts=null --set model.towers=null --set train.batch_size=null
compare two --from linear "${like[@]}" --add-task watch=seconds
has_starts two "none,embeddings,all,none on old+new,all on old+new"
is_trained_by two embeddings --from linear "${like[@]}" --add-task watch=seconds --load embeddings

train untested job.yaml --set data.eval=null
compare held --from untested "${like[@]}"
has_starts held "$usual,none on old+new,all on old+new"
has_same_test held
is_trained_by held all --from untested "${like[@]}"
expect_error 64 "there are no test rows" "no row is new" "$MTPS" compare --from untested --add-task like -o nothing

train timed job.yaml --set data.eval=null --set data.time=time --set data.holdout=10% --set train.staleness=1
compare newest --from timed "${like[@]}"
has_same_test newest
holds newest "the last start has learnt all rows" '.runs[-1].rows == 6900'
is_trained_by newest all --from timed "${like[@]}"

cut -d, -f1-5 old.csv >older.csv
cut -d, -f1-5 test.csv >older-test.csv
train unliked job.yaml --set data.train=older.csv --set data.eval=older-test.csv --set data.time=time
compare later --from unliked "${like[@]}"
check "  passes over test rows without the label" grep -q '^warning: the old test rows' "$err"
has_starts later "$usual,none on old+new"
has_same_test later
rm older.csv
compare gone --from unliked "${like[@]}" --set data.eval.files=test.csv
has_starts gone "$usual"

cut -d, -f1-4,6 new.csv >likes.csv
compare frozen --from base --add-task like --data likes.csv
has_starts frozen "$usual,none on old+new,all on old+new"

compare idle --from base --load all --vary train.optimizer.adam.lr=0.01,0.02
check "  says that nothing was learnt" grep -q 'No variant took a *step' <(tr -d '\n' <"$err")

sed 1d new.csv | cat old.csv - >grown.csv
compare grown --from base --add-task like --data grown.csv
check "  says that the new file has the old rows" grep -q 'left out: the new files have old rows too' "$err"
holds grown "and learns no row twice" '[.runs[].rows] | max == 6900'

# ---- several epochs ----

train once --from base "${like[@]}"
train often --from base "${like[@]}" --set train.epochs=6
check "  several epochs do not overfit the added task" jq -es '.[0].eval.like.logloss < 1.1 * .[1].eval.like.logloss' \
    often/result.json once/result.json
train overfitted --from base "${like[@]}" --set train.epochs=6 --set tables.default.evict.each_epoch=false
check "  unless the tables go on" jq -es '.[0].eval.like.logloss > 1.1 * .[1].eval.like.logloss' \
    overfitted/result.json once/result.json
goes_on() { # NAME OPTION...
    train "$@" "${like[@]}"
    same "  does not restart its tables" 0 "$(grep -c 'each_epoch: true' "$1/config.yaml")"
}
goes_on partial --from base --set train.epochs=2.5
goes_on cut --from base --set train.epochs=3 --set train.max_steps=16
goes_on weights --from linear --set train.epochs=3
log 4 900 >later.csv
restarting() { grep -c 'each_epoch: true' "$1/config.yaml"; }
train next --from often --data later.csv
same "  inherits the epochs, and restarts its tables too" "$(restarting often)" "$(restarting next)"
train shorter --from often --data later.csv --set train.epochs=1.5
same "  lets its tables go on" 0 "$(restarting shorter)"
train shorter --from often --data later.csv --set train.epochs=2
train same_rows --from next --set train.epochs=1.5
added=(--from often --data later.csv --add-task seconds --set train.epochs=1.5)
train second_task "${added[@]}" --set tasks.seconds.weight=0.5
expect_error 64 'each_epoch cannot be combined' "a typed each_epoch needs whole epochs" \
    "$MTPS" train --run-dir typed "${added[@]}" --set tables.item.evict.each_epoch=true
finish
