#!/usr/bin/env bash
# train --publish without --follow: the run's result becomes the next version of a folder, with the
# scores of an export. Also the side tables of deltas.
. "${TOP:?}/tests/e2e/lib.sh"
small_data
shops() { # SHIFT: a side table with the shop of each item
    awk -v shift="$1" 'BEGIN { print "item,shop"; for (i = 0; i < 20000; i++) print "i" i ",s" (i + shift) % 7 }'
}
shops 0 >shops.csv
sed -i -e 's/^  group: user/&\n  joins: [{files: [shops.csv], key: item}]/' \
    -e 's/names: \[user, item\]/names: [user, item, shop]/' small.yaml
train() { "$MTPS" train -c small.yaml --set cluster.threads=1 "$@"; }
scores() { "$MTPS" predict -q "$@" -i eval.csv -o - | checksum; }
names() { find "$1" -mindepth 1 -maxdepth 1 -printf '%f\n' | sort | xargs; }
side_part() { grep -l '"part": "side table"' "$1"/parts/*.mtps; }

# ---- versions
expect_exit 0 "a run publishes its result" train --publish out --json
same "as version 1" "1, 1 parts" "$(json version <"$out"), $(names out)"
want=$(scores --ckpt runs/small)
same "with the scores of its checkpoint" "$want" "$(scores --bundle out)"
expect_exit 0 "verify-export accepts it" "$MTPS" verify-export runs/small --bundle out
check "its card lists the inputs" grep -q 'item.*key of a side table' out/1/MODEL_CARD.md
expect_exit 0 "a run on several servers publishes" ranks 4 "$MTPS" train -c small.yaml --servers 2 --run-dir runs/ranks --publish ranks
same "the same parts" "$(names out/parts)" "$(names ranks/parts)"
expect_exit 75 "a run that is stopped" train --run-dir runs/stopped --publish out --until 3
same "publishes nothing" "1 parts" "$(names out)"
expect_error 78 'was published at step 32' "and its checkpoint is not that of the version" "$MTPS" verify-export runs/stopped --bundle out

side=$(stat -c '%n %i' "$(side_part out)")
"$MTPS" export runs/small -o out --version 7 >/dev/null
mkdir out/.tmp-publish-3
touch out/parts/0123456789abcdef0123456789abcdef.mtps shops.csv
for rows in f16 int8; do
    expect_exit 0 "a finished run publishes again, in $rows" train --publish out --set "publish={rows: $rows, keep: 2}"
    "$MTPS" export runs/small -o "$rows" --rows "$rows" >/dev/null
    same "with the scores of such an export" "$(scores --bundle "$rows")" "$(scores --bundle out)"
done
same "versions rise above an exported one, which stays; older ones and litter go" "7 8 9 parts" "$(names out)"
same "and so do their parts" 3 "$(find out/parts -name '*.mtps' | wc -l)"
same "an unchanged side table keeps its file" "$side" "$(stat -c '%n %i' "$(side_part out)")"

expect_exit 0 "a run that stops early" train --run-dir runs/early --publish early --json --set data.valid.fraction=0.2 \
    --set train.epochs=30 --set 'train.eval_every=8 steps' --set 'train.early_stop={patience: 1}'
check "(after its best step)" test "$(json best_step <"$out")" -lt "$(json steps <"$out")"
same "publishes the best model" "$(scores --ckpt runs/early)" "$(scores --bundle early)"

# ---- names and numbers
name_of() { grep -aoE '\bname"?: [\\"]*(small|other)' "$1/model.mtps" | grep -oE '[a-z]+$' | xargs; } # in the header and its settings
exported() { "$MTPS" export "$@" -o named --json | json version; }
same "an export has the number of its step" 32 "$(exported runs/small)"
expect_exit 0 "a run of another name publishes" train --set name=other --set train.max_steps=2 --set guard.models=off --publish named
same "  under the served name" "small small" "$(name_of named/33)"
same "the export of a shorter run is served, under that name too" "34 small small" "$(exported runs/other) $(name_of named/34)"
expect_error 73 'named/34: .*already exists' "the same export is no new version" "$MTPS" export runs/other -o named
same "but other options make one, and so does the return to an earlier model" "35 36" \
    "$(exported runs/other --rows f16) $(exported runs/small)"
same "  which is then served" "$want" "$("$MTPS" export runs/small -o named --with-joins >/dev/null && scores --bundle named)"
expect_error 73 'a single version' "no server would find an export inside a version" "$MTPS" export runs/small -o named/32

# ---- other kinds of models
awk 'BEGIN { print "who,seen,liked"; for (i = 0; i < 99; i++) print i ",i" i % 83 " i" i * 7 % 83 ",i" i % 83 }' >lists.csv
published_like_its_checkpoint() { # NAME option...
    expect_exit 0 "a run with $1" train --run-dir "runs/$1" --publish "$1" --set train.max_steps=5 "${@:2}"
    local want
    want=$(scores --ckpt "runs/$1")
    rm -f lists.csv # the version has the statistics
    same "  publishes the scores of its checkpoint" "$want" "$(scores --bundle "$1")"
}
published_like_its_checkpoint lists --set 'features=[{name: times, kind: dense}, {name: user}]' \
    --set 'data.joins=[{files: lists.csv, key: item, items: {of: seen, name: item, in: {share: liked}, count: times}}]'
published_like_its_checkpoint no_tables --set 'features=[{name: price, kind: dense}]'
published_like_its_checkpoint members --set model.type=deepfm --set model.members=2 --set tables.default.dtype=bf16

# ---- errors
expect_error 64 "publish.shared: no feature matches 'usr'" "a wrong key is found before training" \
    train --run-dir runs/wrong --publish wrong --set publish.shared=usr
check "(there is no checkpoint)" test ! -e runs/wrong/checkpoints
expect_error 73 '--publish: train.csv' "a folder that cannot be created" train --publish train.csv
expect_error 73 'a single version' "the folder of one version" train --publish out/9
expect_error 77 'held by another job' "a folder that another job holds" \
    flock out/parts/LOCK "$MTPS" train -c small.yaml --publish out
expect_error 74 '--publish: ' "a full disk" env LD_PRELOAD="$BUILD/tests/libmtps_faults.so" \
    FAULTS='fsync model.mtps ENOSPC -1 0;' "$MTPS" train -c small.yaml --publish out --set publish.rows=int8
same "leaves the folder as it was" "7 8 9 parts" "$(names out)"
expect_error 78 'published by a running job' "a published version is no base for a delta" \
    "$MTPS" export runs/small -o out --version 10 --rows int8 --delta-from out/9
expect_error 65 'only a part' "a part is no model" "$MTPS" predict --bundle "$(side_part out)"
mkdir copy && cp -r out/9 copy
expect_error 66 'parts/.*cannot open' "a version without its parts" "$MTPS" predict --bundle copy
check "says what to copy" grep -q "^hint: .*needs the folder 'parts'" "$err"
cp -r out/parts copy
cp "$(side_part out)" "$(grep -l '"i8"' copy/parts/*.mtps)"
expect_error 65 'has been replaced or renamed' "a part that was replaced" "$MTPS" predict --bundle copy

# ---- side tables in exported deltas
delta() { "$MTPS" export runs/small -o deltas --with-joins --json --version "$@" | json bytes; }
full=$(delta 1)
check "a delta leaves an unchanged side table to its base" test "$(delta 2 --delta-from deltas/1)" -lt $((full / 4))
check "and so does a delta of that" test "$(delta 3 --delta-from deltas/2)" -lt $((full / 4))
same "both score with it" "$want $want" "$(scores --bundle deltas/2) $(scores --bundle deltas/3)"
shops 1 >shops.csv
check "a changed side table is stored" test "$(delta 4 --delta-from deltas/3)" -gt $((full / 2))
same "and used" "$(scores --ckpt runs/small)" "$(scores --bundle deltas/4)"
check "(it changes the scores)" test "$(scores --bundle deltas/4)" != "$want"
same "while the older versions keep their own" "$want $want" "$(scores --bundle deltas/3) $(scores --bundle ranks)"
finish
