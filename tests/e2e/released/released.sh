#!/usr/bin/env bash
# Files that a release stored open whole and give the scores that they gave.
#
# stored/1.tar.gz, by 0.1.0: a run, a bundle with a side table, rows with their scores, and the
#   checkpoint's digest. The rows have values that data.values: normalized reads differently:
#   1005.0, True, NaN, lists in brackets, times with a zone.
# stored/2.tar.gz, by 0.2.0: the runs of variants.txt (a name and its options), four kinds of
#   bundles, their scores and digests, and a Python program with its output.
# stored/3.tar.gz, by 0.3.0: the same for every model type, with calibration and named scores; a job
#   that followed a log, with its versions.
# stored/4.tar.zst, by 0.4.0: runs and bundles with blocks, counters, dated tables and retrieval, and the
#   bundles' lists for users.csv; a followed job that has erased a user. Its store/ is for mirror/released.sh.
# stored/5.tar.zst, by 0.5.0: a paused chain of increments from two servers; a bundle with a large table,
#   whose log wide.sh prints; a drafted feed with a holdout, also as a followed job; and a log of served lists.
# stored/6.tar.zst, by 0.6.0: a run that ends within an epoch; a paused hot start from it with one more task;
#   drafts for a log of impressions and for a blended feed, the latter also as a followed job.
# stored/7.tar.zst, by 0.7.0: paused runs with the automatic batch and with a changed one; a hot start that adds
#   a task with its own embeddings and a standardised regression; a short file; a draft with newest().
# stored/8.tar.zst, by 0.8.0: two nights of `mtps retrain`; drafts with tables of vectors, one of them also as a
#   followed job whose version has layers; and a bundle with packed counters.
# stored/9.tar.zst, by 0.9.0: two nights with counted tests and an erasure; a hot start on a rolling export without
#   times; a run that was paused within a sweep of the shuffle; and two pickles of the Python packages.
# stored/10.tar.zst, by 0.10.0: two nights with late likes and copies of a side table; a run with a boosted rare task and
#   an added epoch; a paused hot start that adds a task; the estimator's checkpoint; and two pickles.
# stored/11.tar.zst, by 0.11.0: a paused run with a list of numbers, whose log moved and whose rate changed; a paused hot
#   start from it; two nights; a model of unwrapped JSON values; and a pickle whose task has a name beyond ASCII.
# stored/12.tar.zst, by 0.12.0: a paused run with averaged weights on two servers; a paused hot start from it; two nights with
#   averaged weights; a calibrated run with a holdout; and a pickle with its curves and importances.
# stored/13.tar.zst, by 0.13.0: a run without Fletcher32; a paused hot start that grows its model and carries its sums; two
#   retrieval tasks with their own temperatures; two nights; and a pickle.
# stored/14.tar.zst, by 0.14.0: a run of two workers; a paused `train --from` that adds a task; a list that skips its
#   padding; a model of JSON Lines; two nights; and a pickle.
# stored/15.tar.zst, by 0.15.0: a run whose task with log_mse has a factor; a paused hot start from it that adds a task, skips
#   the learnt rows of early.csv and learns only the new label from late.csv; a run on imported vectors; a bundle with a decimal
#   comma; two nights with an erasure between them; and a pickle. Its checkpoints have format 7, and its bundles 3 and 4.
# stored/16.tar.zst, by 0.16.0: a run with factors on the odds and limited numbers, and its calibration; paused runs with their
#   source's scores, with two lanes, and of lr; a run with weights of 0; two nights; and a pickle. Its checkpoints have format 8,
#   and its bundles 5 and 6.
# stored/emulated_card.tar.zst, by 0.17.0 on the emulated card: a finished run and a paused hot start, for released_card.sh.
# stored/defaults.tar.zst, by 0.8.0, 0.9.0 and 0.14.0: models whose defaults have changed, for released_defaults.sh.
# stored/padded_lists.tar.zst, by 0.13.0: models whose list has `missing`, for released_lists.sh.
# stored/readings.tar.zst, by 0.13.0: models with a decimal comma or JSON Lines, for released_readings.py.
# stored/stateless.tar.zst, by 0.7.0: a checkpoint without the states of its counters, for hot_counter_changes.sh.
# shellcheck disable=SC2154 # out, err: lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/released/released_lib.sh
. "$TOP/tests/e2e/released/released_lib.sh"

