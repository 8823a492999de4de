#!/usr/bin/env bash
# Where a file leaves a choice about features or labels open, the model equals that of a file which makes the right one.
# shellcheck source=tests/e2e/lib.sh disable=SC2016 # the converter's shell expands its argument
. "${TOP:?}/tests/e2e/lib.sh"

train() { # RUN KEY=VALUE...
    local run=$1 sets=()
    for set in "${@:2}"; do sets+=(--set "$set"); done
    "$MTPS" train job.yaml --run-dir "$run" "${sets[@]}" >"$out" 2>"$err"
}
scores() { "$MTPS" predict "$1" "${2:-test.csv}" -o scores.csv >"$out" 2>"$err" && checksum <scores.csv; }
scores_of() { train "$@" && scores "$1"; }
mean() { awk -F, -v c="$1" 'NR > 1 { s += $c } END { print s / (NR - 1) }' "$2"; }
near() { awk -v a="$1" -v b="$2" -v most="$3" 'BEGIN { exit !(a != "" && (a - b) ^ 2 < most ^ 2) }'; }
is_quiet() { ! grep -i 'warn' "$err"; }
log() { # SEED
    awk -v seed="$1" 'BEGIN { srand(seed); print "user,ms,share,fans,day,click,buy,watch"
        for (n = 0; n < 4000; n++) { x = rand(); click = rand() < 1 / (1 + exp(3 * x - 1))
            printf "u%d,%d,%.3f,%d,%d,%d,%d,%d\n", n % 20, 5000 + 2e5 * x, rand(), exp(6 + 8 * x * rand()), n / 2000, click,
                click && rand() < .3, 1 + 99 * rand() } }'
}
edit() { awk -F, -v OFS=, "NR > 1 { $1 } 1" "${2:-log.csv}"; }
log 1 >log.csv
log 2 >test.csv
cat >job.yaml <<'YAML'
data: {train: log.csv}
features: [{name: user}]
tasks: [click]
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 100, lanes: 2}
cluster: {threads: 1}
YAML

# ---- dense numbers
numbers='features=[{names: [ms, share], kind: dense}]'
written() { echo "features=[{name: ms, kind: dense, $1}, {name: share, kind: dense, transform: []}]"; }
scaled=$(scores_of scaled "$(written 'transform: [standardize]')")
same "of two numbers, only the large one is standardized" "$scaled" "$(scores_of open "$numbers")"
different "  unless the file forbids that" "$scaled" "$(scores_of raw "$(written 'transform: []')")"
"$MTPS" export -q open -o bundle
same "  and a bundle scores alike" "$scaled" "$(scores bundle)"
expect_exit 78 "  and a resume cannot undo it" train open 'features=[{names: [ms, share], kind: dense, transform: []}]' train.epochs=2
frozen=("$numbers" 'tasks=[click, buy]' hot_start.mode=all hot_start.new_task.only_new=1000000 data.train=test.csv)
first_task() { scores "$1" >/dev/null && cut -d, -f1 scores.csv | checksum; }
for source in open raw; do
    train "from-$source" "${frozen[@]}" "hot_start.from=$source"
    same "a hot start keeps the scale of '$source'" "$(first_task "$source")" "$(first_task "from-$source")"
done
added='model={type: blocks, blocks: [{name: top, mlp: {layers: [], out: 1}, of: [user]}, {name: sum, add: [top, ms]}], output: [sum]}'
term() { scores_of "$1" "$added" 'tasks={click: null, ms: {label: ms + 1, loss: mse}}' "features=[{name: user}, {name: ms, kind: dense$2}]"; }
check "a model adds a number to its output" test -n "$(term term '')"
same "  which keeps its unit" "$(term raw-term ', transform: []')" "$(scores term)"

edit '$2 = ""' test.csv >lacking.csv
edit "\$2 = $(mean 2 log.csv)" test.csv >middle.csv
edit '$2 = 0' test.csv >zero.csv
mean_score() { scores "$@" >/dev/null && mean 1 scores.csv; }
check "a number that training always had counts as its mean" near "$(mean_score scaled lacking.csv)" "$(mean_score scaled middle.csv)" 1e-4
train zeroed "$(written 'default: 0')"
same "  unless the file has a default" "$(scores zeroed zero.csv)" "$(scores zeroed lacking.csv)"

# ---- plain columns
both=$(scores_of both 'features=[{name: fans}, {name: fans_as_number, column: fans, bucketize: 32}]')
check "whole numbers that may be ids train" train doubtful 'features=[fans]'
check "  without a warning" is_quiet
same "  as ids and as buckets" "$both" "$(scores doubtful)"
train ids 'features=[{name: fans}]'
train from-ids 'features=[fans]' hot_start.from=ids data.train=test.csv
check "  but a hot start adds no buckets" test "$(grep -c fans_as_number from-ids/config.yaml)" = 0
train only-ms 'features=[ms]'
expect_exit 0 "the short command adds such a column" "$MTPS" train --from only-ms --data test.csv --run-dir added-fans \
    --set 'features=[ms, fans]' --set data.eval=null
