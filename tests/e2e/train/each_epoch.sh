#!/usr/bin/env bash
# tables.TABLE.evict.each_epoch: tables that start anew in every epoch.
. "${TOP:?}/tests/e2e/lib.sh"

# The label follows from `kind`, with noise. An id has two rows and says nothing, so all
# that a model learns of it is overfitting. 2,048 training rows: 32 steps an epoch.
awk 'BEGIN { srand(3); print "part,id,kind,click,digit"
    for (i = 0; i < 3072; i++) {
        kind = int(rand() * 8)
        printf "%d,%d,%d,%d,a%d\n", i / 1024, i % 1024, kind, rand() < 0.15 + kind / 10, i % 10
    } }' >log.csv
cat >anew.yaml <<'YAML'
data:
  train: {files: log.csv, where: "part < 2"}
  eval: {files: log.csv, where: "part == 2"}
features: [{names: [id, kind]}]
tables: {id: {evict: {each_epoch: true}}}
tasks: {click: {label: click}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 64, lanes: 4, epochs: 4, optimizer: {adam: {lr: 0.01}}}
cluster: {threads: 1}
YAML
train=("$MTPS" train -c anew.yaml)
ids() { "$MTPS" ckpt dump --table id "$1" 2>/dev/null | tail -n +2; }
weights() { ids "$1" | awk -F, '{ print $1, $NF }' | sort; }

expect_exit 0 "four epochs with rows that stay" "${train[@]}" --json --run-dir kept \
    --set tables.id.evict.each_epoch=false
kept=$(json auc <"$out")
expect_exit 0 "and with rows that go" "${train[@]}" --json --run-dir anew
check "which overfits less" awk "BEGIN { exit !($(json auc <"$out") > $kept + 0.03) }"

stopped=("${train[@]}" --run-dir stopped --set checkpoint.increments=8
    --set checkpoint.increments_share=10 --set 'checkpoint.every=16 steps')
expect_exit 75 "a stop between two epochs" "${stopped[@]}" --until 32
same "has all rows" 1024 "$(ids stopped | wc -l)"
expect_exit 75 "a stop one step into the third" "${stopped[@]}" --until 65
n=$(ids stopped | wc -l)
check "has those of one batch" test "$n" -ge 32 -a "$n" -le 64
expect_exit 0 "two servers and two workers go on" ranks 4 "${stopped[@]}" --servers 2
same "to the bits of a run without stops" "$(digest anew)" "$(digest stopped)"

late=("${train[@]}" --set train.staleness=2 --set train.fresh_steps=0
    --set 'data.valid={fraction: 0.1}')
expect_exit 0 "late updates and evaluations between epochs" "${late[@]}" --run-dir late \
    --set cluster.threads=2
expect_exit 0 "on three ranks" ranks 3 "${late[@]}" --run-dir late-ranks
same "give the same bits" "$(digest late)" "$(digest late-ranks)"

expect_exit 0 "ids that need three occurrences" "${train[@]}" --run-dir admit \
    --set tables.id.admit.min_count=3
same "are counted anew in each epoch" 0 "$(ids admit | wc -l)"

expect_exit 0 "one step" "${train[@]}" --run-dir plain --set train.max_steps=1
expect_exit 0 "and one of a warm-up" "${train[@]}" --run-dir warm --set train.max_steps=1 \
    --set train.schedule.warmup_steps=100
same "move the table alike" "$(ids plain)" "$(ids warm)"

expect_exit 0 "a table that is frozen" "${train[@]}" --run-dir frozen --set train.max_steps=33 \
    --set 'hot_start={from: anew, freeze: [{names: [table/id]}]}'
same "keeps its rows" 1024 "$(ids frozen | wc -l)"

# The later rows have only half of the ids: 16 steps an epoch.
hot=("${train[@]}" --set hot_start.from=anew --set hot_start.mode=sparse --set hot_start.relearn=true
    --set 'data.train.where=part < 2 and id < 512'
    --set 'tasks.high={label: kind > 3 and click}')
MTPS_VERBOSE=1 expect_exit 0 "a hot start with a new task" "${hot[@]}" --run-dir hot
same "keeps the loaded rows" 1024 "$(ids hot | wc -l)"
weights anew >anew.weights
weights hot >hot.weights
same "and changes those of its data" 512 "$(comm -13 anew.weights hot.weights | wc -l)"
check "the plan says how" grep -q 'table/id .* each epoch as loaded' "$err"