checkpoint() { # NAME RUN ROWS SCORES DIGEST-FILE
    same "$1: the digest is the same to the bit" "$(digest "$2")" "$(cat "$5")"
    scores "$1: the checkpoint gives the scores that it gave" "$4" --ckpt "$2" --data "$3"
    expect_exit 0 "$1: a bundle is exported from it" "$MTPS" export --ckpt "$2" -o "$2.again" --without-counters
    scores "$1: and gives the same scores" "$4" --bundle "$2.again" --data "$3"
}

# A hot start without steps loads everything, also when version 2 reads some values differently.
hot_start() { # NAME CONFIG RUN ROWS SCORES
    local hot=(train -c "$2" --set "hot_start={from: $3, mode: all}" --set train.max_steps=0 --set data.eval=null
        --set data.eval_counters=separate) # as the stored scores were counted
    expect_exit 0 "$1: a hot start from it" "$MTPS" "${hot[@]}" --run-dir hot
    scores "$1: gives the same scores" "$5" --ckpt hot --data "$4"
    expect_exit 0 "$1: a hot start with other rules for values" "$MTPS" "${hot[@]}" --run-dir hot2 \
        --set data.values=normalized --set data.hex_ids=true
    check "$1: keeps the model, and warns" grep -q 'hot start: data is kept' "$err"
    check "$1: and restarts nothing" test "$(grep -c initialised hot2/hot_start.json)" = 0
}

unpack 1
checkpoint 0.1.0 run rows.csv scores.csv digest
scores "0.1.0: the bundle gives the scores that it gave" scores.csv --bundle bundle --data rows.csv
hot_start 0.1.0 run/config.yaml run rows.csv scores.csv

unpack 2
hot_start 0.2.0 config.yaml runs/plain test.csv scores/plain.csv
while read -r name _; do
    checkpoint "0.2.0, $name" "runs/$name" test.csv "scores/$name.csv" "scores/$name.digest"
done <variants.txt
for bundle in bundles/*; do
    name=${bundle##*/}
    scores "0.2.0: the bundle '$name' gives the scores that it gave" "scores/bundle-$name.csv" \
        --bundle "$bundle" --data test.csv
done

# Two runs were paused by --until; an epoch has 38 steps.
while read -r name options; do
    [[ $options == *--until* ]] || continue
    read -ra words <<<"${options%--until*}"
    expect_exit 0 "0.2.0, $name: the paused run resumes" "$MTPS" train -c config.yaml "${words[@]}" --run-dir "runs/$name" --json
    check "  from its checkpoint" grep -qE "resum.*step-0*${options##* }\b" "$err"
    same "  and ends with its epoch" 38 "$(json steps <"$out")"
done <variants.txt

unpack 3
while read -r name _; do
    checkpoint "0.3.0, $name" "runs/$name" test.csv "scores/$name.csv" "scores/$name.digest"
done <variants.txt
for name in attention ranked stream two_tower; do
    scores "0.3.0: the bundle '$name' gives the scores that it gave" "scores/bundle-$name.csv" \
        --bundle "bundles/$name" --data counted.csv
done
# The experts of a released type get a gate in front, and a tower gets another input.
{ echo "include: config.yaml" && "$MTPS" config definition config.yaml; } |
    sed -e '/name: expert/ s/of: \[input\]/of: [gated]/' -e '/name: tower/ s/of: \[/of: [price, /' \
        -e '/name: input/ a\    - {name: gated, gate: {by: [tab], init: identity}, of: input}' >edited.yaml
