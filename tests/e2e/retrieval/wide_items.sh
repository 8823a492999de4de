#!/usr/bin/env bash
# A catalogue whose vectors are not held twice has the metrics and the lists of one whose vectors are.
. "${TOP:?}/tests/e2e/lib.sh"
# One thread evaluates slices of 2,048 such items, and three take all at once. Many scores are equal.
awk 'BEGIN { srand(1); print "video,author,vector"; for (j = 8; j < 2048; j++) rest = rest " 0"
    for (v = 0; v < 2600; v++) { printf "%d,%d,", v, v % 5
        for (j = 0; j < 8; j++) printf "%s%d", j ? " " : "", 3 * (v % 8 == j) + 2 * rand()
        print rest } }' >videos.csv
views() { awk -v n="$1" 'BEGIN { srand(n); print "user,video"; for (i = 0; i < n; i++) print i % 16 "," 8 * int(325 * rand()) + i % 8 }'; }
views 320 >train.csv
{ views 400 && echo 99,8; } >test.csv
cat >job.yaml <<'YAML'
version: 2
data:
  train: train.csv
  eval: test.csv
  user: user
  joins: [{files: videos.csv, key: video}]
  counters: [{name: watched, of: user, last: 20, value: video, others: 2}]
features: [{name: video}, {name: content, column: video}, {name: watched, table: content, pool: mean}]
tables: {content: {vectors: vector, dim: 2048}}
tasks:
  next:
    retrieve: {item: video, catalogue: table, columns: [author], negatives: 8, user_side: {of: [watched]}, item_side: {of: [content]}}
metrics: {top_k: [50, 5]}
train: {batch_size: 160, epochs: 1}
cluster: {threads: 1}
YAML
figures() { grep -oE '"[a-z_.]+@[0-9]+": ?[0-9.]{1,9}' "$out" | tr -d ' ' | sort; }
expect_exit 0 "a model is evaluated in slices" "$MTPS" train job.yaml --run-dir run --json
sliced=$(figures)
check "  and finds new videos" grep -qE '"new_items.recall@50":0.0?[1-9]' <<<"$sliced"
expect_exit 0 "and at once" "$MTPS" eval run --json --set cluster.threads=3
same "  with the same metrics" "$(figures)" "$sliced"
expect_exit 0 "its plan" "$MTPS" train job.yaml --dry-run
same "  has embedding rows only for the watched videos" "$(tail -n +2 train.csv | cut -d, -f2 | sort -u | wc -l)" \
    "$(awk '$1 == "video_bias" { print $3 }' "$out")"

printf '%s\n' user,video 1,"$(sed -n '2s/.*,//p' train.csv)" 2,2599 99,17 >asked.csv
lists() { "$MTPS" recommend -q -i asked.csv -o - "$@" || echo "fails $RANDOM"; }
expect_exit 0 "an export" "$MTPS" export run -o bundle --with-joins --with-counters
for options in '--top-k 200' '--explore --new-share 0.5' '--max-per author=2' --similar; do
    read -ra words <<<"$options"
    same "computed vectors give the lists of kept ones: $options" "$(lists bundle "${words[@]}")" \
        "$(MTPS_ITEM_VECTORS=computed lists bundle "${words[@]}")"
done
MTPS_ITEM_VECTORS=no expect_error 64 "expected kept or computed" "another word" "$MTPS" recommend bundle -i asked.csv -o -
same "so do vectors that stay in a temporary file" "$(lists run)" "$(lists run --mmap)"

# ---- a side file that the bundle does not need
expected=$(lists bundle)
scores=$("$MTPS" predict -q --bundle bundle -i asked.csv -o -)
printf '\37\213\10 damaged' >videos.csv
same "a damaged side file changes no list" "$expected" "$(lists bundle)"
expect_exit 0 "nor stops predict" "$MTPS" predict --bundle bundle -i asked.csv -o -
same "  which has the same scores" "$scores" "$(<"$out")"
check "  and warns" grep -q "videos.csv.*only the bundle's side tables are used" "$err"
expect_error 64 "author" "but its columns cannot be kept" "$MTPS" predict -q --bundle bundle -i asked.csv -o - --keep author
finish
