#!/usr/bin/env bash
# A row's weight is no label: a label with the weight 0 is missing, and another weight makes no row new.
# shellcheck disable=SC2154 # out, err: lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

log() { # FIRST-DAY LAST-DAY [AWK-STATEMENTS]: 1,000 rows a day
    awk -v first="$1" -v last="$2" 'BEGIN { print "time,item,click,like,share,spent,w"
        for (day = first; day <= last; day++) { srand(1 + day)
            for (n = 0; n < 1000; n++) { i = int(20 * rand()); w = 1
                click = rand() < .3 + i / 40; like = click && rand() < .1 + i / 30; share = rand() < .2
                spent = 1 + i + int(5 * rand())
                '"${3:-}"'
                printf "%d,i%d,%s,%s,%d,%s,%s\n", 1767225600 + 86400 * day + 86 * n, i, click, like, share, spent, w } } }'
}
cat >job.yaml <<'YAML'
data: {train: {files: old.csv}, time: time}
features: [item]
tasks: {click: click, like: {label: like, row_weight: w}, spent: {label: spent, loss: mse, row_weight: w}}
model: {type: share_bottom, bottom: {layers: [8]}, towers: {layers: [4]}}
cluster: {threads: 1}
YAML
task_rows() { jq -r --arg task "$2" '.task_rows[$task] | "\(.labels) \(.scores)"' "$1/result.json"; }
log 0 1 >old.csv
log 5 5 >test.csv
expect_exit 0 "a source" "$MTPS" train job.yaml --run-dir source

# ---- the weight 0

like_empty() { # SENTENCE FIRST-DAY LAST-DAY CONDITION train-option...: masks the labels where the condition holds
    log "$2" "$3" "if ($4) { like = n % 4 - 1; spent = -1e6; w = 0 }" >masked.csv
    log "$2" "$3" "if ($4) like = spent = \"\"" >empty.csv
    for kind in masked empty; do
        rm -rf $kind
        expect_exit 0 "$1, with $kind labels" "$MTPS" train "${@:5}" --set data.train.files=$kind.csv --run-dir $kind
    done
    same "  gives the same model" "$(digest empty)" "$(digest masked)"
    same "  and the same report" "$(jq -c '.task_rows, .data.training.labels' empty/result.json)" \
        "$(jq -c '.task_rows, .data.training.labels' masked/result.json)"
}
like_empty "a training" 0 1 'n % 3' job.yaml
like_empty "a start on new days" 2 2 1 --from source
like_empty "a start whose learnt labels have expired" 0 2 'day == 0' --from source
same "  learns only the new day" "1000 0" "$(task_rows masked like)"
like_empty "an embedding start" 2 2 1 --from source --add-task share --load embeddings
same "  learns the source's scores" "0 1000" "$(task_rows masked like)"

log 0 1 'if (day == 1) { like = 0; w = 0 }' >log.csv
run "$MTPS" train job.yaml --set data.train.files=log.csv --run-dir waiting
log 0 1 >log.csv
expect_exit 0 "labels that get a weight" "$MTPS" train --from waiting --run-dir arrived
same "  are new to their task alone" "1000 0, 0 0" "$(task_rows arrived like), $(task_rows arrived click)"

log 0 2 'if (day == 0 && n % 4) like = ""; else if (day == 0) like = !like' >log.csv
expect_exit 0 "changed labels among missing ones" "$MTPS" train --from source --data log.csv --run-dir sparse
check "  are counted without those" grep -q 'task like have changed, so it learns 250 old rows again' "$err"

# ---- in a funnel

funnel=(--set 'tasks={click: {label: click, row_weight: w}, like: like}' --set 'model.funnel=[click, like]')
log 2 2 'w = 0' >unweighted.csv
run "$MTPS" train job.yaml "${funnel[@]}" --run-dir funnel
expect_exit 0 "a funnel whose first step has the weight 0" "$MTPS" train --from funnel --data unweighted.csv --run-dir later
same "  trains its later step" "0 0, 1000 0" "$(task_rows later click), $(task_rows later like)"
counted() { "$MTPS" eval -q funnel "$1" --json 2>"$err" | jq -r '[.eval[] | objects | .rows] | join(" ")'; }
n_clicks=$(awk -F, '$3 == 1' unweighted.csv | wc -l)
same "  and measures it, also among the clicks" "0 1000 $n_clicks" "$(counted unweighted.csv)"
cut -d, -f1-6 unweighted.csv >weightless.csv
same "a file without the weights has all labels" "1000 1000 $n_clicks" "$(counted weightless.csv)"

# ---- other weights

for time in time null; do
    log 0 1 'w = .9 ^ (last - day)' >log.csv
    run "$MTPS" train job.yaml --set data.train.files=log.csv --set data.time=$time --run-dir "first-$time" \
        --set 'features=[item, {name: moment, column: time}]'
    log 0 2 'w = .9 ^ (last - day)' >log.csv
    expect_exit 0 "weights by age, with data.time $time" "$MTPS" train --from "first-$time" --run-dir "second-$time"
    check "  leave the old days learnt" jq -e '.task_rows.like.labels | . >= 1000 and . < 1200' "second-$time/result.json"
    log 0 2 'if (i == 3) w = 0' >log.csv
    expect_exit 0 "some learnt rows get the weight 0" "$MTPS" train --from "second-$time" --run-dir "third-$time"
    same "  and nothing is learnt again" 0 "$(jq .steps "third-$time/result.json")"
    log 0 2 'if (i == 3) w = 0; like = !like' >log.csv
    expect_exit 0 "labels change as well" "$MTPS" train --from "second-$time" --run-dir "fourth-$time"
    check "  and are learnt again" jq -e '.task_rows.like.labels > 2700' "fourth-$time/result.json"
done

log 0 2 >log.csv
for change in click.row_weight=w like.row_weight=null; do
    expect_exit 0 "an embedding start with $change" "$MTPS" train --from source --data log.csv --add-task share \
        --load embeddings --set "tasks.$change" --run-dir "with-$change"
    same "  learns the source's scores of the old rows" "1000 2000" "$(task_rows "with-$change" "${change%%.*}")"
done
finish