expect_exit 0 "0.3.0: a type's edited definition starts hot" "$MTPS" train -c edited.yaml --run-dir edited \
    --set 'hot_start={from: runs/mmoe, mode: all}' --set train.max_steps=0 --set data.eval=null
check "  with its new block and input" test "$(grep -cE '"name": "(gated/layer0/b|tower/buy/layer0/w/price)"' edited/hot_start.json)" = 2
check "  and all of its old state" test "$(grep -cE '"(skipped|fresh)"' edited/hot_start.json)" = 0
scores "  and gives the same scores" scores/mmoe.csv --ckpt edited --data test.csv
expect_exit 0 "0.3.0: a paused pass resumes" "$MTPS" train -c config.yaml --set data.one_pass=true --run-dir runs/one_pass
check "  from its checkpoint" grep -qE 'resum.*step-0*20\b' "$err"

cp -r later/. .
expect_exit 0 "0.3.0: a followed job goes on" "$MTPS" train -c stream.yaml --follow --publish bundles/stream \
    --set follow.stop_when_idle=0 --run-dir runs/stream
same "  with its verdicts, to pass 12" "7 learnt 1 set aside 4 learnt" "$(outcomes)"
check "  and version 11" test -d bundles/stream/11 -a ! -e bundles/stream/12
expect_exit 0 "  and is rolled back" "$MTPS" passes rollback runs/stream 9
same "  to before pass 9" "7 learnt 1 set aside 4 rolled back" "$(outcomes)"

need zstd
unpack 4
checkpoint "0.4.0, graph" runs/graph test.csv scores/graph.csv scores/graph.digest
expect_exit 0 "0.4.0, graph: a hot start from it" "$MTPS" train -c graph.yaml --run-dir hot \
    --set 'hot_start={from: runs/graph, mode: all}' --set train.max_steps=0 --set data.eval=null
scores "  gives the same scores" scores/graph.csv --ckpt hot --data test.csv
for name in counted pairs stream; do
    same "0.4.0, $name: the digest is the same to the bit" "$(digest "runs/$name")" "$(cat "scores/$name.digest")"
done
for name in counted pairs; do
    scores "0.4.0, $name: the checkpoint gives the scores that it gave" "scores/$name.csv" --ckpt "runs/$name"
    lists "0.4.0, $name: the bundle gives the lists that it gave" "scores/lists-$name.csv" "bundles/$name"
    expect_exit 0 "0.4.0, $name: a bundle is exported from the checkpoint" "$MTPS" export "runs/$name" -o "$name.again" \
        --with-joins --with-counters
    lists "  and gives the same lists" "scores/lists-$name.csv" "$name.again"
done
for name in counted graph; do
    scores "0.4.0: the bundle '$name' gives the scores that it gave" "scores/bundle-$name.csv" \
        --bundle "bundles/$name" --data test.csv
done
for name in counted graph pairs; do
    expect_exit 0 "0.4.0, $name: the run resumes for a second epoch" "$MTPS" train -c "$name.yaml" --run-dir "runs/$name" \
        --set train.epochs=2
    check "  from its checkpoint" grep -qE 'resum.*step-0*[13]8\b' "$err"
done
cp -r later/. .
expect_exit 0 "0.4.0: a followed job goes on without its store" "$MTPS" train -c stream.yaml --follow \
    --set follow.stop_when_idle=0 --run-dir runs/stream
same "  with its verdicts, to pass 12" "7 learnt 1 set aside 4 learnt" "$(outcomes)"

unpack 5
checkpoint "0.5.0, chain" runs/chain test.csv scores/chain.csv scores/chain.digest
checkpoint "0.5.0, wide" runs/wide wide-test.csv scores/wide.csv scores/wide.digest
scores "0.5.0: the large table gives the scores that it gave" scores/bundle-wide.csv --bundle bundles/wide --data wide-test.csv
expect_exit 0 "0.5.0, chain: a hot start from it" "$MTPS" train -c chain.yaml --run-dir hot \
    --set 'hot_start={from: runs/chain, mode: all}' --set train.max_steps=0 --set data.eval=null
