#!/usr/bin/env bash
# A ranking has the same bits after a switch of versions as from a freshly opened bundle, however that is stored.
. "${TOP:?}/tests/e2e/lib.sh"
: "${BUILD:?the build folder}"
need_server
need python3
lib=$BUILD/serve/libmtps_infer.so
if nm -D "$lib" 2>/dev/null | contains -E '__(asan|tsan)_init'; then skip "the library needs a sanitizer's runtime"; fi

rows 1 600 >train.csv
# The cells repeat, differ only late, need trimming, or mean the same or nothing.
awk 'BEGIN { split("a| a|a b|NULL||7|7.0|07|True|category|categorz|category_of_15_a|category_of_15_b|category_of_15|-", v, "|")
    print "item,author,kind,labels,weighted,duration"
    for (i = 0; i < 80; i++)
        print "i" i "," v[1 + i % 14] "," v[1 + i % 15] "," v[1 + i % 3] " l" i % 7 ",w" i % 3 ":" i % 4 " w9:1," (i % 9 ? i * i ".0" : "")
}' >items.csv
printf 'author,country\na,c1\n7,c2\n07,c3\ncategorz,NaN\n' >authors.csv
cat >job.yaml <<'YAML'
version: 2
data:
  train: train.csv
  joins: [{files: [items.csv], key: item}, {files: [authors.csv], key: author}]
features:
  - {names: [user, day, item, author, country, kind]}
  - {name: level, column: kind, kind: one_hot}
  - {name: labels, split: " ", pool: mean}
  - {name: weighted, split: " ", weight_split: ":", pool: mean}
  - {name: size, expr: "if(duration > 0, floor(log2(duration)), -1)"}
  - {name: duration, kind: dense, transform: [standardize]}
  - {name: bucket, column: duration, bucketize: 4}
  - {name: origin, cross: [country, kind]}
tables: {default: {dim: 4, init: {normal: 0.3}}}
tasks: {click: {label: click}}
model: {type: dnn, bottom: {layers: [12]}}
train: {batch_size: 128, lanes: 1}
YAML
expect_exit 0 "a model" "$MTPS" train -c job.yaml --run-dir run
expect_exit 0 "its version" "$MTPS" export run -o versions --with-joins --version 1
expect_exit 0 "the model trains on" "$MTPS" train -c job.yaml --run-dir run --set train.epochs=2
expect_exit 0 "its delta" "$MTPS" export run -o versions --with-joins --version 2 --delta-from versions/1
expect_exit 0 "and the same in one file" "$MTPS" export run -o whole --with-joins --version 2

expect_exit 0 "Python ranks alike with and without a warm-up" env MTPS_INFER_LIBRARY="$lib" PYTHONPATH="$TOP/serve/python" \
    python3 -B "$TOP/tests/e2e/serve/rank_versions.py"

rank() {
    curl -sS --fail -m "$patience" -H 'Content-Type: application/json' "$url/v1/models/$1:rank" \
        -d "{\"user\": {\"user\": \"u4\", \"day\": 1}, \"candidates\": [$(seq -s, -f '"i%g"' 0 89)]}"
}
mv versions/2 next
in_background "$MTPS" serve --bundle m=versions --bundle fresh=whole --port 0 --json --threads 2
until_true grep -q '"url"' "$out"
url=$(json url <"$out")
before=$(rank m)
mv next versions/2
until_true curl -s --fail -o /dev/null "$url/v1/models/m/versions/2"
check "the versions differ" test "$before" != "$(rank m)"
same "the server ranks as a fresh one does" "$(rank fresh)" "$(rank m)"
kill "$job"
wait "$job" || true
finish