check "  with its buckets" grep -q fans_as_number added-fans/config.yaml

plain=$(scores_of plain 'features=[ms, fans]')
piped='data.train={command: [sh, -c, "echo >>calls; cat log.csv"]}'
ranks 3 "$MTPS" train -q job.yaml --run-dir piped --servers 1 --set "$piped" --set 'features=[ms, fans]' >"$out" 2>"$err"
same "the columns of a command are read like those of a file" "$(digest plain)" "$(digest piped)"
same "  and it runs once" 1 "$(wc -l <calls)"
same "  and so are those of standard input" "$plain" "$(scores_of stdin data.train=- 'features=[ms, fans]' <log.csv)"

# ---- empty labels in a funnel
funnel() { train "$1" 'tasks=[click, buy]' 'model={type: esmm, funnel: [click, buy]}' "data.train=$2" "${@:3}" && digest "$1"; }
edit 'if (!$6) $7 = ""' >joined.csv
same "empty purchases without a click are zeros" "$(funnel zeros log.csv)" "$(funnel joined joined.csv)"
check "  without a warning" is_quiet
pcoc() { "$MTPS" eval "$1" "$2" --json 2>"$err" | grep -o '"pcoc": *[0-9.]\{5\}' | tail -n 3 | xargs; }
"$MTPS" export -q joined -o funnel-bundle
check "a funnel has metrics" test -n "$(pcoc zeros log.csv)"
same "  which count those zeros" "$(pcoc zeros log.csv)" "$(pcoc joined joined.csv)"
same "  also in a bundle" "$(pcoc zeros log.csv)" "$(pcoc funnel-bundle joined.csv)"
cut -d, -f1-6 test.csv >older.csv
same "a file that lacks the column gets no zeros" "$(funnel added '[log.csv, older.csv]')" "$(funnel added-joined '[joined.csv, older.csv]')"
known='tasks.buy={label: buy, present: day == 1}'
later=$(funnel later log.csv "$known")
edit 'if (!$5) $7 = ""' >backfilled.csv
same "neither does a period without the label" "$later" "$(funnel backfilled backfilled.csv)"
edit 'if (!$5) $7 = ""' joined.csv >mixed.csv
expect_error 65 'label of buy is empty in 100%' "empty cells of both kinds" train mixed 'tasks=[click, buy]' 'model={type: esmm, funnel: [click, buy]}' data.train=mixed.csv
same "  need only \`present\`" "$later" "$(funnel told mixed.csv "$known")"

# ---- placeholders among test labels
edit 'if (NR % 500 == 0) $8 = 2147483647' test.csv >marked.csv
edit 'if (NR % 500 == 0) $8 = ""' test.csv >unmarked.csv
for loss in log_mse weighted_logistic; do
    train "$loss" "tasks={click: null, watch: {loss: $loss}}"
    "$MTPS" export -q "$loss" -o "$loss-bundle"
    expected=$(pcoc "$loss" unmarked.csv)
    check "$loss has a pcoc" test -n "$expected"
    same "  which leaves placeholders out" "$expected" "$(pcoc "$loss" marked.csv)"
    same "  also in a bundle" "$expected" "$(pcoc "$loss-bundle" marked.csv)"
done

# ---- feeds
events() { awk -v items="$1" 'BEGIN { print "user,item,time"; for (n = 0; n < 1200; n++) print n % 40 "," (n % 40 + int(n / 40) % items) "," 1700000000 + n }'; }
events 5 >shop.csv
events 30 >films.csv
cat >job.yaml <<'YAML'
data: {train: shop.csv, user: user, time: time}
features: [{name: user}, {name: item}]
tasks: {next: {retrieve: {item: item}}}
train: {epochs: 1}
cluster: {threads: 1}
YAML
keeps() { train "$@" && grep -o 'keep_seen: [a-z]*' "$1/config.yaml"; }
same "a feed whose users come back keeps seen items" "keep_seen: true" "$(keeps shop)"
same "  unless its file says otherwise" "keep_seen: false" "$(keeps dropped tasks.next.retrieve.keep_seen=false)"
same "  or its checkpoint" "keep_seen: false" "$(keeps dropped train.epochs=2)"
same "any other leaves them out" "keep_seen: false" "$(keeps films data.train=films.csv)"

# ---- sizes of another type
sized() { printf 'data: {train: log.csv}\nfeatures: [user]\ntasks: [click]\nmodel: {%s}\n' "$1" >sized.yaml && "$MTPS" config check sized.yaml "${@:2}" 2>&1 | grep -c 'does not use'; }
same "a file that sizes only another type is told so" 1 "$(sized 'type: dnn, experts: {layers: [8]}')"
same "  but not if it sizes its own too" 0 "$(sized 'type: dnn, experts: {layers: [8]}, bottom: {layers: [128, 64]}')"
same "  or the command line chooses the type" 0 "$(sized 'type: mmoe, experts: {layers: [8]}' --set model.type=dnn)"
finish
