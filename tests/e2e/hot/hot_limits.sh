#!/usr/bin/env bash
# A hot start leaves out rows and changes widths on request, and refuses in one line what does not fit.
# shellcheck disable=SC2046,SC2207 # shape prints several words
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/e2e/hot/hot_lib.sh"
old_model mmoe
old_model ple

# ---- rows and state
rows_of() { "$MTPS" ckpt digest "$1" --json | json rows; }
for key in "rows.min_count=50" "rows.max_age=3" "exclude=[table/user]"; do
    expect_exit 0 "hot_start.$key" train "rows-$key" $(shape mmoe) --set hot_start.from=runs/mmoe \
        --set train.max_steps=0 --set "hot_start.$key"
    check "leaves rows out" test "$(rows_of "runs/rows-$key")" -lt "$(rows_of runs/mmoe)"
done
expect_exit 0 "state is kept" train kept $(shape mmoe) --set hot_start.from=runs/mmoe --set train.max_steps=0
same "all rows come otherwise" "$(rows_of runs/mmoe)" "$(rows_of runs/kept)"
expect_exit 0 "or reset" train reset $(shape mmoe) --set hot_start.from=runs/mmoe --set train.max_steps=0 \
    --set hot_start.state.sparse=reset
different "which makes a difference" "$(digest runs/kept)" "$(digest runs/reset)"

# ---- another width, on request only
wide=($(shape mmoe) --set hot_start.from=runs/mmoe --set hot_start.mode=all --set train.max_steps=0
    --set 'tables.default.dim=12' --set 'model.towers.layers=[16]')
expect_error 78 'shape is|dim is' "another width is refused" train wide "${wide[@]}"
check "with what to do" grep -q '^hint: .*resize' "$err"
expect_exit 0 "padded" train wide "${wide[@]}" --set hot_start.resize=pad
same_scores "the function stays" mmoe wide click finish
expect_exit 0 "padded, with a new task in all gates" train wide-ple $(shape ple) --set hot_start.from=runs/ple \
    --set hot_start.mode=all --set train.max_steps=0 --set tables.default.dim=12 --set 'model.experts.layers=[24]' \
    --set hot_start.resize=pad
same_scores "the function stays, too" ple wide-ple click finish
expect_error 78 'shape is|dim is' "pad does not cut" train narrow "${wide[@]}" --set tables.default.dim=4 \
    --set hot_start.resize=pad
expect_exit 0 "cut does" train narrow "${wide[@]}" --set tables.default.dim=4 --set 'model.towers.layers=[4]' \
    --set hot_start.resize=cut