scores "  gives the same scores" scores/chain.csv --ckpt hot --data test.csv
expect_exit 0 "0.5.0, chain: the paused run resumes" "$MTPS" train -c chain.yaml --run-dir runs/chain
check "  from its last increment" grep -qE 'resum.*step-0*30\b' "$err"
expect_exit 0 "  and its checkpoints are sound" "$MTPS" ckpt verify runs/chain
feeds() { # RELEASE
    for name in feed stream; do
        same "$1, $name: the digest is the same to the bit" "$(digest "runs/$name")" "$(cat "scores/$name.digest")"
        lists "$1, $name: the bundle gives the lists that it gave" "scores/lists-$name.csv" "bundles/$name"
        expect_exit 0 "$1, $name: a bundle is exported from the checkpoint" "$MTPS" export "runs/$name" -o "$name.again" \
            --with-joins --with-counters
        lists "  and gives the same lists" "scores/lists-$name.csv" "$name.again"
    done
    expect_exit 0 "$1, feed: the finished run is started again" "$MTPS" train -c feed.yaml --run-dir runs/feed
    same "  and keeps its model" "$(cat scores/feed.digest)" "$(digest runs/feed)"
    cp later/* events
    expect_exit 0 "$1: a followed job goes on" "$MTPS" train -c feed.yaml --follow --publish bundles/stream \
        --set follow.stop_when_idle=0 --run-dir runs/stream
    same "  to pass 20" "20 learnt" "$(outcomes)"
    expect_exit 0 "  and its newest version recommends" "$MTPS" recommend bundles/stream/20 -i users.csv
}
feeds 0.5.0

unpack 6
for name in half grown; do
    checkpoint "0.6.0, $name" "runs/$name" test.csv "scores/$name.csv" "scores/$name.digest"
done
expect_exit 0 "0.6.0, half: a hot start from it" "$MTPS" train -c half.yaml --run-dir hot \
    --set 'hot_start={from: runs/half, mode: all}' --set train.max_steps=0 --set data.eval=null
scores "  gives the same scores" scores/half.csv --ckpt hot --data test.csv
for name in grown half; do
    expect_exit 0 "0.6.0, $name: the run resumes" "$MTPS" train -c "$name.yaml" --set train.epochs=2 --json
    check "  from its checkpoint" grep -qE 'resum.*step-0*[1-9]' "$err"
    same "  and ends with its second epoch" 76 "$(json steps <"$out")"
done
run "$MTPS" eval runs/lists lists.csv --json
check "0.6.0, lists: the checkpoint knows the rows that it has learnt" grep -q '"learnt":{"eval"' "$out"
scores "  and gives the scores that it gave" scores/lists.csv --ckpt runs/lists --data lists-test.csv
scores "  as does its bundle" scores/bundle-lists.csv --bundle bundles/lists --data lists-test.csv
expect_exit 0 "  and a bundle that is exported now" "$MTPS" export runs/lists -o lists.again --with-counters
scores "  gives the same scores" scores/bundle-lists.csv --bundle lists.again --data lists-test.csv
expect_exit 0 "  the finished run is started again" "$MTPS" train -c lists.yaml
same "  and has its digest" "$(cat scores/lists.digest)" "$(digest runs/lists)"
lists "0.6.0, feed: the bundle gives the new items that it gave" scores/lists-new.csv bundles/feed --drop-seen
feeds 0.6.0

unpack 7
for name in auto shaped grown short; do
    checkpoint "0.7.0, $name" "runs/$name" test.csv "scores/$name.csv" "scores/$name.digest"
done
for name in grown short; do
    scores "0.7.0: the bundle '$name' gives the scores that it gave" "scores/bundle-$name.csv" \
        --bundle "bundles/$name" --data test.csv
    expect_exit 0 "0.7.0, $name: a hot start from it" "$MTPS" train "$name.yaml" --run-dir "hot-$name" \
        --set "hot_start={from: runs/$name, mode: all}" --set train.max_steps=0 --set data.eval=null
    scores "  gives the same scores" "scores/$name.csv" --ckpt "hot-$name" --data test.csv
done
scores "0.7.0: the bundle 'lists' gives the scores that it gave" scores/bundle-lists.csv --bundle bundles/lists --data lists-test.csv
run "$MTPS" eval runs/lists lists.csv --json
check "0.7.0, lists: the checkpoint knows the rows that it has learnt" grep -q '"learnt":{"eval"' "$out"
for name in grown short lists; do
    expect_exit 0 "0.7.0, $name: the finished run is started again" "$MTPS" train "$name.yaml"
    same "  and has its digest" "$(cat "scores/$name.digest")" "$(digest "runs/$name")"
done
while read -r name first last setting; do
    expect_exit 0 "0.7.0, $name: the run resumes" "$MTPS" train "$name.yaml" --json --set cluster.threads=1 ${setting:+--set "$setting"}
    check "  from its checkpoint" grep -qE "resum.*step-0*$first\b" "$err"
    same "  and ends where it would have ended" "$last" "$(json steps <"$out")"
done <<RUNS
grown 76 114 train.epochs=3
auto 200 1520 train.batch_size=auto
shaped 16 43 train.batch_size=128
RUNS
same "0.7.0, auto: the run keeps its stale network and its beta2" "1 false" \
    "$(sed -nE 's/.*"train.(network_staleness|rescale_beta2)": \{"value": ([^,]*),.*/\2/p' runs/auto/decisions.json | xargs)"

unpack 8
tar -xmf bundles/packed.tar.zst -C bundles
ln -s run-2 runs/retrain/served && ln -s run-2 runs/retrain/current
for name in feed rank retrain stream; do
    same "0.8.0, $name: the digest is the same to the bit" "$(digest "runs/${name/retrain/retrain/run-2}")" "$(cat "scores/$name.digest")"
done
scores "0.8.0, rank: the checkpoint gives the scores that it gave" scores/rank.csv --ckpt runs/rank --data test.csv
scores "0.8.0, retrain: so does that of the second night" scores/retrain.csv --ckpt runs/retrain/run-2 --data test.csv
for name in night rank; do
    scores "0.8.0: the bundle '$name' gives the scores that it gave" "scores/bundle-$name.csv" \
        --bundle "bundles/$name" --data test.csv
done
scores "0.8.0: packed counters give the scores that they gave" scores/bundle-packed.csv --bundle bundles/packed --data packed-test.csv
lists "0.8.0, feed: the bundle gives the lists that it gave" scores/lists-feed.csv bundles/feed --top-k 65
lists "0.8.0, stream: so do its layers" scores/lists-stream.csv bundles/stream --top-k 65 --filter "author_id == 'a7'"
expect_exit 0 "0.8.0, feed: a bundle is exported from the checkpoint" "$MTPS" export runs/feed -o feed.again
lists "  and gives the same lists" scores/lists-feed.csv feed.again --top-k 65
while read -r name setting; do
    expect_exit 0 "0.8.0, $name: the finished run is started again" "$MTPS" train "$name.yaml" --set cluster.threads=1 ${setting:+--set "$setting"}
    same "  and has its digest" "$(cat "scores/$name.digest")" "$(digest "runs/$name")"
done <<RUNS
feed
rank train.epochs=3
RUNS
night=("$MTPS" retrain night.yaml --hot --publish bundles/night --json)
sed -i 's/^./0/' runs/retrain/run-2/settings # any new key changes this hash
expect_exit 0 "0.8.0: the second night is repeated" "${night[@]}" --test later/day-5.csv
same "  and finds its run" "unchanged runs/retrain/run-2" "$(json outcome <"$out") $(json run <"$out")"
mv later/day-5.csv log
expect_exit 0 "0.8.0: a third night" "${night[@]}" --test later/day-6.csv
same "  is published" "published 3" "$(json outcome <"$out") $(json version <"$out")"
check "  and trains the new day alone" grep -q '"rows.trained": {"value": 600,' runs/retrain/run-3/decisions.json
mv later/events-2.csv events && mv later-videos/upload-2.csv stream-videos
expect_exit 0 "0.8.0: a followed job goes on" "$MTPS" train stream.yaml --follow --publish bundles/stream \
    --set follow.stop_when_idle=0 --set cluster.threads=1
same "  to pass 2" "2 learnt" "$(outcomes)"
expect_exit 0 "  and its newest version recommends" "$MTPS" recommend bundles/stream -i users.csv --top-k 65 \
    --filter "author_id == 'a2'"
check "  the new upload too" grep -q ',v65,' "$out"

unpack 9
ln -s run-2 runs/retrain/served && ln -s run-2 runs/retrain/current
for name in swept untimed; do
    checkpoint "0.9.0, $name" "runs/$name" test.csv "scores/$name.csv" "scores/$name.digest"
done
same "0.9.0, retrain: the digest is the same to the bit" "$(digest runs/retrain/run-2)" "$(cat scores/retrain.digest)"
scores "  the checkpoint gives the scores that it gave" scores/retrain.csv --ckpt runs/retrain/run-2 --data test.csv
scores "  as does its version" scores/bundle-night.csv --bundle bundles/night --data test.csv
expect_exit 0 "0.9.0, swept: the paused run resumes" "$MTPS" train swept.yaml
check "  from its checkpoint" grep -qE 'resum.*step-0*20\b' "$err"
scores "  and ends with the scores that the release reached" scores/swept-finished.csv --ckpt runs/swept --data test.csv
mv later/export.csv .
expect_exit 0 "0.9.0, untimed: a hot start on the next export" "$MTPS" train plain.yaml --run-dir next \
    --set 'hot_start={from: runs/untimed, mode: all}'
check "  trains its 600 new rows, and few others" grep -qE '"rows.trained": \{"value": 6[0-9]{2},' next/decisions.json
mv later/day-4.csv log
expect_exit 0 "0.9.0: a third night" "${night[@]}" --count-test --test later/day-5.csv
same "  is published" "published 3" "$(json outcome <"$out") $(json version <"$out")"
check "  and trains the new day alone" grep -q '"rows.trained": {"value": 600,' runs/retrain/run-3/decisions.json

unpack 10
ln -s run-2 runs/retrain/served && ln -s run-2 runs/retrain/current
for name in rare added; do
    checkpoint "0.10.0, $name" "runs/$name" test.csv "scores/$name.csv" "scores/$name.digest"
done
same "0.10.0, retrain: the digest is the same to the bit" "$(digest runs/retrain/run-2)" "$(cat scores/retrain.digest)"
scores "  the checkpoint gives the scores that it gave" scores/retrain.csv --ckpt runs/retrain/run-2 --data test.csv
for name in night added; do
    scores "0.10.0: the bundle '$name' gives the scores that it gave" "scores/bundle-$name.csv" \
        --bundle "bundles/$name" --data test.csv
done
expect_exit 0 "0.10.0, rare: the finished run is started again" "$MTPS" train rare.yaml --set train.epochs=2
same "  and has its digest" "$(cat scores/rare.digest)" "$(digest runs/rare)"
expect_exit 0 "0.10.0, added: the paused run resumes" "$MTPS" train added.yaml
check "  from its checkpoint" grep -qE 'resum.*step-0*5\b' "$err"
scores "  and ends with the scores that the release reached" scores/added-finished.csv --ckpt runs/added --data test.csv
expect_exit 0 "0.10.0: a hot start from the estimator's checkpoint" "$MTPS" train -q start/config.yaml --run-dir from-estimator
mv later/day-[34].csv log
expect_exit 0 "0.10.0: a third night" "${night[@]}" --count-test --test later/day-5.csv
same "  is published" "published 3" "$(json outcome <"$out") $(json version <"$out")"
scores_but_factors "  with the scores that the release reached" scores/bundle-third-night.csv runs/retrain/run-3 --bundle bundles/night --data test.csv

resumes() { # RELEASE NAME STEPS [FOLDER]
    expect_exit 0 "$1, $2: the paused run resumes" "$MTPS" train "${4:-$2.yaml}"
    check "  from its checkpoint" grep -qE "resum.*step-0*($3)\b" "$err"
    scores "  and ends with the scores that the release reached" "scores/$2-finished.csv" --ckpt "runs/$2" --data test.csv
}

two_nights() { # RELEASE OTHER-BUNDLE...
    ln -s run-2 runs/retrain/served && ln -s run-2 runs/retrain/current
    same "$1, retrain: the digest is the same to the bit" "$(digest runs/retrain/run-2)" "$(cat scores/retrain.digest)"
    scores "  the checkpoint gives the scores that it gave" scores/retrain.csv --ckpt runs/retrain/run-2 --data test.csv
    for name in night "${@:2}"; do
        scores "$1: the bundle '$name' gives the scores that it gave" "scores/bundle-$name.csv" \
            --bundle "bundles/$name" --data test.csv
    done
    mv later/day-4.csv log
    expect_exit 0 "$1: a third night" "${night[@]}" --test later/day-5.csv
    same "  is published" "published 3" "$(json outcome <"$out") $(json version <"$out")"
    local expected=("  with the scores that the release reached" scores/bundle-third-night.csv)
    if [ -n "$(factor_of runs/retrain/run-2 click)" ]; then
        scores "${expected[@]}" bundles/night --data test.csv
    else
        scores_but_factors "${expected[@]}" runs/retrain/run-3 bundles/night --data test.csv
    fi
}

unpack 11
for name in added moved; do
    checkpoint "0.11.0, $name" "runs/$name" test.csv "scores/$name.csv" "scores/$name.digest"
    resumes 0.11.0 "$name" '5|20'
done
for model in bundles/wrapped runs/wrapped; do
    scores "0.11.0: $model gives the scores that it gave" scores/bundle-wrapped.csv "$model" --data wrapped.jsonl
done
two_nights 0.11.0 added

unpack 12
for name in added mean; do
    checkpoint "0.12.0, $name" "runs/$name" test.csv "scores/$name.csv" "scores/$name.digest"
    resumes 0.12.0 "$name" '20|150'
done
checkpoint "0.12.0, calibrated" runs/calibrated test.csv scores/calibrated.csv scores/calibrated.digest
expect_exit 0 "  it is evaluated on its holdout" "$MTPS" eval runs/calibrated --json
check "  with the metrics that it had" python3 -c '
import json, sys
now, then = (json.load(open(path))["eval"]["click"] for path in sys.argv[1:])
assert all(abs(now[name] - then[name]) < 1e-6 for name in then)' "$out" scores/calibrated.json
two_nights 0.12.0 added

unpack 13
for name in base grown two; do
    checkpoint "0.13.0, $name" "runs/$name" test.csv "scores/$name.csv" "scores/$name.digest"
done
for name in base two; do
    expect_exit 0 "0.13.0, $name: the finished run is started again" "$MTPS" train "$name.yaml"
    same "  and has its digest" "$(cat "scores/$name.digest")" "$(digest "runs/$name")"
done
resumes 0.13.0 grown 20
two_nights 0.13.0 base two

unpack 14
for name in base added; do
    checkpoint "0.14.0, $name" "runs/$name" test.csv "scores/$name.csv" "scores/$name.digest"
done
for model in padded:padded-test.csv lines:test.jsonl; do
    name=${model%:*} rows=${model#*:}
    checkpoint "0.14.0, $name" "runs/$name" "$rows" "scores/$name.csv" "scores/$name.digest"
    scores "  and so does its bundle" "scores/bundle-$name.csv" --bundle "bundles/$name" --data "$rows"
done
resumes 0.14.0 added 5 runs/added
two_nights 0.14.0 base

unpack 15
for name in base added imported; do
    checkpoint "0.15.0, $name" "runs/$name" test.csv "scores/$name.csv" "scores/$name.digest"
done
scores "0.15.0: the bundle 'comma' gives the scores that it gave" scores/bundle-comma.csv --bundle bundles/comma --data comma-test.csv
resumes 0.15.0 added 5 runs/added
expect_error 78 'knows ids of user_id that were erased' "0.15.0: its file ERASED keeps out a model that knows the erased user" \
    "$MTPS" export runs/base -o bundles/night
two_nights 0.15.0 base

unpack 16
for name in base calibrated lanes lr taught weighted; do
    checkpoint "0.16.0, $name" "runs/$name" test.csv "scores/$name.csv" "scores/$name.digest"
done
resumes 0.16.0 lanes 20
resumes 0.16.0 lr 40
resumes 0.16.0 taught 30 runs/taught
two_nights 0.16.0 base calibrated
expect_exit 0 "0.16.0, weighted: a hot start on one more day" "$MTPS" train --from runs/weighted --run-dir next
same "  trains only its rows that have a weight" "$(awk -F, 'NR == 1 { for (i = 1; i <= NF; i++) at[$i] = i } NR > 1 && $at["weight"] > 0' log/day-4.csv | wc -l)" \
    "$(jq .task_rows.click.labels next/result.json)"

# ---- Python
library=${BUILD:?the build folder}/serve/libmtps_infer.so
python=$(python_with pandas pyarrow) || skip "no Python has pandas and pyarrow (launch/install.sh test)"
if ! nm -D "$library" | contains -E '__(asan|tsan)_init'; then # Python lacks a sanitizer's runtime
    packages=(env MTPS_PROGRAM="$MTPS" MTPS_INFER_LIBRARY="$library" PYTHONPATH="$TOP/serve/python:$TOP/tests/e2e/released" PYTHONDONTWRITEBYTECODE=1)
    for release in 16 15 14 13 12 11 10 9; do
        cd "$work/$release"
        expect_exit 0 "0.$release.0: its pickles open, and the estimator learns on" "${packages[@]}" "$python" -c '
import newer_pickles, runpy
runpy.run_path("use.py")'
        cp "$out" got.csv
        check "  and they give the scores that they gave" close got.csv scores/use.csv
    done
    expect_exit 0 "0.9.0: the estimator learns a day, and is handed to the program" "${packages[@]}" "$python" -c '
import mtps_infer, newer_pickles, pandas, pickle
model, rows = pickle.load(open("estimator.pickle", "rb")), pandas.read_csv("test.csv")
X = rows[["user_id", "video_id"]]
before = model.predict_proba(X)[:, 1]
assert [row["click"] for row in mtps_infer.Model(model.export("estimated")).score(X)] == list(before)
assert abs(model.predict_proba(X, continue_counters=True)[:, 1] - before).max() < 1e-6
model.save_checkpoint("start", "test.csv")
after = model.partial_fit(X, rows.click, sample_weight=1).predict_proba(X)[:, 1]
assert ((after - rows.click) ** 2).mean() < ((before - rows.click) ** 2).mean()'
    expect_exit 0 "  which hot-starts from it" "$MTPS" train -q start/config.yaml --run-dir from-estimator
    for release in 2 3 4 5; do
        cd "$work/$release"
        expect_exit 0 "0.$release.0: a program that uses the Python packages runs" "${packages[@]}" "$python" use.py
        same "  and prints what it printed" "$(cat scores/use.txt)" "$(cat "$out")"
    done
fi
finish
