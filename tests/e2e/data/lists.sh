#!/usr/bin/env bash
# Lists as rows, and statistics of them as a side table (`items`): trained, exported and asked for.
. "${TOP:?}/tests/e2e/lib.sh"

# Items of even number are liked more, in the lists and in the log.
awk 'BEGIN { srand(5); print "user,seen,liked" >"users.csv"; print "user,item,like" >"log.csv"
    for (u = 0; u < 300; u++) {
        seen = liked = ""
        for (k = 0; k < 20; k++) {
            i = int(rand() * 50); seen = seen (k ? " " : "") "i" i
            if (rand() < (i % 2 ? 0.1 : 0.6)) liked = liked (liked == "" ? "" : " ") "i" i
        }
        printf "%d,%s,%s\n", u, seen, liked >"users.csv"
        for (k = 0; k < 10; k++) { i = int(rand() * 50); printf "%d,i%d,%d\n", u, i, rand() < (i % 2 ? 0.1 : 0.6) >"log.csv" }
    } }'
cat >lists.yaml <<'YAML'
version: 1
name: lists
data:
  train: {files: [users.csv], items: {of: seen, name: item, in: {was_liked: liked}}, where: "user < 250"}
  eval: {files: [users.csv], items: {of: seen, name: item, in: {was_liked: liked}}, where: "user >= 250"}
features: [{name: item}]
tasks: {like: {label: was_liked}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 64, lanes: 4, epochs: 2}
YAML
expect_exit 0 "a training on lists" "$MTPS" train -c lists.yaml -q --json
check "learns which items are liked" awk -v auc="$(json auc <"$out")" 'BEGIN { exit !(auc > 0.7) }'
want=$(digest runs/lists)
expect_exit 0 "one server and two workers" ranks 3 "$MTPS" train -c lists.yaml -q --run-dir runs/ranks --set data.cache=other
same "train the same bits" "$want" "$(digest runs/ranks)"

cat >log.yaml <<'YAML'
version: 1
name: log
include: lists.yaml
data:
  train: {files: [log.csv], items: null, where: "user < 250"}
  eval: {files: [log.csv], items: null, where: "user >= 250"}
  joins:
    - {files: [users.csv], key: item, items: {of: seen, name: item, in: {like_share: liked}, count: times}}
features: [{names: [times, like_share], kind: dense, default: mean, transform: [standardize]}]
tasks: {like: {label: like}}
hot_start: {from: runs/lists, mode: sparse}
YAML
MTPS_VERBOSE=1 expect_exit 0 "a training goes on from it, with a side table of the lists" "$MTPS" train -c log.yaml
check "and has its rows" grep -qE 'loaded +table/item ' "$err"
expect_exit 0 "scores of the checkpoint" "$MTPS" predict --ckpt runs/log --keep user,item,times,like_share -o want.csv
# The same statistics by awk, of the definition in docs/reference/values.md.
awk -F, 'NR > 1 { n = split($2, seen, " "); m = split($3, l, " "); split("", in_list)
        for (k = 1; k <= m; k++) in_list[l[k]] = 1
        for (k = 1; k <= n; k++) { all++; times[seen[k]]++; if (seen[k] in in_list) { likes++; liked[seen[k]]++ } } }
    END { for (i in times) printf "%s,%d,%.9f\n", i, times[i], (liked[i] + 20 * likes / all) / (times[i] + 20) }' users.csv |
    sort >by_hand.csv
tail -n +2 want.csv | awk -F, '{ printf "%s,%d,%.9f\n", $2, $3, $4 }' | sort -u >made.csv
check "are as counted by hand" cmp by_hand.csv made.csv

expect_error 78 'smooth: 20 .* 300 ' "a resume names other smoothing in plain numbers" \
    "$MTPS" train -c log.yaml --set data.joins.0.items.smooth=300

plain=(train -c log.yaml --set hot_start=null
    --set 'data.joins=[{files: [users.csv], key: user}]' --set 'features=[{name: liked, split: " "}]')
expect_exit 0 "a plain side table" "$MTPS" "${plain[@]}" --run-dir runs/plain
expect_exit 0 "and some of its rows" "$MTPS" "${plain[@]}" --run-dir runs/part --set "data.joins.0.where=user < 50"
different "are prepared apart" "$(digest runs/plain)" "$(digest runs/part)"
expect_error 78 'where' "and a run does not resume with other rows" "$MTPS" "${plain[@]}" --run-dir runs/part

cat >more.yaml <<'YAML'
include: log.yaml
data:
  joins:
    - {files: [users.csv], items: {smooth: 5}}
    - {files: [users.csv], key: user, items: {of: seen, name: item, count: n_seen}}
    - {files: [users.csv], key: item, items: {of: liked, name: item, count: n_likes}}