# ---- what does not fit, in one line, nothing overwritten
expect_error 66 'runs/nothing' "no checkpoint" plan --from runs/nothing
expect_error 64 'no hot_start' "no source" plan
expect_error 64 'hotstart: no subcommand is given' "no command" "$MTPS" hotstart
expect_error 78 'matches nothing' "a plan refuses what a training refuses" plan --from runs/mmoe --set 'hot_start.exclude=[x]'
bad() { # CODE PATTERN SENTENCE ARGS...
    local code=$1 pattern=$2 sentence=$3
    shift 3
    expect_error "$code" "$pattern" "$sentence" train bad $(shape mmoe) --set train.max_steps=5 "$@"
}
from=(--set hot_start.from=runs/mmoe --set hot_start.mode=all)
bad 66 'runs/nothing' "a path that is not there" --set hot_start.from=runs/nothing
mkdir empty
bad 66 'empty' "a folder without checkpoints" --set hot_start.from=empty
bad 66 'small.yaml' "a file" --set hot_start.from=small.yaml
cp -r runs/mmoe damaged
file=$(find damaged -name 'sparse-*' | sed -n 1p)
printf '\377\377' | dd of="$file" bs=1 seek=$(($(stat -c %s "$file") / 2)) conv=notrunc 2>/dev/null
bad 66 'damaged' "a damaged one" --set hot_start.from=damaged
one=$(find runs/mmoe/checkpoints -maxdepth 1 -name 'step-*' | sed -n 1p)
mkdir foreign
cp -r "$one" foreign/
foreign=foreign/$(basename "$one")
rewrite() { # sed expression over the manifest, with its hash put right
    sed -i "$1" "$foreign/MANIFEST.json"
    head -n -2 "$foreign/MANIFEST.json" | head -c -2 >body
    printf '%s,\n  "sha256": "%s"\n}\n' "$(cat body)" "$(sha256sum <body | cut -d' ' -f1)" >"$foreign/MANIFEST.json"
}
rewrite 's/"format": "mtps-checkpoint"/"format": "other"/'
bad 66 'not a checkpoint manifest' "one of something else" --set "hot_start.from=$foreign"
rewrite 's/"format": "other"/"format": "mtps-checkpoint"/; s/"version": 8,/"version": 9,/'
bad 66 'version' "one of another format version" --set "hot_start.from=$foreign"
rewrite 's/"version": 9,/"version": 8,/; s/"hash_version": 1,/"hash_version": 7,/'
bad 66 'hash_version' "one whose ids have another hash" --set "hot_start.from=$foreign"
bad 78 "'tower/clack' matches nothing" "a pattern that fits nothing" "${from[@]}" --set 'hot_start.exclude=[tower/clack]'
check "names the nearest" grep -q "^hint: .*tower/click" "$err"
bad 78 "'task/lke' matches nothing" "a rename from nothing" "${from[@]}" --set 'hot_start.rename={task/like: task/lke}'
bad 78 'two entries apply' "two sources for one target" "${from[@]}" \
    --set 'hot_start.rename={task/like: task/click, tower/like: tower/finish}'
sed 's/,u\([0-9]*\),/,\1,/' train.csv >numbers.csv
numbers=(--set 'data.train={files: [numbers.csv]}')
expect_exit 0 "(a run on numbers)" train numbers $(shape mmoe) "${numbers[@]}" --set train.max_steps=5
expect_exit 0 "ids of one definition" train numbers-on $(shape mmoe) "${numbers[@]}" --set train.max_steps=0 \
    --set hot_start.from=runs/numbers
bad 78 'table/user: its features use uint64 keys, but the checkpoint used hash keys' "ids of another definition" \
    "${numbers[@]}" --set hot_start.from=runs/numbers --set features.user.key=uint64
bad 78 'but task like is new' "a task both frozen and new" --set hot_start.from=runs/ple --set hot_start.mode=all \
    --set model.type=ple --set model.experts.levels=3 --set 'hot_start.freeze=[{names: [task/like]}]'
bad 78 'no table or tensor of' "nothing loaded at all" --set hot_start.from=runs/mmoe --set 'hot_start.exclude=["*"]'
bad 78 'maps to no table or tensor' "a rename from another kind of part" "${from[@]}" --set 'hot_start.rename={task/like: table/user}'
bad 78 'cannot copy gate/level0/like' "a gate to copy that is not there" --set hot_start.from=runs/ple \
    --set hot_start.mode=all --set model.type=ple --set model.experts.levels=3 --set hot_start.new_task.gate=like
bad 78 'exclude every embedding row of' "rows of which the filter leaves none" --set hot_start.from=runs/mmoe \
    --set hot_start.mode=sparse --set hot_start.rows.min_count=100000
bad 64 "needs 'from'" "no source" --set hot_start.mode=sparse
expect_error 78 'but the checkpoint has dim' "said once under mpirun" ranks 3 "$MTPS" train -c small.yaml --servers 1 \
    --set data.eval=null --run-dir runs/bad-ranks "${from[@]}" --set tables.default.dim=3
check "nothing was committed" test -z "$(find runs/bad runs/bad-ranks -name 'step-*')"
expect_exit 0 "cold starts from nothing" train cold $(shape mmoe) --set hot_start.mode=cold --set train.max_steps=5
expect_exit 0 "(a run without hot_start)" train fresh $(shape mmoe) --set train.max_steps=5
same "with its bits" "$(digest runs/fresh)" "$(digest runs/cold)"
finish
