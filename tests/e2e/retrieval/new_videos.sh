#!/usr/bin/env bash
# Drafts with vectors of the items: hidden ids, the metrics of new items, and their reserved places.
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with numpy) || skip "no Python has numpy (launch/install.sh test)"
oracle() { "$python" "$TOP/tests/e2e/retrieval/new_videos.py" "$@"; }
oracle make

# ---- hidden ids ----

cat >hide.yaml <<'YAML'
version: 2
data: {train: once.csv}
features: [{name: id}, {name: witness, column: id}]
tables:
  default: {init: zero, optimizer: {sgd: {lr: 1000}}}
  id: {init: {constant: 2}, id_dropout: 0.3}
tasks: {click: {label: click}}
model: {type: lr}
train: {batch_size: 1000, epochs: 1}
YAML
expect_exit 0 "one step with id_dropout" "$MTPS" train hide.yaml
for table in id witness; do "$MTPS" ckpt dump runs/hide --table $table --with-ids -q -o $table.csv; done
check "  reads that share of the ids as zeros, and leaves them as they were" oracle hidden

# ---- a feed ----

expect_exit 0 "the draft of a feed" "$MTPS" init --quick --data views.csv --eval later_views.csv --join videos.csv:video_id -o feed.yaml
small=(feed.yaml --set train.epochs=2 --set train.batch_size=128 --set train.lanes=2 --set tables.default.dim=32)
expect_exit 0 "  trains" "$MTPS" train "${small[@]}" --set cluster.threads=2
expect_exit 0 "  also on two workers" ranks 3 "$MTPS" train "${small[@]}" --run-dir ranks --set cluster.threads=1
same "  with the same bits" "$(digest runs/feed)" "$(digest ranks)"
lists() { "$MTPS" recommend -q "$@" --by next; }
is_new='contains(video_id, "new")'
lists runs/feed -i users.csv --filter "$is_new" --top-k 1000 -o scores.csv
check "  reports the recall of new videos, and that of the cosine" oracle recall runs/feed ranks
awk -F, -v OFS=, 'NR == 1 { for (i = 1; i <= NF; i++) if ($i == "video_id") at = i } !hit && $at ~ /^new/ { hit = $at } hit { $at = hit } 1' later_views.csv >one_hit.csv
error_on() { "$MTPS" eval runs/feed "$1" --json 2>/dev/null | json 'new_items.error@20'; }
check "  whose error is small with many videos, but not with the viewers of one" \
    awk -v many="$(error_on later_views.csv)" -v one="$(error_on one_hit.csv)" 'BEGIN { exit !(many > 0 && many < 0.1 && one > 0.5) }'

explore=(-i users.csv --explore --new-share 1 --new-if "$is_new" --top-k 10)
lists runs/feed "${explore[@]}" -o drawn.csv
check "  draws new videos by score, with the true probabilities" oracle drawn 0.25
"$MTPS" export runs/feed -q -o even --with-counters --counters-before 1709999999 --set tasks.next.retrieve.draw_new=null
lists even "${explore[@]}" -o drawn.csv
check "  and evenly without draw_new" oracle drawn inf
expect_exit 0 "  scores a file with its bundle" "$MTPS" predict even -i later_views.csv -o scored.csv
same "  and misses no key in a side table that no feature reads" 0 "$(grep -c 'rows have a matching' "$err")"

cp videos.csv frames.csv
expect_exit 0 "a draft with two tables of the same columns" "$MTPS" init --quick --data views.csv --join videos.csv:video_id --join frames.csv:video_id -o two.yaml
same "  warns that the second is hidden" 1 "$(grep -c 'of frames.csv is not used, because videos.csv has' "$err")"

grep -v '^old1' videos.csv >some.csv
expect_exit 0 "a draft whose table lacks some videos of the log" "$MTPS" init --quick --data views.csv --join some.csv:video_id -o some.yaml
expect_exit 0 "  trains" "$MTPS" train some.yaml --set train.max_steps=2 --set data.holdout=null
printf 'user_id\nnobody\n' >nobody.csv
listed() { lists runs/some -i nobody.csv --top-k 1000 --filter 'not contains(video_id, "new9") and not contains(video_id, "new8")' -o listed.csv >/dev/null && grep -oE '(old|new)[0-9]+' listed.csv | sort; }
wanted() { grep -ohE '(old|new)[0-9]+' views.csv some.csv | grep -v 'new[89]' | sort -u; }
same "  lists the videos of both" "$(wanted)" "$(listed)"
sed -i '/^old2/d; /^new5/d' some.csv
same "  and loses only those without a view when the table shrinks" "$(wanted)" "$(listed)"

# ---- the predicted popularity ----

# The high temperature leaves only the biases in the scores.
cat >popular.yaml <<'YAML'
version: 2
data: {train: uneven.csv, user: user_id, joins: [{files: short.csv, key: video_id}]}
features: [{names: [user_id, video_id]}, {name: looks, column: video_id}]
tables: {default: {dim: 4}, looks: {vectors: content, dim: 6}}
tasks:
  next: {retrieve: {item: video_id, catalogue: both, negatives: 24, temperature: 1000, popularity: {of: looks, weight: 0.5}}}
  later: {retrieve: {temperature: 1000}}
train: {batch_size: 32, lanes: 2, epochs: 30, optimizer: {adam: {lr: 0.005}}}
cluster: {threads: 1}
YAML
for bias in true false; do
    expect_exit 0 "retrieve.popularity with bias: $bias" "$MTPS" train popular.yaml --run-dir $bias --set tasks.next.retrieve.bias=$bias
    "$MTPS" predict $bias -q -i unseen.csv -o popular.csv
    check "  gives new videos the scores of a ridge regression" oracle ridge
done

# ---- ranking ----

expect_exit 0 "a ranking draft" "$MTPS" init --quick --data shown.csv --eval later_shown.csv --label click --join videos.csv:video_id -o rank.yaml
expect_exit 0 "  trains" ranks 3 "$MTPS" train rank.yaml --set train.epochs=3 --set data.valid=null --set train.early_stop=null --set cluster.threads=1
"$MTPS" predict runs/rank -q -i later_shown.csv -o predicted.csv
check "  reports the AUC on new videos, and that of the cosine" oracle auc runs/rank
{ cat rank.yaml; echo 'hot_start: {from: runs/rank}'; } >again.yaml
expect_exit 0 "  and can be hot-started" "$MTPS" train again.yaml --set train.max_steps=1 --set cluster.threads=1

awk -F, 'NR == FNR { vector[$1] = substr($0, length($1) + 1); next }
    FNR == 1 { while ($(++key) != "video_id"); } FNR <= 300 { print $0 vector[$key] }' videos.csv shown.csv >own.csv
followed=("$MTPS" train rank.yaml --follow --set data.train=arriving --set data.eval=null --set follow.complete=rename --set cluster.threads=1)
mkdir arriving
in_background "${followed[@]}" --run-dir waiting
eventually "  follows an empty folder" grep -q 'the model will be built' "$err"
mv own.csv arriving
eventually "  until a file comes that has the vectors itself" grep -qE 'pass 1:|left out' "$err"
kill "$job"
wait "$job" || true
same "  and does not leave it out" 0 "$(grep -c 'left out' "$err")"
for run in waiting ready; do
    expect_exit 0 "  and ends as the job $run" "${followed[@]}" --run-dir $run --set follow.stop_when_idle=0
done
same "  with the same bits as if the file had been there from the start" "$(digest ready)" "$(digest waiting)"
finish