features: [{names: [n_seen, n_likes], kind: dense}]
YAML
expect_exit 0 "statistics by another key or of another list stand beside the included ones" \
    "$MTPS" config check -c more.yaml

expect_exit 0 "a side table that nothing reads" "$MTPS" train -c log.yaml --run-dir runs/unread --set 'features=[{name: item}]'
same "is not said to lack keys" 0 "$(grep -c 'rows have a matching' "$err")"

expect_exit 0 "a training on the lists of some users" "$MTPS" train -c log.yaml --run-dir runs/some --set "data.joins.0.where=user < 50"
different "does not take the data prepared for all" "$(digest runs/log)" "$(digest runs/some)"

expect_exit 0 "a bundle with side tables" "$MTPS" export --ckpt runs/log -o bundles --with-joins
expect_exit 0 "and one without" "$MTPS" export --ckpt runs/log -o bare --without-joins
"$MTPS" eval runs/log --json -q >want.json
same "eval finds the data that training prepared" "$(find . -name '*.segment' | sort)" \
    "$("$MTPS" eval runs/log --on train -q >/dev/null && find . -name '*.segment' | sort)"
scores() { # file that is expected, sentence, command
    run "${@:3}" --keep user,item,times,like_share -o got.csv
    same "$2" "0 $(cksum <"$1")" "$code $(cksum <got.csv)"
}
as_trained() { # state of the lists, which also names a new cache
    run "$MTPS" eval runs/log --json --set "data.cache=$1-eval"
    check "lists $1: eval is as in training" cmp want.json "$out"
    scores want.csv "so is predict" "$MTPS" predict runs/log --set "data.cache=$1"
    scores want.csv "with the configuration" "$MTPS" predict runs/log -c log.yaml
    scores want.csv "on three ranks" ranks 3 "$MTPS" predict runs/log --set "data.cache=$1-ranks"
    scores want.csv "of a bundle without side tables" "$MTPS" predict --bundle bare -c log.yaml
    expect_exit 0 "an export" "$MTPS" export runs/log --with-joins -o "$1-bundles"
    scores want.csv "has training's statistics" "$MTPS" predict --bundle "$1-bundles"
}

steps=(-c log.yaml --run-dir runs/steps --set 'checkpoint={every: 10 steps, increments: 20, increments_share: 10}')
expect_exit 75 "a training with increments stops" "$MTPS" train "${steps[@]}" --until 15
check "its statistics are cached" test -n "$(find . -name '*.lists')"
find . -name '*.lists' -exec sed -i 's/0[.]/1./g' {} +
expect_exit 0 "it goes on, on three ranks and with that cache damaged" ranks 3 "$MTPS" train "${steps[@]}"

sed -i '200,$d' users.csv
as_trained changed
newer=(--set 'data.joins.0.files=[users.csv]')
expect_exit 0 "files that are named" "$MTPS" predict runs/log "${newer[@]}" --set data.cache=changed \
    --keep user,item,times,like_share -o newer.csv
check "are counted anew" grep -q 'users.csv.*are recomputed' "$err"
expect_exit 1 "to other values" cmp -s want.csv newer.csv
scores newer.csv "for a bundle, too" "$MTPS" predict --bundle bare "${newer[@]}"
expect_exit 0 "an export that counts anew" "$MTPS" export runs/log --with-joins --recount -o newer
expect_exit 64 "needs the side tables" "$MTPS" export runs/log --without-joins --recount -o never
expect_exit 0 "other smoothing" "$MTPS" eval runs/log --set data.joins.0.items.smooth=1
check "is counted anew" grep -q 'users.csv.*are recomputed' "$err"
expect_exit 0 "a training on the newer lists" "$MTPS" train -c log.yaml --run-dir runs/newer

rm users.csv
as_trained gone
scores newer.csv "the recounted bundle has the newer values" "$MTPS" predict --bundle newer
run "$MTPS" predict runs/newer --keep user,item,times,like_share --set data.cache=gone
same "as has the newer training" "$(cut -d, -f1-4 newer.csv | checksum)" "$(cut -d, -f1-4 "$out" | checksum)"
expect_exit 0 "verify-export needs no lists" "$MTPS" verify-export --ckpt runs/log --bundle bare
expect_exit 0 "nor a side table that nothing reads" "$MTPS" eval runs/unread
scores want.csv "an increment has the statistics" "$MTPS" predict runs/steps --set data.cache=steps
expect_exit 0 "it is merged" "$MTPS" ckpt merge runs/steps -o runs/merged
expect_exit 0 "and verified" "$MTPS" ckpt verify runs/merged
scores want.csv "with them" "$MTPS" predict runs/merged --set data.cache=merged
finish
