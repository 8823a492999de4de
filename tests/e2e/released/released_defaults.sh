#!/usr/bin/env bash
# A stored model keeps the rules that it was trained with, and a new model of the same file gets today's.
#
# old.yaml has neither `version` nor `levels`, so release 0.14.0 gave it version 1 and one level. Its rows spell ids as
# 1007 and as 1007.0. That release made the runs `whole` and `paused`, `bundle`, and `imported`, which has only vectors.
# The run `begun` stopped after the first training of data.holdout, and would have ended with held.csv.
# Releases 0.8.0 and 0.9.0 made replace-8 and replace-9, whose side table has both `replace` and `where`.
# night.tar.zst has one night of `mtps retrain` by 0.14.0, with such a file and without counters.
# counted_night.tar.zst has one with a counter and a side table, whose file leaves publish.with_counters out.
# shellcheck disable=SC2154 # out, err: lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/released/released_lib.sh
. "$TOP/tests/e2e/released/released_lib.sh"

unpack defaults
sed 's/\.0,/,/' test.csv >whole-numbers.csv
rules() { sed -nE 's/^ *(values|hex_ids|typed_values|levels): //p' "$1/config.yaml" | xargs; }
reads_by_meaning() { # SENTENCE RUN
    run "$MTPS" predict "$2" whole-numbers.csv -o "$2.csv"
    scores "$1" "$2.csv" "$2" test.csv
}

# ---- stored models
for model in whole bundle; do
    scores "$model gives the scores that it gave" scores.csv "$model" test.csv
    scores "  also with its file" scores.csv -c old.yaml "$model" test.csv
done
expect_exit 0 "the paused run resumes on two workers" ranks 3 "$MTPS" train old.yaml --run-dir paused --servers 1
scores "  and ends with the scores that the release reached" scores.csv paused test.csv
expect_exit 0 "a run goes on after its first training" "$MTPS" train old.yaml --run-dir begun --set "data.holdout=tab == 't0'"
scores "  and ends with them too" held.csv begun test.csv
expect_exit 0 "a hot start without steps" "$MTPS" train old.yaml --run-dir hot \
    --set "hot_start={from: whole, mode: all}" --set train.max_steps=0
scores "  keeps the scores" scores.csv hot test.csv
same "  and stores the old rules" "as_written false false 1" "$(rules hot)"
expect_exit 0 "its stored file trains again" "$MTPS" train hot/config.yaml
same "  without a warning of keys that have no effect" 0 "$(grep -c 'no effect' "$err")"
expect_exit 78 "a written version counts" "$MTPS" predict -c old.yaml --set version=2 whole test.csv
check "  and the keys that differ are named" grep -q 'data.values: as_written' "$err"

for release in 8 9; do
    expect_exit 0 "0.$release.0: a model with replace is exported" "$MTPS" export "replace-$release" -o "again-$release"
    for model in "replace-$release" "replace-$release.bundle" "again-$release"; do
        scores "  $model gives the scores that it gave" "replace-$release.csv" "$model" plain-test.csv
    done
done

# ---- new models
expect_exit 0 "a new run of the file" "$MTPS" train old.yaml --run-dir new
same "  has today's rules" "normalized true true 2" "$(rules new)"
reads_by_meaning "  and takes 1007.0 for 1007" new
printf 'version: 1\n' | cat - old.yaml >first.yaml && echo 'include: first.yaml' >outer.yaml
expect_exit 0 "a file that includes one of version 1" "$MTPS" train outer.yaml --run-dir outer
reads_by_meaning "  does so too" outer
expect_exit 0 "version: 1 itself" "$MTPS" train first.yaml --run-dir first --set model.experts.levels=1
scores_but_factors "  gives the model of the old release" scores.csv first first test.csv
expect_exit 0 "vectors are imported" "$MTPS" ckpt import --table item --csv vectors.csv -o imported-now
for start in imported imported-now; do
    expect_exit 0 "a run starts from $start" "$MTPS" train old.yaml --from "$start" --run-dir "from-$start"
    reads_by_meaning "  and takes 1007.0 for 1007" "from-$start"
done
tr , '\t' <train.csv >train.tsv
expect_exit 0 "the ending .tsv sets the format" "$MTPS" train old.yaml --run-dir tabs --set data.train=train.tsv
same "  and the model is the same" "$(digest new)" "$(digest tabs)"

# ---- a series of nights
unpack night
expect_exit 0 "a night without new rows" "$MTPS" retrain night.yaml --test test.csv --publish served
check "  finds the stored run, and trains nothing" grep -q 'Nothing is new' "$out"
unpack counted_night
night=("$MTPS" retrain night.yaml --hot --test test.csv --publish served --json)
expect_exit 0 "a repeated night whose version lacks the counters" "${night[@]}"
same "  finds the stored run too" "unchanged runs/retrain/run-1" "$(json outcome <"$out") $(json run <"$out")"
expect_exit 0 "the same night with the counters asked for" "${night[@]}" --set publish.with_counters=true
same "  is published" "published 2" "$(json outcome <"$out") $(json version <"$out")"
finish
