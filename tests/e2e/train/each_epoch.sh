#!/usr/bin/env bash
# tables.TABLE.evict.each_epoch: tables that start anew in every epoch.
. "${TOP:?}/tests/e2e/lib.sh"

# The label follows from `kind`, with noise. An id has two rows and says nothing, so all
# that a model learns of it is overfitting. 2,048 training rows: 32 steps an epoch.
awk 'BEGIN { srand(3); print "part,id,kind,click"
    for (i = 0; i < 3072; i++) {
        kind = int(rand() * 8)
        printf "%d,%d,%d,%d\n", i / 1024, i % 1024, kind, rand() < 0.15 + kind / 10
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
hot=("${train[@]}" --set hot_start.from=anew --set 'data.train.where=part < 2 and id < 512'
    --set 'tasks.high={label: kind > 3 and click}')
expect_exit 0 "a hot start with a new task" "${hot[@]}" --run-dir hot
same "keeps the loaded rows" 1024 "$(ids hot | wc -l)"
weights anew >anew.weights
weights hot >hot.weights
same "and changes those of its data" 512 "$(comm -13 anew.weights hot.weights | wc -l)"
expect_exit 75 "before the last epoch" "${hot[@]}" --run-dir hot-stopped --until 48
same "they are as loaded" "$(weights anew | checksum)" "$(weights hot-stopped | checksum)"
expect_exit 0 "it resumes on other ranks" ranks 3 "${hot[@]}" --run-dir hot-stopped
same "to the same bits" "$(digest hot)" "$(digest hot-stopped)"
expect_exit 0 "further epochs" "${hot[@]}" --run-dir hot --set train.epochs=5
same "keep the rows too" 1024 "$(ids hot | wc -l)"

expect_error 64 'each_epoch cannot be combined with train.epochs with a partial' "a last epoch in part is refused" \
    "${train[@]}" --set train.epochs=2.5
finish
