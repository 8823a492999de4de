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
expect_exit 0 "a training goes on from it, with a side table of the lists" "$MTPS" train -c log.yaml
check "and has its rows" grep -qE 'loaded +table/item ' "$err"
expect_exit 0 "scores of the checkpoint" "$MTPS" predict --ckpt runs/log --keep user,item,times,like_share -o want.csv
# The same statistics by awk, of the definition in docs/values.md.
awk -F, 'NR > 1 { n = split($2, seen, " "); m = split($3, l, " "); split("", in_list)
        for (k = 1; k <= m; k++) in_list[l[k]] = 1
        for (k = 1; k <= n; k++) { all++; times[seen[k]]++; if (seen[k] in in_list) { likes++; liked[seen[k]]++ } } }
    END { for (i in times) printf "%s,%d,%.9f\n", i, times[i], (liked[i] + 20 * likes / all) / (times[i] + 20) }' users.csv |
    sort >by_hand.csv
tail -n +2 want.csv | awk -F, '{ printf "%s,%d,%.9f\n", $2, $3, $4 }' | sort -u >made.csv
check "are as counted by hand" cmp by_hand.csv made.csv

expect_error 78 'smooth: 20 .* 300 ' "a resume names other smoothing in plain numbers" \
    "$MTPS" train -c log.yaml --set data.joins.0.items.smooth=300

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
same "is not said to lack keys" 0 "$(grep -c 'rows have their' "$err")"

expect_exit 0 "a training on the lists of some users" "$MTPS" train -c log.yaml --run-dir runs/some --set "data.joins.0.where=user < 50"
check "does not take the data prepared for all" test "$(digest runs/log)" != "$(digest runs/some)"

expect_exit 0 "a bundle with side tables" "$MTPS" export --ckpt runs/log -o bundles --with-joins
expect_exit 0 "and one without" "$MTPS" export --ckpt runs/log -o bare
warnings() { # how many, sentence
    local command
    for command in 'eval --ckpt runs/log' 'predict --ckpt runs/log -i log.csv' 'predict --bundle bare' \
        "export --ckpt runs/log --with-joins -o again$1"; do
        # shellcheck disable=SC2086
        run "$MTPS" $command
        same "$command: $2" "0 $1" "$code $(grep -c 'users.csv.*not as in training' "$err")"
    done
}
touch users.csv
warnings 0 "the same lists pass"
sed -i '$d' users.csv
warnings 1 "other lists are named"
rm users.csv
expect_exit 0 "needs no lists" "$MTPS" predict --bundle bundles -o got.csv
check "and scores as the checkpoint" cmp <(cut -d, -f5 want.csv) got.csv
finish
