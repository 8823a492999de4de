#!/usr/bin/env bash
# A task with new weights learns the source's scores of the learnt rows, and keeps the source's quality.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

day() { # NUMBER ROWS; most users have only a few rows, so a label that is learnt twice overfits
    awk -v d="$1" -v rows="$2" 'BEGIN { srand(1); for (i = 0; i < 9000; i++) t[i] = 1.4 * (rand() + rand() + rand() - 1.5)
        srand(100 + d); print "time,user,item,price,click,buy,seconds,like"
        for (n = 0; n < rows; n++) { u = int(rand() ^ 2 * 3000); v = int(rand() ^ 2 * 300)
            click = rand() < 1 / (1 + exp(0.3 - t[u] - t[3000 + v]))
            printf "%d,u%d,v%d,%.2f,%d,%d,%.1f,%d\n", 1709251200 + 86400 * (d + n / rows), u, v, 1 + rand(), click,
                click && rand() < 1 / (1 + exp(1 - t[4000 + v])), exp(3 + t[5000 + v] + rand()), rand() < 1 / (1 + exp(2 - t[6000 + v])) } }'
}
day 1 16000 >1.csv && day 2 4000 >2.csv && day 9 12000 >test.csv
cat >job.yaml <<'YAML'
cluster: {threads: 1}
data: {train: 1.csv, eval: test.csv, time: time}
features: [user, item]
tasks: [click]
model: {type: share_bottom, bottom: {layers: [16]}, towers: {layers: [8]}}
train: {batch_size: 64, lanes: 2, optimizer: {adam: {lr: 0.003}}}
YAML
train() { expect_exit 0 "run $1" "$MTPS" train --run-dir "$@"; }
learns() { # RUN TASK LABELS SCORES SKIPPED
    same "  $2 learns $3 labels and $4 scores, and skips $5 rows" "[$3,$4,$5]" \
        "$(jq -c ".task_rows.$2 | [.labels, .scores, .skipped]" "$1/result.json")"
}
is_near() { # RUN SOURCE TASK METRIC DISTANCE
    check "  $3 has the source's $4" jq -es ".[0].eval.$3.$4 - .[1].eval.$3.$4 | fabs < $5" "$1/result.json" "$2/result.json"
}
start=(--add-task like --load embeddings)
both=(--data 1.csv --data 2.csv)

# ---- the table ----

train base job.yaml
train same --from base "${start[@]}"
check "  prints the table" grep -q "task click: 0 rows with labels, 16000 with the source's scores, 0 skipped" "$err"
learns same click 0 16000 0
learns same like 16000 0 0
is_near same base click logloss 0.004
train again --from base "${start[@]}" --set hot_start.relearn=true
check "  overfits" jq -es '.[0].eval.click.logloss > .[1].eval.click.logloss + 0.01' again/result.json base/result.json
train grown --from base "${start[@]}" "${both[@]}"
learns grown click 4000 16000 0
expect_exit 0 "a dry run" "$MTPS" train --from base "${start[@]}" "${both[@]}" --dry-run --json
same "  has the same figures" "$(jq -c .task_rows grown/result.json)" "$(jq -c .task_rows "$out")"
expect_exit 0 "a plan" "$MTPS" plan grown/config.yaml --set run_dir=planned --json
check "  counts the scoring" jq -e '[.. | .teach_s? // empty][0] > 0' "$out"
train intact --from base --add-task like "${both[@]}"
learns intact click 4000 0 16000
awk -F, -v OFS=, 'NR > 1 { $5 = "" } 1' 2.csv >unlabelled.csv
train backfill --from base "${start[@]}" --data 1.csv --data unlabelled.csv
learns backfill click 0 20000 0
is_near backfill base click logloss 0.004
awk -F, -v OFS=, 'NR > 1 && NR % 4 == 0 { $5 = "" } 1' 2.csv >gaps.csv
train gaps --from base "${start[@]}" --data 1.csv --data gaps.csv
learns gaps click 3000 16000 1000
cut -d, -f1-4,8 1.csv >likes.csv
expect_error 65 'has new weights' "relearn without the old labels" \
    "$MTPS" train --run-dir refused --from base "${start[@]}" --data likes.csv --set hot_start.relearn=true
train redefined --from base --load embeddings "${both[@]}" --set 'tasks.click={label: click, present: "price > 1.5"}'
check "  a task of another meaning learns no score" jq -e '.task_rows.click.scores == 0' redefined/result.json
train idle --from base
check "  takes no step, and names relearn" grep -q 'takes no step.*hot_start.relearn' "$err"
is_near idle base click logloss 1e-9
train next --from grown "${both[@]}"
learns next click 0 0 20000

# ---- the same bits ----