# A step changes at most 64 of the 512 rows after they have been restored.
scaled_by() { # FACTOR RUN: counts the rows that are this multiple of the loaded ones
    weights "$2" | awk -v f="$1" 'NR == FNR { old[$1] = $2; next }
        { n += ($2 / old[$1] - f) ^ 2 < 1e-12 } END { print n }' anew.weights -
}
in_parts=("${hot[@]}" --run-dir hot-stopped --set checkpoint.increments=8
    --set checkpoint.increments_share=10 --set 'checkpoint.every=8 steps')
expect_exit 75 "one step into the third epoch" "${in_parts[@]}" --until 33
n=$(scaled_by 1 hot-stopped)
check "all rows but those of that step are as loaded" test "$n" -ge 960 -a "$n" -lt 1024
expect_exit 0 "its increments are whole" "$MTPS" ckpt verify hot-stopped
expect_exit 0 "it resumes on other ranks" ranks 4 "${in_parts[@]}" --servers 2
same "to the same bits" "$(digest hot)" "$(digest hot-stopped)"
expect_exit 0 "a further epoch" "${hot[@]}" --run-dir hot --set train.epochs=5
expect_exit 0 "and five at once" "${hot[@]}" --run-dir five --set train.epochs=5
same "give the same bits" "$(digest five)" "$(digest hot)"
expect_exit 75 "without a new task" "${hot[@]}" --run-dir same-tasks --set tasks.high=null --until 33 \
    --set hot_start.relearn=null
same "it knows that no row is new" 1 "$(grep -c '0 rows with labels, 1024 with the source.s scores' "$err")"
n=$(scaled_by 1 same-tasks)
check "the rows return to the loaded values" test "$n" -ge 960 -a "$n" -lt 1024

expect_exit 0 "a table with a learning rate of 0" "${hot[@]}" --run-dir still \
    --set tables.id.optimizer.adagrad.lr=0
same "stays as loaded" 1024 "$(scaled_by 1 still)"
for limit in tables.id.evict.max_rows=2048 'train.table_memory=900 KiB'; do
    run=${limit%%=*}
    expect_exit 0 "a hot start with $limit" "${hot[@]}" --run-dir "$run" --set "$limit" \
        --set tables.id.optimizer.adagrad.lr=1e-20 --set 'data.train.where=part < 1'
    check "evicts rows" test "$(ids "$run" | wc -l)" -lt 1024
    check "and restores others" test "$(scaled_by 1 "$run")" -gt 100
done

copies() { "$MTPS" ckpt dump --table id/epoch_start "$1" 2>/dev/null | tail -n +2 | wc -l; }
same "only trained rows have a copy" 512 "$(copies hot)"
expect_exit 0 "erasing an id" "$MTPS" forget hot --id id=7
same "erases its copy" 511 "$(copies hot)"
expect_exit 0 "an export" "$MTPS" export hot -o hot.mtps
same "has no copies" 0 "$(grep -rah epoch_start hot.mtps | wc -l)"
MTPS_VERBOSE=1 expect_exit 0 "a second hot start" "${hot[@]}" --run-dir second --set hot_start.from=hot \
    --set 'data.train.where=id < 100'
same "has new rows, and no copies in its plan" 0 "$(grep -c 'epoch_start\|takes no step' "$err")"
same "it makes its own, but for the erased id" 99 "$(copies second)"
expect_exit 0 "a hot start of one pass" "${hot[@]}" --run-dir once --set data.one_pass=true \
    --set train.epochs=1

# The wide rows of `digit` load two servers unevenly, so buckets move.
moving=("${train[@]}" --set 'tables.digit={dim: 4096, evict: {each_epoch: true}}'
    --set tables.id.dtype=bf16 --set tables.id.evict.max_rows=1024 --set 'model.bottom={layers: [1], activation: tanh}'
    --set 'features=[{names: [id, digit]}]')
expect_exit 0 "a model with wide rows and a limited table" "${moving[@]}" --run-dir wide
moving+=(--set hot_start.from=wide --set 'tasks.high={label: kind > 1 and click}')
expect_exit 0 "is hot-started in one process" "${moving[@]}" --run-dir unmoved --set cluster.threads=2
MTPS_VERBOSE=1 expect_exit 0 "and on two servers" ranks 4 "${moving[@]}" --run-dir moved --servers 2
check "which are rebalanced" grep -q 'rebalancing embedding rows' "$err"
same "with the same bits" "$(digest unmoved)" "$(digest moved)"

expect_error 65 'task late: none of' "a task whose labels the split leaves out" "${hot[@]}" \
    --run-dir unlabelled --set 'tasks.late={label: click, present: part == 2}'
check "names the limit" grep -q 'move the limit of data.train.where (part < 2' "$err"
expect_error 64 'each_epoch cannot be combined with train.epochs with a partial' "a last epoch in part is refused" \
    "${train[@]}" --set train.epochs=2.5
finish