train ranks --from base "${start[@]}" "${both[@]}" --workers 2 --servers 2
same "  has the bits of one process" "$(digest grown)" "$(digest ranks)"
cp -r base source
expect_exit 75 "a taught run stops" "$MTPS" train --from source "${start[@]}" "${both[@]}" --run-dir resumed --until 90
rm -r source
cp -r resumed unfinished && rm unfinished/checkpoints/*/scores-*.bin
expect_error 66 'further steps need its file scores-' "  and cannot go on without the scores" "$MTPS" train unfinished
expect_exit 0 "  and resumes without its source" "$MTPS" train resumed --workers 2 --servers 1
same "  with the same bits" "$(digest grown)" "$(digest resumed)"
expect_exit 0 "  and a sound checkpoint" "$MTPS" ckpt verify resumed

# ---- only further steps need the source's scores ----

expect_exit 0 "(the scores of a taught run)" "$MTPS" predict grown test.csv -o want.csv
for harm in rm 'truncate -s 8'; do
    rm -rf lean lean-* && cp -r grown lean && $harm lean/checkpoints/*/scores-*.bin
    expect_exit 0 "after $harm of that file, the run scores" "$MTPS" predict lean test.csv -o lean.csv
    same_bytes "  as before" want.csv lean.csv
    expect_exit 0 "  exports" "$MTPS" export lean -o lean-bundle
    expect_exit 0 "  publishes" "$MTPS" train lean --publish lean-versions
    expect_exit 0 "  starts another" "$MTPS" train --from lean --run-dir lean-next
    expect_exit "$([ "$harm" = rm ] && echo 0 || echo 66)" "  is damaged only if a file is" "$MTPS" ckpt verify lean
    expect_exit 0 "  and forgets a user" "$MTPS" forget lean --id user=u0 --json
    check "  with its row" jq -e '.rows > 0' "$out"
done

# ---- kinds of sources ----

is_taught() { # NAME TASK METRIC DISTANCE OPTION...
    train "$1" job.yaml "${@:5}"
    train "$1-taught" --from "$1" "${start[@]}"
    check "  $2 learns only scores" jq -e ".task_rows.$2 | .labels == 0 and .scores > 0" "$1-taught/result.json"
    is_near "$1-taught" "$1" "$2" "$3" "$4"
}
is_taught amount seconds pcoc 0.06 --set 'tasks=[click, {name: seconds, loss: log_mse}]'
is_taught funnel buy pcoc 0.12 --set 'tasks=[click, buy]' --set 'model={type: esmm, funnel: [click, buy]}'
is_taught sampled click pcoc 0.06 --set data.negatives.keep=0.4
is_taught counted click logloss 0.004 --set 'data.counters=[{name: views, of: item}]' --set 'features=[user, item, views]'
is_taught calibrated click logloss 0.004 --set data.valid.fraction=0.2 --set 'calibration={}'
is_taught rated click logloss 0.004 --set 'data.counters=[{name: rate, of: item, mean: click}]' --set 'features=[user, item, rate]'
train rated-backfill --from rated "${start[@]}" --data likes.csv
learns rated-backfill click 0 16000 0
train epochs --from base "${start[@]}" --set train.epochs=3
is_near epochs base click logloss 0.004

# The source reads a column in which some rows are bad, and the new model does not.
awk -F, -v OFS=, 'NR % 4000 == 7 { $4 = "x" } 1' 1.csv >bad.csv
train priced job.yaml --set data.train=bad.csv --set 'features=[user, item, {name: price, kind: dense}]'
train unpriced --from priced "${start[@]}" --set 'features=[user, item]'
is_near unpriced priced click logloss 0.006

# The source must be able to read the rows, and must read them as it did.
awk 'BEGIN { print "item,bot"; for (v = 0; v < 300; v++) print "v" v "," (v == 7) }' >items.csv
train filtered --from base "${start[@]}" --set 'data.joins=[{files: items.csv, key: item}]' --set 'data.train.where=bot == 0'
cut -d, -f1,2,5- 1.csv >itemless.csv
expect_error 65 'source cannot score' "a lost column without new rows" \
    "$MTPS" train --run-dir refused --from base --data itemless.csv --set 'features=[user]' --set data.eval=null
awk 'BEGIN { srand(2); print "time,user,size,click,like"
    for (n = 0; n < 6000; n++) { x = rand(); print 1709251200 + n ",u" n % 50 "," x "," (rand() < x / 2) "," (n % 9 == 0) } }' >sizes.csv
train sized job.yaml --set data.train=sizes.csv --set data.eval=null --set 'features=[user, {name: size, kind: dense}]' --set train.epochs=3
awk -F, -v OFS=, 'NR > 1 { $3 *= 100 } 1' sizes.csv >cents.csv
expect_error 65 'would teach wrong scores' "a column in another unit" "$MTPS" train --run-dir misread --from sized "${start[@]}" \
    --data cents.csv --set 'features=[user, {name: size, kind: dense, expr: size / 100}]'

# Without times, learnt files that are joined are recognised, but not among new rows.
train untimed job.yaml --set data.time=null --set 'data.train=[2.csv, 1.csv]'
{ cat 2.csv && tail -n +2 1.csv; } >joined.csv
train joined --from untimed "${start[@]}" --data joined.csv
learns joined click 0 20000 0
day 3 4000 | tail -n +2 >>joined.csv
{ head -n 1 joined.csv && tail -n +2 joined.csv | sort -t, -k4,4; } >sorted.csv
for way in "--data=joined.csv" "--data=sorted.csv --set=data.time=time"; do
    read -ra options <<<"$way"
    expect_error 65 'cannot be told' "$way" "$MTPS" train --run-dir refused --from untimed "${start[@]}" "${options[@]}"
done

cp -r base erased
expect_exit 0 "a user is erased" "$MTPS" forget erased --id user=u0
train forgetful --from erased "${start[@]}"
echo $'id\nu0\nu1' >ids.txt
same "  and stays unlearnt" u1 "$("$MTPS" ckpt dump forgetful --table user --ids ids.txt | tail -n +2 | cut -d, -f1)"
finish
